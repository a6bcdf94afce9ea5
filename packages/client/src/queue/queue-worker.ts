// A worker's life cycle: the queue's setup, its share consumer, error reporting and graceful shutdown.

import type { Clock } from '@streambus/base'
import { ADDED_HEADER, DELAY_HEADER, DELAY_MS_MAX } from '@streambus/protocol'
import { WireError } from '@streambus/wire-client'
import { describeConfigs } from '../admin/configs.ts'
import { checkNames, invalidOption } from '../check-options.ts'
import type { Delivery } from '../share/partition-locks.ts'
import { ShareConsumer } from '../share/share-consumer.ts'
import { captureContext } from './async-context.ts'
import { explainMissingMethods, OPTION_HINTS, WORKER_METHOD_HINTS } from './bullmq.ts'
import { checkArguments } from './check-arguments.ts'
import { QueueError } from './errors.ts'
import { isDenied, messageOf, toQueueError } from './explain.ts'
import { DELAY_SETTING } from './group-settings.ts'
import { HandlerSlices } from './handler-slices.ts'
import { JobRunner } from './job-runner.ts'
import { integerOf, millisecondsOf } from './options.ts'
import { isTransient, type QueueClient } from './queue-client.ts'
import type { QueueSetup } from './queue-setup.ts'
import { RateLimiter } from './rate-limiter.ts'
import { SuspectIsolation } from './suspect-isolation.ts'
import type { CloseOptions, Codec, Handler, Job, RateLimit, Worker, WorkerOptions } from './types.ts'

/** Errors that continue for this long count as an outage. The outage ends after this long without an error. */
const OUTAGE_MS = 5000
const OUTAGE_REPEAT_MS = 30_000
/**
 * The minimum interval between reads of the group's delay setting when jobs arrive before they are due. Clock skew can
 * make jobs look early even though delays are enabled.
 */
const EARLY_JOB_CHECK_MS = 30_000
/** `close` resolves at most this long after its deadline. */
export const CLOSE_MARGIN_MS = 3000

export interface WorkerContext<Data> {
  readonly client: QueueClient
  readonly setup: QueueSetup
  readonly topic: string
  readonly groupId: string
  readonly codec: Codec<Data>
  /** Never throws. */
  readonly onError: (error: Error) => void
  readonly onClosed: (worker: Worker) => void
}

const OPTION_NAMES: readonly (keyof WorkerOptions)[] = [
  'concurrency',
  'prefetch',
  'rateLimit',
  'timeout',
  'onCompleted',
  'onFailed'
]
const CLOSE_TIMEOUT_MS = 30_000
/** How long an aborted handler has to return before its job is released anyway. */
const ABORT_GRACE_MS = 1000
/** How long `close` waits for the broker to confirm the last acknowledgements, if its deadline allows. */
const CONFIRM_TIMEOUT_MS = 10_000

interface ProcessState {
  readonly slices: HandlerSlices
  readonly isolation: SuspectIsolation
}

const processStates = new WeakMap<Clock, ProcessState>()

/** What the workers of a process share, because a handler blocks or crashes all of them. A process has one clock. */
function processStateOf(clock: Clock): ProcessState {
  const state = processStates.get(clock) ?? { slices: new HandlerSlices(clock), isolation: new SuspectIsolation(clock) }
  processStates.set(clock, state)
  return state
}

export class QueueWorker<Data> implements Worker {
  readonly closed: Promise<void>
  readonly #context: WorkerContext<Data>
  readonly #runner: JobRunner<Data>
  readonly #joinResult = Promise.withResolvers<void>()
  readonly #closeResult = Promise.withResolvers<void>()
  readonly #deadline: CloseDeadline
  #consumer: ShareConsumer | null = null
  #deliveryCountLimit: number | null = null
  #closing: Promise<void> | null = null

  static {
    explainMissingMethods(QueueWorker.prototype, 'a worker', WORKER_METHOD_HINTS)
  }

  /** Starts at once. Throws TypeError. */
  constructor(context: WorkerContext<Data>, handler: Handler<Data>, options: WorkerOptions<Data>) {
    checkNames('work', options, OPTION_NAMES, OPTION_HINTS)
    const { topic, codec, onError } = context
    const reportFailure = (job: Job<Data>, cause: unknown): void => {
      const message = `job ${job.id} of queue ${topic} failed in attempt ${job.attempt}: ${messageOf(cause)}`
      onError(new QueueError('JOB_FAILED', message, { cause }))
    }
    const { concurrency = 1, prefetch, rateLimit, timeout, onCompleted, onFailed = reportFailure } = options
    const timeoutMs = timeout === undefined ? undefined : millisecondsOf('timeout', timeout, Number.POSITIVE_INFINITY)
    if (timeoutMs === 0) throw invalidOption('timeout', timeout, 'a duration above 0; omit it for no time limit')
    if (rateLimit !== undefined && prefetch) throw invalidOption('prefetch', prefetch, '0 with a rateLimit')
    const inContext = captureContext()
    this.#context = { ...context, onError: error => inContext(onError, error) }
    this.closed = this.#closeResult.promise
    this.#deadline = new CloseDeadline(context.client.clock)
    this.#joinResult.promise.catch(() => {})
    const limiter = rateLimit === undefined ? undefined : rateLimiterOf(this.#context, rateLimit)
    this.#runner = new JobRunner({
      clock: context.client.clock,
      queue: topic,
      codec,
      handler,
      concurrency: integerOf('concurrency', concurrency, 1),
      prefetch: prefetch === undefined ? null : integerOf('prefetch', prefetch, 0),
      limiter,
      ...processStateOf(context.client.clock),
      timeoutMs,
      deliveryCountLimit: () => this.#deliveryCountLimit,
      onCompleted: onCompleted === undefined ? undefined : withErrorReporting(onCompleted, onError),
      onFailed: withErrorReporting(onFailed, onError),
      onError
    })
    this.#start(options, limiter).catch(error => this.#fail(error))
  }

  async ready(): Promise<void> {
    checkArguments('ready', arguments)
    try {
      await this.#joinResult.promise
    } catch (error) {
      this.closed.catch(() => {})
      throw error
    }
  }

  close(options: CloseOptions = {}): Promise<void> {
    checkArguments('close', arguments)
    this.#deadline.limit(closeTimeoutOf(options))
    this.#closing ??= this.#shutDown()
    return this.#closing
  }

  async #start({ onFailed }: WorkerOptions<Data>, limiter: RateLimiter | undefined): Promise<void> {
    const { client, setup, topic, groupId, onError } = this.#context
    await setup.runForWorker()
    if (limiter !== undefined) await client.retry(() => limiter.checkSupport())
    if (onFailed !== undefined) this.#deliveryCountLimit = await readDeliveryCountLimit(this.#context)
    if (this.#closing !== null) return
    const reportIfEarly = earlyJobReporter(this.#context)
    this.#consumer = new ShareConsumer({
      cluster: client.cluster,
      prng: client.prng,
      groupId,
      topic,
      isolatesSuspects: true,
      capacity: () => this.#runner.capacity,
      onDelivery: delivery => {
        reportIfEarly(delivery)
        this.#runner.push(delivery)
      },
      onLockLost: (delivery, error) => this.#runner.onLockLost(delivery, error),
      onAssignment: () => this.#joinResult.resolve(),
      onRetry: outageReporter(client.clock, onError),
      onFatal: error => this.#fail(error)
    })
  }

  #fail(cause: unknown): void {
    // Ignore a setup error if the worker was closed during the setup.
    if (this.#closing !== null && this.#consumer === null) return
    const error = toQueueError(cause)
    this.#closing ??= Promise.resolve()
    this.#runner.abort(error)
    this.#joinResult.reject(error)
    this.#closeResult.reject(error)
    this.#context.onClosed(this)
  }

  async #shutDown(): Promise<void> {
    const drained = Promise.resolve(this.#consumer?.stopFetching()).then(() => this.#runner.idle())
    this.#runner.drain()
    await this.#deadline.wait(drained, 0)
    this.#runner.abort(new QueueError('CLOSED', 'the worker is closing, and its timeout has passed'))
    await this.#deadline.wait(this.#runner.idle(), ABORT_GRACE_MS)
    await this.#deadline.wait(this.#consumer?.close(CONFIRM_TIMEOUT_MS), CLOSE_MARGIN_MS)
    this.#consumer?.destroy()
    this.#joinResult.reject(new QueueError('CLOSED', 'the worker was closed before it joined its group'))
    this.#closeResult.resolve()
    this.#context.onClosed(this)
  }
}

function rateLimiterOf({ client, groupId, onError }: WorkerContext<unknown>, rateLimit: RateLimit): RateLimiter {
  checkNames('rateLimit', rateLimit, ['max', 'per'], OPTION_HINTS)
  const limit = integerOf('rateLimit.max', rateLimit.max, 1)
  const windowMs = millisecondsOf('rateLimit.per', rateLimit.per, DELAY_MS_MAX)
  if (windowMs === 0) throw invalidOption('rateLimit.per', rateLimit.per, 'a duration above 0')
  const onRetry = outageReporter(client.clock, onError)
  const { slices } = processStateOf(client.clock)
  return new RateLimiter({ cluster: client.cluster, prng: client.prng, slices, groupId, limit, windowMs, onRetry })
}

export function closeTimeoutOf(options: CloseOptions): number {
  checkNames('close', options, ['timeout'])
  return millisecondsOf('timeout', options.timeout ?? CLOSE_TIMEOUT_MS, Number.POSITIVE_INFINITY)
}

/** Wraps a callback so that its exceptions and rejections are reported instead of stopping the worker. */
export function withErrorReporting<Args extends unknown[]>(
  callback: (...args: Args) => unknown,
  onError: (error: Error) => void
): (...args: Args) => void {
  if (typeof callback !== 'function') throw invalidOption('a callback', callback, 'a function')
  const report = (error: unknown): void => onError(toQueueError(error))
  return (...args) => {
    try {
      const result = callback(...args)
      // Under Jest, Node's own promises fail `instanceof Promise`.
      if (typeof result === 'object') Promise.resolve(result).catch(report)
    } catch (error) {
      report(error)
    }
  }
}

/** For `isFinal` on a broker that does not send the limit with each delivery. Null if the setting cannot be read. */
async function readDeliveryCountLimit({ client, groupId }: WorkerContext<unknown>): Promise<number | null> {
  const configs = await client.describe({ type: 'group', name: groupId }).catch(() => null)
  return Number(configs?.get('share.delivery.count.limit')?.value) || null
}

/** Reports retried errors during an outage, but not during a routine failover. */
function outageReporter(clock: Clock, report: (error: Error) => void): (error: unknown) => void {
  let firstErrorMs = 0
  let lastErrorMs = Number.NEGATIVE_INFINITY
  let reportedMs = Number.NEGATIVE_INFINITY
  return error => {
    if (!isTransient(error)) return report(toQueueError(error))
    const nowMs = clock.monotonicMs()
    if (nowMs - lastErrorMs > OUTAGE_MS) firstErrorMs = nowMs
    lastErrorMs = nowMs
    const isTimeout = error instanceof WireError && error.failure.endsWith('timeout')
    if ((!isTimeout && nowMs - firstErrorMs < OUTAGE_MS) || nowMs - reportedMs < OUTAGE_REPEAT_MS) return
    reportedMs = nowMs
    report(toQueueError(error))
  }
}

/** Reports once that the worker's group ignores delays, when a job arrives before it is due. */
function earlyJobReporter({ client, groupId, onError }: WorkerContext<unknown>): (delivery: Delivery) => void {
  let nextCheckMs = Number.NEGATIVE_INFINITY
  const check = async ({ partition, offset }: Delivery, earlyMs: number): Promise<void> => {
    let cause = `group ${groupId} does not have ${DELAY_SETTING}=true`
    try {
      const configs = await describeConfigs(await client.cluster.any(), { type: 'group', name: groupId })
      if (configs.get(DELAY_SETTING)?.value?.toLowerCase() === 'true') return
    } catch (error) {
      if (!isDenied(error)) return
      cause += ", or the broker's clock is ahead"
    }
    if (nextCheckMs === Number.POSITIVE_INFINITY) return
    nextCheckMs = Number.POSITIVE_INFINITY
    const message = `job ${partition}:${offset} was delivered ${earlyMs} ms before it is due, because ${cause}`
    onError(new QueueError('DELAYS_DISABLED', `${message}; set the queue up with delays: true`))
  }
  return delivery => {
    const dueMs = dueMsOf(delivery)
    if (dueMs === null || client.clock.monotonicMs() < nextCheckMs) return
    const earlyMs = dueMs - client.clock.wallMs()
    if (Number.isNaN(earlyMs) || earlyMs <= 0) return
    nextCheckMs = client.clock.monotonicMs() + EARLY_JOB_CHECK_MS
    void check(delivery, earlyMs)
  }
}

/** Null for a job without a delay, and NaN for an invalid delay header. */
function dueMsOf({ headers, timestamp }: Delivery): number | null {
  if (headers.some(({ key }) => key === ADDED_HEADER)) return timestamp
  const header = headers.findLast(({ key }) => key === DELAY_HEADER)
  return header === undefined ? null : timestamp + Number(header.value?.toString())
}

/** The deadline of a `close`, which a later call can bring forward. */
export class CloseDeadline {
  readonly #clock: Clock
  #atMs = Number.POSITIVE_INFINITY
  #restartTimer: (() => void) | null = null

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Moves the deadline to `timeoutMs` from now, unless it is already earlier. */
  limit(timeoutMs: number): void {
    this.#atMs = Math.min(this.#atMs, this.#clock.monotonicMs() + timeoutMs)
    this.#restartTimer?.()
  }

  /** Resolves when the work is done, or `marginMs` after the deadline. Only one call may be pending. */
  async wait(work: Promise<unknown> | undefined, marginMs: number): Promise<void> {
    const timeout = Promise.withResolvers<void>()
    const startTimer = () => {
      const remainingMs = this.#atMs + marginMs - this.#clock.monotonicMs()
      return this.#clock.after(Math.max(0, Math.ceil(remainingMs)), timeout.resolve)
    }
    let timer = startTimer()
    this.#restartTimer = () => {
      timer.cancel()
      timer = startTimer()
    }
    await Promise.race([work, timeout.promise])
    this.#restartTimer = null
    timer.cancel()
  }
}
