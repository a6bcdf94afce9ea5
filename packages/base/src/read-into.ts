// Types for reading from a socket into caller-owned buffers.
/** Node's `onread` socket option: reads into the caller's buffer instead of allocating 64 KiB for each read. */
export interface ReadInto {
  buffer(): Uint8Array
  /** Called after `count` bytes were read into the last buffer. Returning false pauses the socket. */
  callback(count: number): boolean
}
