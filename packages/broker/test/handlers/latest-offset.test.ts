// The latest offset includes the records that were acknowledged with acks=1 before the request.
import { Errors, type Input, type ListOffsetsRequest, listOffsetsApi, produceApi } from '@streambus/protocol'
import { beforeEach, expect, test } from 'vitest'
import { deleteRecordsHandler } from '../../src/handlers/21-delete-records.ts'
import { batchOf, type DataPlane, openDataPlane } from '../data-plane.ts'
import { call } from './admin-harness.ts'
import { openGroups } from './group-plane.ts'

const LATEST = -1
const EARLIEST = -2
const MAX_TIMESTAMP = -3
/** Too large for the journal, so each batch needs its own fsync of the segment. */
const VALUE = 'v'.repeat(40_000)

let plane: DataPlane
beforeEach(async () => {
  plane = await openDataPlane()
  await plane.createTopic('t', 2)
})

// oxlint-disable-next-line max-params -- the last two are rarely given
function write(partition: number, count: number, acks = 1, timestamp?: number): void {
  const records = batchOf(
    Array.from({ length: count }, () => VALUE),
    {},
    timestamp
  )
  const topicData = [{ name: 't', partitionData: [{ index: partition, records }] }]
  const { body } = plane.inject(produceApi, 9, { acks, timeoutMs: 1_000, topicData })
  if (acks === 1) expect(body?.responses[0]?.partitionResponses[0]?.errorCode).toBe(0)
}

function listOffsets(timestamps: readonly number[], version = 9, overrides: Partial<Input<ListOffsetsRequest>> = {}) {
  const partitions = timestamps.map((timestamp, partitionIndex) => ({ partitionIndex, timestamp }))
  return plane.inject(listOffsetsApi, version, { replicaId: -1, topics: [{ name: 't', partitions }], ...overrides })
}

type ListOffsetsReply = ReturnType<typeof listOffsets>
const found = ({ body }: ListOffsetsReply) =>
  body?.topics[0]?.partitions.map(({ errorCode, offset }) => [errorCode, offset])

test.each([1, 2, 5, 10])('version %d: the latest offset waits for the fsync of earlier writes', async version => {
  write(0, 3)
  write(1, 2)
  const requested = listOffsets([LATEST, LATEST], version)
  expect([requested.outcome, requested.holdsBack]).toEqual(['pending', false])
  await plane.settle()
  expect(found(requested)).toEqual([
    [0, 3],
    [0, 2]
  ])
  expect(listOffsets([LATEST]).outcome).toBe('answered')
})

test('the latest offset does not wait for later writes, and the earliest does not wait at all', async () => {
  // This disk completes fsyncs one at a time.
  plane = (await openGroups()).plane
  write(0, 3)
  expect(found(listOffsets([EARLIEST]))).toEqual([[0, 0]])
  const requested = listOffsets([LATEST])
  // The fsync in flight covers only the first batch.
  write(0, 4)
  plane.disk.completeSyncs(1)
  for (let turn = 0; turn < 5; turn++) await Promise.resolve()
  expect(found(requested)).toEqual([[0, 3]])
})

test('a search by timestamp also waits for earlier writes', async () => {
  write(0, 3)
  const byTime = listOffsets([1_700_000_000_000])
  const newest = listOffsets([MAX_TIMESTAMP])
  await plane.settle()
  expect([found(byTime), found(newest)]).toEqual([[[0, 0]], [[0, 0]]])
})

test('the newest record is one that consumers can read already', async () => {
  plane = (await openGroups()).plane
  write(0, 1, 1, 1_000)
  const requested = listOffsets([MAX_TIMESTAMP])
  write(0, 1, 1, 2_000)
  plane.disk.completeSyncs(1)
  for (let turn = 0; turn < 5; turn++) await Promise.resolve()
  expect(found(requested)).toEqual([[0, 0]])
})

test.each([
  [4, Errors.LEADER_NOT_AVAILABLE.code],
  [9, Errors.OFFSET_NOT_AVAILABLE.code]
])('on a stalled disk, version %d gets a retriable error for that partition only', async (version, errorCode) => {
  write(0, 3)
  await plane.settle()
  const resume = plane.disk.stallSyncs('t-0')
  write(0, 1)
  const requested = listOffsets([LATEST, LATEST], version)
  await plane.settle()
  expect(requested.outcome).toBe('pending')
  plane.clock.advance(5_000)
  for (const leader of plane.partitions.leaderships()) leader.expireWaits(plane.clock.monotonicMs())
  await plane.settle()
  expect(found(requested)).toEqual([
    [errorCode, -1],
    [0, 0]
  ])
  resume()
  await plane.settle()
  expect(found(listOffsets([LATEST]))).toEqual([[0, 4]])
})

test('the timeout of the request applies if it has one', async () => {
  const resume = plane.disk.stallSyncs('t-0')
  write(0, 1)
  const requested = listOffsets([LATEST], 10, { timeoutMs: 100 })
  plane.clock.advance(100)
  plane.leader('t', 0).expireWaits(plane.clock.monotonicMs())
  await plane.settle()
  expect(found(requested)).toEqual([[Errors.OFFSET_NOT_AVAILABLE.code, -1]])
  resume()
  await plane.settle()
})

test('a waiting ListOffsets request does not count in the produce metrics', async () => {
  write(0, 1)
  void listOffsets([LATEST])
  expect(plane.leader('t', 0).waitCounts).toEqual({ fetch: 0, produce: 0 })
  await plane.settle()
})

test.each([-1, 3])('DeleteRecords to %d includes earlier writes', async offset => {
  write(0, 3)
  const handler = deleteRecordsHandler({
    isUpToDate: async () => true,
    controller: null as never,
    clock: plane.clock,
    partitions: plane.partitions,
    isProtected: () => false,
    isOnlyCompacted: () => false
  })
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, offset }] }]
  const deleting = call(handler, 2, { topics, timeoutMs: 1_000 })
  await plane.settle()
  expect((await deleting).topics[0]?.partitions[0]).toMatchObject({ errorCode: 0, lowWatermark: 3 })
})
