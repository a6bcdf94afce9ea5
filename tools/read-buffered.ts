// Collects what a command has written to a stream.
import type { Readable } from 'node:stream'

/** Takes all bytes that the stream has buffered. `read()` without a size returns only the first chunk. */
export function readBuffered(stream: Readable): Buffer {
  return (stream.read(stream.readableLength) as Buffer | null) ?? Buffer.alloc(0)
}
