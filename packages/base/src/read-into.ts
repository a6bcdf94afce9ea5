// Types for reading from a socket into caller-owned buffers.
/** Where the bytes of a socket go, instead of a fresh buffer of 64 KiB for each read. */
export interface ReadInto {
  buffer(): Uint8Array
  /** So many bytes are in the last buffer. False: the socket is not read any more. */
  callback(count: number): boolean
}
