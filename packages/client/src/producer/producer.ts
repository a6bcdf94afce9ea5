// A batching producer for one topic, with back-pressure.
import { assert, type Timer } from '@streambus/base'
import { type CodecName, partitionForKey } from '@streambus/protocol/records'
import type { ClusterClient } from '@streambus/wire-client'
import { BatchWriter, type Header, type RecordExtras } from './batch-writer.ts'
import { type Acks, PartitionSender, type SealedBatch } from './partition-sender.ts'
import { initProducerId, type ProducerId } from './producer-id.ts'

export interface ProducerOptions {
  readonly topic: string
  /** The partition for all records. Default: the record's own, else by key hash, else the sticky partition. */
  readonly partition?: number | null
  /** The first sticky partition, modulo the partition count. It advances with every full batch. */
  readonly firstPartition?: number
  /** With -1 (all), the producer is idempotent. */
  readonly acks?: Acks
  readonly codec?: CodecName
  /** Added to every record. */
  readonly headers?: readonly Header[]
  readonly batchBytes?: number
  readonly lingerMs?: number
  /** Request timeout. */
  readonly timeoutMs?: number
  /** The producer fails when a partition acknowledges nothing for this long. */
  readonly retryTimeoutMs?: number
  /** Called before each backoff. `failures` counts the partition's earlier consecutive failures. */
  readonly onRetry?: (error: unknown, failures: number) => void
}

const DEFAULTS: Required<Omit<ProducerOptions, 'topic'>> = {
  partition: null,
  firstPartition: 0,
  acks: -1,
  codec: 'none',
  headers: [],
  batchBytes: 256 * 1024,
  lingerMs: 5,
  timeoutMs: 30_000,
  retryTimeoutMs: 120_000,
  onRetry: () => {}
}

interface Settings extends Required<ProducerOptions> {
  readonly cluster: ClusterClient
  readonly partitionCount: number
  /** The producer id and epoch; null if the producer is not idempotent. */
  readonly identity: ProducerId | null
}

/** The records that one partition has acknowledged. */
export interface PartitionTotal {
  records: number
  /** The offset of the first acknowledged record; −1 if no response contained an offset. */
  firstOffset: number
  lastOffset: number
}

/** Unacknowledged bytes at which `isFull` becomes true. */
const UNACKED_BYTES_MAX = 32 * 1024 * 1024

/** How long `beginShutdown` waits for acknowledgements. */
const SHUTDOWN_TIMEOUT_MS = 5_000

/**
 * Keeps one open batch per partition and passes full batches to the partition's sender. `append` is synchronous:
 * callers check `isFull` regularly and await `drained`.
 */
export class Producer {
  readonly #options: Settings
  readonly #writers = new Map<number, BatchWriter>()
  readonly #senders = new Map<number, PartitionSender>()
  readonly #totals = new Map<number, PartitionTotal>()
  #currentPartition: number
  #unackedBytes = 0
  #openRecords = 0
  #ackedRecords = 0
  #lingerTimer: Timer | null = null
  #shutdownTimer: Timer | null = null
  #fatalFailure: { readonly error: unknown } | null = null
  #wake: PromiseWithResolvers<void> | null = null

  private constructor(settings: Settings) {
    this.#options = settings
    this.#currentPartition = settings.firstPartition % settings.partitionCount
  }

  /** The topic must exist. Throws BrokerError and WireError. */
  static async open(cluster: ClusterClient, options: ProducerOptions): Promise<Producer> {
    const settings = { ...DEFAULTS, ...options }
    const { partitions } = await cluster.retry(() => cluster.topic(options.topic))
    assert(partitions.length > 0, 'a topic has partitions')
    const identity = settings.acks === -1 ? await cluster.retry(() => initProducerId(cluster)) : null
    return new Producer({ ...settings, cluster, partitionCount: partitions.length, identity })
  }

  get ackedRecords(): number {
    return this.#ackedRecords
  }

  get isFull(): boolean {
    return this.#unackedBytes >= UNACKED_BYTES_MAX
  }

  /** The acknowledged records of each partition, sorted by partition. */
  totals(): [partition: number, total: PartitionTotal][] {
    return [...this.#totals].sort(([a], [b]) => a - b)
  }

  /** Copies the buffers. Throws the producer's fatal error, or RangeError for an unknown partition. */
  append(key: Buffer | null, value: Buffer | null, extras?: RecordExtras): void {
    this.#throwIfFatal()
    const { partitionCount, batchBytes } = this.#options
    const fixedPartition = this.#explicitPartition(extras)
    const isSticky = fixedPartition === null && key === null
    const partition = isSticky
      ? this.#currentPartition
      : (fixedPartition ?? partitionForKey(key as Buffer, partitionCount))
    const writer = this.#writerOf(partition)
    // Send the open batch first if this record would make it larger than `batchBytes`.
    if (writer.recordCount > 0 && writer.sizeWith(key, value, extras) > batchBytes) this.#seal(partition, writer)
    writer.append(key, value, extras)
    this.#openRecords++
    if (writer.sizeBytes >= batchBytes) {
      this.#seal(partition, writer)
      if (isSticky) this.#currentPartition = (partition + 1) % partitionCount
    } else this.#lingerTimer ??= this.#options.cluster.clock.after(this.#options.lingerMs, () => this.#sealAll())
  }

  /** Resolves when the producer is no longer full. Rejects with its fatal error. */
  async drained(): Promise<void> {
    while (this.isFull && this.#fatalFailure === null) await this.#nextProgress()
    this.#throwIfFatal()
  }

  /** Sends all open batches and waits for their acknowledgements. Rejects with the producer's fatal error. */
  async flush(): Promise<void> {
    this.#sealAll()
    while (this.#unackedBytes > 0 && this.#fatalFailure === null) await this.#nextProgress()
    this.#shutdownTimer?.cancel()
    this.#throwIfFatal()
  }

  /** Disables retries, and fails the producer if batches are still unacknowledged a few seconds later. */
  beginShutdown(): void {
    if (this.#shutdownTimer !== null) return
    this.#shutdownTimer = this.#options.cluster.clock.after(SHUTDOWN_TIMEOUT_MS, () => {
      if (this.#unackedBytes > 0) this.#fail(new Error(`no response within ${SHUTDOWN_TIMEOUT_MS} ms`))
    })
    for (const sender of this.#senders.values()) sender.disableRetries()
  }

  #explicitPartition(extras: RecordExtras | undefined): number | null {
    const { partition: fixedPartition, partitionCount, topic } = this.#options
    const partition = fixedPartition ?? extras?.partition ?? null
    if (partition === null || partition < partitionCount) return partition
    throw new RangeError(
      `partition ${partition} does not exist; topic ${topic} has partitions 0 … ${partitionCount - 1}`
    )
  }

  #nextProgress(): Promise<void> {
    this.#wake ??= Promise.withResolvers()
    return this.#wake.promise
  }

  #throwIfFatal(): void {
    if (this.#fatalFailure !== null) throw this.#fatalFailure.error
  }

  #writerOf(partition: number): BatchWriter {
    const existingWriter = this.#writers.get(partition)
    if (existingWriter !== undefined) return existingWriter
    const { codec, identity, headers, cluster } = this.#options
    const writer = new BatchWriter({ codec, identity, headers, clock: cluster.clock })
    this.#writers.set(partition, writer)
    return writer
  }

  #sealAll(): void {
    this.#lingerTimer?.cancel()
    this.#lingerTimer = null
    if (this.#openRecords === 0) return
    for (const [partition, writer] of this.#writers) if (writer.recordCount > 0) this.#seal(partition, writer)
  }

  #seal(partition: number, writer: BatchWriter): void {
    this.#openRecords -= writer.recordCount
    const batch = writer.seal()
    this.#unackedBytes += batch.sizeBytes
    this.#senderOf(partition).push(batch)
  }

  #senderOf(partition: number): PartitionSender {
    const existingSender = this.#senders.get(partition)
    if (existingSender !== undefined) return existingSender
    const sender = new PartitionSender({
      ...this.#options,
      partition,
      onDone: (batch, baseOffset) => this.#onBatchAcked(partition, batch, baseOffset),
      onFatal: error => this.#fail(error)
    })
    this.#senders.set(partition, sender)
    if (this.#shutdownTimer !== null) sender.disableRetries()
    return sender
  }

  #fail(error: unknown): void {
    this.#fatalFailure ??= { error }
    for (const sender of this.#senders.values()) sender.stop()
    this.#shutdownTimer?.cancel()
    this.#lingerTimer?.cancel()
    this.#wakeUp()
  }

  #onBatchAcked(partition: number, batch: SealedBatch, baseOffset: number): void {
    this.#unackedBytes -= batch.sizeBytes
    this.#ackedRecords += batch.recordCount
    const total = this.#totals.get(partition) ?? { records: 0, firstOffset: -1, lastOffset: -1 }
    total.records += batch.recordCount
    if (baseOffset >= 0) {
      if (total.firstOffset < 0) total.firstOffset = baseOffset
      total.lastOffset = baseOffset + batch.recordCount - 1
    }
    this.#totals.set(partition, total)
    this.#wakeUp()
  }

  #wakeUp(): void {
    this.#wake?.resolve()
    this.#wake = null
  }
}
