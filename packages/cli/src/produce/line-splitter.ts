// Splits a stream of bytes into lines, whatever other bytes they hold.
const NEWLINE = 0x0a
/** No broker accepts a longer record, so longer lines are rejected instead of buffered. */
const LINE_BYTES_MAX = 64 * 1024 * 1024

/** Receives the line `bytes[start, end)`, which is valid only during the call. */
export type LineHandler = (bytes: Buffer, start: number, end: number) => void

/**
 * Splits a byte stream at \n, so lines may contain any other bytes. A line within one chunk is not copied; a line that
 * spans chunks is copied once.
 */
export class LineSplitter {
  readonly #onLine: LineHandler
  readonly #lineBytesMax: number
  #parts: Buffer[] = []
  #partsBytes = 0

  constructor(onLine: LineHandler, lineBytesMax = LINE_BYTES_MAX) {
    this.#onLine = onLine
    this.#lineBytesMax = lineBytesMax
  }

  /** Throws RangeError for a line that is too long. `chunk` must not change before the next call has returned. */
  push(chunk: Buffer): void {
    let start = 0
    let end = chunk.indexOf(NEWLINE)
    if (end !== -1 && this.#partsBytes > 0) {
      this.#bufferPart(chunk.subarray(0, end))
      this.#flush()
      start = end + 1
      end = chunk.indexOf(NEWLINE, start)
    }
    while (end !== -1) {
      this.#onLine(chunk, start, end)
      start = end + 1
      end = chunk.indexOf(NEWLINE, start)
    }
    if (start < chunk.length) this.#bufferPart(chunk.subarray(start))
  }

  /** Ends the stream, and emits the last line if it has no trailing \n. */
  end(): void {
    if (this.#partsBytes > 0) this.#flush()
  }

  #bufferPart(part: Buffer): void {
    this.#partsBytes += part.length
    if (this.#partsBytes > this.#lineBytesMax) {
      throw new RangeError(
        `a line is longer than ${this.#lineBytesMax} bytes; for a binary file, --raw sends the whole file as one record`
      )
    }
    this.#parts.push(part)
  }

  #flush(): void {
    const [first] = this.#parts
    const line = this.#parts.length === 1 && first !== undefined ? first : Buffer.concat(this.#parts, this.#partsBytes)
    this.#parts = []
    this.#partsBytes = 0
    this.#onLine(line, 0, line.length)
  }
}
