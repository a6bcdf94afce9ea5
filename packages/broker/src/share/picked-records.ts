// Collects the records that a member acquires into batches and offset ranges.
import { HEADER_BYTES, type IndexedBatch } from '@streambus/protocol/records'
import type { Job } from './job.ts'
import type { RecordPlace } from './job-log.ts'

interface AcquiredRange {
  readonly firstOffset: number
  lastOffset: number
  readonly deliveryCount: number
}

export interface AcquiredRecords {
  /** Batches with only the acquired records. */
  readonly records: Buffer
  readonly ranges: readonly AcquiredRange[]
  readonly count: number
}

/** Records are added by ascending offset. */
export class PickedRecords {
  count = 0
  #bytes = 0
  readonly #ranges: AcquiredRange[] = []
  readonly #parts: Buffer[] = []
  #batch: IndexedBatch | null = null
  #positions: number[] = []

  bytesWith({ batch, position }: RecordPlace): number {
    return this.#bytes + batch.sizeOf(position) + (batch === this.#batch ? 0 : HEADER_BYTES)
  }

  add({ offset, deliveryCount }: Job, place: RecordPlace): void {
    this.#bytes = this.bytesWith(place)
    this.count++
    if (place.batch !== this.#batch) this.#closeBatch()
    this.#batch = place.batch
    this.#positions.push(place.position)
    const last = this.#ranges.at(-1)
    if (last?.lastOffset === offset - 1 && last.deliveryCount === deliveryCount) last.lastOffset = offset
    else this.#ranges.push({ firstOffset: offset, lastOffset: offset, deliveryCount })
  }

  finish(): AcquiredRecords {
    this.#closeBatch()
    return { records: Buffer.concat(this.#parts), ranges: this.#ranges, count: this.count }
  }

  #closeBatch(): void {
    if (this.#batch !== null) this.#parts.push(this.#batch.select(this.#positions))
    this.#positions = []
  }
}
