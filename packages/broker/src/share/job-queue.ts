// The state machine of a share partition: which jobs are ready, locked, waiting or dead. It has no clock and no I/O.
import type { Prng } from '@streambus/base'
import type { ShareGroupSettings } from '../config/share-group.ts'
import type { SharePage } from '../rpc/share-state.ts'
import type { DeathCause } from './dead-letter.ts'
import type { Job } from './job.ts'
import { JobTable } from './job-table.ts'
import { OffsetHeap } from './offset-heap.ts'
import type { JobOutcome, QueueProbe, QueueStats, RetryCause } from './share-probe.ts'

/** The jobs that one `advance` wakes, or one `deleteBelow` removes. */
const STEP_JOBS_MAX = 10_000

/** Delays make jobs ready out of order, so the oldest is searched among this many. */
const AGE_SAMPLE_MAX = 2_000

export interface QueueTime {
  /** For delays and backoff: the wall time, with a test's time skips. */
  readonly wallMs: number
  /** For locks. */
  readonly monotonicMs: number
}

export interface JobQueueOptions {
  /** `isKeyOrdered` must not change. */
  readonly settings: () => ShareGroupSettings
  readonly prng: Prng
  readonly probe: QueueProbe
}

/**
 * Each job of the table is in exactly one of the indexes. They are derived from the jobs' fields, so a job that only
 * becomes due or unblocked needs no write.
 */
export class JobQueue {
  readonly table = new JobTable()
  /** Every record below is finished or in the table. */
  nextOffset = 0
  readonly #options: JobQueueOptions
  readonly #ready = new OffsetHeap()
  readonly #delayed = new OffsetHeap()
  readonly #backingOff = new OffsetHeap()
  /** The monotonic expiry time by offset. */
  readonly #locks = new Map<number, number>()
  readonly #dead = new Set<number>()
  /** For each key with an unfinished job, the offsets behind that job. Only with key ordering. */
  readonly #blocked = new Map<number, number[] | null>()
  #blockedCount = 0
  /** No lock expires earlier. */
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

  /** Further records must stay in the log until jobs have finished. */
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

  /** Drops the jobs from `nextOffset` on: the log was truncated, or only some pages of a write were stored. */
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

  /** Sets the time, expires locks and wakes due jobs. */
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

  /** The ready job with the lowest offset. */
  peek(): Job | undefined {
    return this.#ready.size === 0 ? undefined : this.table.get(this.#ready.firstPriority)
  }

  /** Locks the job that `peek` returns. */
  lockNext(holder: number): void {
    const job = this.#jobAt(this.#ready.pop())
    job.holder = holder
    job.deliveryCount++
    this.table.update(job)
    this.renew(job)
  }

  /** The record of the job that `peek` returns is no longer in the log. */
  dropNext(): void {
    this.finish(this.#jobAt(this.#ready.pop()), 'deleted')
  }

  renew({ offset }: Job): void {
    const expiryMs = this.#now.monotonicMs + this.#options.settings().lockDurationMs
    this.#locks.set(offset, expiryMs)
    this.#expiryMs = Math.min(this.#expiryMs, expiryMs)
  }

  /** For a job that is locked or dead. */
  finish(job: Job, outcome: JobOutcome): void {
    this.#locks.delete(job.offset)
    this.#dead.delete(job.offset)
    this.table.delete(job)
    this.#options.probe.finished(outcome, 1)
    this.#releaseKey(job)
  }

  /** Ends the attempt of a locked job without a result. */
  release(job: Job, cause: RetryCause): void {
    const { deliveryCountLimit, backoffMs, backoffMaxMs } = this.#options.settings()
    if (job.deliveryCount >= deliveryCountLimit) return this.kill(job, 'exhausted')
    const longestMs = Math.min(backoffMaxMs, backoffMs * 2 ** (job.deliveryCount - 1))
    const waitMs = backoffMs === 0 ? 0 : Math.ceil(longestMs * (1 - this.#options.prng.u32() / 2 ** 33))
    job.dueMs = waitMs === 0 ? 0 : this.#now.wallMs + waitMs
    this.#unlock(job)
    this.#options.probe.retried(cause)
  }

  /** The worker has not started this locked job. */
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

  /** A locked job will not be delivered again. */
  kill(job: Job, cause: DeathCause): void {
    if (this.#options.settings().deadLetterTopic === null) return this.finish(job, 'discarded')
    job.death = cause
    this.#unlock(job)
  }

  /** Moves a dead job behind the others, so that one that cannot be written does not hold them up. */
  postponeDead(offset: number): void {
    if (this.#dead.delete(offset)) this.#dead.add(offset)
  }

  /** The group no longer has a dead-letter topic. */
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

  /** Takes a step in removing the jobs below the log start. Locked ones stay: their workers can complete them. */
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

  /** With key ordering the lock outlives the leader, because its worker may still be running. */
  #restoreJob(job: Job): void {
    const latestMs = this.#now.wallMs + this.#options.settings().backoffMaxMs
    // The clock may have been ahead when the job was released.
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

  /** False: the job is blocked by an earlier one. */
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
    // `deleteBelow` also finishes a job that is blocked by a locked one.
    if (next !== offset) this.#enqueue(this.#jobAt(next))
  }

  #jobAt(offset: number): Job {
    return this.table.get(offset) as Job
  }
}
