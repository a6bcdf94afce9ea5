// Decides when each delivery starts: within the worker's concurrency and rate limit, and alone if it is a suspect.
import type { Timer } from '@streambus/base'
import { nextTurn } from '../share/next-turn.ts'
import type { Delivery } from '../share/partition-locks.ts'
import { JobAttempts, type JobAttemptsOptions } from './job-attempts.ts'

/**
 * A worker prefetches the jobs that it expects to start within this time, which covers several round trips to the
 * broker, including their commit latency.
 */
const PREFETCH_HORIZON_MS = 50
/** The weight of the latest job in the moving average of job durations. */
const DURATION_WEIGHT = 1 / 64

export interface Limiter {
  /** Resolves when one job may start. Rejects only when the signal is aborted. */
  acquire(signal: AbortSignal): Promise<void>
}

export interface JobRunnerOptions<Data> extends JobAttemptsOptions<Data> {
  readonly concurrency: number
  /** The maximum number of prefetched jobs. Null selects the default, which depends on the broker. */
  readonly prefetch: number | null
  readonly limiter?: Limiter | undefined
}

const DEFAULT_PREFETCH_MAX = 256
/** Prefetched jobs are released once one has waited this long. It is also the interval of that check. */
const STALL_MS = 1000
/**
 * Prefetching pauses this long after a redelivery. More redeliveries usually follow, and the worker releases those that
 * it cannot start at once.
 */
const REDELIVERY_PAUSE_MS = 1000
/** Handlers start for this long, and then the worker yields, so that CPU-bound handlers do not delay its requests. */
const SLICE_MS = 10
/** A reduced job limit grows by this factor at each stall check that runs on time. */
const JOB_LIMIT_GROWTH = 1.25

export class JobRunner<Data> {
  readonly #options: JobRunnerOptions<Data>
  readonly #prefetch: PrefetchEstimator
  /** Prefetched deliveries and the times of their arrival, oldest first. */
  readonly #waitingDeliveries = new Map<Delivery, number>()
  /** Deliveries that wait for the limiter or, as a suspect, for other jobs. Aborting one gives it back. */
  readonly #startingDeliveries = new Map<Delivery, AbortController>()
  readonly #attempts: JobAttempts<Data>
  /** Pending while the worker holds a suspect, which is a job that may have crashed its earlier workers. */
  #suspectRun: Promise<void> | null = null
  #activeLoops = 0
  /** The concurrency, or less after the event loop was blocked for long enough to lose locks. */
  #jobLimit: number
  #lockDurationMs = Number.POSITIVE_INFINITY
  #sliceEndMs = Number.NEGATIVE_INFINITY
  #isYielding = false
  #mayPrefetch = false
  #pausedUntilMs = Number.NEGATIVE_INFINITY
  #timer: Timer
  #state: 'running' | 'draining' | 'aborted' = 'running'
  #onIdle: (() => void)[] = []

  constructor(options: JobRunnerOptions<Data>) {
    this.#options = options
    this.#attempts = new JobAttempts(options)
    this.#prefetch = new PrefetchEstimator(options.concurrency, options.prefetch ?? DEFAULT_PREFETCH_MAX)
    this.#jobLimit = options.concurrency
    this.#timer = this.#scheduleStallCheck()
  }

  /** The most jobs that the worker may have acquired at once, running or prefetched. */
  get capacity(): number {
    const { clock, concurrency, limiter } = this.#options
    if (this.#suspectRun !== null) return 0
    if (this.#jobLimit < concurrency) return this.#jobLimit
    const isPrefetching = this.#mayPrefetch && limiter === undefined && clock.monotonicMs() >= this.#pausedUntilMs
    return concurrency + this.#attempts.overdueCount + (isPrefetching ? this.#prefetch.count : 0)
  }

  push(delivery: Delivery): void {
    const { clock, concurrency, prefetch } = this.#options
    const nowMs = clock.monotonicMs()
    const isRedelivery = delivery.deliveryCount > 1
    const canStartNow = this.#activeLoops < concurrency
    this.#lockDurationMs = delivery.group.lockDurationMs
    this.#mayPrefetch = delivery.canGiveBack || prefetch !== null
    if (isRedelivery) this.#pausedUntilMs = nowMs + REDELIVERY_PAUSE_MS
    // A worker crash uses up a delivery attempt of each prefetched job, so only first deliveries are prefetched.
    const shouldRelease = this.#state === 'draining' || this.#suspectRun !== null || (isRedelivery && !canStartNow)
    if (this.#state === 'aborted' || (shouldRelease && delivery.canGiveBack)) return this.#releaseUnstarted(delivery)
    if (delivery.isSuspect) {
      this.#suspectRun = this.#runSuspect(delivery)
      return
    }
    this.#waitingDeliveries.set(delivery, nowMs)
    if (canStartNow) void this.#runJobLoop()
  }

  onLockLost(delivery: Delivery, error: Error): void {
    // A job that has not started is simply delivered again.
    if (this.#waitingDeliveries.has(delivery)) return this.#releaseUnstarted(delivery)
    this.#startingDeliveries.get(delivery)?.abort()
    this.#attempts.onLockLost(delivery, error)
  }

  /** Resolves when no job is running or waiting. */
  async idle(): Promise<void> {
    await this.#suspectRun
    await this.#othersIdle()
  }

  /** Releases the waiting jobs. From now on, a job starts only if releasing it would cost a delivery attempt. */
  drain(): void {
    if (this.#state === 'running') this.#state = 'draining'
    this.#releaseWaiting()
    for (const controller of this.#startingDeliveries.values()) controller.abort()
  }

  /** Aborts the running jobs' signals and starts no more jobs. */
  abort(reason: Error): void {
    this.#state = 'aborted'
    this.#timer.cancel()
    this.drain()
    for (const delivery of this.#waitingDeliveries.keys()) this.#releaseUnstarted(delivery)
    this.#attempts.abort(reason)
  }

  /** Resolves when no job other than a suspect is running or waiting. */
  async #othersIdle(): Promise<void> {
    if (this.#activeLoops > 0) await new Promise<void>(resolve => this.#onIdle.push(resolve))
    await this.#attempts.overdueReleased()
  }

  /** One slot of the worker's concurrency. It runs jobs until none is waiting. */
  async #runJobLoop(): Promise<void> {
    const { clock, limiter } = this.#options
    this.#activeLoops++
    await this.#waitForSlice()
    let startedMs = clock.monotonicMs()
    // The iterator also sees entries that are added later, and skips those that other job loops have taken.
    for (const delivery of this.#waitingDeliveries.keys()) {
      if (startedMs >= this.#sliceEndMs) {
        await this.#waitForSlice()
        startedMs = clock.monotonicMs()
      }
      if (!this.#waitingDeliveries.delete(delivery)) continue
      await (limiter !== undefined ? this.#runWhenPermitted(delivery) : this.#runIfLocked(delivery))
      const nowMs = clock.monotonicMs()
      this.#prefetch.record(nowMs - startedMs)
      startedMs = nowMs
    }
    if (--this.#activeLoops === 0) for (const resolve of this.#onIdle.splice(0)) resolve()
  }

  /**
   * Resolves within a time slice, which all job loops share. Each caller resumes in its own callback, so that
   * the microtasks of one handler have run, and count against the slice, before the next handler starts.
   */
  async #waitForSlice(): Promise<void> {
    const { clock } = this.#options
    do await this.#nextTurn()
    while (this.#isYielding)
    if (clock.monotonicMs() < this.#sliceEndMs) return
    this.#isYielding = true
    // By the next turn, the consumer has read its responses and sent its renewals.
    await this.#nextTurn()
    this.#isYielding = false
    this.#sliceEndMs = clock.monotonicMs() + SLICE_MS
  }

  #nextTurn(): Promise<void> {
    return new Promise(resolve => nextTurn(this.#options.clock, resolve))
  }

  #runIfLocked(delivery: Delivery): Promise<void> | void {
    return delivery.isLocked() ? this.#attempts.run(delivery) : this.#releaseUnstarted(delivery)
  }

  async #runWhenPermitted(delivery: Delivery): Promise<void> {
    const { limiter } = this.#options
    const controller = new AbortController()
    const { signal } = controller
    this.#startingDeliveries.set(delivery, controller)
    if (delivery.isSuspect) await this.#isolate(delivery, signal)
    if (limiter !== undefined && !signal.aborted) await limiter.acquire(signal).catch(() => controller.abort())
    await this.#waitForSlice()
    this.#startingDeliveries.delete(delivery)
    return signal.aborted ? this.#releaseUnstarted(delivery) : this.#runIfLocked(delivery)
  }

  async #runSuspect(delivery: Delivery): Promise<void> {
    this.#releaseWaiting()
    await this.#runWhenPermitted(delivery)
    // If another job crashed the worker before the broker has the result, the suspect would lose an attempt.
    await this.#attempts.lastAcknowledgement
    this.#suspectRun = null
  }

  /**
   * Waits for the running jobs, and then reports that the suspect runs alone. A long job must not stall the worker, so
   * after one lock duration the suspect runs beside it. A crash then does not count as the suspect's attempt.
   */
  async #isolate(delivery: Delivery, signal: AbortSignal): Promise<void> {
    const aborted = new Promise<boolean>(resolve => signal.addEventListener('abort', () => resolve(false)))
    const timeout = Promise.withResolvers<boolean>()
    const timer = this.#options.clock.after(delivery.group.lockDurationMs, () => timeout.resolve(false))
    const isAlone = await Promise.race([this.#othersIdle().then(() => true), timeout.promise, aborted])
    timer.cancel()
    if (isAlone) await Promise.race([delivery.isolate(), aborted])
  }

  #scheduleStallCheck(): Timer {
    const { clock } = this.#options
    const dueMs = clock.monotonicMs() + STALL_MS
    return clock.after(STALL_MS, () => {
      this.#timer = this.#scheduleStallCheck()
      this.#adaptJobLimit(clock.monotonicMs() - dueMs)
      this.#checkStall()
    })
  }

  /**
   * Handlers that block between two awaits can run back to back, with no code of the worker between them. The only
   * remedy is to acquire fewer jobs: as many as would have blocked for a third of the lock duration.
   */
  #adaptJobLimit(blockedMs: number): void {
    const targetMs = this.#lockDurationMs / 3
    if (blockedMs > 2 * targetMs) this.#jobLimit = Math.max(1, Math.floor((this.#activeLoops * targetMs) / blockedMs))
    else if (blockedMs < STALL_MS / 2)
      this.#jobLimit = Math.min(this.#options.concurrency, Math.ceil(this.#jobLimit * JOB_LIMIT_GROWTH))
  }

  #checkStall(): void {
    const { clock } = this.#options
    const [oldestMs] = this.#waitingDeliveries.values()
    if (oldestMs === undefined || clock.monotonicMs() - oldestMs < STALL_MS) return
    this.#prefetch.reset()
    this.#releaseWaiting()
  }

  #releaseWaiting(): void {
    for (const delivery of this.#waitingDeliveries.keys()) if (delivery.canGiveBack) this.#releaseUnstarted(delivery)
  }

  #releaseUnstarted(delivery: Delivery): void {
    this.#waitingDeliveries.delete(delivery)
    void delivery.acknowledge('unstarted')
  }
}

/** Estimates how many jobs a worker will start soon, and may therefore acquire in advance. */
export class PrefetchEstimator {
  readonly #concurrency: number
  readonly #max: number
  #finishedCount = 0
  #meanMs = 0

  constructor(concurrency: number, max: number) {
    this.#concurrency = concurrency
    this.#max = max
  }

  /** The number of jobs to prefetch. It never exceeds the finished job count, so a new worker does not prefetch. */
  get count(): number {
    const expectedStarts = Math.floor(
      (this.#concurrency * PREFETCH_HORIZON_MS) / Math.max(this.#meanMs, Number.EPSILON)
    )
    return Math.min(this.#max, this.#finishedCount, expectedStarts)
  }

  record(durationMs: number): void {
    this.#finishedCount++
    this.#meanMs += (durationMs - this.#meanMs) * Math.max(DURATION_WEIGHT, 1 / this.#finishedCount)
  }

  /**
   * Discards the estimate. Called when prefetched jobs wait too long behind slow running jobs, which the mean duration
   * does not include yet.
   */
  reset(): void {
    this.#finishedCount = 0
    this.#meanMs = 0
  }
}
