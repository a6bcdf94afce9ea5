// The DeadLetterStore over the Kafka protocol. The brokers apply the caller's ACLs.
import { isAuthorized } from '@streambus/admin/acl'
import type { QueueName } from '@streambus/admin/changes'
import {
  check,
  committedBatches,
  EARLIEST,
  fetchPartition,
  findCoordinator,
  initProducerId,
  JobLists,
  LATEST,
  listOffsets
} from '@streambus/client'
import type { DeadLetterStore } from '@streambus/console/dead-letters'
import { Errors, type JobSpan, metadataApi, produceApi } from '@streambus/protocol'
import { RecordBatchBuilder, readLastOffset, walkBatches } from '@streambus/protocol/records'
import { BrokerError, type ClusterClient } from '@streambus/wire-client'

/** The last Produce version that identifies topics by name. */
const PRODUCE_VERSION_MAX = 12
const PRODUCE_TIMEOUT_MS = 15_000
/** Errors that are specific to one batch's records, so other records may still succeed. */
const RECORD_ERRORS: ReadonlySet<string> = new Set(['INVALID_RECORD', 'MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE'])

type Method<Name extends keyof DeadLetterStore> = DeadLetterStore[Name]

export class KafkaStore implements DeadLetterStore {
  readonly #cluster: ClusterClient
  /** The size of all reads, for the progress line. */
  bytesRead = 0

  constructor(cluster: ClusterClient) {
    this.#cluster = cluster
  }

  readonly describe: Method<'describe'> = async (name, operations) => {
    const request = { topics: [{ name }], allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true }
    const [topic] = (await this.#cluster.sendToAny(metadataApi, request)).topics
    if (topic?.errorCode === Errors.UNKNOWN_TOPIC_OR_PARTITION.code)
      throw new BrokerError(Errors.UNKNOWN_TOPIC_OR_PARTITION, `topic ${name}`, `topic ${name} does not exist`)
    check(`topic ${name}`, topic)
    const deniedOperation = operations.find(operation => !isAuthorized(topic.topicAuthorizedOperations, operation))
    if (deniedOperation === undefined) return { id: topic.topicId, partitionCount: topic.partitions.length }
    const detail = `a redrive needs the ${deniedOperation.toLowerCase()} permission on it`
    throw new BrokerError(Errors.TOPIC_AUTHORIZATION_FAILED, `topic ${name}`, detail)
  }

  readonly offsets: Method<'offsets'> = async (topic, partitions, { timeMs = null } = {}) => {
    const list = (timestampMs: number, isCommitted = false): Promise<Map<number, number>> =>
      listOffsets(this.#cluster, topic, { partitions, timestampMs, isCommitted })
    const starts = await list(EARLIEST)
    const stableOffsets = await list(LATEST, true)
    const times = timeMs === null ? null : await list(timeMs)
    const ends = await list(LATEST)
    return partitions.map(partition => {
      const timestampOffset = times?.get(partition) ?? -1
      return {
        logStartOffset: starts.get(partition) ?? 0,
        lastStableOffset: stableOffsets.get(partition) ?? 0,
        highWatermark: ends.get(partition) ?? 0,
        timestampOffset: timestampOffset < 0 ? null : timestampOffset
      }
    })
  }

  readonly read: Method<'read'> = async ({ topic, partition, fromOffset: offset, isReadCommitted: isCommitted }) => {
    const cluster = this.#cluster
    const response = await cluster.retry(() => fetchPartition(cluster, { topic, partition, offset, isCommitted }))
    const records = response.records ?? Buffer.alloc(0)
    this.bytesRead += records.length
    let nextOffset = offset
    walkBatches(records, at => {
      nextOffset = readLastOffset(records, at) + 1
    })
    const batches = Buffer.concat(committedBatches(response))
    return { batches, nextOffset, logStartOffset: response.logStartOffset, uncommitted: [] }
  }

  async markRetried({ group: groupId, topic }: QueueName, span: JobSpan): Promise<void> {
    const cluster = this.#cluster
    const coordinator = (): Promise<number> => findCoordinator(cluster, groupId)
    try {
      await new JobLists({ cluster, groupId, topic, coordinator, clock: cluster.clock }).markRetried(span)
    } catch (error) {
      const isDeleted = error instanceof BrokerError && error.errorName === 'GROUP_ID_NOT_FOUND'
      if (!isDeleted && (error as { code?: string }).code !== 'UNSUPPORTED') throw error
    }
  }

  async newProducerId(): Promise<number> {
    return (await this.#cluster.retry(() => initProducerId(this.#cluster))).producerId
  }

  readonly append: Method<'append'> = async ({ topic, partition, records, producer, isCompressed = false }) => {
    const cluster = this.#cluster
    const builder = new RecordBatchBuilder()
    const timestamp = Math.floor(cluster.clock.wallMs())
    for (const record of records) builder.append({ ...record, timestamp })
    const options = producer === null ? {} : { ...producer, producerEpoch: 0 }
    const batch = isCompressed ? builder.buildWithin(builder.sizeInBytes - 1, options) : builder.build(options)
    const topicData = [{ name: topic, partitionData: [{ index: partition, records: batch }] }]
    try {
      return await cluster.retry(async () => {
        const { connection } = await cluster.leader(topic, partition)
        const version = Math.min(connection.requireVersion(produceApi), PRODUCE_VERSION_MAX)
        const request = { transactionalId: null, acks: -1, timeoutMs: PRODUCE_TIMEOUT_MS, topicData }
        const result = (await connection.send(produceApi, request, { version })).responses[0]?.partitionResponses[0]
        if (result?.errorCode !== Errors.DUPLICATE_SEQUENCE_NUMBER.code) check('its leader', result)
        return { kind: 'written', baseOffset: result?.baseOffset ?? -1 } as const
      })
    } catch (error) {
      const reason = (error as Error).message
      if (!(error instanceof BrokerError) || error.retriable) return { kind: 'unconfirmed', reason }
      return { kind: RECORD_ERRORS.has(error.errorName) ? 'invalid' : 'failed', reason }
    }
  }
}
