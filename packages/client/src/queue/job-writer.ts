// Adds jobs to a queue: waits for its setup, checks delays, and picks partitions, all in the order of the calls.
import { nodePrng } from '@streambus/base/node'
import { DELAY_HEADER, DELAY_MS_MAX } from '@streambus/protocol'
import { partitionForKey } from '@streambus/protocol/records'
import { QueueError } from './errors.ts'
import { explain } from './explain.ts'
import { checkNames, millisecondsOf, textOf } from './options.ts'
import { PartitionWriter, type PendingJob } from './partition-writer.ts'
import { CLOCK, type QueueClient } from './queue-client.ts'
import type { QueueSetup } from './queue-setup.ts'
import type { AddedJob, AddOptions } from './types.ts'

const OPTIONS: readonly (keyof AddOptions)[] = ['key', 'headers', 'delay']
/** Concurrent jobs without a key go to one partition in runs of this length, so that they share a batch. */
const RUN_LENGTH = 100
/** The writer notices added partitions after this time. */
const METADATA_AGE_MS = 30_000

export class JobWriter {
  readonly #client: QueueClient
  readonly #setup: QueueSetup
  readonly #topic: string
  readonly #partitions = new Map<number, PartitionWriter>()
  #intake: PendingJob[] = []
  #isRouting = false
  #turn = nodePrng.u32()
  #metadataMs = CLOCK.monotonicMs()
  #unsettled = 0
  #onSettled: (() => void) | null = null

  constructor(client: QueueClient, setup: QueueSetup, topic: string) {
    this.#client = client
    this.#setup = setup
    this.#topic = topic
  }

  /** Takes ownership of `value`. Throws TypeError and RangeError for invalid options. */
  add(value: Buffer, options: AddOptions): Promise<AddedJob> {
    checkNames('add', options, OPTIONS)
    const key = options.key === undefined ? null : Buffer.from(textOf('key', options.key))
    const delayMs = options.delay === undefined ? 0 : millisecondsOf('delay', options.delay, DELAY_MS_MAX)
    // A handler may pass on its job's headers, which must not delay the new job.
    const headers = Object.entries(options.headers ?? {})
      .filter(([name]) => name !== DELAY_HEADER)
      .map(([name, text]) => ({ key: name, value: Buffer.from(textOf(`header ${name}`, text)) }))
    if (delayMs > 0) headers.push({ key: DELAY_HEADER, value: Buffer.from(String(delayMs)) })
    const { promise, resolve, reject } = Promise.withResolvers<AddedJob>()
    this.#intake.push({ key, value, headers, delayMs, timestamp: CLOCK.wallMs(), partition: null, resolve, reject })
    this.#unsettled++
    if (!this.#isRouting) {
      this.#isRouting = true
      CLOCK.nextTurn(() => void this.#routeAll())
    }
    return promise.finally(this.#settle)
  }

  /** Resolves when every job so far has been added or has failed. Only one call may be pending. */
  async flush(): Promise<void> {
    if (this.#unsettled === 0) return
    await new Promise<void>(resolve => {
      this.#onSettled = resolve
    })
  }

  readonly #settle = (): void => {
    if (--this.#unsettled === 0) this.#onSettled?.()
  }

  async #routeAll(): Promise<void> {
    while (this.#intake.length > 0) {
      const jobs = this.#intake
      this.#intake = []
      try {
        await this.#setup.run()
        this.#route(await this.#withValidDelays(jobs), await this.#partitionCount())
      } catch (error) {
        const failure = explain(error)
        for (const job of jobs) job.reject(failure)
      }
    }
    this.#isRouting = false
  }

  /** Rejects the delayed jobs that would run early, or that retention would delete before they are due. */
  async #withValidDelays(jobs: PendingJob[]): Promise<PendingJob[]> {
    if (jobs.every(({ delayMs }) => delayMs === 0)) return jobs
    const checked = await this.#setup.checkDelays().catch(explain)
    return jobs.filter(({ delayMs, reject }) => {
      if (delayMs === 0 || (typeof checked === 'number' && delayMs < checked)) return true
      if (typeof checked !== 'number') reject(checked)
      else {
        const reason = `topic ${this.#topic} would delete a job with a delay of ${delayMs} ms before it is due`
        reject(new QueueError('RETENTION_TOO_SHORT', `${reason}; raise its retention.ms from ${checked}`))
      }
      return false
    })
  }

  async #partitionCount(): Promise<number> {
    const { cluster } = this.#client
    if (CLOCK.monotonicMs() - this.#metadataMs > METADATA_AGE_MS) {
      this.#metadataMs = CLOCK.monotonicMs()
      cluster.forget()
    }
    return (await this.#client.retry(() => cluster.topic(this.#topic))).partitions.length
  }

  #route(jobs: readonly PendingJob[], partitionCount: number): void {
    for (const [index, job] of jobs.entries()) {
      if (index % RUN_LENGTH === 0) this.#turn++
      const partition = job.key === null ? this.#turn % partitionCount : partitionForKey(job.key, partitionCount)
      const writer = this.#partitions.get(partition) ?? new PartitionWriter(this.#client, this.#topic, partition)
      this.#partitions.set(partition, writer)
      writer.push(job)
    }
  }
}
