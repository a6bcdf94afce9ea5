// Adds jobs to a queue: waits for its setup, checks delays, and picks partitions, all in the order of the calls.
import { nodePrng } from '@streambus/base/node'
import { DELAY_HEADER, DELAY_MS_MAX } from '@streambus/protocol'
import { partitionForKey } from '@streambus/protocol/records'
import type { PartitionMetadata } from '@streambus/wire-client'
import { QueueError } from './errors.ts'
import { toQueueError } from './explain.ts'
import { checkNames, headersOf, millisecondsOf, textOf } from './options.ts'
import { PartitionWriter, type PendingJob } from './partition-writer.ts'
import { CLOCK, type QueueClient } from './queue-client.ts'
import type { QueueSetup } from './queue-setup.ts'
import type { AddedJob, AddOptions } from './types.ts'

const ADD_OPTION_NAMES: readonly (keyof AddOptions)[] = ['key', 'headers', 'delay']
/** This many consecutive keyless jobs go to the same partition, so that concurrent jobs share a batch. */
const RUN_LENGTH = 100
/** The maximum age of cached metadata. A refresh discovers added partitions. */
const METADATA_AGE_MS = 30_000

export class JobWriter {
  readonly #client: QueueClient
  readonly #setup: QueueSetup
  readonly #topic: string
  readonly #partitionWriters = new Map<number, PartitionWriter>()
  #incomingJobs: PendingJob[] = []
  /** The jobs that wait for the setup or for metadata. */
  #routingJobs: PendingJob[] = []
  #isRouting = false
  #isAborted = false
  #roundRobinIndex = nodePrng.u32()
  #metadataMs = CLOCK.monotonicMs()
  #unsettledCount = 0
  #onSettled: (() => void) | null = null

  constructor(client: QueueClient, setup: QueueSetup, topic: string) {
    this.#client = client
    this.#setup = setup
    this.#topic = topic
  }

  /** Takes ownership of `value`. Throws TypeError and RangeError for invalid options. */
  add(value: Buffer, options: AddOptions): Promise<AddedJob> {
    checkNames('add', options, ADD_OPTION_NAMES)
    const key = options.key === undefined || options.key === null ? null : Buffer.from(textOf('key', options.key))
    const delayMs = options.delay === undefined ? 0 : millisecondsOf('delay', options.delay, DELAY_MS_MAX)
    const headers = headersOf(options.headers)
    if (delayMs > 0) headers.push({ key: DELAY_HEADER, value: Buffer.from(String(delayMs)) })
    const { promise, resolve, reject } = Promise.withResolvers<AddedJob>()
    this.#incomingJobs.push({
      key,
      value,
      headers,
      delayMs,
      timestamp: CLOCK.wallMs(),
      partition: null,
      resolve,
      reject
    })
    this.#unsettledCount++
    if (!this.#isRouting) {
      this.#isRouting = true
      CLOCK.nextTurn(() => void this.#routeAll())
    }
    return promise.finally(this.#onJobSettled)
  }

  /** Resolves when every job so far has been added or has failed. Only one call may be pending. */
  async flush(): Promise<void> {
    if (this.#unsettledCount === 0) return
    await new Promise<void>(resolve => {
      this.#onSettled = resolve
    })
  }

  /** Fails all jobs that have no result yet, and sends no more. */
  abort(reason: Error): void {
    this.#isAborted = true
    for (const job of [...this.#routingJobs, ...this.#incomingJobs.splice(0)]) job.reject(reason)
    for (const writer of this.#partitionWriters.values()) writer.abort(reason)
  }

  readonly #onJobSettled = (): void => {
    if (--this.#unsettledCount === 0) this.#onSettled?.()
  }

  async #routeAll(): Promise<void> {
    while (this.#incomingJobs.length > 0) {
      const jobs = this.#incomingJobs
      this.#incomingJobs = []
      this.#routingJobs = jobs
      try {
        await this.#setup.run()
        this.#route(await this.#withValidDelays(jobs), await this.#metadata())
      } catch (error) {
        const failure = toQueueError(error)
        for (const job of jobs) job.reject(failure)
      }
      this.#routingJobs = []
    }
    this.#isRouting = false
  }

  /** Rejects the delayed jobs that would run early, or that retention would delete before they are due. */
  async #withValidDelays(jobs: PendingJob[]): Promise<PendingJob[]> {
    if (jobs.every(({ delayMs }) => delayMs === 0)) return jobs
    const retentionOrError = await this.#setup.checkDelays().catch(toQueueError)
    return jobs.filter(({ delayMs, reject }) => {
      if (delayMs === 0 || (typeof retentionOrError === 'number' && delayMs < retentionOrError)) return true
      if (typeof retentionOrError !== 'number') reject(retentionOrError)
      else {
        const reason = `topic ${this.#topic} would delete a job with a delay of ${delayMs} ms before it is due`
        reject(new QueueError('RETENTION_TOO_SHORT', `${reason}; raise its retention.ms from ${retentionOrError}`))
      }
      return false
    })
  }

  async #metadata(): Promise<readonly PartitionMetadata[]> {
    const { cluster } = this.#client
    if (CLOCK.monotonicMs() - this.#metadataMs > METADATA_AGE_MS) {
      this.#metadataMs = CLOCK.monotonicMs()
      cluster.forget()
    }
    return (await this.#client.retry(() => cluster.topic(this.#topic))).partitions
  }

  #route(jobs: readonly PendingJob[], partitions: readonly PartitionMetadata[]): void {
    if (this.#isAborted) return
    const onlinePartitions = partitions.filter(({ leaderId }) => leaderId >= 0)
    const candidates = onlinePartitions.length > 0 ? onlinePartitions : partitions
    for (const [index, job] of jobs.entries()) {
      if (index % RUN_LENGTH === 0) this.#roundRobinIndex++
      const { partitionIndex } = candidates[this.#roundRobinIndex % candidates.length] as PartitionMetadata
      this.#writerOf(job.key === null ? partitionIndex : partitionForKey(job.key, partitions.length)).push(job)
    }
  }

  #writerOf(partition: number): PartitionWriter {
    const writer =
      this.#partitionWriters.get(partition) ??
      new PartitionWriter(this.#client, this.#topic, partition, (jobs, partitions) => this.#route(jobs, partitions))
    this.#partitionWriters.set(partition, writer)
    return writer
  }
}
