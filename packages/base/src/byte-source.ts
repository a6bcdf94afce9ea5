// Interfaces for reading files and sockets in chunks, into reused buffers.

/** Bytes of known length that are read lazily in chunks, for example from a file. */
export interface ByteSource {
  /** The total length of all chunks, in bytes. */
  readonly length: number
  /** The file was deleted, and only this source keeps its disk space allocated. */
  readonly isLastUser: boolean
  /** Returns the next non-empty chunk, valid until the next call or `release`. Throws if the read fails. */
  next(): Buffer
  /** Frees the buffers. Call only after all I/O on the chunks has completed. Idempotent. */
  release(): void
}

/** Node's `onread` socket option: reads into the caller's buffer instead of allocating 64 KiB for each read. */
export interface ReadInto {
  buffer(): Uint8Array
  /** Called after `count` bytes were read into the buffer that `buffer()` last returned. False pauses the socket. */
  callback(count: number): boolean
}
