// The documented limits on counts, lengths and waits of requests, at their boundaries.
import {
  deleteGroupsApi,
  describeConfigsApi,
  describeTopicPartitionsApi,
  Errors,
  encodeRequestFrame,
  fetchApi,
  offsetForLeaderEpochApi
} from '@streambus/protocol'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { completed } from '../completed.ts'
import { openController, wish } from '../controller/harness.ts'
import { openDataPlane } from '../data-plane.ts'

const INVALID_PARTITIONS = Errors.INVALID_PARTITIONS.code

test('10,000 partitions in a request and 100,000 in all, also after a restart and a deletion', async () => {
  const disk = new MemoryDisk()
  let { controller } = await openController({ disk })
  const create = async (...counts: number[]): Promise<number[]> => {
    const topics = counts.map((partitionCount, i) =>
      wish(`t${controller.image.topicCount + i}-${partitionCount}`, { partitionCount })
    )
    return (await completed(disk, controller.createTopics(topics, { validateOnly: false }))).map(each => each.errorCode)
  }
  expect(await create(10_001)).toEqual([INVALID_PARTITIONS])
  expect(await create(9_999, 1, 1)).toEqual([0, 0, INVALID_PARTITIONS])
  for (let request = 1; request < 10; request++) expect(await create(10_000)).toEqual([0])
  disk.crash()
  ;({ controller } = await openController({ disk, isClean: false }))
  expect([controller.image.partitionCount, await create(1)]).toEqual([100_000, [INVALID_PARTITIONS]])
  await completed(disk, controller.deleteTopic(controller.image.topicByName('t1-1')?.id ?? ''))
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
  // The compact length 32,768 + 1 in place of 32,767 + 1.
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
  const outcomes = []
  for (const ms of [299_999, 1]) {
    plane.clock.advance(ms)
    await plane.settle()
    outcomes.push(reply.outcome)
  }
  expect(outcomes).toEqual(['pending', 'answered'])
})
