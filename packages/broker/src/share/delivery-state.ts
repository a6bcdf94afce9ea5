// The state machine of a share partition (KIP-932), without a clock or I/O. Each in-flight record is available,
// acquired, waiting (for a delay, a backoff or its key), or archiving (waiting to be dead-lettered).
import type { Prng } from '@streambus/base'
import type { ShareGroupSettings } from '../config/share-group.ts'
import type { SharePage } from '../rpc/share-state.ts'
import type { DeathCause } from './dead-letter.ts'
import type { Job } from './in-flight-record.ts'
import { JobTable } from './in-flight-table.ts'
import { OffsetHeap } from './offset-heap.ts'
import type { JobOutcome, QueueProbe, QueueStats, RetryCause } from './share-probe.ts'

/** Limits the records that one `advance` makes available, or one `deleteBelow` removes. */
const STEP_JOBS_MAX = 10_000

/** Delays make records available out of order, so the oldest is searched among this many. */
const AGE_SAMPLE_MAX = 2_000

export interface QueueTime {
  /** For delays and backoff: the wall time, with a test's time skips. */
  readonly wallMs: number
  /** For acquisition lock timeouts. */
  readonly monotonicMs: number
}

export interface JobQueueOptions {
  /** `isKeyOrdered` must not change. */
  readonly settings: () => ShareGroupSettings
  readonly prng: Prng
  readonly probe: QueueProbe
}

/**
 * Each record of the table is in exactly one of the indexes. They are derived from the records' fields, so a record
 * that only becomes due or unblocked needs no write.
 */
export class JobQueue {
  readonly table = new JobTable()
  /** Every record below this offset is either finished (acknowledged or archived) or in the table. */
  nextOffset = 0
  readonly #options: JobQueueOptions
  readonly #ready = new OffsetHeap()
  readonly #delayed = new OffsetHeap()
  readonly #backingOff = new OffsetHeap()
  /** The acquisition locks: monotonic expiry times by offset. */
  readonly #locks = new Map<number, number>()
  readonly #dead = new Set<number>()
  /** With key ordering: for each key with an in-flight record, the later offsets that this record blocks. */
  readonly #blocked = new Map<number, number[] | null>()
  #blockedCount = 0
  /** A lower bound on the next lock expiry. */
  #expiryMs = Number.POSITIVE_INFINITY
  /** `deleteBelow` has more to do. */
  #isDeleting = false
  #now: QueueTime = { wallMs: 0, monotonicMs: 0 }

  constructor(options: JobQueueOptions) {
    this.#options = options
  }

  get now(): QueueTime {
    return this.#now
  }

  get startOffset(): number {
    return this.table.first?.offset ?? this.nextOffset
  }

  get readyCount(): number {
    return this.#ready.size
  }

  get lockCount(): number {
    return this.#locks.size
  }

  /** The offsets that wait for their dead letters. */
  get dead(): ReadonlySet<number> {
    return this.#dead
  }

  /** Further records must stay in the log until records have finished. */
  get isFull(): boolean {
    const { waitingMax, blockedMax } = this.#options.settings()
    return this.table.size >= waitingMax || this.#blockedCount >= blockedMax
  }

  /** The time until `advance` has something to do. */
  get idleMs(): number {
    if (this.#isDeleting) return 0
    const dueMs = Math.min(this.#delayed.firstPriority, this.#backingOff.firstPriority)
    return Math.min(dueMs - this.#now.wallMs, this.#expiryMs - this.#now.monotonicMs)
  }

  /** Drops the records from `nextOffset` on: the log was truncated, or only some pages of a write were stored. */
  *restore(pages: readonly SharePage[], nextOffset: number): Generator<void, void> {
    const { table } = this
    this.nextOffset = nextOffset
    yield* table.restore(pages)
    for (let jobs = table.pageFrom(0); jobs.length > 0; jobs = table.pageFrom((jobs.at(-1) as Job).offset + 1)) {
      for (const job of jobs) {
        if (job.offset >= nextOffset) table.delete(job)
        else this.#restoreJob(job)
      }
      table.trim()
      yield
    }
  }

  /** Sets the time, expires acquisition locks, and makes due records available. */
  advance(now: QueueTime): void {
    this.#now = now
    if (this.#expiryMs <= now.monotonicMs) this.#expireLocks()
    for (const heap of [this.#backingOff, this.#delayed]) {
      for (let woken = 0; woken < STEP_JOBS_MAX && heap.firstPriority <= now.wallMs; woken++)
        this.#makeReady(heap.pop())
    }
  }

  /** Adds the next record of the log. */
  add(job: Job): void {
    this.nextOffset = job.offset + 1
    this.table.append(job)
    if (this.#claimKey(job)) this.#enqueue(job)
  }

  /** The available record with the lowest offset. */
  peek(): Job | undefined {
    return this.#ready.size === 0 ? undefined : this.table.get(this.#ready.firstPriority)
  }

  /** Acquires the record that `peek` returns. */
  lockNext(holder: number): void {
    const job = this.#jobAt(this.#ready.pop())
    job.holder = holder
    job.deliveryCount++
    this.table.update(job)
    this.renew(job)
  }

  /** Drops the record that `peek` returns, because it is no longer in the log. */
  dropNext(): void {
    this.finish(this.#jobAt(this.#ready.pop()), 'deleted')
  }

  renew({ offset }: Job): void {
    const expiryMs = this.#now.monotonicMs + this.#options.settings().lockDurationMs
    this.#locks.set(offset, expiryMs)
    this.#expiryMs = Math.min(this.#expiryMs, expiryMs)
  }

  /** Removes an acquired or archiving record from the in-flight state. */
  finish(job: Job, outcome: JobOutcome): void {
    this.#locks.delete(job.offset)
    this.#dead.delete(job.offset)
    this.table.delete(job)
    this.#options.probe.finished(outcome, 1)
    this.#releaseKey(job)
  }

  /** Releases an acquired record for redelivery, or archives it at the delivery count limit. */
  release(job: Job, cause: RetryCause): void {
    const { deliveryCountLimit, backoffMs, backoffMaxMs } = this.#options.settings()
    if (job.deliveryCount >= deliveryCountLimit) return this.kill(job, 'exhausted')
    const longestMs = Math.min(backoffMaxMs, backoffMs * 2 ** (job.deliveryCount - 1))
    const waitMs = backoffMs === 0 ? 0 : Math.ceil(longestMs * (1 - this.#options.prng.u32() / 2 ** 33))
    job.dueMs = waitMs === 0 ? 0 : this.#now.wallMs + waitMs
    this.#unlock(job)
    this.#options.probe.retried(cause)
  }

  /** Releases an acquired record that the member never started, without counting the delivery. */
  undoDelivery(job: Job): void {
    job.deliveryCount--
    this.#unlock(job)
  }

  releaseAll(holder: number): void {
    for (const offset of this.#locks.keys()) {
      const job = this.#jobAt(offset)
      if (job.holder === holder) this.release(job, 'session_closed')
    }
  }

  /** Archives an acquired record. If the group has a dead-letter topic, the record is written there first. */
  kill(job: Job, cause: DeathCause): void {
    if (this.#options.settings().deadLetterTopic === null) return this.finish(job, 'discarded')
    job.death = cause
    this.#unlock(job)
  }

  /** Moves an archiving record to the back, so that a failing dead letter does not block the others. */
  postponeDead(offset: number): void {
    if (this.#dead.delete(offset)) this.#dead.add(offset)
  }

  /** Called when the group no longer has a dead-letter topic. */
  abandonDead(): void {
    for (const offset of this.#dead) {
      const job = this.#jobAt(offset)
      if (job.death !== 'invalid_delay') this.finish(job, 'discarded')
      else {
        job.death = null
        this.#dead.delete(offset)
        this.#unlock(job)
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
      const jobs = table.pageFrom(offset).filter(job => job.offset < logStartOffset)
      for (const job of jobs) if (job.holder === 0) this.finish(job, 'deleted')
      offset = (jobs.at(-1)?.offset ?? logStartOffset - 1) + 1
      this.#isDeleting = size - table.size >= STEP_JOBS_MAX
    }
    if (table.size < size) for (const heap of [this.#ready, this.#delayed, this.#backingOff]) heap.removeBelow(offset)
    if (this.nextOffset >= logStartOffset) return
    this.#options.probe.finished('deleted', logStartOffset - this.nextOffset)
    this.nextOffset = logStartOffset
  }

  stats(): QueueStats {
    const [firstDead = -1] = this.#dead
    const oldest = [...this.#ready.top(AGE_SAMPLE_MAX), this.#backingOff.lowestOffset, firstDead, ...this.#locks.keys()]
    const sinceMs = Math.min(...oldest.map(offset => this.table.get(offset)?.sinceMs ?? Number.POSITIVE_INFINITY))
    return {
      startOffset: this.startOffset,
      nextOffset: this.nextOffset,
      ready: this.#ready.size,
      inFlight: this.#locks.size,
      delayed: this.#delayed.size,
      backingOff: this.#backingOff.size,
      blockedByKey: this.#blockedCount,
      deadLettersPending: this.#dead.size,
      isFull: this.isFull,
      oldestAgeMs: Number.isFinite(sinceMs) ? Math.max(0, this.#now.wallMs - sinceMs) : null
    }
  }

  /**
   * With key ordering an acquisition lock survives a failover, because the member may still be processing the record.
   */
  #restoreJob(job: Job): void {
    const latestMs = this.#now.wallMs + this.#options.settings().backoffMaxMs
    // The clock may have been ahead when the record was released.
    if (job.deliveryCount > 0 && job.dueMs > latestMs) this.table.update(Object.assign(job, { dueMs: latestMs }))
    const isFirstOfKey = this.#claimKey(job)
    if (job.holder !== 0) {
      if (isFirstOfKey && this.#options.settings().isKeyOrdered) return this.renew(job)
      // The response may never have been sent.
      job.deliveryCount--
      job.holder = 0
      this.table.update(job)
    }
    if (isFirstOfKey) this.#enqueue(job)
  }

  #expireLocks(): void {
    this.#expiryMs = Number.POSITIVE_INFINITY
    for (const [offset, expiryMs] of this.#locks) {
      if (expiryMs <= this.#now.monotonicMs) this.release(this.#jobAt(offset), 'lock_expired')
      else this.#expiryMs = Math.min(this.#expiryMs, expiryMs)
    }
  }

  #unlock(job: Job): void {
    job.holder = 0
    this.#locks.delete(job.offset)
    this.table.update(job)
    this.#enqueue(job)
  }

  #enqueue({ offset, death, dueMs, deliveryCount }: Job): void {
    if (death !== null) this.#dead.add(offset)
    else if (dueMs <= this.#now.wallMs) this.#makeReady(offset)
    else (deliveryCount === 0 ? this.#delayed : this.#backingOff).push(dueMs, offset)
  }

  #makeReady(offset: number): void {
    this.#ready.push(offset, offset)
  }

  /** Returns false if an earlier record with the same key blocks this one. */
  #claimKey({ key, offset }: Job): boolean {
    if (key === 0 || !this.#options.settings().isKeyOrdered) return true
    const blocked = this.#blocked.get(key)
    if (blocked === undefined) {
      this.#blocked.set(key, null)
      return true
    }
    if (blocked === null) this.#blocked.set(key, [offset])
    else blocked.push(offset)
    this.#blockedCount++
    return false
  }

  #releaseKey({ key, offset }: Job): void {
    const next = this.#blocked.get(key)?.shift()
    if (next === undefined) return void this.#blocked.delete(key)
    this.#blockedCount--
    // `deleteBelow` also finishes a record that is blocked by an acquired one.
    if (next !== offset) this.#enqueue(this.#jobAt(next))
  }

  #jobAt(offset: number): Job {
    return this.table.get(offset) as Job
  }
}
