// The documented limits on counts, lengths and waits of requests, at their boundaries.
import {
  consumerGroupDescribeApi,
  consumerGroupHeartbeatApi,
  deleteGroupsApi,
  describeConfigsApi,
  describeTopicPartitionsApi,
  Errors,
  encodeRequestFrame,
  fetchApi,
  listOffsetsApi,
  offsetForLeaderEpochApi,
  produceApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { withSyncsCompleted } from '../completed.ts'
import { newTopic, openController } from '../controller/harness.ts'
import { batchOf, type DataPlane, openDataPlane, type Reply } from '../data-plane.ts'
import { openGroups } from './group-plane.ts'

const INVALID_PARTITIONS = Errors.INVALID_PARTITIONS.code

test('10,000 partitions in a request and 100,000 in all, also after a restart and a deletion', async () => {
  const disk = new MemoryDisk()
  let { controller } = await openController({ disk })
  const create = async (...counts: number[]): Promise<number[]> => {
    const topics = counts.map((partitionCount, i) =>
      newTopic(`t${controller.image.topicCount + i}-${partitionCount}`, { partitionCount })
    )
    return (await withSyncsCompleted(disk, controller.createTopics(topics, { validateOnly: false }))).map(
      each => each.errorCode
    )
  }
  expect(await create(10_001)).toEqual([INVALID_PARTITIONS])
  expect(await create(9_999, 1, 1)).toEqual([0, 0, INVALID_PARTITIONS])
  for (let request = 1; request < 10; request++) expect(await create(10_000)).toEqual([0])
  disk.crash()
  ;({ controller } = await openController({ disk, isClean: false }))
  expect([controller.image.partitionCount, await create(1)]).toEqual([100_000, [INVALID_PARTITIONS]])
  await withSyncsCompleted(disk, controller.deleteTopic(controller.image.topicByName('t1-1')?.id ?? ''))
  expect([await create(2), await create(1)]).toEqual([[INVALID_PARTITIONS], [0]])
}, 60_000)

test('2,000 partitions in a page of DescribeTopicPartitions', async () => {
  const plane = await openDataPlane()
  const page = async () => {
    const request = { topics: [], responsePartitionLimit: 1_000_000, cursor: null }
    const reply = plane.inject(describeTopicPartitionsApi, 0, request)
    await plane.settle()
    return [reply.body?.topics.flatMap(({ partitions }) => partitions).length, reply.body?.nextCursor]
  }
  await plane.createTopic('a', 2_000)
  expect(await page()).toEqual([2_000, null])
  await plane.createTopic('b')
  expect(await page()).toMatchObject([2_000, { topicName: 'b', partitionIndex: 0 }])
}, 60_000)

test('10,000 resources in DescribeConfigs', async () => {
  const plane = await openDataPlane()
  const resources = Array.from({ length: 10_001 }, (_, i) => ({
    resourceType: 2,
    resourceName: `t${i}`,
    configurationKeys: null
  }))
  const reply = plane.inject(describeConfigsApi, 4, { resources, includeSynonyms: false, includeDocumentation: false })
  await plane.settle()
  const codes = reply.body?.results.slice(-2).map(({ errorCode }) => errorCode)
  expect(codes).toEqual([Errors.UNKNOWN_TOPIC_OR_PARTITION.code, Errors.INVALID_REQUEST.code])
})

test('1,000,000 entries in the lists of a request', async () => {
  const plane = await openDataPlane()
  const outcomes = []
  for (const count of [999_999, 1_000_000]) {
    const partitions = Array.from({ length: count }, () => ({ partition: 0, currentLeaderEpoch: -1, leaderEpoch: 0 }))
    const reply = plane.inject(offsetForLeaderEpochApi, 3, { replicaId: -1, topics: [{ topic: 't', partitions }] })
    await plane.settle()
    outcomes.push(reply.outcome)
  }
  expect([outcomes, plane.bugs]).toEqual([['answered', 'closed'], []])
}, 60_000)

test('a text of 32,768 bytes closes the connection', async () => {
  const plane = await openDataPlane()
  const body = { groupsNames: ['g'.repeat(32_767)] }
  const frame = Buffer.concat(
    encodeRequestFrame({ api: deleteGroupsApi, version: 2, correlationId: 7, clientId: '', body })
  )
  const at = frame.indexOf('ggg')
  // Extends the string from 32,767 to 32,768 bytes. A compact string's prefix is its length + 1.
  const longer = Buffer.concat([
    frame.subarray(4, at - 3),
    Buffer.of(0x81, 0x80, 0x02),
    Buffer.from('g'),
    frame.subarray(at)
  ])
  const replies = [frame.subarray(4), longer].map(each => plane.injectFrame(deleteGroupsApi, 2, each))
  await plane.settle()
  expect([replies.map(({ outcome }) => outcome), plane.bugs]).toEqual([['answered', 'closed'], []])
})

test('a fetch waits 300,000 ms at most', async () => {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1_000 }]
  const request = { maxWaitMs: 2 ** 31 - 1, minBytes: 1, maxBytes: 1_000, topics: [{ topic: 't', partitions }] }
  const reply = plane.inject(fetchApi, 12, request)
  expect(await outcomesAround(plane, reply, 300_000)).toEqual(['pending', 'answered'])
})

function produce(plane: DataPlane, records: Buffer, { acks = -1, index = 0 } = {}) {
  const topicData = [{ name: 't', partitionData: [{ index, records }] }]
  return plane.inject(produceApi, 9, { acks, timeoutMs: 2 ** 31 - 1, topicData })
}

/** The outcomes 1 ms before `waitMs` and at `waitMs`. */
async function outcomesAround(plane: DataPlane, reply: Reply<unknown>, waitMs: number): Promise<string[]> {
  const outcomes = []
  for (const ms of [waitMs - 1, 1]) {
    plane.clock.advance(ms)
    plane.partitions.expireWaits(plane.clock.monotonicMs())
    await plane.settle()
    outcomes.push(reply.outcome)
  }
  return outcomes
}

async function withStalledFsyncs(): Promise<DataPlane> {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  for (const path of ['.journal', 't-0']) plane.disk.stallSyncs(path)
  return plane
}

test('a produce with acks=all waits 300,000 ms at most', async () => {
  const plane = await withStalledFsyncs()
  const reply = produce(plane, batchOf(['v']))
  expect(await outcomesAround(plane, reply, 300_000)).toEqual(['pending', 'answered'])
  expect(reply.body?.responses[0]?.partitionResponses[0]?.errorCode).toBe(Errors.REQUEST_TIMED_OUT.code)
})

test.for([9, 10])('ListOffsets v%d waits 5,000 ms at most', async version => {
  const plane = await withStalledFsyncs()
  produce(plane, batchOf(['v']), { acks: 1 })
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: -1 }] }]
  const reply = plane.inject(listOffsetsApi, version, {
    replicaId: -1,
    topics,
    ...(version >= 10 && { timeoutMs: 5_001 })
  })
  expect(await outcomesAround(plane, reply, 5_000)).toEqual(['pending', 'answered'])
  expect(reply.body?.topics[0]?.partitions[0]?.errorCode).toBe(Errors.OFFSET_NOT_AVAILABLE.code)
})

test('fetch.max.bytes counts all partitions, and lets the first batch through', async () => {
  const batch = () => batchOf(['v'.repeat(2_000)])
  const size = batch().length
  const brokerSettings = { 'fetch.max.bytes': 0 }
  const plane = await openDataPlane({ brokerSettings })
  await plane.createTopic('t', 2)
  for (const index of [0, 0, 1]) produce(plane, batch(), { index })
  await plane.settle()
  const partitions = [0, 1].map(partition => ({ partition, fetchOffset: 0, partitionMaxBytes: 2 ** 31 - 1 }))
  const request = { maxWaitMs: 0, minBytes: 1, maxBytes: 2 ** 31 - 1, topics: [{ topic: 't', partitions }] }
  const batchCounts = [3 * size, 3 * size - 1, 2 * size - 1, size - 1].map(bytesMax => {
    brokerSettings['fetch.max.bytes'] = bytesMax
    const { body } = plane.inject(fetchApi, 12, request)
    return body?.responses[0]?.partitions.map(({ records }) => (records?.length ?? 0) / size)
  })
  expect(batchCounts).toEqual([
    [2, 1],
    [2, 0],
    [1, 0],
    [1, 0]
  ])
})

/** One record that has exactly `bytes` after decompression. */
function compressedBatch(codec: 'gzip' | 'snappy' | 'lz4' | 'zstd', bytes: number): Buffer {
  const builder = new RecordBatchBuilder()
  const zeros = Buffer.alloc(bytes)
  const record = (valueBytes: number) => ({ key: null, value: zeros.subarray(0, valueBytes), timestamp: 1 })
  let valueBytes = bytes
  while (builder.sizeOf(record(valueBytes)) > bytes) valueBytes--
  expect(builder.sizeOf(record(valueBytes))).toBe(bytes)
  return builder.append(record(valueBytes)).build({ codec })
}

// Up to 4 MiB a batch is checked at once, above that in time slices.
test.for([
  ...(['gzip', 'snappy', 'lz4', 'zstd'] as const).flatMap(codec =>
    [2_000_000, 5_000_000].map(bytes => ({ codec, bytes, settings: { unpackedBytesMax: bytes } }))
  ),
  { codec: 'zstd' as const, bytes: 134_217_728, settings: {} }
])('$bytes bytes of $codec records after decompression', { timeout: 60_000 }, async ({ codec, bytes, settings }) => {
  const plane = await openDataPlane({ settings })
  await plane.createTopic('t')
  const errorCodes = []
  for (const size of [bytes, bytes + 1]) {
    const reply = produce(plane, compressedBatch(codec, size))
    while (reply.outcome === 'pending') {
      plane.clock.advance(0)
      await plane.settle()
    }
    errorCodes.push(reply.body?.responses[0]?.partitionResponses[0]?.errorCode)
  }
  expect(errorCodes).toEqual([0, Errors.MESSAGE_TOO_LARGE.code])
})

test('a group shows 255 characters of a client id', async () => {
  const { plane } = await openGroups()
  const shown = []
  for (const length of [255, 256]) {
    const groupId = `g${length}`
    const body = {
      groupId,
      memberId: 'm',
      memberEpoch: 0,
      rebalanceTimeoutMs: 1_000,
      subscribedTopicNames: ['t'],
      topicPartitions: []
    }
    const frame = encodeRequestFrame({
      api: consumerGroupHeartbeatApi,
      version: 1,
      correlationId: 7,
      clientId: 'c'.repeat(length),
      body
    })
    plane.injectFrame(consumerGroupHeartbeatApi, 1, Buffer.concat(frame).subarray(4))
    await plane.settle()
    const reply = plane.inject(consumerGroupDescribeApi, 0, { groupIds: [groupId], includeAuthorizedOperations: false })
    await plane.settle()
    shown.push(reply.body?.groups[0]?.members[0]?.clientId.length)
  }
  expect(shown).toEqual([255, 255])
})
