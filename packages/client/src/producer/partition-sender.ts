// Sends one partition's batches to its leader, and retries until they are acknowledged.
import { Errors, errorByCode, type ProduceResponse, produceApi } from '@streambus/protocol'
import { BrokerError, type ClusterClient, type Connection, isRetriable, pauseMs, sleep } from '@streambus/wire-client'
import { BatchQueue } from './batch-queue.ts'

/** An immutable batch, which can be resent. */
export interface SealedBatch {
  readonly bytes: Buffer
  readonly recordCount: number
  readonly sizeBytes: number
}

export type Acks = 0 | 1 | -1

export interface SenderOptions {
  readonly cluster: ClusterClient
  readonly topic: string
  readonly partition: number
  readonly acks: Acks
  /** Request timeout. */
  readonly timeoutMs: number
  /** The sender fails when the partition acknowledges nothing for this long. */
  readonly retryTimeoutMs: number
  /** Called when a batch is sent successfully. `baseOffset` is −1 with acks=0, or if the broker reports a duplicate. */
  readonly onDone: (batch: SealedBatch, baseOffset: number) => void
  /** Called before each backoff. `failures` counts the earlier consecutive failures. */
  readonly onRetry: (error: unknown, failures: number) => void
  /** Called once, with the fatal error. */
  readonly onFatal: (error: unknown) => void
}

/** Brokers remember five batches per producer for deduplication (KIP-98). */
const IN_FLIGHT_MAX = 5
const BACKOFF = { totalMs: Number.POSITIVE_INFINITY, pauseMs: 50, pauseMsMax: 1000 }

type PartitionResponse = ProduceResponse['responses'][number]['partitionResponses'][number]

export class PartitionSender {
  readonly #options: SenderOptions
  readonly #queue = new BatchQueue<SealedBatch>(IN_FLIGHT_MAX)
  #isSending = false
  #isStopped = false
  #isRetryDisabled = false
  /** The first error since the batches were last queued for a retry. Later errors usually result from it. */
  #firstError: unknown = null
  #failures = 0
  #lastSuccessMs: number

  constructor(options: SenderOptions) {
    this.#options = options
    this.#lastSuccessMs = options.cluster.clock.monotonicMs()
  }

  push(batch: SealedBatch): void {
    if (this.#queue.count === 0) this.#lastSuccessMs = this.#options.cluster.clock.monotonicMs()
    this.#queue.push(batch)
    void this.#sendLoop()
  }

  /** Makes the current failure, and any later one, fatal. */
  disableRetries(): void {
    this.#isRetryDisabled = true
    if (this.#queue.count > 0 && (this.#failures > 0 || this.#queue.hasFailed)) this.#fail(this.#firstError)
  }

  /** Stops sending without calling `onFatal`. */
  stop(): void {
    this.#isStopped = true
  }

  /** Sends all ready batches. Never rejects. Only one loop runs at a time, because two could reorder batches. */
  async #sendLoop(): Promise<void> {
    if (this.#isSending) return
    this.#isSending = true
    while (!this.#isStopped && (this.#queue.hasNext || this.#queue.mustRewind)) {
      try {
        if (this.#queue.mustRewind) await this.#prepareRetry()
        const { cluster, topic, partition } = this.#options
        const { connection } = await cluster.leader(topic, partition)
        for (let batch = this.#queue.next(); batch !== null; batch = this.#queue.next()) {
          void this.#dispatch(connection, batch)
        }
      } catch (error) {
        // The leader is unknown or unreachable. No batch was sent, so none needs to be queued again.
        if (!this.#isRetriable(error)) this.#fail(error)
        else await this.#backOff(error)
      }
    }
    this.#isSending = false
  }

  /** Never rejects. Everything up to the write happens synchronously, which keeps the order of batches. */
  async #dispatch(connection: Connection, batch: SealedBatch): Promise<void> {
    try {
      this.#onBatchAcked(batch, await this.#send(connection, batch))
    } catch (error) {
      if (!this.#isRetriable(error)) return this.#fail(error)
      this.#queue.failed()
      this.#firstError ??= error
    }
    void this.#sendLoop()
  }

  async #send(connection: Connection, batch: SealedBatch): Promise<number> {
    const { topic, partition, acks, timeoutMs } = this.#options
    const request = {
      acks,
      // Shorter than the client's timeout, so that the broker's timeout error can still arrive.
      timeoutMs: Math.ceil(timeoutMs * 0.9),
      topicData: [{ name: topic, partitionData: [{ index: partition, records: batch.bytes }] }]
    }
    if (acks === 0) {
      await connection.sendOneWay(produceApi, request)
      return -1
    }
    const { responses } = await connection.send(produceApi, request)
    const response = responses[0]?.partitionResponses[0]
    if (response === undefined) throw new BrokerError(Errors.UNKNOWN_SERVER_ERROR, `partition ${partition} of ${topic}`)
    return this.#baseOffsetOf(response, batch)
  }

  #baseOffsetOf(response: PartitionResponse, batch: SealedBatch): number {
    const { topic, partition } = this.#options
    const { errorCode } = response
    if (errorCode === 0) return response.baseOffset
    // The batch was written, but its first response was lost.
    if (errorCode === Errors.DUPLICATE_SEQUENCE_NUMBER.code) return -1
    const subject = `partition ${partition} of ${topic} rejected ${batch.recordCount} records, ${batch.sizeBytes} bytes`
    const detail = response.errorMessage ?? response.recordErrors[0]?.batchIndexErrorMessage
    const isTooLarge = errorCode === Errors.MESSAGE_TOO_LARGE.code
    throw new BrokerError(errorByCode(errorCode), subject, isTooLarge ? tooLargeMessage(batch) : detail)
  }

  #onBatchAcked(batch: SealedBatch, baseOffset: number): void {
    this.#lastSuccessMs = this.#options.cluster.clock.monotonicMs()
    this.#failures = 0
    this.#queue.succeeded(batch)
    this.#options.onDone(batch, baseOffset)
  }

  #isRetriable(error: unknown): boolean {
    if (this.#isRetryDisabled) return false
    if (this.#options.cluster.clock.monotonicMs() - this.#lastSuccessMs >= this.#options.retryTimeoutMs) return false
    // A batch that follows a failed one is out of sequence until that one succeeds.
    const followsFailedBatch =
      this.#queue.hasFailed && error instanceof BrokerError && error.code === Errors.OUT_OF_ORDER_SEQUENCE_NUMBER.code
    return followsFailedBatch || isRetriable(error)
  }

  async #prepareRetry(): Promise<void> {
    await this.#backOff(this.#firstError)
    this.#firstError = null
    this.#queue.rewind()
  }

  async #backOff(error: unknown): Promise<void> {
    const { cluster, retryTimeoutMs, onRetry } = this.#options
    const { clock } = cluster
    onRetry(error, this.#failures)
    // Shorten the last backoff, so that the final attempt happens at the deadline.
    const remainingMs = Math.max(1, this.#lastSuccessMs + retryTimeoutMs - clock.monotonicMs())
    await sleep(clock, Math.min(remainingMs, pauseMs(BACKOFF, this.#failures++)))
    cluster.forget()
  }

  #fail(error: unknown): void {
    if (this.#isStopped) return
    this.#isStopped = true
    this.#options.onFatal(error)
  }
}

function tooLargeMessage({ recordCount }: SealedBatch): string {
  return `the ${recordCount === 1 ? 'record' : 'batch'} is larger than the topic allows`
}
