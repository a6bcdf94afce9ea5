// Caches the number of consumer-visible records in consecutive batches of a segment.
import type { StoredBatch } from '../segment/stored-batch.ts'

/** The number of batches between two marks, which bounds the headers that a lookup scans. */
const MARK_BATCHES = 128
/** The maximum number of offsets whose record count is cached. */
const ASKED_MAX = 1_000

/** A sparse index entry: `records` is the count before the batch at `position`. */
interface Mark {
  readonly offset: number
  readonly position: number
  readonly records: number
}

/** Consecutive batches below the last stable offset, whose count of consumer-visible records is therefore final. */
export class CountedRun {
  readonly startPosition: number
  /** The run covers the offsets [fromOffset, endOffset). */
  readonly fromOffset: number
  endOffset: number
  /** Where the next batch begins. */
  position: number
  records = 0
  /** Last offset of the next batch, if its transaction was open when it was examined; else −1. */
  undecidedOffset = -1
  /** A sequence number of the last use, for LRU eviction. */
  used = 0
  /** Caches the number of records before each requested offset. */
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

  /** Adds the next batch, which has `records` consumer-visible records. */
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

  /** Merges the run that begins where this one ends. */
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

  /** The last mark at or before `offset`, or null if the first batch starts after it. */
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
