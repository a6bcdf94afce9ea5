// Decides when each delivery starts: within the worker's concurrency and rate limit, and alone if it is a suspect.
import type { Timer } from '@streambus/base'
import type { Delivery } from '../share/partition-locks.ts'
import type { HandlerSlices } from './handler-slices.ts'
import { JobAttempts, type JobAttemptsOptions } from './job-attempts.ts'
import type { RateLimiter } from './rate-limiter.ts'
import type { PausableWorker, SuspectIsolation } from './suspect-isolation.ts'

/**
 * A worker prefetches the jobs that it expects to start within this time, which covers several round trips to the
 * broker, including their commit latency.
 */
const PREFETCH_HORIZON_MS = 50
/** The weight of the latest job in the moving average of job durations. */
const DURATION_WEIGHT = 1 / 64

export interface JobRunnerOptions<Data> extends JobAttemptsOptions<Data> {
  readonly concurrency: number
  /** The maximum number of prefetched jobs. Null selects the default, which depends on the broker. */
  readonly prefetch: number | null
  readonly limiter?: Pick<RateLimiter, 'acquire'> | undefined
  /** All workers of a process share these two. */
  readonly slices: HandlerSlices
  readonly isolation: SuspectIsolation
}

const DEFAULT_PREFETCH_MAX = 256
/** Prefetched jobs are released once one has waited this long. It is also the interval of that check. */
const STALL_MS = 1000
/**
 * Prefetching pauses this long after a redelivery. More redeliveries usually follow, and the worker releases those that
 * it cannot start at once.
 */
const REDELIVERY_PAUSE_MS = 1000
/** A reduced job limit grows by this factor at each stall check that runs on time, if the limit was reached. */
const JOB_LIMIT_GROWTH = 1.25

export class JobRunner<Data> implements PausableWorker {
  readonly #options: JobRunnerOptions<Data>
  readonly #prefetch: PrefetchEstimator
  /** Prefetched deliveries and the times of their arrival, oldest first. */
  readonly #waitingDeliveries = new Map<Delivery, number>()
  /** Deliveries that wait for the limiter or, as a suspect, for other jobs. Aborting one gives it back. */
  readonly #startingDeliveries = new Map<Delivery, AbortController>()
  readonly #attempts: JobAttempts<Data>
  /** The suspects that are waiting or running. Aborting one ends its isolation. */
  readonly #suspects = new Map<Delivery, AbortController>()
  #lastIsolation = Promise.resolve()
  #pauseCount = 0
  #activeLoops = 0
  /** The concurrency, or less after the event loop was blocked for long enough to lose locks. */
  #jobLimit: number
  /** The most job loops that were active at once since the last stall check. */
  #peakLoops = 0
  #lockDurationMs = Number.POSITIVE_INFINITY
  #mayPrefetch = false
  #noPrefetchUntilMs = Number.NEGATIVE_INFINITY
  #timer: Timer
  #state: 'running' | 'draining' | 'aborted' = 'running'
  #onIdle: (() => void)[] = []

  constructor(options: JobRunnerOptions<Data>) {
    this.#options = options
    this.#attempts = new JobAttempts(options)
    this.#prefetch = new PrefetchEstimator(options.concurrency, options.prefetch ?? DEFAULT_PREFETCH_MAX)
    this.#jobLimit = options.concurrency
    this.#timer = this.#scheduleStallCheck()
    options.isolation.workers.add(this)
  }

  get isRunningJobs(): boolean {
    return this.#activeLoops + this.#attempts.overdueCount > 0
  }

  /** The most jobs that the worker may have acquired at once, running or prefetched. */
  get capacity(): number {
    const { clock, concurrency, limiter } = this.#options
    if (this.#pauseCount > 0) return 0
    if (this.#jobLimit < concurrency) return this.#jobLimit + this.#attempts.overdueCount
    const isPrefetching = this.#mayPrefetch && limiter === undefined && clock.monotonicMs() >= this.#noPrefetchUntilMs
    return concurrency + this.#attempts.overdueCount + (isPrefetching ? this.#prefetch.count : 0)
  }

  push(delivery: Delivery): void {
    const { clock, concurrency, prefetch } = this.#options
    const nowMs = clock.monotonicMs()
    const isRedelivery = delivery.deliveryCount > 1
    const canStartNow = this.#activeLoops < concurrency
    this.#lockDurationMs = delivery.group.lockDurationMs
    this.#mayPrefetch = delivery.canGiveBack || prefetch !== null
    if (isRedelivery) this.#noPrefetchUntilMs = nowMs + REDELIVERY_PAUSE_MS
    // A worker crash uses up a delivery attempt of each prefetched job, so only first deliveries are prefetched.
    const shouldRelease = this.#state === 'draining' || this.#pauseCount > 0 || (isRedelivery && !canStartNow)
    if (this.#state === 'aborted' || (shouldRelease && delivery.canGiveBack)) return this.#releaseUnstarted(delivery)
    if (delivery.isSuspect) {
      this.#lastIsolation = this.#runSuspect(delivery)
      return
    }
    this.#waitingDeliveries.set(delivery, nowMs)
    if (canStartNow) void this.#runJobLoop()
  }

  onLockLost(delivery: Delivery, error: Error): void {
    // A job that has not started is simply delivered again.
    if (this.#waitingDeliveries.has(delivery)) return this.#releaseUnstarted(delivery)
    this.#startingDeliveries.get(delivery)?.abort()
    this.#suspects.get(delivery)?.abort()
    this.#attempts.onLockLost(delivery, error)
  }

  /** Resolves when no job is running or waiting. */
  async idle(): Promise<void> {
    await this.#lastIsolation
    await this.runningJobsFinished()
  }

  async runningJobsFinished(): Promise<void> {
    if (this.#activeLoops > 0) await new Promise<void>(resolve => this.#onIdle.push(resolve))
    await this.#attempts.overdueReleased()
  }

  pause(): void {
    this.#pauseCount++
    this.#releaseWaiting()
    for (const [{ isSuspect }, controller] of this.#startingDeliveries) if (!isSuspect) controller.abort()
  }

  resume(): void {
    this.#pauseCount--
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
    this.#options.isolation.workers.delete(this)
    this.drain()
    for (const controller of this.#suspects.values()) controller.abort()
    for (const delivery of this.#waitingDeliveries.keys()) this.#releaseUnstarted(delivery)
    this.#attempts.abort(reason)
  }

  /** One slot of the worker's concurrency. After `firstJob`, it runs jobs until none is waiting. */
  async #runJobLoop(firstJob?: Promise<void>): Promise<void> {
    const { clock, limiter, slices } = this.#options
    this.#peakLoops = Math.max(this.#peakLoops, ++this.#activeLoops)
    await (firstJob ?? slices.wait())
    let startedMs = clock.monotonicMs()
    // The iterator also sees entries that are added later, and skips those that other job loops have taken.
    for (const delivery of this.#waitingDeliveries.keys()) {
      if (startedMs >= slices.endMs) {
        await slices.wait()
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

  #runIfLocked(delivery: Delivery): Promise<void> | void {
    return delivery.isLocked() ? this.#attempts.run(delivery) : this.#releaseUnstarted(delivery)
  }

  async #runWhenPermitted(delivery: Delivery): Promise<void> {
    const controller = new AbortController()
    this.#startingDeliveries.set(delivery, controller)
    await this.#options.limiter?.acquire(controller.signal)
    return this.#runUnlessAborted(delivery, controller.signal)
  }

  #runUnlessAborted(delivery: Delivery, signal: AbortSignal): Promise<void> | void {
    this.#startingDeliveries.delete(delivery)
    return signal.aborted ? this.#releaseUnstarted(delivery) : this.#runIfLocked(delivery)
  }

  async #runSuspect(delivery: Delivery): Promise<void> {
    const { limiter, slices, isolation } = this.#options
    const controller = new AbortController()
    const { signal } = controller
    this.#startingDeliveries.set(delivery, controller)
    this.#suspects.set(delivery, controller)
    const start = async (): Promise<void> => {
      const job = slices.wait().then(() => this.#runUnlessAborted(delivery, signal))
      void this.#runJobLoop(job)
      await job
      // If another job crashed the worker before the broker has the result, the suspect would lose an attempt.
      if (!signal.aborted) await this.#attempts.lastAcknowledgement
      this.#suspects.delete(delivery)
    }
    this.pause()
    // The permit comes first, because that wait can be long, and an isolation delays other workers.
    await limiter?.acquire(signal)
    await isolation.run({ delivery, worker: this, signal, start })
    this.resume()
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
   * Handlers that block between two awaits can run back to back, with no chance to renew locks between them. The only
   * remedy is to acquire fewer jobs: as many as would have blocked for a third of the lock duration. If 100 jobs have
   * blocked for 25 s and locks last 30 s, the limit becomes 40.
   */
  #adaptJobLimit(blockedMs: number): void {
    const targetMs = this.#lockDurationMs / 3
    if (blockedMs > 2 * targetMs && this.#peakLoops > 0)
      this.#jobLimit = Math.max(1, Math.floor((this.#peakLoops * targetMs) / blockedMs))
    else if (blockedMs < STALL_MS / 2 && this.#peakLoops >= this.#jobLimit)
      this.#jobLimit = Math.min(this.#options.concurrency, Math.ceil(this.#jobLimit * JOB_LIMIT_GROWTH))
    this.#peakLoops = this.#activeLoops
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
