// The state machine of a share partition (KIP-932), without a clock or I/O. Each in-flight record is available,
// acquired, waiting (for a delay, a backoff or an earlier record with its key), or archiving (to be dead-lettered).
import type { Prng } from '@streambus/base'
import type { ShareGroupSettings } from '../config/share-group.ts'
import type { SharePage } from '../rpc/share-state.ts'
import type { ArchiveCause } from './dead-letter.ts'
import type { InFlightRecord } from './in-flight-record.ts'
import { InFlightTable } from './in-flight-table.ts'
import { OffsetHeap } from './offset-heap.ts'
import type { RecordOutcome, RetryCause, SharePartitionProbe, SharePartitionStats } from './share-probe.ts'

/** Limits the records that one `advance` makes available, or one `deleteBelow` removes. */
const STEP_RECORDS_MAX = 10_000

/** How many available records `stats` samples to find the oldest, since delays make them available out of order. */
const AGE_SAMPLE_MAX = 2_000

export interface DeliveryTime {
  /** The wall-clock time, plus any time that a test has skipped. Used for delays and backoff. */
  readonly wallMs: number
  /** The monotonic time, used for acquisition lock timeouts. */
  readonly monotonicMs: number
}

export interface DeliveryStateOptions {
  /** Returns the group's current settings. `isKeyOrdered` must not change while this state exists. */
  readonly settings: () => ShareGroupSettings
  readonly prng: Prng
  readonly probe: SharePartitionProbe
}

/**
 * Keeps the in-flight records in `table`, and each record's offset in exactly one per-state index. The indexes are
 * derived from the records' fields, so a record that only becomes due or unblocked needs no state write.
 */
export class DeliveryState {
  readonly table = new InFlightTable()
  /** Every record below this offset is either finished (acknowledged or archived) or in the table. */
  nextOffset = 0
  readonly #options: DeliveryStateOptions
  readonly #availableOffsets = new OffsetHeap()
  readonly #delayedOffsets = new OffsetHeap()
  readonly #backoffOffsets = new OffsetHeap()
  /** The acquisition locks: monotonic expiry times by offset. */
  readonly #locks = new Map<number, number>()
  readonly #archiving = new Set<number>()
  /** With key ordering: for each key with an in-flight record, the later offsets that this record blocks. */
  readonly #blockedByKey = new Map<number, number[] | null>()
  #blockedCount = 0
  /** A lower bound on the next lock expiry. */
  #expiryMs = Number.POSITIVE_INFINITY
  /** True if `deleteBelow` stopped at its limit and must be called again. */
  #isDeleting = false
  #now: DeliveryTime = { wallMs: 0, monotonicMs: 0 }

  constructor(options: DeliveryStateOptions) {
    this.#options = options
  }

  get now(): DeliveryTime {
    return this.#now
  }

  get startOffset(): number {
    return this.table.first?.offset ?? this.nextOffset
  }

  get availableCount(): number {
    return this.#availableOffsets.size
  }

  get lockCount(): number {
    return this.#locks.size
  }

  /** The offsets of the records that are waiting to be written to the dead-letter topic. */
  get archiving(): ReadonlySet<number> {
    return this.#archiving
  }

  /** True if an in-flight limit is reached, so that no more records may be read from the log. */
  get isFull(): boolean {
    const { waitingMax, blockedMax } = this.#options.settings()
    return this.table.size >= waitingMax || this.#blockedCount >= blockedMax
  }

  /** The time until `advance` has something to do. */
  get idleMs(): number {
    if (this.#isDeleting) return 0
    const dueMs = Math.min(this.#delayedOffsets.firstPriority, this.#backoffOffsets.firstPriority)
    return Math.min(dueMs - this.#now.wallMs, this.#expiryMs - this.#now.monotonicMs)
  }

  /** Restores the stored pages. Drops records from `nextOffset` on, left by a log truncation or a partial write. */
  *restore(pages: readonly SharePage[], nextOffset: number): Generator<void, void> {
    const { table } = this
    this.nextOffset = nextOffset
    yield* table.restore(pages)
    for (
      let records = table.pageFrom(0);
      records.length > 0;
      records = table.pageFrom((records.at(-1) as InFlightRecord).offset + 1)
    ) {
      for (const record of records) {
        if (record.offset >= nextOffset) table.delete(record)
        else this.#restoreRecord(record)
      }
      table.trim()
      yield
    }
  }

  /** Sets the time, expires acquisition locks, and makes due records available. */
  advance(now: DeliveryTime): void {
    this.#now = now
    if (this.#expiryMs <= now.monotonicMs) this.#expireLocks()
    for (const heap of [this.#backoffOffsets, this.#delayedOffsets]) {
      for (let dueCount = 0; dueCount < STEP_RECORDS_MAX && heap.firstPriority <= now.wallMs; dueCount++)
        this.#makeAvailable(heap.pop())
    }
  }

  /** Adds the next record of the log. */
  add(record: InFlightRecord): void {
    this.nextOffset = record.offset + 1
    this.table.append(record)
    if (this.#claimKey(record)) this.#enqueue(record)
  }

  /** The available record with the lowest offset. */
  peek(): InFlightRecord | undefined {
    return this.#availableOffsets.size === 0 ? undefined : this.table.get(this.#availableOffsets.firstPriority)
  }

  /** Acquires the record that `peek` returns. */
  acquireNext(memberHash: number): void {
    const record = this.#recordAt(this.#availableOffsets.pop())
    record.memberHash = memberHash
    record.deliveryCount++
    this.table.update(record)
    this.renew(record)
  }

  /** Drops the record that `peek` returns, because it is no longer in the log. */
  dropNext(): void {
    this.finish(this.#recordAt(this.#availableOffsets.pop()), 'deleted')
  }

  renew({ offset }: InFlightRecord): void {
    const expiryMs = this.#now.monotonicMs + this.#options.settings().lockDurationMs
    this.#locks.set(offset, expiryMs)
    this.#expiryMs = Math.min(this.#expiryMs, expiryMs)
  }

  /** Removes an acquired or archiving record from the in-flight state. */
  finish(record: InFlightRecord, outcome: RecordOutcome): void {
    this.#locks.delete(record.offset)
    this.#archiving.delete(record.offset)
    this.table.delete(record)
    this.#options.probe.finished(outcome, 1)
    this.#releaseKey(record)
  }

  /** Releases an acquired record for redelivery, or archives it at the delivery count limit. */
  release(record: InFlightRecord, cause: RetryCause): void {
    const { deliveryCountLimit, backoffMs, backoffMaxMs } = this.#options.settings()
    if (record.deliveryCount >= deliveryCountLimit) return this.archive(record, 'exhausted')
    const waitMsMax = Math.min(backoffMaxMs, backoffMs * 2 ** (record.deliveryCount - 1))
    const waitMs = backoffMs === 0 ? 0 : Math.ceil(waitMsMax * (1 - this.#options.prng.u32() / 2 ** 33))
    record.dueMs = waitMs === 0 ? 0 : this.#now.wallMs + waitMs
    this.#unlock(record)
    this.#options.probe.retried(cause)
  }

  /** Releases an acquired record that the member never began to process, without counting the delivery. */
  undoDelivery(record: InFlightRecord): void {
    record.deliveryCount--
    this.#unlock(record)
  }

  releaseAll(memberHash: number): void {
    for (const offset of this.#locks.keys()) {
      const record = this.#recordAt(offset)
      if (record.memberHash === memberHash) this.release(record, 'session_closed')
    }
  }

  /** Archives an acquired record. If the group has a dead-letter topic, the record is written there first. */
  archive(record: InFlightRecord, cause: ArchiveCause): void {
    if (this.#options.settings().deadLetterTopic === null) return this.finish(record, 'discarded')
    record.archiveCause = cause
    this.#unlock(record)
  }

  /** Moves a record to the end of `archiving`, so that a failing dead letter does not block the others. */
  postponeArchiving(offset: number): void {
    if (this.#archiving.delete(offset)) this.#archiving.add(offset)
  }

  /** Called when the group no longer has a dead-letter topic. */
  cancelDeadLetters(): void {
    for (const offset of this.#archiving) {
      const record = this.#recordAt(offset)
      if (record.archiveCause !== 'invalid_delay') this.finish(record, 'discarded')
      else {
        record.archiveCause = null
        this.#archiving.delete(offset)
        this.#unlock(record)
      }
    }
  }

  /** Removes a bounded number of records below the log start offset. Acquired ones stay, and can be acknowledged. */
  deleteBelow(logStartOffset: number): void {
    const { table } = this
    this.#isDeleting = false
    if (this.startOffset >= logStartOffset) return
    const { size } = table
    let offset = 0
    while (offset < logStartOffset && !this.#isDeleting) {
      const records = table.pageFrom(offset).filter(record => record.offset < logStartOffset)
      for (const record of records) if (record.memberHash === 0) this.finish(record, 'deleted')
      offset = (records.at(-1)?.offset ?? logStartOffset - 1) + 1
      this.#isDeleting = size - table.size >= STEP_RECORDS_MAX
    }
    if (table.size < size)
      for (const heap of [this.#availableOffsets, this.#delayedOffsets, this.#backoffOffsets]) heap.removeBelow(offset)
    if (this.nextOffset >= logStartOffset) return
    this.#options.probe.finished('deleted', logStartOffset - this.nextOffset)
    this.nextOffset = logStartOffset
  }

  stats(): SharePartitionStats {
    const [firstArchiving = -1] = this.#archiving
    const candidateOffsets = [
      ...this.#availableOffsets.top(AGE_SAMPLE_MAX),
      this.#backoffOffsets.lowestOffset,
      firstArchiving,
      ...this.#locks.keys()
    ]
    const sinceMs = Math.min(
      ...candidateOffsets.map(offset => this.table.get(offset)?.sinceMs ?? Number.POSITIVE_INFINITY)
    )
    return {
      startOffset: this.startOffset,
      nextOffset: this.nextOffset,
      ready: this.#availableOffsets.size,
      inFlight: this.#locks.size,
      delayed: this.#delayedOffsets.size,
      backingOff: this.#backoffOffsets.size,
      blockedByKey: this.#blockedCount,
      deadLettersPending: this.#archiving.size,
      isFull: this.isFull,
      oldestAgeMs: Number.isFinite(sinceMs) ? Math.max(0, this.#now.wallMs - sinceMs) : null
    }
  }

  /**
   * With key ordering an acquisition lock survives a failover, because the member may still be processing the record.
   */
  #restoreRecord(record: InFlightRecord): void {
    const latestMs = this.#now.wallMs + this.#options.settings().backoffMaxMs
    // Cap the backoff, because the wall clock may have been ahead when the record was released.
    if (record.deliveryCount > 0 && record.dueMs > latestMs)
      this.table.update(Object.assign(record, { dueMs: latestMs }))
    const isFirstOfKey = this.#claimKey(record)
    if (record.memberHash !== 0) {
      if (isFirstOfKey && this.#options.settings().isKeyOrdered) return this.renew(record)
      // Do not count the delivery: the ShareFetch response may never have been sent.
      record.deliveryCount--
      record.memberHash = 0
      this.table.update(record)
    }
    if (isFirstOfKey) this.#enqueue(record)
  }

  #expireLocks(): void {
    this.#expiryMs = Number.POSITIVE_INFINITY
    for (const [offset, expiryMs] of this.#locks) {
      if (expiryMs <= this.#now.monotonicMs) this.release(this.#recordAt(offset), 'lock_expired')
      else this.#expiryMs = Math.min(this.#expiryMs, expiryMs)
    }
  }

  #unlock(record: InFlightRecord): void {
    record.memberHash = 0
    this.#locks.delete(record.offset)
    this.table.update(record)
    this.#enqueue(record)
  }

  #enqueue({ offset, archiveCause, dueMs, deliveryCount }: InFlightRecord): void {
    if (archiveCause !== null) this.#archiving.add(offset)
    else if (dueMs <= this.#now.wallMs) this.#makeAvailable(offset)
    else (deliveryCount === 0 ? this.#delayedOffsets : this.#backoffOffsets).push(dueMs, offset)
  }

  #makeAvailable(offset: number): void {
    this.#availableOffsets.push(offset, offset)
  }

  /** Returns false if an earlier record with the same key blocks this one. */
  #claimKey({ key, offset }: InFlightRecord): boolean {
    if (key === 0 || !this.#options.settings().isKeyOrdered) return true
    const blockedOffsets = this.#blockedByKey.get(key)
    if (blockedOffsets === undefined) {
      this.#blockedByKey.set(key, null)
      return true
    }
    if (blockedOffsets === null) this.#blockedByKey.set(key, [offset])
    else blockedOffsets.push(offset)
    this.#blockedCount++
    return false
  }

  #releaseKey({ key, offset }: InFlightRecord): void {
    const blockedOffset = this.#blockedByKey.get(key)?.shift()
    if (blockedOffset === undefined) return void this.#blockedByKey.delete(key)
    this.#blockedCount--
    // The offsets are equal if `deleteBelow` has removed a record that was still blocked.
    if (blockedOffset !== offset) this.#enqueue(this.#recordAt(blockedOffset))
  }

  #recordAt(offset: number): InFlightRecord {
    return this.table.get(offset) as InFlightRecord
  }
}
