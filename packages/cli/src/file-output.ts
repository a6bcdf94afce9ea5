// Writes standard output to a file completely or fails, even when the disk fills up.
import { fstatSync, writeSync } from 'node:fs'
import { Writable } from 'node:stream'

/** Writes each chunk completely or fails. Node's own file stream treats a short write on a full disk as complete. */
class FileOutput extends Writable {
  readonly #fd: number

  constructor(fd: number) {
    super()
    this.#fd = fd
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: (error?: Error) => void): void {
    try {
      for (let at = 0; at < chunk.length; ) at += writeSync(this.#fd, chunk, at)
    } catch (error) {
      done(error as Error)
      return
    }
    done()
  }
}

/** A stream for the descriptor of `stream` if that is a file, else `stream` itself. */
export function wholeWrites(stream: Writable & { readonly fd: number }): Writable {
  return fstatSync(stream.fd).isFile() ? new FileOutput(stream.fd) : stream
}
