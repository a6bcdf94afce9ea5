// The state machine of a share partition (KIP-932), without a clock or I/O. Each in-flight record is available,
// acquired, waiting (for a delay, a backoff or an earlier record with its key), or archiving (to be dead-lettered).

import { assert, firstWhere, type Prng } from '@streambus/base'
import { backoffMs } from '@streambus/base/scheduling'
import { type FateRange, fateRange } from '@streambus/protocol'
import { keepsLocks, type ShareGroupSettings } from '../config/share-group.ts'
import { type ErrorText, truncateError } from '../coordinator/group/share-state/error-text.ts'
import { type ArchiveCause, type InFlightRecord, isSuspect } from '../coordinator/group/share-state/in-flight-record.ts'
import type { SharePage } from '../rpc/share-state.ts'
import { InFlightTable } from './in-flight-table.ts'
import { OffsetHeap } from './offset-heap.ts'
import type { RecordOutcome, RetryCause, SharePartitionReporter, SharePartitionStats } from './share-reporter.ts'

/** Limits the records that one `advance` makes available, or one `deleteBelow` removes. */
const STEP_RECORDS_MAX = 10_000

/** How many available records `stats` samples to find the oldest, since delays make them available out of order. */
const AGE_SAMPLE_MAX = 2_000

/** Limits the lost deliveries in a row that use no attempt, or a suspect that is never isolated would never end. */
const LOST_COUNT_MAX = 100

/**
 * Bounds the memory for error texts while dead letters cannot be written. Once ERRORS_MAX records are archiving,
 * further ones keep only SHORT_ERROR_BYTES of their text, and from SHORT_ERRORS_MAX on none.
 */
const ERRORS_MAX = 10_000
const SHORT_ERRORS_MAX = 100_000
const SHORT_ERROR_BYTES = 128

/** A record that will be retried keeps this much of its error message, while fewer than ERRORS_MAX are backing off. */
const RETRY_ERROR_BYTES = 256

/** Bounds the memory for `deadOffsets`. */
const DEAD_OFFSETS_MAX = 2_000

/** The fate of each outcome but `completed`. The state writer finds out why a record was deleted. */
const FATES: Readonly<Record<Exclude<RecordOutcome, 'completed'>, Pick<FateRange, 'fate' | 'reason'>>> = {
  dead_lettered: { fate: 'dead', reason: 'dead-lettered' },
  discarded: { fate: 'dead', reason: 'discarded' },
  deleted: { fate: 'deleted', reason: null },
  cancelled: { fate: 'cancelled', reason: null }
}

/** ControlJob responses contain these names. */
export type RecordState = 'ready' | 'inFlight' | 'delayed' | 'backingOff' | 'blocked' | 'deadLetterPending'

export interface DeliveryTime {
  /** The wall-clock time, plus any time that a test has skipped. Used for delays and backoff. */
  readonly wallMs: number
  /** The monotonic time, used for acquisition lock timeouts. */
  readonly monotonicMs: number
}

export interface DeliveryStateOptions {
  /** Returns the group's current settings. `isKeyOrdered` must not change while this state exists. */
  readonly settings: () => ShareGroupSettings
  /** Whether the cluster has reached JOB_CONTROL_VERSION. */
  readonly hasJobControl: () => boolean
  /** A state write ends with the page that reaches this size. */
  readonly writeBytesMax: () => number
  readonly prng: Prng
  readonly reporter: SharePartitionReporter
}

/**
 * Keeps the in-flight records in `table`, and each record's offset in exactly one per-state index. The indexes are
 * derived from the records' fields, so a record that only becomes due or unblocked needs no state write.
 */
export class DeliveryState {
  readonly table: InFlightTable
  /** Every record below this offset is either finished (acknowledged or archived) or in the table. */
  nextOffset = 0
  /** The latest dead-lettered or discarded records that a member which has lost its lock may still acknowledge. */
  readonly deadOffsets = new Set<number>()
  /** Since the last state write: the number of completed records, and the unread offsets that were deleted. */
  completedCount = 0
  readonly deletedUnread: FateRange[] = []
  readonly #options: DeliveryStateOptions
  readonly #availableOffsets = new OffsetHeap()
  readonly #delayedOffsets = new OffsetHeap()
  readonly #backoffOffsets = new OffsetHeap()
  /** The acquisition locks: monotonic expiry times by offset. */
  readonly #locks = new Map<number, number>()
  /** The monotonic times at which this leader granted the locks. */
  readonly #lockedMs = new Map<number, number>()
  readonly #archiving = new Set<number>()
  /** With key ordering: for each key with an in-flight record, the later offsets that this record blocks. */
  readonly #blockedByKey = new Map<number, number[] | null>()
  #blockedCount = 0
  /** A lower bound on the next lock expiry. */
  #expiryMs = Number.POSITIVE_INFINITY
  /** True if `deleteBelow` stopped at its limit and must be called again. */
  #isDeleting = false
  #now: DeliveryTime = { wallMs: 0, monotonicMs: 0 }
  /** The highest wall-clock time so far. */
  #latestWallMs = 0

  constructor(options: DeliveryStateOptions) {
    this.#options = options
    this.table = new InFlightTable(() => ({
      format: options.hasJobControl() ? 2 : 1,
      bytesMax: options.writeBytesMax()
    }))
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

  /**
   * Restores the stored pages. Drops records from `nextOffset` on, left by a log truncation or a partial write, and
   * those below `startOffset`, which an import has left.
   */
  *restore(pages: readonly SharePage[], nextOffset: number, startOffset = 0): Generator<void, void> {
    const { table } = this
    this.nextOffset = nextOffset
    yield* table.restore(pages)
    for (
      let records = table.pageFrom(0);
      records.length > 0;
      records = table.pageFrom((records.at(-1) as InFlightRecord).offset + 1)
    ) {
      for (const record of records) {
        if (record.offset >= nextOffset || record.offset < startOffset) table.delete(record)
        else this.#restoreRecord(record)
      }
      table.trim()
      yield
    }
  }

  /** Sets the time, expires acquisition locks, and makes due records available. */
  advance(now: DeliveryTime): void {
    this.#now = now
    this.#latestWallMs = Math.max(this.#latestWallMs, now.wallMs)
    if (this.#expiryMs <= now.monotonicMs) this.#expireLocks()
    for (const heap of [this.#backoffOffsets, this.#delayedOffsets]) {
      for (let dueCount = 0; dueCount < STEP_RECORDS_MAX && heap.firstPriority <= now.wallMs; dueCount++)
        this.#makeAvailable(heap.pop())
    }
  }

  /** Adds the next record of the log. */
  add(record: InFlightRecord): void {
    assert(record.offset >= this.nextOffset, 'a share partition reads each record once, in log order')
    this.nextOffset = record.offset + 1
    this.table.append(record)
    if (this.#claimKey(record)) this.#enqueue(record)
  }

  /** The available record with the lowest offset. */
  peek(): InFlightRecord | undefined {
    return this.#availableOffsets.size === 0 ? undefined : this.table.get(this.#availableOffsets.firstPriority)
  }

  /** Acquires the record that `peek` returns. */
  acquireNext(memberHash: number, isProtected: boolean): void {
    const record = this.#recordAt(this.#availableOffsets.pop())
    assert(record.memberHash === 0 && record.archiveCause === null, 'only an available record is acquired')
    record.memberHash = memberHash
    record.isProtected = isProtected
    record.deliveryCount++
    this.#lockedMs.set(record.offset, this.#now.monotonicMs)
    this.table.update(record)
    this.renew(record)
  }

  /** Drops the record that `peek` returns, because it is no longer in the log. */
  dropNext(): void {
    this.finish(this.#recordAt(this.#availableOffsets.pop()), 'deleted')
  }

  renew({ offset, memberHash }: InFlightRecord): void {
    assert(memberHash !== 0, 'only an acquired record has a lock')
    const expiryMs = this.#now.monotonicMs + this.#options.settings().lockDurationMs
    this.#locks.set(offset, expiryMs)
    this.#expiryMs = Math.min(this.#expiryMs, expiryMs)
  }

  /** Notes that the member runs an acquired record alone, so that the loss of this delivery counts as an attempt. */
  isolate(record: InFlightRecord): void {
    record.isProtected = false
    this.table.update(record)
    this.renew(record)
  }

  stateOf(record: InFlightRecord): RecordState {
    if (record.memberHash !== 0) return 'inFlight'
    if (this.#blockedIndexOf(record) >= 0) return 'blocked'
    if (record.archiveCause !== null) return 'deadLetterPending'
    if (record.dueMs <= this.#now.wallMs) return 'ready'
    return isBackoff(record) ? 'backingOff' : 'delayed'
  }

  /** How long the record has been locked. Null if it is not, or if an earlier leader granted the lock. */
  lockAgeMs(offset: number): number | null {
    const lockedMs = this.#lockedMs.get(offset)
    return lockedMs === undefined ? null : this.#now.monotonicMs - lockedMs
  }

  /** Visits, in no particular order, the offsets of all records in these states, and possibly of others. */
  forEachIn(states: ReadonlySet<string>, visit: (offset: number) => void): void {
    // Due records leave their heap a limited number at a time, so it may still have some that are ready.
    const mayHave = (heap: OffsetHeap): boolean => states.has('ready') && heap.firstPriority <= this.#now.wallMs
    if (states.has('ready')) this.#availableOffsets.forEach(visit)
    if (states.has('delayed') || mayHave(this.#delayedOffsets)) this.#delayedOffsets.forEach(visit)
    if (states.has('backingOff') || mayHave(this.#backoffOffsets)) this.#backoffOffsets.forEach(visit)
    if (states.has('inFlight')) for (const offset of this.#locks.keys()) visit(offset)
    if (states.has('deadLetterPending')) for (const offset of this.#archiving) visit(offset)
    if (!states.has('blocked')) return
    for (const offsets of this.#blockedByKey.values()) for (const offset of offsets ?? []) visit(offset)
  }

  /** Finishes a waiting or available record. Returns false if there is none, or if a member could still start it. */
  cancel(offset: number, clientId: string | null): boolean {
    const record = this.table.get(offset)
    if (record === undefined || record.mayBeHeld || record.memberHash !== 0 || this.#archiving.has(offset)) return false
    if (this.#blockedIndexOf(record) < 0) this.#dequeue(record)
    this.finish(record, 'cancelled', { clientId })
    return true
  }

  /** Sets the due time of a record that is neither acquired nor archiving. It is stored like a retry time. */
  move(record: InFlightRecord, dueMs: number): void {
    // A record that is due and stays due keeps its age.
    if (Math.max(record.dueMs, dueMs) <= this.#now.wallMs) return
    const isBlocked = this.#blockedIndexOf(record) >= 0
    if (!isBlocked) this.#dequeue(record)
    this.table.update(Object.assign(record, { dueMs, sinceMs: dueMs }))
    if (!isBlocked) this.#enqueue(record)
  }

  /** Removes a record from the in-flight state. If it is in a heap, the caller removes it there. */
  finish(record: InFlightRecord, outcome: RecordOutcome, details?: Partial<FateRange>): void {
    const { offset } = record
    this.#locks.delete(offset)
    this.#lockedMs.delete(offset)
    this.#archiving.delete(offset)
    if (outcome === 'completed') this.completedCount++
    this.table.delete(
      record,
      outcome === 'completed' ? null : { ...fateRange(offset, offset + 1, FATES[outcome]), ...details }
    )
    this.#options.reporter.finished(outcome, 1)
    this.#releaseKey(record)
    if ((outcome !== 'dead_lettered' && outcome !== 'discarded') || !record.mayBeHeld) return
    const { deadOffsets } = this
    if (deadOffsets.add(offset).size > DEAD_OFFSETS_MAX) deadOffsets.delete(deadOffsets.values().next().value as number)
  }

  /** Releases an acquired record for redelivery, or archives it at the delivery count limit. */
  release(record: InFlightRecord, error: ErrorText | null): void {
    record.lostCount = 0
    const { settings, hasJobControl } = this.#options
    if (record.deliveryCount >= settings().deliveryCountLimit) return this.archive(record, 'exhausted', error)
    this.#reportError(error)
    const keepsError = error !== null && hasJobControl() && this.#backoffOffsets.size < ERRORS_MAX
    record.error = keepsError ? truncateError({ message: error.message, stack: '' }, RETRY_ERROR_BYTES) : null
    this.#backOff(record, 'released')
  }

  /** Delays an acquired record, without counting the delivery. Its age then counts from the end of that delay. */
  retryAfter(record: InFlightRecord, delayMs: number): void {
    const dueMs = this.#now.wallMs + delayMs
    this.undoDelivery(Object.assign(record, { dueMs, sinceMs: dueMs, lostCount: 0 }))
    this.#options.reporter.retried('released', true)
  }

  /** Releases an acquired record that the member never began to process, without counting the delivery. */
  undoDelivery(record: InFlightRecord): void {
    assert(record.deliveryCount > 0, 'only a counted delivery is undone')
    record.deliveryCount--
    this.#unlock(record)
  }

  releaseAll(memberHash: number): void {
    for (const offset of this.#locks.keys()) {
      const record = this.#recordAt(offset)
      if (record.memberHash === memberHash) this.#loseDelivery(record, 'session_closed')
    }
  }

  /** Archives an acquired record. If the group has a dead-letter topic, the record is written there first. */
  archive(record: InFlightRecord, cause: ArchiveCause, error: ErrorText | null): void {
    this.#reportError(error)
    if (this.#options.settings().deadLetterTopic === null) return this.finish(record, 'discarded')
    record.archiveCause = cause
    const { size } = this.#archiving
    const bytesMax = size < ERRORS_MAX ? Number.POSITIVE_INFINITY : SHORT_ERROR_BYTES
    record.error = size < SHORT_ERRORS_MAX ? truncateError(error, bytesMax) : null
    this.#unlock(record)
  }

  /** A broker from before job control would show the error to callers who may not read the job. */
  #reportError(error: ErrorText | null): void {
    if (error?.message && this.#options.hasJobControl()) this.#options.reporter.jobFailed(error.message)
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
    this.#options.reporter.finished('deleted', logStartOffset - this.nextOffset)
    this.deletedUnread.push(fateRange(this.nextOffset, logStartOffset, FATES.deleted))
    this.nextOffset = logStartOffset
  }

  stats(): Omit<SharePartitionStats, 'isReadingAhead' | 'isReadToEnd'> {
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

  #restoreRecord(record: InFlightRecord): void {
    const latestMs = this.#now.wallMs + this.#options.settings().backoffMaxMs
    // Cap the backoff, because the wall clock may have been ahead when the record was released.
    if (isBackoff(record) && record.dueMs > latestMs) this.table.update(Object.assign(record, { dueMs: latestMs }))
    const isFirstOfKey = this.#claimKey(record)
    if (record.memberHash !== 0) {
      if (isFirstOfKey && keepsLocks(this.#options.settings())) return this.renew(record)
      // Do not count the delivery: the ShareFetch response may never have been sent.
      record.deliveryCount--
      this.table.update(Object.assign(record, { memberHash: 0, isProtected: false, mayBeHeld: true }))
    }
    if (isFirstOfKey) this.#enqueue(record)
  }

  #expireLocks(): void {
    this.#expiryMs = Number.POSITIVE_INFINITY
    for (const [offset, expiryMs] of this.#locks) {
      if (expiryMs <= this.#now.monotonicMs) this.#loseDelivery(this.#recordAt(offset), 'lock_expired')
      else this.#expiryMs = Math.min(this.#expiryMs, expiryMs)
    }
  }

  /**
   * Ends a delivery that has no acknowledgement, as after the member's crash. Unless the record ran alone, another
   * record may have caused that crash, so a suspect or a last attempt is not charged for it.
   */
  #loseDelivery(record: InFlightRecord, cause: RetryCause): void {
    record.mayBeHeld = true
    const isLastAttempt = record.deliveryCount >= this.#options.settings().deliveryCountLimit
    if (record.isProtected && (isLastAttempt || isSuspect(record)) && record.lostCount < LOST_COUNT_MAX)
      record.deliveryCount--
    else if (isLastAttempt) return this.archive(record, 'exhausted', null)
    record.lostCount++
    this.#backOff(record, cause)
  }

  #backOff(record: InFlightRecord, cause: RetryCause): void {
    const settings = this.#options.settings()
    const waitMsMax = backoffMs(record.deliveryCount - 1, settings.backoffMaxMs, settings.backoffMs)
    const waitMs = settings.backoffMs === 0 ? 0 : Math.ceil(waitMsMax * (1 - this.#options.prng.u32() / 2 ** 33))
    record.dueMs = waitMs === 0 ? 0 : this.#now.wallMs + waitMs
    this.#unlock(record)
    this.#options.reporter.retried(cause)
  }

  #unlock(record: InFlightRecord): void {
    record.isProtected = false
    record.memberHash = 0
    this.#locks.delete(record.offset)
    this.#lockedMs.delete(record.offset)
    this.table.update(record)
    this.#enqueue(record)
  }

  #enqueue(record: InFlightRecord): void {
    const { offset, archiveCause, dueMs } = record
    assert(!this.#locks.has(offset), 'an acquired record is not offered to another member')
    if (archiveCause !== null) this.#archiving.add(offset)
    else if (dueMs <= this.#now.wallMs) this.#makeAvailable(offset)
    else (isBackoff(record) ? this.#backoffOffsets : this.#delayedOffsets).push(dueMs, offset)
  }

  #dequeue(record: InFlightRecord): void {
    const heap = this.#heapOf(record)
    heap.remove(heap === this.#availableOffsets ? record.offset : record.dueMs, record.offset)
  }

  /** The heap that holds the record, which must be neither acquired, archiving nor blocked. */
  #heapOf(record: InFlightRecord): OffsetHeap {
    const heap = isBackoff(record) ? this.#backoffOffsets : this.#delayedOffsets
    if (record.dueMs < heap.firstPriority) return this.#availableOffsets
    // The search is needed only while `advance` works through a burst of due records, or after the clock stepped back.
    return record.dueMs > this.#latestWallMs || heap.has(record.offset) ? heap : this.#availableOffsets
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

  #releaseKey(record: InFlightRecord): void {
    const blockedOffsets = this.#blockedByKey.get(record.key)
    if (blockedOffsets == null || blockedOffsets.length === 0) return void this.#blockedByKey.delete(record.key)
    this.#blockedCount--
    const index = this.#blockedIndexOf(record)
    if (index >= 0) blockedOffsets.splice(index, 1)
    else this.#enqueue(this.#recordAt(blockedOffsets.shift() as number))
  }

  /** The record's position among the blocked records of its key; −1 if it is not blocked. */
  #blockedIndexOf({ key, offset }: InFlightRecord): number {
    const blockedOffsets = this.#blockedByKey.get(key) ?? []
    const index = firstWhere(blockedOffsets.length, at => (blockedOffsets[at] as number) >= offset)
    return blockedOffsets[index] === offset ? index : -1
  }

  #recordAt(offset: number): InFlightRecord {
    return this.table.get(offset) as InFlightRecord
  }
}

/** Whether `dueMs` is the end of a backoff, rather than of a delay or a member's retry time. */
function isBackoff({ deliveryCount, dueMs, sinceMs }: InFlightRecord): boolean {
  return deliveryCount > 0 && dueMs !== sinceMs
}
