// What a remembered sessionless request saves, what the broker still learns from it, and when it is forgotten.
import { afterEach, expect, test, vi } from 'vitest'
import { EVICTABLE_MS } from '../../../src/handlers/fetch/fetch-sessions.ts'
import { PartitionReads } from '../../../src/handlers/fetch/partition-reads.ts'
import { whenEnded } from '../../../src/security/session.ts'
import type { DataPlane } from '../../data-plane.ts'
import {
  append,
  type Overrides,
  openWith,
  SessionConsumer,
  SessionlessConnection,
  summaryOf,
  watcherCount
} from './consumers.ts'

afterEach(() => vi.restoreAllMocks())

function range(count: number, first = 0): number[] {
  return Array.from({ length: count }, (_, index) => first + index)
}

function listing(indexes: readonly number[]): Overrides {
  const partitions = indexes.map(partition => ({ partition, fetchOffset: 0, partitionMaxBytes: 1_000 }))
  return { topics: [{ topic: 't', partitions }] }
}

/** Opens a connection and sends a request twice, which makes the broker remember it if there is room. */
function connect(plane: DataPlane, indexes: readonly number[]): SessionlessConnection {
  const connection = new SessionlessConnection(plane)
  for (const _ of range(2)) expect(summaryOf(connection.send(listing(indexes)).body)).toEqual(indexes.map(String))
  return connection
}

test('a request reads only the partitions that have changed, in any order', async () => {
  const plane = await openWith(100)
  const connection = connect(plane, range(100))
  const reads = vi.spyOn(PartitionReads.prototype, 'read')
  const rotated = [...range(60, 40), ...range(40)]
  const reply = connection.send({ ...listing(rotated), maxWaitMs: 500 })
  await append(plane, [7, 50, 99])
  expect(summaryOf(reply.body)).toEqual(
    rotated.map(index => ([7, 50, 99].includes(index) ? `${index} 0:v` : `${index}`))
  )
  expect(reads.mock.calls.map(([{ request }]) => request.partition)).toEqual([50, 99, 7])
})

test('pausing and resuming a partition reads only that one', async () => {
  const plane = await openWith(4)
  const connection = connect(plane, range(4))
  const reads = vi.spyOn(PartitionReads.prototype, 'read')
  connection.send(listing(range(3)))
  expect([reads.mock.calls.length, watcherCount(plane)]).toEqual([0, 3])
  connection.send(listing(range(4)))
  expect([reads.mock.calls.length, watcherCount(plane)]).toEqual([1, 4])
})

test('a changed partition limit applies at once', async () => {
  const plane = await openWith(2)
  const connection = connect(plane, range(2))
  await append(plane, [0, 0, 1, 1])
  const partitions = range(2).map(partition => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 }))
  expect(summaryOf(connection.send({ topics: [{ topic: 't', partitions }] }).body)).toEqual(['0 0:v', '1'])
})

test.each([
  ['one request', [[0, 1]]],
  ['one partition', [[0], [0], [0]]],
  ['other partitions each time', [range(2), range(2, 2), range(2), range(2, 1)]],
  ['mostly new partitions', [range(2), range(2), range(3, 1)]],
  ['a partition twice', [range(2), range(2), [0, 1, 0]]]
])('nothing is remembered after %s', async (_, requests) => {
  const plane = await openWith(4)
  const connection = new SessionlessConnection(plane)
  for (const indexes of requests) expect(summaryOf(connection.send(listing(indexes)).body)).toEqual(indexes.map(String))
  expect(watcherCount(plane)).toBe(0)
})

test('0 session slots turn remembering off', async () => {
  const plane = await openWith(2, { brokerSettings: { 'max.incremental.fetch.session.cache.slots': 0 } })
  connect(plane, range(2))
  expect(watcherCount(plane)).toBe(0)
})

test('quiet partitions count in the metrics and keep their fetch positions, also after those have expired', async () => {
  const plane = await openWith(2)
  const { fetchPositions } = plane.lag.local
  const { replica } = plane.leader('t', 1)
  const connection = connect(plane, range(2))
  const hasFetchedAfter = (waitMs: number): boolean | null => {
    plane.clock.advance(waitMs)
    Array.from(fetchPositions.expire([replica]))
    return fetchPositions.hasFetched(replica, 'test')
  }
  const reads = vi.spyOn(PartitionReads.prototype, 'read')
  for (const _ of range(3)) {
    connection.send(listing(range(2)))
    expect(hasFetchedAfter(70_000)).toBe(true)
  }
  expect(hasFetchedAfter(60_000)).toBe(false)
  connection.send(listing(range(2)))
  expect([hasFetchedAfter(0), reads.mock.calls.length]).toEqual([true, 0])
  expect(plane.metrics.cells.topicFetchRequests.child('t').value).toBe(2 * 6)
})

test('remembered requests get only the capacity that sessions leave', async () => {
  const plane = await openWith(6, { cachedPartitionsMax: 6 })
  const session = new SessionConsumer(plane, range(2))
  session.fetch()
  connect(plane, range(5))
  expect(watcherCount(plane)).toBe(2)
  const [growing] = [connect(plane, range(2)), connect(plane, range(2)), connect(plane, range(2))]
  expect(watcherCount(plane)).toBe(6)
  expect(summaryOf(growing.send(listing(range(3))).body)).toHaveLength(3)
  expect([watcherCount(plane), session.fetch().errorCode]).toEqual([4, 0])
})

test('a new or growing session takes the capacity of remembered requests, even of a waiting one', async () => {
  const plane = await openWith(4, { cachedPartitionsMax: 4 })
  const waiting = connect(plane, range(2)).send({ ...listing(range(2)), maxWaitMs: 500 })
  connect(plane, range(2))
  const session = new SessionConsumer(plane, [2, 3])
  expect(session.fetch().sessionId).toBeGreaterThan(0)
  await append(plane, [1])
  session.seek(0, 0)
  expect([session.fetch().errorCode, summaryOf(waiting.body), watcherCount(plane)]).toEqual([0, ['0', '1 0:v'], 3])
})

test('the end of a connection frees its capacity, and still reaches other listeners', async () => {
  const plane = await openWith(2, { cachedPartitionsMax: 2 })
  const first = connect(plane, range(2))
  const listener = vi.fn<() => void>()
  for (const session of plane.sessions.slice(-1)) whenEnded(session, listener)
  first.close()
  for (const _ of range(2)) first.send(listing(range(2)))
  expect([watcherCount(plane), listener.mock.calls.length]).toEqual([0, 1])
  connect(plane, range(2))
  expect(watcherCount(plane)).toBe(2)
})

test('a request that waits when its client stops sending still gets its records', async () => {
  const plane = await openWith(2)
  const connection = connect(plane, range(2))
  const waiting = connection.send({ ...listing(range(2)), maxWaitMs: 500 })
  connection.close()
  await append(plane, [1])
  expect([summaryOf(waiting.body), watcherCount(plane)]).toEqual([['0', '1 0:v'], 0])
})

test('a request that overlaps a waiting one leaves it intact', async () => {
  const plane = await openWith(3)
  const connection = connect(plane, range(2))
  const waiting = connection.send({ ...listing(range(2)), maxWaitMs: 500 })
  expect(summaryOf(connection.send(listing([1, 2])).body)).toEqual(['1', '2'])
  await append(plane, [0])
  expect(summaryOf(waiting.body)).toEqual(['0 0:v', '1'])
})

test('an idle connection releases a partition when it changes, and all of them after a while', async () => {
  const plane = await openWith(3)
  connect(plane, range(3))
  await append(plane, [0])
  expect(watcherCount(plane)).toBe(2)
  for (const _ of range(2)) {
    plane.clock.advance(EVICTABLE_MS / 2)
    await plane.settle()
  }
  expect(watcherCount(plane)).toBe(0)
})
