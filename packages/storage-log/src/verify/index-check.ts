// Compares the offset index and the time index of a segment with its batches.
import { readInt64Rounded } from '@streambus/protocol/records'
import type { StoredBatch } from '../segment/stored-batch.ts'
import type { EntryReader } from './entry-reader.ts'

export const OFFSET_ENTRY_BYTES = 8
export const TIME_ENTRY_BYTES = 12

/** Compares an index with the batches of its segment, in offset order. */
export interface IndexCheck {
  readonly reader: EntryReader
  /** Checks the index against the next valid batch. Throws DiskError. */
  batch(batch: StoredBatch, position: number): void
  /** Skips the index entries that point into corrupt data before `position`, without reporting them. */
  skipTo(position: number, offset: number): void
  /** Called after the segment's last batch. */
  end(): void
}

/**
 * Checks that each offset index entry has a batch's position and last offset. Kafka writes one entry for several
 * batches that were appended together, so the offset may also be the last offset of a later batch.
 */
export class OffsetIndexCheck implements IndexCheck {
  readonly reader: EntryReader
  readonly #baseOffset: number
  #offset = -1
  #position = -1
  /** The offset of an index entry that is still to be matched with a batch's last offset, or −1. */
  #pendingOffset = -1
  #pendingEntryAt = 0

  constructor(reader: EntryReader, baseOffset: number) {
    this.reader = reader
    this.#baseOffset = baseOffset
    this.#advance()
  }

  batch(batch: StoredBatch, position: number): void {
    while (!this.reader.isAtEnd && this.#position <= position) {
      if (this.#position < position) this.reader.reportMismatch(`no batch begins at position ${this.#position}`)
      else this.#markEntryPending()
      this.#advance()
    }
    if (this.#pendingOffset < 0 || batch.lastOffset < this.#pendingOffset) return
    if (batch.lastOffset !== this.#pendingOffset) this.#reportUnmatchedOffset()
    this.#pendingOffset = -1
  }

  skipTo(position: number): void {
    this.#pendingOffset = -1
    while (!this.reader.isAtEnd && this.#position < position) this.#advance()
  }

  end(): void {
    if (this.#pendingOffset >= 0) this.#reportUnmatchedOffset()
    if (!this.reader.isAtEnd) this.reader.reportMismatch(`position ${this.#position} is beyond the last batch`)
    while (!this.reader.isAtEnd) this.#advance()
  }

  #markEntryPending(): void {
    if (this.#pendingOffset >= 0) this.#reportUnmatchedOffset()
    this.#pendingOffset = this.#offset
    this.#pendingEntryAt = this.reader.position
  }

  #reportUnmatchedOffset(): void {
    this.reader.reportMismatch(`no batch there ends in offset ${this.#pendingOffset}`, this.#pendingEntryAt)
    this.#pendingOffset = -1
  }

  #advance(): void {
    const lastOffset = this.#offset
    const lastPosition = this.#position
    if (!this.reader.next()) return
    this.#offset = this.#baseOffset + this.reader.bytes.readInt32BE(0)
    this.#position = this.reader.bytes.readInt32BE(4)
    if (this.#offset <= lastOffset || this.#position <= lastPosition)
      this.reader.reportMismatch('the entry is not greater than the previous entry')
  }
}

/** Checks that each time index entry has its batch's maximum timestamp, and that no earlier batch exceeds it. */
export class TimeIndexCheck implements IndexCheck {
  readonly reader: EntryReader
  readonly #baseOffset: number
  #timestamp = -1
  #offset = -1
  #maxTimestamp = -1

  constructor(reader: EntryReader, baseOffset: number) {
    this.reader = reader
    this.#baseOffset = baseOffset
    this.#advance()
  }

  batch(batch: StoredBatch): void {
    this.#maxTimestamp = Math.max(this.#maxTimestamp, batch.maxTimestamp)
    while (!this.reader.isAtEnd && this.#offset <= batch.lastOffset) {
      if (this.#offset < batch.baseOffset) this.reader.reportMismatch(`no batch has offset ${this.#offset}`)
      else if (this.#timestamp !== batch.maxTimestamp) {
        this.reader.reportMismatch(
          `timestamp ${this.#timestamp}, the batch with offset ${this.#offset} has ${batch.maxTimestamp}`
        )
      } else if (this.#timestamp < this.#maxTimestamp) {
        this.reader.reportMismatch(
          `a batch before offset ${this.#offset} has the later timestamp ${this.#maxTimestamp}`
        )
      }
      this.#advance()
    }
  }

  skipTo(_position: number, offset: number): void {
    while (!this.reader.isAtEnd && this.#offset < offset) this.#advance()
  }

  end(): void {
    if (!this.reader.isAtEnd) this.reader.reportMismatch(`offset ${this.#offset} is beyond the last batch`)
    while (!this.reader.isAtEnd) this.#advance()
  }

  #advance(): void {
    const lastTimestamp = this.#timestamp
    const lastOffset = this.#offset
    if (!this.reader.next()) return
    this.#timestamp = readInt64Rounded(this.reader.bytes, 0)
    this.#offset = this.#baseOffset + this.reader.bytes.readInt32BE(8)
    const isIncreasing = this.#timestamp > lastTimestamp && this.#offset > lastOffset
    if (!isIncreasing && this.reader.count > 1)
      this.reader.reportMismatch('the entry is not greater than the previous entry')
  }
}
