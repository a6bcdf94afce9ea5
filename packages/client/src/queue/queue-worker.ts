// A worker's life cycle: the queue's setup, its share consumer, fatal errors and graceful shutdown.
import { nodePrng } from '@streambus/base/node'
import { ShareConsumer } from '../share/share-consumer.ts'
import { CLOSE_MARGIN_MS, CloseDeadline } from './close-deadline.ts'
import { earlyJobReporter } from './early-job-reporter.ts'
import { QueueError } from './errors.ts'
import { explain, messageOf } from './explain.ts'
import { JobRunner } from './job-runner.ts'
import { checkNames, integerOf, invalid, millisecondsOf } from './options.ts'
import { outageReporter } from './outage-reporter.ts'
import { CLOCK, type QueueClient } from './queue-client.ts'
import type { QueueSetup } from './queue-setup.ts'
import type { CloseOptions, Codec, Handler, Job, Worker, WorkerOptions } from './types.ts'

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

const OPTIONS: readonly (keyof WorkerOptions)[] = ['concurrency', 'prefetch', 'onCompleted', 'onFailed']
const CLOSE_TIMEOUT_MS = 30_000
/** How long an aborted handler has to return before its job is released anyway. */
const ABORT_GRACE_MS = 1000
/** How long `close` waits for the broker to confirm the last acknowledgements, if its deadline allows. */
const CONFIRM_TIMEOUT_MS = 10_000

export class QueueWorker<Data> implements Worker {
  readonly closed: Promise<void>
  readonly #context: WorkerContext<Data>
  readonly #runner: JobRunner<Data>
  readonly #joined = Promise.withResolvers<void>()
  readonly #ended = Promise.withResolvers<void>()
  readonly #deadline = new CloseDeadline(CLOCK)
  #consumer: ShareConsumer | null = null
  #closing: Promise<void> | null = null

  /** Starts at once. Throws TypeError. */
  constructor(context: WorkerContext<Data>, handler: Handler<Data>, options: WorkerOptions<Data>) {
    if (typeof handler !== 'function') throw invalid('the handler', handler, 'a function')
    checkNames('work', options, OPTIONS)
    const { topic, codec, onError } = context
    const reportFailure = (job: Job<Data>, cause: unknown): void => {
      const message = `job ${job.id} of queue ${topic} failed in attempt ${job.attempt}: ${messageOf(cause)}`
      onError(new QueueError('JOB_FAILED', message, { cause }))
    }
    const { concurrency = 1, prefetch, onCompleted, onFailed = reportFailure } = options
    this.#context = context
    this.closed = this.#ended.promise
    this.#joined.promise.catch(() => {})
    this.#runner = new JobRunner({
      clock: CLOCK,
      queue: topic,
      codec,
      handler,
      concurrency: integerOf('concurrency', concurrency, 1),
      prefetch: prefetch === undefined ? null : integerOf('prefetch', prefetch, 0),
      onCompleted: onCompleted === undefined ? () => {} : guarded(onCompleted, onError),
      onFailed: guarded(onFailed, onError),
      onError
    })
    this.#start().catch(error => this.#fail(error))
  }

  async ready(): Promise<void> {
    try {
      await this.#joined.promise
    } catch (error) {
      this.closed.catch(() => {})
      throw error
    }
  }

  close(options: CloseOptions = {}): Promise<void> {
    this.#deadline.limit(closeTimeoutOf(options))
    this.#closing ??= this.#shutDown()
    return this.#closing
  }

  async #start(): Promise<void> {
    const { client, setup, topic, groupId, onError } = this.#context
    await setup.runForWorker()
    if (this.#closing !== null) return
    const reportIfEarly = earlyJobReporter(client, groupId, onError)
    this.#consumer = new ShareConsumer({
      cluster: client.cluster,
      prng: nodePrng,
      groupId,
      topic,
      capacity: () => this.#runner.capacity,
      onDelivery: delivery => {
        reportIfEarly(delivery)
        this.#runner.push(delivery)
      },
      onLockLost: (delivery, error) => this.#runner.lose(delivery, error),
      onAssignment: () => this.#joined.resolve(),
      onRetry: outageReporter(CLOCK, onError),
      onFatal: error => this.#fail(error)
    })
  }

  #fail(cause: unknown): void {
    // A worker that was closed during the setup has no use for its result.
    if (this.#closing !== null && this.#consumer === null) return
    const error = explain(cause)
    this.#closing ??= Promise.resolve()
    this.#runner.abort(error)
    this.#joined.reject(error)
    this.#ended.reject(error)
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
    this.#joined.reject(new QueueError('CLOSED', 'the worker was closed before it joined its group'))
    this.#ended.resolve()
    this.#context.onClosed(this)
  }
}

export function closeTimeoutOf(options: CloseOptions): number {
  checkNames('close', options, ['timeout'])
  return millisecondsOf('timeout', options.timeout ?? CLOSE_TIMEOUT_MS, Number.POSITIVE_INFINITY)
}

/** Reports what a callback throws or rejects with, so that it cannot stop the worker. */
export function guarded<Args extends unknown[]>(
  callback: (...args: Args) => unknown,
  onError: (error: Error) => void
): (...args: Args) => void {
  if (typeof callback !== 'function') throw invalid('a callback', callback, 'a function')
  const report = (error: unknown): void => onError(explain(error))
  return (...args) => {
    try {
      const result = callback(...args)
      if (result instanceof Promise) result.catch(report)
    } catch (error) {
      report(error)
    }
  }
}
