// Caches the number of consumer-visible records in consecutive batches of a segment.
import type { StoredBatch } from '../segment/stored-batch.ts'

/** Who asks for any offset walks at most so many headers. */
const MARK_BATCHES = 128
/** Offsets whose answer is remembered. */
const ASKED_MAX = 1_000

/** Before the batch at `position`, `records` were counted. */
interface Mark {
  readonly offset: number
  readonly position: number
  readonly records: number
}

/** Batches that follow one another, all of whose transactions have ended: what they have for consumers is final. */
export class CountedRun {
  readonly startPosition: number
  /** All offsets from here to `endOffset` are counted. */
  readonly fromOffset: number
  endOffset: number
  /** Where the next batch begins. */
  position: number
  records = 0
  /** Last offset of the next batch, if its transaction was open when it was looked at; else −1. */
  undecidedOffset = -1
  /** When somebody asked for it last, as a number that rises. */
  used = 0
  /** Records before an offset that was asked for. */
  readonly asked = new Map<number, number>()
  #marks: Mark[] = []
  #batchesSinceMark = MARK_BATCHES

  constructor(fromOffset: number, position: number) {
    this.startPosition = position
    this.position = position
    this.fromOffset = fromOffset
    this.endOffset = fromOffset
  }

  has(offset: number): boolean {
    return offset >= this.fromOffset && offset <= this.endOffset
  }

  /** The next batch, of which consumers get so many records. */
  add({ baseOffset, lastOffset, sizeBytes }: StoredBatch, records: number): void {
    if (this.#batchesSinceMark >= MARK_BATCHES) {
      this.#marks.push({ offset: baseOffset, position: this.position, records: this.records })
      this.#batchesSinceMark = 0
    }
    this.#batchesSinceMark++
    this.records += records
    this.position += sizeBytes
    this.endOffset = lastOffset + 1
  }

  /** Takes over the run that begins where this one ends. */
  join(next: CountedRun): void {
    for (const { offset, position, records } of next.#marks) {
      this.#marks.push({ offset, position, records: this.records + records })
    }
    this.#batchesSinceMark = next.#batchesSinceMark
    this.records += next.records
    this.position = next.position
    this.endOffset = Math.max(this.endOffset, next.endOffset)
    this.undecidedOffset = next.undecidedOffset
  }

  /** The last mark at or before `offset`. Null: the first batch lies behind it. */
  markBefore(offset: number): Mark | null {
    let low = 0
    let high = this.#marks.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#marks[middle] as Mark).offset <= offset) low = middle + 1
      else high = middle
    }
    return this.#marks[low - 1] ?? null
  }

  remember(offset: number, records: number): void {
    if (this.asked.size >= ASKED_MAX) this.asked.clear()
    this.asked.set(offset, records)
  }
}
