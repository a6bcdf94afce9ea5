// Writes jobs to one partition, idempotently and in order. Jobs that arrive during a request share the next batch.
import { Errors, produceApi } from '@streambus/protocol'
import { BrokerError, type Connection, type PartitionMetadata } from '@streambus/wire-client'
import { check } from '../check.ts'
import { BatchWriter, type RecordExtras } from '../producer/batch-writer.ts'
import { initProducerId } from '../producer/producer-id.ts'
import { QueueError } from './errors.ts'
import { toQueueError } from './explain.ts'
import { CLOCK, isTransient, type QueueClient, REQUEST_TIMEOUT_MS } from './queue-client.ts'
import type { AddedJob } from './types.ts'

export interface PendingJob extends RecordExtras {
  readonly key: Buffer | null
  readonly value: Buffer
  readonly delayMs: number
  readonly resolve: (added: AddedJob) => void
  readonly reject: (error: Error) => void
}

/** Moves unsent keyless jobs from an offline partition to the online partitions. */
type Reroute = (jobs: readonly PendingJob[], partitions: readonly PartitionMetadata[]) => void

const BATCH_BYTES = 256 * 1024
/** Errors for an expired producer id. The broker wrote nothing, so the batch may be resent with a new id. */
const EXPIRED_PRODUCER_ERRORS: ReadonlySet<number> = new Set([
  Errors.UNKNOWN_PRODUCER_ID.code,
  Errors.OUT_OF_ORDER_SEQUENCE_NUMBER.code
])

/** One batch is in flight at a time, so a rejected batch never fails the jobs behind it. */
export class PartitionWriter {
  readonly #client: QueueClient
  readonly #topic: string
  readonly #partition: number
  readonly #reroute: Reroute
  #pendingJobs: PendingJob[] = []
  /** The batch in flight, which the broker may have written. */
  #inFlightJobs: PendingJob[] = []
  /**
   * Null until a producer id is assigned. A failed batch leaves a gap in the sequence numbers, so the next batch needs
   * a new producer id.
   */
  #writer: BatchWriter | null = null
  #batchBytes = BATCH_BYTES
  #isRunning = false

  constructor(client: QueueClient, topic: string, partition: number, reroute: Reroute) {
    this.#client = client
    this.#topic = topic
    this.#partition = partition
    this.#reroute = reroute
  }

  push(job: PendingJob): void {
    this.#pendingJobs.push(job)
    if (!this.#isRunning) void this.#run()
  }

  abort(reason: Error): void {
    for (const job of this.#inFlightJobs.splice(0)) job.reject(unconfirmedError(reason))
    for (const job of this.#pendingJobs.splice(0)) job.reject(reason)
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    while (this.#pendingJobs.length > 0) {
      const isNewProducer = this.#writer === null
      try {
        // Await even an existing writer, so that jobs added in the same tick join this batch.
        const writer = await (this.#writer ?? this.#newWriter())
        this.#writer = writer
        // Leave jobs pending until there is a leader: unsent jobs can be rerouted, or fail with a definite outcome.
        const connection = await this.#client.retry(async () =>
          this.#pendingJobs.length === 0 ? null : this.#leader()
        )
        if (connection === null || this.#pendingJobs.length === 0) continue
        this.#inFlightJobs = this.#fillBatch(writer)
        const baseOffset = await this.#send(writer.seal().bytes, connection)
        for (const [index, job] of this.#inFlightJobs.splice(0).entries()) {
          job.resolve(addedJob(this.#partition, baseOffset + index))
        }
      } catch (error) {
        this.#writer = null
        this.#retryOrFail(this.#inFlightJobs.splice(0), error, isNewProducer)
      }
    }
    this.#isRunning = false
  }

  async #leader(): Promise<Connection> {
    const { cluster } = this.#client
    const { partitions } = await cluster.topic(this.#topic)
    const onlinePartitions = partitions.filter(({ leaderId }) => leaderId >= 0)
    if (
      onlinePartitions.length > 0 &&
      onlinePartitions.every(({ partitionIndex }) => partitionIndex !== this.#partition)
    ) {
      const keylessJobs = this.#pendingJobs.filter(({ key }) => key === null)
      this.#pendingJobs = this.#pendingJobs.filter(({ key }) => key !== null)
      this.#reroute(keylessJobs, partitions)
    }
    return (await cluster.leader(this.#topic, this.#partition)).connection
  }

  async #newWriter(): Promise<BatchWriter> {
    const identity = await this.#client.retry(() => initProducerId(this.#client.cluster))
    return new BatchWriter({ codec: 'none', identity, headers: [], clock: CLOCK })
  }

  #fillBatch(writer: BatchWriter): PendingJob[] {
    for (const job of this.#pendingJobs) {
      if (writer.recordCount > 0 && writer.sizeWith(job.key, job.value, job) > this.#batchBytes) break
      writer.append(job.key, job.value, job)
    }
    return this.#pendingJobs.splice(0, writer.recordCount)
  }

  #send(records: Buffer, firstConnection: Connection): Promise<number> {
    const topicData = [{ name: this.#topic, partitionData: [{ index: this.#partition, records }] }]
    let attempts = 0
    return this.#client.retry(async () => {
      const connection = attempts++ === 0 ? firstConnection : await this.#leader()
      const request = { acks: -1, timeoutMs: REQUEST_TIMEOUT_MS - 1000, topicData }
      const result = (await connection.send(produceApi, request)).responses[0]?.partitionResponses[0]
      check(`partition ${this.#partition} of ${this.#topic}`, result)
      return result.baseOffset
    })
  }

  #retryOrFail(jobs: PendingJob[], error: unknown, isNewProducer: boolean): void {
    const code = error instanceof BrokerError ? error.code : 0
    const isSplittable = code === Errors.MESSAGE_TOO_LARGE.code && jobs.length > 1
    if (isSplittable) this.#batchBytes /= 2
    if (isSplittable || (EXPIRED_PRODUCER_ERRORS.has(code) && !isNewProducer)) {
      this.#pendingJobs = [...jobs, ...this.#pendingJobs]
      return
    }
    const failure = toQueueError(error)
    const isOutage = isTransient(error)
    for (const job of jobs) job.reject(isOutage ? unconfirmedError(failure) : failure)
    if (isOutage || jobs.length === 0) for (const job of this.#pendingJobs.splice(0)) job.reject(failure)
  }
}

function addedJob(partition: number, offset: number): AddedJob {
  return { id: `${partition}:${offset}`, partition, offset }
}

function unconfirmedError(cause: Error): QueueError {
  return new QueueError('ADD_UNCONFIRMED', `the job may or may not have been added: ${cause.message}`, { cause })
}
