// Writes jobs to one partition, idempotently and in order. Jobs that arrive during a request share the next batch.
import { type AddJobsResponse, addJobsApi, Errors, errorByCode, produceApi } from '@streambus/protocol'
import { BrokerError, type Connection, formatAddress, type PartitionMetadata } from '@streambus/wire-client'
import { check } from '../check.ts'
import { BatchWriter } from '../producer/batch-writer.ts'
import { initProducerId, type ProducerId } from '../producer/producer-id.ts'
import { QueueError } from './errors.ts'
import { toQueueError } from './explain.ts'
import type { PendingJob } from './pending-job.ts'
import { isTransient, type QueueClient, REQUEST_TIMEOUT_MS } from './queue-client.ts'

export type WriterClient = Pick<QueueClient, 'cluster' | 'retry'>

/** Takes back keyless jobs that were not added, and chooses their partitions again. */
export interface Router {
  /** For jobs without an id, whose partition is offline. */
  avoidOffline(jobs: readonly PendingJob[], partitions: readonly PartitionMetadata[]): void
  /** For jobs with an id, when the leader has reported over how many partitions ids are hashed. */
  rehash(jobs: readonly PendingJob[], idPartitionCount: number): void
}

interface Producer {
  readonly identity: ProducerId
  readonly writer: BatchWriter
}

/** A job in the batch in flight. A repeat has the id of an earlier job in the batch, and shares that job's record. */
interface BatchEntry {
  readonly job: PendingJob
  readonly batchIndex: number
  readonly isRepeat: boolean
}

type BatchResult = Omit<AddJobsResponse, 'throttleTimeMs' | symbol>

const BATCH_BYTES = 256 * 1024
const PRODUCER_EPOCH_MAX = 2 ** 15 - 2
/** Errors for an expired producer id. The broker wrote nothing, so the batch may be resent with a new id. */
const EXPIRED_PRODUCER_ERRORS: ReadonlySet<string> = new Set(['UNKNOWN_PRODUCER_ID', 'OUT_OF_ORDER_SEQUENCE_NUMBER'])
const SIZE_ERRORS: ReadonlySet<string> = new Set(['MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE'])
/** Errors that one job can cause for its whole batch. */
const RECORD_ERRORS: ReadonlySet<string> = new Set([...SIZE_ERRORS, 'INVALID_RECORD', 'INVALID_TIMESTAMP'])
/** Errors that concern only some of a batch's jobs, even if the response names none. */
const CULPRITS_BY_ERROR: Readonly<Record<string, (job: PendingJob) => boolean>> = {
  UNSUPPORTED_VERSION: ({ needsAddJobs }) => needsAddJobs,
  POLICY_VIOLATION: ({ id }) => id !== null
}

/**
 * One batch is in flight at a time, and the leader appends all of it or nothing. If it appends nothing, the duplicate
 * or invalid jobs get their results, and the others are sent again before any later job.
 */
export class PartitionWriter {
  readonly #client: WriterClient
  readonly #topic: string
  readonly #partition: number
  readonly #subject: string
  readonly #router: Router
  #pendingJobs: PendingJob[] = []
  #batch: BatchEntry[] = []
  /**
   * Null until a producer id is assigned. A failed batch leaves a gap in the sequence numbers, so the next batch needs
   * a new producer id or epoch.
   */
  #producer: Producer | null = null
  #batchBytes = BATCH_BYTES
  /** Keeps later jobs out of a batch that is sent again, because they could get it rejected again and again. */
  #nextBatchJobsMax = Number.POSITIVE_INFINITY
  #isRunning = false

  constructor(client: WriterClient, topic: string, partition: number, router: Router) {
    this.#client = client
    this.#topic = topic
    this.#partition = partition
    this.#subject = `partition ${partition} of ${topic}`
    this.#router = router
  }

  push(job: PendingJob): void {
    this.#pendingJobs.push(job)
    if (!this.#isRunning) void this.#run()
  }

  abort(reason: Error): void {
    for (const { job } of this.#batch.splice(0)) job.reject(reason)
    for (const job of this.#pendingJobs.splice(0)) job.reject(reason)
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    while (this.#pendingJobs.length > 0) {
      try {
        await this.#writeBatch()
      } catch (error) {
        const failure = toQueueError(error)
        const batch = this.#batch.splice(0)
        this.#producer = null
        for (const { job } of batch) job.reject(failure)
        // A broker that does not report its request limit closes the connection, which only looks like an outage.
        const isOutage = isTransient(error) && !batch.some(({ job }) => job.value.length > BATCH_BYTES)
        if (isOutage || batch.length === 0) this.abort(failure)
      }
    }
    this.#isRunning = false
  }

  async #writeBatch(): Promise<void> {
    const client = this.#client
    const isNewProducer = this.#producer === null
    this.#producer ??= this.#producerOf(await client.retry(() => initProducerId(client.cluster)))
    const { identity, writer } = this.#producer
    // Leave jobs pending until there is a leader: unsent jobs can be rerouted, or fail with a definite outcome.
    const connection = await client.retry(async () =>
      this.#pendingJobs.every(({ isSettled }) => isSettled) ? null : this.#leader()
    )
    if (connection === null) {
      this.#pendingJobs = this.#pendingJobs.filter(({ isSettled }) => !isSettled)
      return
    }
    this.#fillBatch(writer)
    if (this.#batch.length === 0) return
    const result = await this.#send(writer.seal().bytes, connection)
    const batch = this.#batch.splice(0)
    if (result.errorCode === 0 && result.baseOffset >= 0) {
      for (const { job, batchIndex, isRepeat } of batch)
        job.resolve(this.#partition, result.baseOffset + batchIndex, isRepeat)
      return
    }
    for (const { job } of batch) job.mayBeAdded = false
    // Unlike a new producer id, a new epoch costs no request and no broker state, and fences delayed earlier attempts.
    const keepsId = isAboutJobs(result) && identity.producerEpoch < PRODUCER_EPOCH_MAX
    this.#producer = keepsId ? this.#producerOf({ ...identity, producerEpoch: identity.producerEpoch + 1 }) : null
    if (result.errorCode === 0) this.#resolveConflict(batch, result)
    else this.#rejectInvalid(batch, result, isNewProducer)
  }

  async #leader(): Promise<Connection> {
    const { cluster } = this.#client
    const { partitions } = await cluster.topic(this.#topic)
    const onlinePartitions = partitions.filter(({ leaderId }) => leaderId >= 0)
    if (
      onlinePartitions.length > 0 &&
      onlinePartitions.every(({ partitionIndex }) => partitionIndex !== this.#partition)
    ) {
      const isMovable = ({ key, id }: PendingJob): boolean => key === null && id === null
      const movableJobs = this.#pendingJobs.filter(isMovable)
      this.#pendingJobs = this.#pendingJobs.filter(job => !isMovable(job))
      this.#router.avoidOffline(movableJobs, partitions)
    }
    return (await cluster.leader(this.#topic, this.#partition)).connection
  }

  #producerOf(identity: ProducerId): Producer {
    const { clock } = this.#client.cluster
    return { identity, writer: new BatchWriter({ codec: 'none', identity, headers: [], clock }) }
  }

  #fillBatch(writer: BatchWriter): void {
    const indexById = new Map<string | null, number>()
    let takenCount = 0
    for (const job of this.#pendingJobs) {
      const isFull = takenCount >= this.#nextBatchJobsMax || writer.sizeWith(job.key, job.value, job) > this.#batchBytes
      if (isFull && writer.recordCount > 0) break
      takenCount++
      if (job.isSettled) continue
      const originalIndex = indexById.get(job.id)
      job.mayBeAdded = true
      this.#batch.push({ job, batchIndex: originalIndex ?? writer.recordCount, isRepeat: originalIndex !== undefined })
      if (originalIndex !== undefined) continue
      if (job.id !== null) indexById.set(job.id, writer.recordCount)
      writer.append(job.key, job.value, job)
    }
    this.#pendingJobs.splice(0, takenCount)
    this.#nextBatchJobsMax = Number.POSITIVE_INFINITY
  }

  /** Retries until the leader has appended the batch or has finally rejected it. Throws if the outcome is unknown. */
  #send(records: Buffer, firstConnection: Connection): Promise<BatchResult> {
    const needsAddJobs = this.#batch.some(({ job }) => job.needsAddJobs)
    const request = { topic: this.#topic, partition: this.#partition, timeoutMs: REQUEST_TIMEOUT_MS - 1000, records }
    const produce = async (connection: Connection): Promise<BatchResult | undefined> => {
      const topicData = [{ name: this.#topic, partitionData: [{ index: this.#partition, records }] }]
      const { responses } = await connection.send(produceApi, { acks: -1, timeoutMs: request.timeoutMs, topicData })
      const result = responses[0]?.partitionResponses[0]
      return result && { ...result, duplicates: [], idPartitionCount: 0 }
    }
    let attempts = 0
    return this.#client.retry(async () => {
      const connection = attempts++ === 0 ? firstConnection : await this.#leader()
      if (needsAddJobs && connection.versionOf(addJobsApi) === null) return unsupportedResult(connection)
      const sending = needsAddJobs ? connection.send(addJobsApi, request) : produce(connection)
      const result = await (attempts === 1 ? sending.catch(tooLargeResult) : sending)
      if (result === undefined || errorByCode(result.errorCode).retriable) check(this.#subject, result)
      // An error such as a revoked ACL does not show whether an earlier attempt was appended.
      if (attempts > 1 && !isAboutJobs(result) && !EXPIRED_PRODUCER_ERRORS.has(errorByCode(result.errorCode).name))
        check(this.#subject, result)
      return result
    })
  }

  #resolveConflict(batch: readonly BatchEntry[], { duplicates, idPartitionCount }: BatchResult): void {
    const originalOffsets = new Map(duplicates.map(({ batchIndex, offset }) => [batchIndex, offset]))
    for (const { job, batchIndex } of batch) {
      const offset = originalOffsets.get(batchIndex)
      if (offset !== undefined) job.resolve(this.#partition, offset, true)
    }
    this.#resend(batch)
    if (idPartitionCount === 0) return
    const isHashed = ({ key, id }: PendingJob): boolean => key === null && id !== null
    const hashedJobs = this.#pendingJobs.filter(isHashed)
    this.#pendingJobs = this.#pendingJobs.filter(job => !isHashed(job))
    this.#router.rehash(hashedJobs, idPartitionCount)
  }

  /** Fails only the jobs that caused the error. If the response does not name them, smaller batches find them. */
  #rejectInvalid(batch: readonly BatchEntry[], result: BatchResult, isNewProducer: boolean): void {
    const error = errorByCode(result.errorCode)
    const messages = new Map(result.recordErrors.map(each => [each.batchIndex, each.batchIndexErrorMessage]))
    if (EXPIRED_PRODUCER_ERRORS.has(error.name) && !isNewProducer) return this.#resend(batch)
    if (messages.size === 0 && RECORD_ERRORS.has(error.name) && batch.length > 1) {
      this.#resend(batch)
      this.#nextBatchJobsMax = Math.floor(batch.length / 2)
      if (SIZE_ERRORS.has(error.name)) this.#batchBytes /= 2
      return
    }
    const culprits = batch.filter(({ job, batchIndex, isRepeat }) =>
      messages.size > 0 ? messages.has(batchIndex) && !isRepeat : CULPRITS_BY_ERROR[error.name]?.(job)
    )
    for (const { job, batchIndex } of culprits.length > 0 ? culprits : batch) {
      const cause = new BrokerError(error, this.#subject, messages.get(batchIndex) || result.errorMessage)
      const isUnsupported = error.code === Errors.UNSUPPORTED_VERSION.code
      job.reject(isUnsupported ? new QueueError('UNSUPPORTED', cause.message, { cause }) : toQueueError(cause))
    }
    this.#resend(batch)
  }

  /** Makes the jobs that have no result yet the next batch. */
  #resend(batch: readonly BatchEntry[]): void {
    const jobs = batch.map(({ job }) => job).filter(({ isSettled }) => !isSettled)
    if (jobs.length === 0) return
    this.#pendingJobs = [...jobs, ...this.#pendingJobs]
    this.#nextBatchJobsMax = jobs.length
  }
}

/** Whether the result depends on the jobs in the batch, and not on its producer. */
function isAboutJobs({ errorCode }: BatchResult): boolean {
  const { name } = errorByCode(errorCode)
  return errorCode === 0 || RECORD_ERRORS.has(name) || name in CULPRITS_BY_ERROR
}

/** No earlier attempt was appended either, because a cluster enables AddJobs only once all its brokers support it. */
function unsupportedResult({ address }: Connection): BatchResult {
  const reason = `the broker at ${formatAddress(address)} supports neither job ids nor delays above 7 days`
  return failedResult(
    Errors.UNSUPPORTED_VERSION.code,
    `${reason}; remove the option, or use a current StreamBus broker`
  )
}

/** A request above the broker's limit was not sent, so its batch fails like one above the topic's limit. */
function tooLargeResult(error: unknown): BatchResult {
  if (!(error instanceof BrokerError) || error.code !== Errors.MESSAGE_TOO_LARGE.code) throw error
  return failedResult(error.code, error.message.replace(` (${error.errorName})`, ''))
}

function failedResult(errorCode: number, errorMessage: string): BatchResult {
  return { errorCode, errorMessage, recordErrors: [], baseOffset: -1, duplicates: [], idPartitionCount: 0 }
}
