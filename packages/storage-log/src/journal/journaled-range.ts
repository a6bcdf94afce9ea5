// Merges the contiguous journal entries of a segment, so that a replay needs few objects and system calls.

/** Bounds the buffers that a replay allocates for one range. */
const RANGE_BYTES_MAX = 256 * 1024

/** A byte range of a segment file, whose contents are scattered over one journal file. */
export class JournaledRange {
  readonly baseOffset: number
  readonly position: number
  /** The length of each merged entry. */
  readonly entryLengths: number[] = []
  readonly #journalBytes: Buffer
  /** Where the data of each merged entry begins in `#journalBytes`. */
  readonly #entryStarts: number[] = []
  #sizeBytes = 0

  /** Appends an entry to the ranges of its log. It extends the last range if it is contiguous with it. */
  static add(ranges: JournaledRange[], baseOffset: number, position: number, bytes: Buffer): void {
    let range = ranges.at(-1)
    if (
      range?.baseOffset !== baseOffset ||
      range.endPosition !== position ||
      range.#journalBytes.buffer !== bytes.buffer ||
      range.#sizeBytes + bytes.length > RANGE_BYTES_MAX
    ) {
      range = new JournaledRange(baseOffset, position, Buffer.from(bytes.buffer))
      ranges.push(range)
    }
    range.#entryStarts.push(bytes.byteOffset)
    range.entryLengths.push(bytes.length)
    range.#sizeBytes += bytes.length
  }

  private constructor(baseOffset: number, position: number, journalBytes: Buffer) {
    this.baseOffset = baseOffset
    this.position = position
    this.#journalBytes = journalBytes
  }

  get endPosition(): number {
    return this.position + this.#sizeBytes
  }

  /** A new copy of the range's contents. */
  get bytes(): Buffer {
    const bytes = Buffer.allocUnsafe(this.#sizeBytes)
    let end = 0
    for (const [i, start] of this.#entryStarts.entries())
      end += this.#journalBytes.copy(bytes, end, start, start + (this.entryLengths[i] as number))
    return bytes
  }
}
