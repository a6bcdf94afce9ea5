import { Errors, fetchApi, listOffsetsApi, produceApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { BusyClock } from '../busy-clock.ts'
import { batchOf, openDataPlane, valuesIn } from '../data-plane.ts'
import { ManualClock } from '../observability/manual-clock.ts'

const COUNT = 600
const MISSING = 599

async function openMany() {
  const turns = new BusyClock(new ManualClock())
  const plane = await openDataPlane({ turns })
  const created = plane.createTopic('t', MISSING)
  for (let i = 0; i < COUNT; i++) {
    turns.turns()
    await new Promise(setImmediate)
    plane.disk.completeSyncs()
  }
  await created
  const partitionData = Array.from({ length: COUNT }, (_, index) => ({ index, records: batchOf([`v${index}`]) }))
  return { turns, plane, partitionData }
}

test.each([-1, 1, 0])('records for hundreds of partitions are appended in time slices (acks %i)', async acks => {
  const { turns, plane, partitionData } = await openMany()
  const ends = (): number => [...plane.partitions.all()].filter(({ log }) => log.logEndOffset === 1).length
  const request = { transactionalId: null, acks, timeoutMs: 1000, topicData: [{ name: 't', partitionData }] }

  const reply = plane.inject(produceApi, 9, request)
  const atOnce = ends()
  expect([reply.outcome, reply.holdsBack, atOnce > 0 && atOnce < COUNT - 100]).toEqual(['pending', true, true])
  turns.turns()
  await plane.settle()
  expect(ends()).toBe(MISSING)
  if (acks === 0) expect(reply.outcome).toBe('closed')
  else {
    const results = reply.body?.responses[0]?.partitionResponses ?? []
    expect(results.map(({ index }) => index)).toEqual(partitionData.map(({ index }) => index))
    expect(results.map(({ errorCode }) => errorCode).filter(code => code !== 0)).toEqual([
      Errors.UNKNOWN_TOPIC_OR_PARTITION.code
    ])
  }
})

test('hundreds of partitions are read and looked up in time slices', async () => {
  const { turns, plane, partitionData } = await openMany()
  plane.inject(produceApi, 9, {
    transactionalId: null,
    acks: 1,
    timeoutMs: 1000,
    topicData: [{ name: 't', partitionData }]
  })
  turns.turns()
  await plane.settle()
  const send = { fetchOffset: 0, partitionMaxBytes: 1000 }
  const topics = [{ topic: 't', partitions: partitionData.map(({ index: partition }) => ({ partition, ...send })) }]
  const fetched = plane.inject(fetchApi, 11, { replicaId: -1, maxWaitMs: 0, minBytes: 0, topics })
  const partitions = partitionData.map(({ index: partitionIndex }) => ({ partitionIndex, timestamp: 0 }))
  const found = plane.inject(listOffsetsApi, 7, { replicaId: -1, topics: [{ name: 't', partitions }] })
  await plane.settle()
  expect([fetched.outcome, found.outcome]).toEqual(['pending', 'pending'])
  for (let i = 0; i < COUNT; i++) {
    turns.turns()
    await Promise.resolve()
  }
  await plane.settle()
  const read = fetched.body?.responses[0]?.partitions ?? []
  expect(read.slice(0, MISSING).map(({ records }) => valuesIn(records as Buffer)[0])).toEqual(
    partitionData.slice(0, MISSING).map(({ index }) => `0:v${index}`)
  )
  const codes = [read, found.body?.topics[0]?.partitions ?? []].map(list => list.map(({ errorCode }) => errorCode))
  expect(codes).toEqual([0, 1].map(() => [...Array(MISSING).fill(0), Errors.UNKNOWN_TOPIC_OR_PARTITION.code]))
})
