import { Errors } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { EVICTABLE_MS, EXPIRY_MS, SESSIONS_PER_CONNECTION_MAX } from '../../../src/handlers/fetch/fetch-sessions.ts'
import type { DataPlane, DataPlaneOptions } from '../../data-plane.ts'
import { append, openWith, SessionConsumer, summaryOf, watcherCount } from './consumers.ts'

const NOT_FOUND = Errors.FETCH_SESSION_ID_NOT_FOUND.code

function withSlots(slots: number): DataPlaneOptions {
  return { brokerSettings: { 'max.incremental.fetch.session.cache.slots': slots } }
}

/** Creates a consumer on a new connection. */
function connect(plane: DataPlane, partitionCount: number): SessionConsumer {
  plane.who.connectionId++
  const consumer = new SessionConsumer(plane, [...Array(partitionCount).keys()])
  expect(summaryOf(consumer.fetch())).toHaveLength(partitionCount)
  return consumer
}

function sizeOf({ metrics: { cells } }: DataPlane): number[] {
  return [cells.fetchSessions.value, cells.fetchSessionPartitions.value]
}

function evictions(plane: DataPlane, reason: string): number {
  return plane.metrics.cells.fetchSessionEvictions.child(reason).value
}

test('0 slots turn sessions off', async () => {
  const plane = await openWith(1, withSlots(0))
  expect([connect(plane, 1).sessionId, watcherCount(plane)]).toEqual([0, 0])
})

test('a full cache evicts the idlest session, and each use refreshes one (KAFKA-9137)', async () => {
  const plane = await openWith(2, withSlots(2))
  const [used, idle] = [connect(plane, 2), connect(plane, 2)]
  expect([connect(plane, 2).sessionId, plane.metrics.cells.fetchSessionRejections.value]).toEqual([0, 1])
  plane.clock.advance(EVICTABLE_MS)
  used.fetch()
  expect(connect(plane, 2).sessionId).toBeGreaterThan(0)
  expect(connect(plane, 2).sessionId).toBe(0)
  expect([used.fetch().errorCode, idle.fetch().errorCode]).toEqual([0, NOT_FOUND])
  expect([sizeOf(plane), watcherCount(plane), evictions(plane, 'cache_full')]).toEqual([[2, 4], 4, 1])
})

test('a parked session is not idle, but a larger one may replace it', async () => {
  const plane = await openWith(2, withSlots(1))
  const small = connect(plane, 1)
  expect(connect(plane, 2).sessionId).toBe(0)
  const parked = small.send({ maxWaitMs: 2 * EVICTABLE_MS })
  plane.clock.advance(EVICTABLE_MS)
  expect(connect(plane, 1).sessionId).toBe(0)
  expect(connect(plane, 2).sessionId).toBeGreaterThan(0)
  await plane.settle()
  expect([parked.outcome, small.fetch().errorCode, watcherCount(plane)]).toEqual(['answered', NOT_FOUND, 2])
})

test('cached partitions are bounded, also when a session grows', async () => {
  const plane = await openWith(4, { cachedPartitionsMax: 4 })
  const [growing, other] = [connect(plane, 1), connect(plane, 2)]
  expect(connect(plane, 2).sessionId).toBe(0)
  growing.seek(1, 0)
  expect([growing.fetch().errorCode, sizeOf(plane)]).toEqual([0, [2, 4]])
  growing.seek(2, 0)
  expect([growing.fetch().errorCode, sizeOf(plane), watcherCount(plane)]).toEqual([NOT_FOUND, [1, 2], 2])
  expect([summaryOf(growing.fetch()), growing.sessionId]).toEqual([['0', '1', '2'], 0])
  plane.clock.advance(EVICTABLE_MS)
  expect([growing.fetch().sessionId > 0, other.fetch().errorCode]).toEqual([true, NOT_FOUND])
})

test('overlong names are not cached', async () => {
  const plane = await openWith(1)
  const topics = [{ topic: 'x'.repeat(1_000), partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }]
  expect(new SessionConsumer(plane, []).fetch({ topics }).sessionId).toBe(0)
  expect(connect(plane, 1).fetch({ topics }).errorCode).toBe(NOT_FOUND)
  expect(sizeOf(plane)).toEqual([0, 0])
})

test('a client that opens a session with every fetch does not fill the cache', async () => {
  const plane = await openWith(1, withSlots(10))
  const other = connect(plane, 1)
  plane.who.connectionId++
  for (let count = 0; count < 50; count++) new SessionConsumer(plane, [0]).fetch()
  expect(watcherCount(plane)).toBe(SESSIONS_PER_CONNECTION_MAX + 1)
  expect(evictions(plane, 'connection_limit')).toBe(50 - SESSIONS_PER_CONNECTION_MAX)
  expect([other.fetch().errorCode, connect(plane, 1).sessionId > 0]).toEqual([0, true])
})

test('an abandoned session stops watching a partition at its first commit, and expires', async () => {
  const plane = await openWith(2)
  const consumer = connect(plane, 2)
  await append(plane, [0])
  expect(watcherCount(plane)).toBe(1)
  plane.clock.advance(EXPIRY_MS - 1)
  expect(sizeOf(plane)).toEqual([1, 2])
  plane.clock.advance(1)
  expect([sizeOf(plane), watcherCount(plane), plane.clock.timerCount]).toEqual([[0, 0], 0, 0])
  expect([consumer.fetch().errorCode, evictions(plane, 'expired')]).toEqual([NOT_FOUND, 1])
})
