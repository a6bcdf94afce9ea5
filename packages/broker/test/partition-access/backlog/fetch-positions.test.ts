// When a fetch position can be attributed to a group, and the limit of the table.
import { expect, test } from 'vitest'
import { FetchPositions, POSITIONS_MAX } from '../../../src/partition-access/backlog/fetch-positions.ts'

function setUp() {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs }
  const positions = new FetchPositions(clock)
  const replica = { readableEndOffset: () => 100 }
  return {
    clock,
    expire: () => [...positions.expire([replica])],
    fetch: (offset: number, connectionId = 1, clientId = 'rdkafka') =>
      positions.record(
        replica,
        { clientId, connectionId, host: '::ffff:10.0.0.1', isolation: 'committed', atMs: clock.nowMs },
        offset
      ),
    find: (group = 'a') =>
      positions.find(replica, { group, consumer: { clientId: 'rdkafka', host: '/10.0.0.1', assignedAgoMs: 1000 } })
  }
}

test('a position that two groups claim is unknown to both', () => {
  const { fetch, find } = setUp()
  fetch(5)
  fetch(9)
  expect(find()).toEqual({ state: 'fetching', offset: 9, firstOffset: 5 })
  expect([find('b'), find('a')]).toEqual([null, null])
})

test('a reconnect keeps a position known, but two concurrent connections do not', () => {
  const { fetch, find } = setUp()
  fetch(5, 1)
  fetch(7, 2)
  expect(find()?.offset).toBe(7)
  fetch(5, 1)
  expect(find()).toBeNull()
})

test.each([
  ['below the end', 99, 'idle'],
  ['at the end, where a fetch session skips the partition', 100, 'fetching'],
  ['on a follower', -1, undefined]
])('the state of a client that last fetched a minute ago %s', (_, offset, state) => {
  const { fetch, find, clock } = setUp()
  fetch(offset)
  clock.nowMs = 60_000
  expect(find()?.state).toBe(state)
})

test('beyond the limit a new client is unknown, until other positions expire', () => {
  const { fetch, find, clock, expire } = setUp()
  for (let i = 0; i < POSITIONS_MAX; i++) fetch(0, 1, `client-${i}`)
  fetch(5)
  expect(find()).toBeNull()
  clock.nowMs = 200_000
  expire()
  fetch(5)
  expect(find()?.offset).toBe(5)
})

test('a fetch from a follower does not hide that another client has never fetched', () => {
  const { fetch, find } = setUp()
  fetch(-1, 1, 'other')
  expect(find()).toEqual({ state: 'idle', offset: -1, firstOffset: -1 })
})

test('a client that fetches from a follower stays unknown until it must have returned to the leader', () => {
  const { fetch, find, clock, expire } = setUp()
  fetch(-1)
  clock.nowMs = 300_000
  expire()
  expect(find()).toBeNull()
  clock.nowMs = 360_000
  expect(find()?.state).toBe('idle')
})
