// A transactional producer that sends one request at a time.
import {
  addOffsetsToTxnApi,
  addPartitionsToTxnApi,
  endTxnApi,
  produceApi,
  txnOffsetCommitApi
} from '@streambus/protocol'
import { RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import type { ClusterClient, Connection } from '@streambus/wire-client'
import { offsetsByTopic, type PartitionOffset } from '../admin/committed-offsets.ts'
import { check } from '../check.ts'
import { coordinatorOf } from '../coordinators.ts'
import { initProducerId, type ProducerId } from './producer-id.ts'

/** Request versions of transaction protocol 1, in which the producer adds partitions and keeps its epoch. */
const VERSIONS = { addPartitions: 3, produce: 9, addOffsets: 3, commitOffsets: 2, end: 3 } as const
const PRODUCE_TIMEOUT_MS = 30_000

/**
 * The first `send` or `sendOffsets` begins a transaction, and `commit` or `abort` ends it. Await each call before the
 * next. Retriable errors are retried; after any other error, `open` a new producer, which aborts the transaction.
 */
export class TransactionalProducer {
  readonly id: ProducerId
  readonly #cluster: ClusterClient
  readonly #identity: ProducerId & { readonly transactionalId: string }
  /** Next sequence number, by `topic-partition`. */
  readonly #sequences = new Map<string, number>()
  /** Partitions in the open transaction, as `topic-partition`. */
  readonly #addedPartitions = new Set<string>()

  private constructor(cluster: ClusterClient, transactionalId: string, id: ProducerId) {
    this.id = id
    this.#cluster = cluster
    this.#identity = { transactionalId, ...id }
  }

  /** Fences the previous producer of this transactional id. `timeoutMs` is the transaction timeout. */
  static async open(
    cluster: ClusterClient,
    transactionalId: string,
    timeoutMs?: number
  ): Promise<TransactionalProducer> {
    const id = await cluster.retry(() => initProducerId(cluster, transactionalId, timeoutMs))
    return new TransactionalProducer(cluster, transactionalId, id)
  }

  /** Writes the records as one batch with acks=all. */
  async send(topic: string, partition: number, records: readonly RecordInput[]): Promise<void> {
    const key = `${topic}-${partition}`
    if (!this.#addedPartitions.has(key)) await this.#addPartition(topic, partition)
    this.#addedPartitions.add(key)
    await this.produce(topic, partition, records)
  }

  /** Like `send`, but without AddPartitionsToTxn: the broker rejects a partition that is not in the transaction. */
  async produce(topic: string, partition: number, records: readonly RecordInput[]): Promise<void> {
    const key = `${topic}-${partition}`
    const baseSequence = this.#sequences.get(key) ?? 0
    const builder = new RecordBatchBuilder()
    for (const record of records) builder.append(record)
    const batch = builder.build({ ...this.id, baseSequence, isTransactional: true })
    const topicData = [{ name: topic, partitionData: [{ index: partition, records: batch }] }]
    const { transactionalId } = this.#identity
    const request = { transactionalId, acks: -1, timeoutMs: PRODUCE_TIMEOUT_MS, topicData }
    await this.#cluster.retry(async () => {
      const { connection } = await this.#cluster.leader(topic, partition)
      const { responses } = await connection.send(produceApi, request, { version: VERSIONS.produce })
      check(`partition ${partition} of ${topic}`, responses[0]?.partitionResponses[0])
    })
    this.#sequences.set(key, baseSequence + records.length)
  }

  /** Commits a group's offsets as part of the transaction. */
  async sendOffsets(groupId: string, offsets: readonly PartitionOffset[]): Promise<void> {
    const identity = { ...this.#identity, groupId }
    await this.#toCoordinator(connection =>
      connection.send(addOffsetsToTxnApi, identity, { version: VERSIONS.addOffsets })
    )
    const request = { ...identity, topics: offsetsByTopic(offsets) }
    await this.#cluster.retry(async () => {
      const connection = await coordinatorOf(this.#cluster, groupId)
      const { topics } = await connection.send(txnOffsetCommitApi, request, { version: VERSIONS.commitOffsets })
      for (const result of topics.flatMap(({ partitions }) => partitions)) check(`offsets of group ${groupId}`, result)
    })
  }

  commit(): Promise<void> {
    return this.#end(true)
  }

  abort(): Promise<void> {
    return this.#end(false)
  }

  async #end(committed: boolean): Promise<void> {
    const request = { ...this.#identity, committed }
    await this.#toCoordinator(connection => connection.send(endTxnApi, request, { version: VERSIONS.end }))
    this.#addedPartitions.clear()
  }

  #addPartition(topic: string, partition: number): Promise<void> {
    const request = {
      v3AndBelowTransactionalId: this.#identity.transactionalId,
      v3AndBelowProducerId: this.id.producerId,
      v3AndBelowProducerEpoch: this.id.producerEpoch,
      v3AndBelowTopics: [{ name: topic, partitions: [partition] }]
    }
    return this.#toCoordinator(async connection => {
      const response = await connection.send(addPartitionsToTxnApi, request, { version: VERSIONS.addPartitions })
      return { errorCode: response.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode ?? -1 }
    })
  }

  #toCoordinator(send: (connection: Connection) => Promise<{ readonly errorCode: number }>): Promise<void> {
    const { transactionalId } = this.#identity
    return this.#cluster.retry(async () => {
      const connection = await coordinatorOf(this.#cluster, transactionalId, 'transaction')
      check(`transactional id ${transactionalId}`, await send(connection))
    })
  }
}
