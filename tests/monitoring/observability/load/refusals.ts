// The part of the test load that sends requests which the broker must reject.
import {
  createTopicsApi,
  deleteTopicsApi,
  fetchApi,
  findCoordinatorApi,
  heartbeatApi,
  initProducerIdApi,
  listOffsetsApi,
  offsetCommitApi,
  produceApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import kafkajs from 'kafkajs'
import { until } from '../../../../tools/wait.ts'
import { type LoadStage } from './load-stage.ts'

/** The test topic's `max.message.bytes`. */
const SMALL_BYTES = 2000
const TIMESTAMP_MS = 1_700_000_000_000
const NO_TOPIC = 'never-created'

export async function withRejectedRequests(stage: LoadStage): Promise<void> {
  stage.say('requests that are refused')
  const topic = stage.name('small')
  await withKafkaJs(stage, topic)
  const connection = await open(stage)
  try {
    await sendBadBatches(stage, connection, topic)
    await sendBadSequences(stage, connection, topic)
    await sendOtherBadRequests(connection, topic)
  } finally {
    await connection.close()
  }
  await sendOversizedWithoutAcks(stage, topic)
}

/** Creates the topic with a real client, and sends a record that is too large. */
async function withKafkaJs(stage: LoadStage, topic: string): Promise<void> {
  const retry = { initialRetryTime: 50, retries: 0 }
  const kafka = new kafkajs.Kafka({ brokers: [stage.bootstrap], logLevel: kafkajs.logLevel.NOTHING, retry })
  const [admin, producer] = [kafka.admin({ retry: { initialRetryTime: 50, retries: 8 } }), kafka.producer()]
  await admin.connect()
  await producer.connect()
  try {
    const configEntries = [{ name: 'max.message.bytes', value: String(SMALL_BYTES) }]
    await admin.createTopics({ waitForLeaders: true, topics: [{ topic, numPartitions: 1, configEntries }] })
    const isRejected = await producer.send({ topic, messages: [{ value: 'x'.repeat(SMALL_BYTES) }] }).then(
      () => false,
      () => true
    )
    if (!isRejected) throw new Error(`${topic} took more than its max.message.bytes`)
  } finally {
    await producer.disconnect()
    await admin.disconnect()
  }
}

async function open({ bootstrap }: LoadStage): Promise<Connection> {
  const [address] = parseBootstrap(bootstrap)
  if (address === undefined) throw new Error(`no address in ${bootstrap}`)
  return Connection.open({ address, clientId: 'refused' })
}

function batch(options: Parameters<RecordBatchBuilder['build']>[0] = {}, value = 'x'): Buffer {
  const builder = new RecordBatchBuilder()
  builder.append({ key: null, value: Buffer.from(value), headers: [], timestamp: TIMESTAMP_MS })
  return builder.build(options)
}

/** A Produce request with one batch for partition 0. */
function produceOf(topic: string, records: Buffer, acks = -1) {
  const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }]
  return { transactionalId: null, acks, timeoutMs: 5_000, topicData }
}

async function sendBadBatches(stage: LoadStage, connection: Connection, topic: string): Promise<void> {
  const corruptBatch = batch()
  corruptBatch.writeUInt8(corruptBatch.readUInt8(corruptBatch.length - 1) ^ 1, corruptBatch.length - 1)
  await connection.send(produceApi, produceOf(topic, corruptBatch))
  await connection.send(produceApi, produceOf(topic, batch({}, 'x'.repeat(SMALL_BYTES)), 1))
  await connection.send(produceApi, produceOf(stage.name(NO_TOPIC), batch(), 1))
  await connection.send(produceApi, produceOf(topic, batch(), 7))
}

/** An idempotent producer sends a valid batch, a duplicate, a sequence gap and a stale epoch. */
async function sendBadSequences(stage: LoadStage, connection: Connection, topic: string): Promise<void> {
  const identity = { transactionalId: null, transactionTimeoutMs: 1_000 }
  const { producerId } = await connection.send(initProducerIdApi, identity)
  const send = async (producerEpoch: number, baseSequence: number): Promise<void> => {
    await connection.send(produceApi, produceOf(topic, batch({ producerId, producerEpoch, baseSequence })))
  }
  await send(1, 0)
  stage.counted.acknowledged.add(1, topic)
  await send(1, 0)
  await send(1, 9)
  await send(0, 1)
  await connection.send(initProducerIdApi, { transactionalId: '', transactionTimeoutMs: 1_000 })
}

async function sendOtherBadRequests(connection: Connection, topic: string): Promise<void> {
  const partition = { partition: 0, fetchOffset: 1_000_000, partitionMaxBytes: 1_000 }
  const fetch = { maxWaitMs: 0, minBytes: 1, topics: [{ topic, partitions: [partition] }] }
  await connection.send(fetchApi, fetch, { version: 11 })
  const nowhere = [{ topic: NO_TOPIC, partitions: [{ ...partition, fetchOffset: 0 }] }]
  await connection.send(fetchApi, { ...fetch, topics: nowhere }, { version: 11 })
  await connection.send(listOffsetsApi, {
    replicaId: -1,
    topics: [{ name: NO_TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
  })
  await connection.send(findCoordinatorApi, { key: 'shares', keyType: 2 }, { version: 3 })
  const member = { groupId: NO_TOPIC, generationId: 3, memberId: 'nobody' }
  await connection.send(heartbeatApi, member)
  const offsets = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: null }]
  const commit = { groupId: NO_TOPIC, generationIdOrMemberEpoch: 3, memberId: 'nobody' }
  await connection.send(offsetCommitApi, { ...commit, topics: [{ name: topic, partitions: offsets }] }, { version: 8 })
  const again = { name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  await connection.send(createTopicsApi, { topics: [again, { ...again, name: 'not/legal' }] })
  await connection.send(deleteTopicsApi, { topicNames: [NO_TOPIC], timeoutMs: 1_000 }, { version: 5 })
}

/** With acks=0, the broker reports an error by closing the connection. */
async function sendOversizedWithoutAcks(stage: LoadStage, topic: string): Promise<void> {
  const connection = await open(stage)
  await connection.sendOneWay(produceApi, produceOf(topic, batch({}, 'x'.repeat(SMALL_BYTES)), 0))
  const { produced } = stage.proxy.tally
  await until(() => produced.unexplainedCount > 0, 'the connection of a refused producer with acks=0 is closed')
  produced.explain('MESSAGE_TOO_LARGE')
}
