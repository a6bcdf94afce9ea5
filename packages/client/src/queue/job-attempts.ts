// Runs the attempts of a worker's jobs: calls the handler, applies the timeout, and acknowledges the result.
import type { Clock } from '@streambus/base'
import { DUE_AHEAD_MS_MAX } from '@streambus/protocol'
import { IoTimeout } from '@streambus/wire-client'
import type { AckDetails, AckResult, Delivery, Outcome } from '../share/partition-locks.ts'
import { captureContext } from './async-context.ts'
import { explainMissingMethods, JOB_METHOD_HINTS } from './bullmq.ts'
import { errorTextOf } from './error-text.ts'
import { isRejectError, isRetryError, QueueError, type RetryError } from './errors.ts'
import { decodeJob, type JobFields } from './job-fields.ts'
import type { Codec, Failure, Handler, Job } from './types.ts'

export interface JobAttemptsOptions<Data> {
  readonly clock: Clock
  readonly queue: string
  readonly codec: Codec<Data>
  readonly handler: Handler<Data>
  /** The time limit of one attempt. Default: none. */
  readonly timeoutMs?: number | undefined
  /** The group's delivery count limit, for a broker that does not send it with each delivery. Null if unknown. */
  readonly deliveryCountLimit?: () => number | null
  /** The callbacks must not throw. */
  readonly onCompleted: ((job: Job<Data>) => void) | undefined
  readonly onFailed: (job: Job<Data>, error: unknown, failure: Failure) => void
  readonly onError: (error: Error) => void
}

type OnAckResult = (result: AckResult) => void

/** All application code runs in a copy of the async context in which this object was created. */
export class JobAttempts<Data> {
  readonly #options: JobAttemptsOptions<Data>
  readonly #inContext = captureContext()
  readonly #runningJobs = new Map<Delivery, RunningJob<Data>>()
  /** Running jobs whose lost lock has been reported. */
  readonly #lostDeliveries = new WeakSet<Delivery>()
  readonly #timeouts = new Set<IoTimeout>()
  /** Jobs that have timed out but still hold their lock. Resolving an entry releases its job. */
  readonly #overdueJobs = new Set<PromiseWithResolvers<unknown>>()
  #lastAcknowledgement = Promise.resolve()
  #isAborted = false

  constructor(options: JobAttemptsOptions<Data>) {
    this.#options = options
  }

  /** The number of jobs that hold a lock, but no longer use one of the worker's slots. */
  get overdueCount(): number {
    return this.#overdueJobs.size
  }

  /** Resolves when the latest acknowledgement has a result. */
  get lastAcknowledgement(): Promise<void> {
    return this.#lastAcknowledgement
  }

  async overdueReleased(): Promise<void> {
    await Promise.all([...this.#overdueJobs].map(({ promise }) => promise))
  }

  /** Resolves when the handler has returned, thrown or timed out. Never rejects. */
  run(delivery: Delivery): Promise<void> {
    return this.#inContext(() => this.#run(delivery))
  }

  async #run(delivery: Delivery): Promise<void> {
    const { queue, codec, handler, timeoutMs, onError } = this.#options
    let job: RunningJob<Data>
    try {
      job = new RunningJob(decodeJob(queue, codec, delivery.partition, delivery), delivery)
    } catch (error) {
      this.#inContext(onError, error as QueueError)
      return this.#acknowledge(delivery, 'reject', errorTextOf(error))
    }
    this.#runningJobs.set(delivery, job)
    try {
      const result = Promise.resolve(handler(job))
      if (timeoutMs === undefined) await result
      else if (await this.#timesOut(result, timeoutMs)) return this.#timeOut(delivery, job, result)
      this.#complete(delivery, job)
    } catch (error) {
      if (isRetryError(error)) this.#retry(delivery, job, error)
      else if (this.#isInterrupted(delivery, error)) this.#acknowledge(delivery, 'release', { retryDelayMs: 0 })
      else this.#fail(delivery, job, error)
    } finally {
      this.#runningJobs.delete(delivery)
    }
  }

  onLockLost(delivery: Delivery, error: Error): void {
    const job = this.#runningJobs.get(delivery)
    if (job === undefined) return
    this.#lostDeliveries.add(delivery)
    this.#abortJob(job, error)
    this.#inContext(this.#options.onError, error)
  }

  /** Aborts the running jobs' signals, and cancels all timers, which would keep the process alive. */
  abort(reason: Error): void {
    this.#isAborted = true
    for (const timeout of this.#timeouts) timeout.cancel()
    for (const { resolve } of this.#overdueJobs) resolve(null)
    for (const job of this.#runningJobs.values()) this.#abortJob(job, reason)
  }

  /** A handler that the worker's shutdown has aborted keeps its attempt, so that a deploy cannot make a job dead. */
  #isInterrupted(delivery: Delivery, error: unknown): boolean {
    return this.#isAborted && delivery.group.hasJobControl && !isRejectError(error)
  }

  #abortJob(job: RunningJob<Data>, reason: Error): void {
    this.#inContext(() => RunningJob.abort(job, reason))
  }

  /** Rejects if `result` rejects in time. */
  async #timesOut(result: Promise<unknown>, timeoutMs: number): Promise<boolean> {
    const { promise, resolve, reject } = Promise.withResolvers<boolean>()
    const timeout = new IoTimeout(this.#options.clock, timeoutMs, () => resolve(true))
    this.#timeouts.add(timeout)
    result.then(() => resolve(false), reject)
    try {
      return await promise
    } finally {
      timeout.cancel()
      this.#timeouts.delete(timeout)
    }
  }

  #timeOut(delivery: Delivery, job: RunningJob<Data>, result: Promise<unknown>): void {
    const { clock, queue, timeoutMs } = this.#options
    const error = new QueueError('JOB_TIMEOUT', `job ${job.id} of queue ${queue} did not finish within ${timeoutMs} ms`)
    this.#abortJob(job, error)
    if (job.key === null || !delivery.group.keepsLocks) return this.#fail(delivery, job, error)
    // The group may be key-ordered, and a release would let the key's next job overlap this handler. So the handler
    // gets as long to return as an unresponsive worker does.
    const overdue = Promise.withResolvers<unknown>()
    const timer = clock.after(delivery.group.lockDurationMs, () => overdue.resolve(null))
    result.then(overdue.resolve, () => overdue.resolve(null))
    this.#overdueJobs.add(overdue)
    const onResult = this.#reportFailure(delivery, job, error)
    void overdue.promise.then(() => {
      timer.cancel()
      this.#overdueJobs.delete(overdue)
      this.#acknowledge(delivery, 'release', errorTextOf(error), onResult)
    })
  }

  #retry(delivery: Delivery, job: Job<Data>, cause: RetryError): void {
    const retryDelayMs = cause.delay ?? Math.max(0, Math.ceil((cause.runAt ?? 0) - this.#options.clock.wallMs()))
    if (!delivery.group.hasJobControl) {
      const remedy = 'upgrade all brokers, then run `streambus feature set metadata.version=29`'
      const message = `RetryError requires StreamBus with metadata.version 29: ${remedy}`
      this.#fail(delivery, job, new QueueError('UNSUPPORTED', message, { cause }))
    } else if (retryDelayMs > DUE_AHEAD_MS_MAX) {
      this.#fail(delivery, job, new RangeError('the runAt of a RetryError may be at most 400 days ahead', { cause }))
    } else {
      this.#acknowledge(delivery, 'release', { retryDelayMs }, result => {
        if (!result.isConfirmed || result.delayError === undefined) return
        const error = new QueueError('RETENTION_TOO_SHORT', result.delayError.message, { cause: result.delayError })
        this.#reportFailure(delivery, job, error)?.(result)
      })
    }
  }

  #complete(delivery: Delivery, job: Job<Data>): void {
    const { onCompleted } = this.#options
    this.#acknowledge(delivery, 'accept', undefined, ({ isConfirmed }) => {
      if (isConfirmed && onCompleted !== undefined) this.#inContext(onCompleted, job)
    })
  }

  #fail(delivery: Delivery, job: Job<Data>, error: unknown): void {
    const onResult = this.#reportFailure(delivery, job, error)
    this.#acknowledge(delivery, isRejectError(error) ? 'reject' : 'release', errorTextOf(error), onResult)
  }

  /**
   * Calls `onFailed` at once, unless the failure should end the job. Then the returned callback calls it, because the
   * job can run again if the broker does not confirm the acknowledgement.
   */
  #reportFailure(delivery: Delivery, job: Job<Data>, error: unknown): OnAckResult | undefined {
    const { onFailed, deliveryCountLimit } = this.#options
    const report = (isFinal: boolean | null): void => this.#inContext(onFailed, job, error, { isFinal })
    const limit = delivery.group.deliveryCountLimit ?? deliveryCountLimit?.() ?? null
    const isLast = isRejectError(error) || (limit === null ? null : delivery.deliveryCount >= limit)
    if (isLast === true) return ({ isConfirmed }) => report(isConfirmed ? true : null)
    report(isLast)
    return undefined
  }

  #acknowledge(delivery: Delivery, outcome: Outcome, details?: AckDetails, onResult?: OnAckResult): void {
    this.#lastAcknowledgement = delivery.acknowledge(outcome, details).then(result => {
      onResult?.(result)
      if (!result.isConfirmed && !this.#lostDeliveries.has(delivery))
        this.#inContext(this.#options.onError, result.error)
    })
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

  static {
    explainMissingMethods(RunningJob.prototype, 'a job', JOB_METHOD_HINTS)
  }

  constructor({ id, partition, offset, data, key, headers, timestamp }: JobFields<Data>, { deliveryCount }: Delivery) {
    this.id = id
    this.partition = partition
    this.offset = offset
    this.data = data
    this.key = key
    this.headers = headers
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
