// Runs a handler for each delivery, within the worker's concurrency, and acknowledges the result.
import type { Clock, Timer } from '@streambus/base'
import type { Delivery, Outcome } from '../share/delivery.ts'
import { QueueError, RejectError } from './errors.ts'
import { messageOf } from './explain.ts'
import { Prefetch } from './prefetch.ts'
import { RunningJob } from './running-job.ts'
import type { Codec, Handler, Job } from './types.ts'

export interface JobRunnerOptions<Data> {
  readonly clock: Clock
  readonly queue: string
  readonly codec: Codec<Data>
  readonly handler: Handler<Data>
  readonly concurrency: number
  readonly prefetch: number
  /** The callbacks must not throw. */
  readonly onCompleted: (job: Job<Data>) => void
  readonly onFailed: (job: Job<Data>, error: unknown) => void
  readonly onError: (error: Error) => void
}

/** Prefetching stops when no slot has become free for this long. It is also the interval of that check. */
const STALL_MS = 1000
/** A prefetched job that has not started after this time is released to other workers. */
const WAIT_MS_MAX = 5000
/** A slot yields to the event loop this often, so that synchronous handlers do not hold up renewals. */
const SLICE_MS = 10
const NO_BYTES = Buffer.alloc(0)

export class JobRunner<Data> {
  readonly #options: JobRunnerOptions<Data>
  readonly #prefetch: Prefetch
  /** Prefetched deliveries and the times of their arrival, oldest first. */
  readonly #waiting = new Map<Delivery, number>()
  readonly #running = new Map<Delivery, RunningJob<Data>>()
  /** Running jobs whose lost lock has been reported. */
  readonly #lost = new WeakSet<Delivery>()
  #slots = 0
  #startedMs = 0
  #timer: Timer
  #isAborted = false
  #onIdle: (() => void)[] = []

  constructor(options: JobRunnerOptions<Data>) {
    this.#options = options
    this.#prefetch = new Prefetch(options.concurrency, options.prefetch)
    this.#timer = options.clock.after(STALL_MS, () => this.#checkStall())
  }

  /** How many deliveries the worker may hold. */
  get capacity(): number {
    return this.#options.concurrency + this.#prefetch.count
  }

  push(delivery: Delivery): void {
    if (this.#isAborted) return void delivery.acknowledge('release')
    this.#waiting.set(delivery, this.#options.clock.monotonicMs())
    if (this.#slots < this.#options.concurrency) void this.#runSlot()
  }

  lose(delivery: Delivery, error: Error): void {
    // A job that has not started is simply delivered again.
    if (this.#waiting.delete(delivery)) return void delivery.acknowledge('release')
    const job = this.#running.get(delivery)
    if (job === undefined) return
    this.#lost.add(delivery)
    RunningJob.abort(job, error)
    this.#options.onError(error)
  }

  /** Resolves when no job is running or waiting. */
  async idle(): Promise<void> {
    if (this.#slots > 0) await new Promise<void>(resolve => this.#onIdle.push(resolve))
  }

  /** Aborts the running jobs' signals and starts no more jobs. */
  abort(reason: Error): void {
    this.#isAborted = true
    this.#timer.cancel()
    for (const delivery of this.#waiting.keys()) void delivery.acknowledge('release')
    this.#waiting.clear()
    for (const job of this.#running.values()) RunningJob.abort(job, reason)
  }

  async #runSlot(): Promise<void> {
    const { clock } = this.#options
    this.#slots++
    let yieldedMs = clock.monotonicMs()
    // The iterator also sees later entries, and skips those that other slots have taken.
    for (const delivery of this.#waiting.keys()) {
      this.#waiting.delete(delivery)
      const startedMs = clock.monotonicMs()
      this.#startedMs = startedMs
      await this.#run(delivery)
      const nowMs = clock.monotonicMs()
      this.#prefetch.record(nowMs - startedMs)
      if (nowMs - yieldedMs < SLICE_MS || this.#waiting.size === 0) continue
      await new Promise<void>(resolve => (clock.nextTurn === undefined ? resolve() : clock.nextTurn(resolve)))
      yieldedMs = clock.monotonicMs()
    }
    if (--this.#slots === 0) for (const resolve of this.#onIdle.splice(0)) resolve()
  }

  async #run(delivery: Delivery): Promise<void> {
    const job = this.#decode(delivery)
    if (job === null) return this.#acknowledge(delivery, 'reject', null)
    const { handler, onFailed } = this.#options
    let outcome: Outcome = 'accept'
    this.#running.set(delivery, job)
    try {
      await handler(job)
    } catch (error) {
      outcome = error instanceof RejectError ? 'reject' : 'release'
      onFailed(job, error)
    }
    this.#running.delete(delivery)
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
      } else if (!this.#lost.has(delivery)) this.#options.onError(result.error)
    })
  }

  #checkStall(): void {
    const { clock, concurrency } = this.#options
    const nowMs = clock.monotonicMs()
    this.#timer = clock.after(STALL_MS, () => this.#checkStall())
    if (this.#slots === concurrency && nowMs - this.#startedMs >= STALL_MS) this.#prefetch.reset()
    for (const [delivery, sinceMs] of this.#waiting) {
      if (nowMs - sinceMs < WAIT_MS_MAX) break
      // A release uses up an attempt, and only the first one is certain not to be the last.
      if (delivery.deliveryCount > 1) continue
      this.#waiting.delete(delivery)
      this.#prefetch.reset()
      void delivery.acknowledge('release')
    }
  }
}
