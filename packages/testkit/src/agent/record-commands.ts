// Agent commands that write and read records on the partition leaders, without a Kafka request.

import { visitBatches } from '@streambus/console/batches'
import { errorByCode } from '@streambus/protocol'
import { type BatchRecord, partitionForKey, RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import type { ProducedRecord } from '../direct/types.ts'
import type { AgentContext } from './context.ts'

export interface NewRecord extends Omit<RecordInput, 'timestamp'> {
  readonly partition: number | undefined
  readonly timestamp: number | undefined
}

export interface TopicRead {
  readonly topic: string
  /** The partition to read. Default: all partitions. */
  readonly partition: number | undefined
  readonly isReadCommitted: boolean
  /** An earlier result to continue from. It is ignored if the topic has been recreated since. */
  readonly after: Pick<TopicRecords, 'topicId' | 'nextOffsets'> | null
  /** How long to retry across a failover. */
  readonly timeoutMs: number
}

export interface TopicRecords {
  readonly topicId: string
  readonly records: readonly (BatchRecord & ProducedRecord)[]
  readonly nextOffsets: ReadonlyMap<number, number>
  /** The partitions in which an open transaction hides records from this read. */
  readonly unstablePartitions: readonly number[]
}

const BATCH_RECORDS_MAX = 1_000
const BATCH_BYTES_MAX = 256 * 1024
const TOPICS_LISTED_MAX = 20

export function recordCommands(context: AgentContext) {
  const { parts, admin } = context
  return {
    /** Resolves with true if the controller confirms that this broker has all committed metadata. */
    catchUp: async () => parts().peers.isUpToDate(),
    /** Appends records, and returns the partition and offset of each. Auto-creates the topic if that is enabled. */
    appendRecords: (topic: string, records: readonly NewRecord[]) => appendRecords(context, topic, records),
    /** Reads a topic's records. Rejects unless every partition can be read. */
    readRecords: (read: TopicRead) => readRecords(context, read),
    /** Sends a GET request to the schema registry. Resolves with null if the resource is not found. */
    async getSchema(path: string, query = ''): Promise<unknown> {
      // Return early if there are no schemas, to avoid loading the schema registry's code.
      if (parts().controller.image.topicByName('_schemas') === undefined) return null
      const request = { method: 'GET', path, query: new URLSearchParams(query), accept: 'application/json', body: '' }
      const { status, text } = await admin().handleSchemaRequest(request)
      if (status >= 400 && status !== 404) throw new Error(`the schema registry cannot be read: ${text}`)
      return status === 404 ? null : JSON.parse(text)
    }
  }
}

/** The topic's id and partition indexes, or only `partition`. Throws if either does not exist. */
export function partitionsOf(
  { parts }: AgentContext,
  name: string,
  partition?: number
): { readonly topicId: string; readonly indexes: number[] } {
  const { image } = parts().controller
  const topic = image.topicByName(name)
  if (topic === undefined) {
    const names = Array.from(image.topics(), entry => entry.name).filter(entry => !entry.startsWith('_'))
    const topicList =
      names.sort().slice(0, TOPICS_LISTED_MAX).join(', ') + (names.length > TOPICS_LISTED_MAX ? ', …' : '')
    throw new Error(
      `topic ${name} does not exist; ${topicList === '' ? 'there are no topics' : `topics: ${topicList}`}`
    )
  }
  const count = topic.partitions.length
  if (partition !== undefined && partition >= count)
    throw new RangeError(`topic ${name} has no partition ${partition}: its partition count is ${count}`)
  return { topicId: topic.id, indexes: partition === undefined ? [...topic.partitions.keys()] : [partition] }
}

export async function appendRecords(
  context: AgentContext,
  topic: string,
  records: readonly NewRecord[]
): Promise<ProducedRecord[]> {
  await autoCreate(context, topic)
  const count = partitionsOf(context, topic).indexes.length
  const nowMs = context.admin().clock.wallMs()
  let keylessCount = 0
  const assignedRecords = records.map(({ key = null, timestamp = nowMs, ...record }) => {
    if (record.partition !== undefined) partitionsOf(context, topic, record.partition)
    const partition = record.partition ?? (key === null ? keylessCount++ % count : partitionForKey(key, count))
    return { ...record, key, timestamp, partition, offset: -1 }
  })
  // With a producer id, a retry after a failover cannot duplicate a batch.
  const producerId = await context.parts().coordinators.transactions.producerIds.take()
  const appends = Array.from(
    Map.groupBy(assignedRecords, ({ partition }) => partition),
    ([partition, partitionRecords]) => appendToPartition(context, { topic, partition, producerId }, partitionRecords)
  )
  const failure = (await Promise.allSettled(appends)).find(result => result.status === 'rejected')
  if (failure === undefined) return assignedRecords.map(({ partition, offset }) => ({ partition, offset }))
  const ackedCount = assignedRecords.filter(({ offset }) => offset >= 0).length
  throw new Error(
    `${(failure.reason as Error).message}; ${ackedCount} of ${assignedRecords.length} records were acknowledged`
  )
}

async function autoCreate({ parts, config }: AgentContext, topic: string): Promise<void> {
  const { controller } = parts()
  if (controller.image.topicByName(topic) !== undefined || !config.values['auto.create.topics.enable']) return
  const errorCode = (await controller.ensureTopics([topic])).get(topic)
  if (errorCode !== undefined) throw new Error(`topic ${topic} was not created: ${errorByCode(errorCode).name}`)
}

/** Appends records to one partition, and sets the `offset` of each acknowledged record. */
async function appendToPartition(
  { parts }: AgentContext,
  { topic, partition, producerId }: { readonly topic: string; readonly partition: number; readonly producerId: number },
  records: readonly (RecordInput & { offset: number })[]
): Promise<void> {
  const builder = new RecordBatchBuilder()
  let recordsMax = BATCH_RECORDS_MAX
  for (let sequence = 0; sequence < records.length; builder.reset()) {
    for (const record of records.slice(sequence, sequence + recordsMax)) {
      if (builder.sizeInBytes < BATCH_BYTES_MAX) builder.append(record)
    }
    const batch = builder.build({ producerId, producerEpoch: 0, baseSequence: sequence })
    try {
      const baseOffset = await parts().data.writer.append({ topic, partition, batch })
      for (const [index, record] of records.slice(sequence, sequence + builder.recordCount).entries())
        record.offset = baseOffset + index
      sequence += builder.recordCount
    } catch (error) {
      const { errorName = 'UNKNOWN_SERVER_ERROR', message } = error as Error & { readonly errorName?: string }
      // Like a producer, split a batch that exceeds max.message.bytes.
      if (errorName !== 'MESSAGE_TOO_LARGE' || builder.recordCount === 1)
        throw new Error(`partition ${partition} of ${topic} cannot be written: ${message} (${errorName})`, {
          cause: error
        })
      recordsMax = builder.recordCount >> 1
    }
  }
}

export async function readRecords(context: AgentContext, read: TopicRead): Promise<TopicRecords> {
  const { topic, isReadCommitted, after, timeoutMs } = read
  const { topicId, indexes } = partitionsOf(context, topic, read.partition)
  const { reader } = context.parts().data
  const nextOffsets = new Map(after?.topicId === topicId ? after.nextOffsets : [])
  const records: (BatchRecord & ProducedRecord)[] = []
  const unstablePartitions: number[] = []
  const endOffsets = await reader.offsets({ topic, partitions: indexes, timestamp: null }, { timeoutMs })
  for (const [index, end] of endOffsets.entries()) {
    const partition = indexes[index] as number
    const fail = (reason: string): never => {
      throw new Error(`partition ${partition} of ${topic} cannot be read: ${reason}`)
    }
    if (end instanceof Error) return fail(end.message)
    const untilOffset = isReadCommitted ? end.lastStableOffset : end.highWatermark
    if (untilOffset < end.highWatermark) unstablePartitions.push(partition)
    let fromOffset = Math.max(end.logStartOffset, nextOffsets.get(partition) ?? 0)
    while (fromOffset < untilOffset) {
      const batches = await reader
        .read({ topic, partition, fromOffset, isReadCommitted }, { timeoutMs })
        .catch((error: Error) => fail(error.message))
      const next = visitBatches(batches, {
        fromOffset,
        untilOffset,
        find: '',
        kind: isReadCommitted ? 'committed' : 'all',
        onUndecodable: fail,
        onRecord({ offset, timestamp, key, value, headers }) {
          const headerCopies = headers.map(header => ({ key: header.key, value: copyOf(header.value) }))
          records.push({ partition, offset, timestamp, key: copyOf(key), value: copyOf(value), headers: headerCopies })
          return true
        }
      })
      fromOffset = typeof next === 'string' ? fail(next) : next
    }
    nextOffsets.set(partition, fromOffset)
  }
  return { topicId, records, nextOffsets, unstablePartitions }
}

function copyOf(bytes: Buffer | null): Buffer | null {
  return bytes === null ? null : Buffer.from(bytes)
}
