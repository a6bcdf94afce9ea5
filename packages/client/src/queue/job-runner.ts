// Runs a handler for each delivery, within the worker's concurrency, and acknowledges the result.
import type { Clock, Timer } from '@streambus/base'
import type { Delivery, Outcome } from '../share/partition-locks.ts'
import { QueueError, RejectError } from './errors.ts'
import { messageOf } from './explain.ts'
import type { Codec, Handler, Job } from './types.ts'

/**
 * A worker prefetches the jobs that it expects to start within this time, which covers several round trips to the
 * broker, including their commit latency.
 */
const PREFETCH_HORIZON_MS = 50
/** The weight of the latest job in the moving average of job durations. */
const DURATION_WEIGHT = 1 / 64

export interface JobRunnerOptions<Data> {
  readonly clock: Clock
  readonly queue: string
  readonly codec: Codec<Data>
  readonly handler: Handler<Data>
  readonly concurrency: number
  /** The maximum number of prefetched jobs. Null selects the default, which depends on the broker. */
  readonly prefetch: number | null
  /** The callbacks must not throw. */
  readonly onCompleted: (job: Job<Data>) => void
  readonly onFailed: (job: Job<Data>, error: unknown) => void
  readonly onError: (error: Error) => void
}

const DEFAULT_PREFETCH_MAX = 256
/** Prefetched jobs are released once one has waited this long. It is also the interval of that check. */
const STALL_MS = 1000
/**
 * Prefetching pauses this long after a redelivery. More redeliveries usually follow, and the worker releases those that
 * it cannot start at once.
 */
const REDELIVERY_PAUSE_MS = 1000
/** Each job loop yields to the event loop this often, so that synchronous handlers do not delay lock renewals. */
const SLICE_MS = 10
const NO_BYTES = Buffer.alloc(0)

export class JobRunner<Data> {
  readonly #options: JobRunnerOptions<Data>
  readonly #prefetch: PrefetchEstimator
  /** Prefetched deliveries and the times of their arrival, oldest first. */
  readonly #waitingDeliveries = new Map<Delivery, number>()
  readonly #runningJobs = new Map<Delivery, RunningJob<Data>>()
  /** Running jobs whose lost lock has been reported. */
  readonly #lostDeliveries = new WeakSet<Delivery>()
  #activeLoops = 0
  #mayPrefetch = false
  #pausedUntilMs = Number.NEGATIVE_INFINITY
  #timer: Timer
  #state: 'running' | 'draining' | 'aborted' = 'running'
  #onIdle: (() => void)[] = []

  constructor(options: JobRunnerOptions<Data>) {
    this.#options = options
    this.#prefetch = new PrefetchEstimator(options.concurrency, options.prefetch ?? DEFAULT_PREFETCH_MAX)
    this.#timer = options.clock.after(STALL_MS, () => this.#checkStall())
  }

  /** The most jobs that the worker may have acquired at once, running or prefetched. */
  get capacity(): number {
    const { clock, concurrency } = this.#options
    const isPrefetching = this.#mayPrefetch && clock.monotonicMs() >= this.#pausedUntilMs
    return concurrency + (isPrefetching ? this.#prefetch.count : 0)
  }

  push(delivery: Delivery): void {
    const { clock, concurrency, prefetch } = this.#options
    const nowMs = clock.monotonicMs()
    const isRedelivery = delivery.deliveryCount > 1
    const canStartNow = this.#activeLoops < concurrency
    this.#mayPrefetch = delivery.canGiveBack || prefetch !== null
    if (isRedelivery) this.#pausedUntilMs = nowMs + REDELIVERY_PAUSE_MS
    // A worker crash uses up a delivery attempt of each prefetched job, so only first deliveries are prefetched.
    const shouldRelease = this.#state === 'draining' || (isRedelivery && !canStartNow)
    if (this.#state === 'aborted' || (shouldRelease && delivery.canGiveBack)) return this.#releaseUnstarted(delivery)
    this.#waitingDeliveries.set(delivery, nowMs)
    if (canStartNow) void this.#runJobLoop()
  }

  onLockLost(delivery: Delivery, error: Error): void {
    // A job that has not started is simply delivered again.
    if (this.#waitingDeliveries.has(delivery)) return this.#releaseUnstarted(delivery)
    const job = this.#runningJobs.get(delivery)
    if (job === undefined) return
    this.#lostDeliveries.add(delivery)
    RunningJob.abort(job, error)
    this.#options.onError(error)
  }

  /** Resolves when no job is running or waiting. */
  async idle(): Promise<void> {
    if (this.#activeLoops > 0) await new Promise<void>(resolve => this.#onIdle.push(resolve))
  }

  /** Releases the waiting jobs. From now on, a job starts only if releasing it would cost a delivery attempt. */
  drain(): void {
    if (this.#state === 'running') this.#state = 'draining'
    this.#releaseWaiting()
  }

  /** Aborts the running jobs' signals and starts no more jobs. */
  abort(reason: Error): void {
    this.#state = 'aborted'
    this.#timer.cancel()
    for (const delivery of this.#waitingDeliveries.keys()) this.#releaseUnstarted(delivery)
    for (const job of this.#runningJobs.values()) RunningJob.abort(job, reason)
  }

  async #runJobLoop(): Promise<void> {
    const { clock } = this.#options
    this.#activeLoops++
    let yieldedMs = clock.monotonicMs()
    // The iterator also sees entries that are added later, and skips those that other job loops have taken.
    for (const delivery of this.#waitingDeliveries.keys()) {
      this.#waitingDeliveries.delete(delivery)
      const startedMs = clock.monotonicMs()
      await this.#run(delivery)
      const nowMs = clock.monotonicMs()
      this.#prefetch.record(nowMs - startedMs)
      if (nowMs - yieldedMs < SLICE_MS || this.#waitingDeliveries.size === 0) continue
      await new Promise<void>(resolve => (clock.nextTurn === undefined ? resolve() : clock.nextTurn(resolve)))
      yieldedMs = clock.monotonicMs()
    }
    if (--this.#activeLoops === 0) for (const resolve of this.#onIdle.splice(0)) resolve()
  }

  async #run(delivery: Delivery): Promise<void> {
    const job = this.#decode(delivery)
    if (job === null) return this.#acknowledge(delivery, 'reject', null)
    const { handler, onFailed } = this.#options
    let outcome: Outcome = 'accept'
    this.#runningJobs.set(delivery, job)
    try {
      await handler(job)
    } catch (error) {
      outcome = error instanceof RejectError ? 'reject' : 'release'
      onFailed(job, error)
    }
    this.#runningJobs.delete(delivery)
    this.#acknowledge(delivery, outcome, job)
  }

  #decode(delivery: Delivery): RunningJob<Data> | null {
    const { codec, queue, onError } = this.#options
    try {
      return new RunningJob(delivery, codec.decode(delivery.value ?? NO_BYTES))
    } catch (cause) {
      const job = `job ${delivery.partition}:${delivery.offset} of queue ${queue}`
      onError(new QueueError('UNDECODABLE', `rejected ${job}, which cannot be decoded: ${messageOf(cause)}`, { cause }))
      return null
    }
  }

  #acknowledge(delivery: Delivery, outcome: Outcome, job: Job<Data> | null): void {
    void delivery.acknowledge(outcome).then(result => {
      if (result.isConfirmed) {
        if (outcome === 'accept' && job !== null) this.#options.onCompleted(job)
      } else if (!this.#lostDeliveries.has(delivery)) this.#options.onError(result.error)
    })
  }

  #checkStall(): void {
    const { clock } = this.#options
    this.#timer = clock.after(STALL_MS, () => this.#checkStall())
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

/** The job that a handler receives. */
class RunningJob<Data> implements Job<Data> {
  readonly id: string
  readonly partition: number
  readonly offset: number
  readonly data: Data
  readonly key: string | null
  readonly headers: Readonly<Record<string, string>>
  readonly attempt: number
  readonly timestamp: number
  declare readonly signal: AbortSignal
  /** Created on demand, because an AbortSignal costs more than a short job. */
  #controller: AbortController | null = null

  constructor({ partition, offset, key, headers, deliveryCount, timestamp }: Delivery, data: Data) {
    this.id = `${partition}:${offset}`
    this.partition = partition
    this.offset = offset
    this.data = data
    this.key = key?.toString() ?? null
    this.headers = Object.fromEntries(headers.map(header => [header.key, header.value?.toString() ?? '']))
    this.attempt = deliveryCount
    this.timestamp = timestamp
    Object.defineProperty(this, 'signal', RunningJob.#SIGNAL)
  }

  /** Defines `signal` as an own property of each job, so that `{ ...job }` copies it. */
  static readonly #SIGNAL: PropertyDescriptor = {
    enumerable: true,
    get(this: RunningJob<unknown>): AbortSignal {
      this.#controller ??= new AbortController()
      return this.#controller.signal
    }
  }

  /** Aborts the job's signal. The method is static, so that handlers do not see it on the job. */
  static abort(job: RunningJob<unknown>, reason: Error): void {
    job.#controller ??= new AbortController()
    job.#controller.abort(reason)
  }
}
