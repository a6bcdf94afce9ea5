// Share sessions: epochs, limits, ACLs, and what ends them.
import { errorByCode, type ShareFetchResponse } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { OPEN_ACCESS } from '../../src/security/access.ts'
import { acksOf, acquiredIn, firstOf, Member, openShareFixture, plain, range } from './share-fixture.ts'

const errorOf = async (response: Promise<{ errorCode: number }>) => errorByCode((await response).errorCode).name
const partitionErrorOf = (response: Promise<ShareFetchResponse>) => errorOf(response.then(firstOf))

test.each([
  [{ shareSessionEpoch: 1 }, 'SHARE_SESSION_NOT_FOUND'],
  [{ shareSessionEpoch: -1 }, 'SHARE_SESSION_NOT_FOUND'],
  [{ groupId: null }, 'INVALID_REQUEST'],
  [{ memberId: '' }, 'INVALID_REQUEST'],
  [{ memberId: 'm'.repeat(37) }, 'INVALID_REQUEST'],
  [{ acks: acksOf('accept', [0]) }, 'INVALID_REQUEST'],
  [{ isRenewAck: true }, 'INVALID_REQUEST']
])('a first request with %o gets %s', async (overrides, error) => {
  expect(await errorOf(new Member(await openShareFixture(), 'a').send(overrides))).toBe(error)
})

test('a wrong epoch leaves the session as it is', async () => {
  const a = await (await openShareFixture()).member('a')
  expect(await errorOf(a.send({ shareSessionEpoch: 5 }))).toBe('INVALID_SHARE_SESSION_EPOCH')
  expect(await a.acknowledge([], { shareSessionEpoch: 0 })).toBe('INVALID_SHARE_SESSION_EPOCH')
  expect(await errorOf(a.send({ shareSessionEpoch: 1 }))).toBe('NONE')
})

test('closing a session applies its acknowledgements and releases the rest, also with key ordering', async () => {
  const fixture = await openShareFixture({ isKeyOrdered: true })
  await fixture.add(plain(2))
  const a = await fixture.member('a')
  await a.fetch()
  expect(await a.acknowledge(acksOf('accept', [0]), { shareSessionEpoch: -1 })).toBe('NONE')
  expect(acquiredIn(await (await fixture.member('b')).send())).toMatchObject([{ offset: 1, deliveryCount: 2 }])
})

test("a new session keeps the member's locks, even when the old connection closes", async () => {
  const fixture = await openShareFixture()
  await fixture.add(plain(1))
  const old = await fixture.member('a')
  await old.fetch()
  const renewed = await fixture.member('a')
  old.disconnect()
  expect((await fixture.stats()).inFlight).toBe(1)
  await renewed.fetch()
  renewed.disconnect()
  expect((await fixture.stats()).inFlight).toBe(0)
})

test('the next request, a disconnect and a shutdown each end a parked fetch', async () => {
  const fixture = await openShareFixture()
  const a = await fixture.member('a')
  for (const end of [() => a.acknowledge([]), () => fixture.plane.parked.releaseAll(), () => a.disconnect()]) {
    const parked = a.fetch({ maxWaitMs: 60_000 })
    expect(fixture.plane.parked.count).toBe(1)
    await Promise.resolve(end())
    expect(await parked).toEqual([])
  }
  await fixture.add(['v'])
  expect((await fixture.stats()).inFlight).toBe(0)
})

test('a parked fetch learns at once that the leadership has ended', async () => {
  const fixture = await openShareFixture()
  const parked = (await fixture.member('a')).send({ maxWaitMs: 60_000 })
  await fixture.plane.controller.deleteTopic(fixture.topicId)
  expect(await partitionErrorOf(parked)).toBe('UNKNOWN_TOPIC_ID')
})

test('a group without state gets its error only when the wait ends', async () => {
  const fixture = await openShareFixture()
  fixture.coordinator.hasGroup = false
  const parked = new Member(fixture, 'a').send({ maxWaitMs: 500 })
  await fixture.settle()
  expect(fixture.plane.parked.count).toBe(1)
  await fixture.advance(500)
  expect(await partitionErrorOf(parked)).toBe('NOT_LEADER_OR_FOLLOWER')
})

test('a forgotten partition is not fetched', async () => {
  const fixture = await openShareFixture({}, { partitionCount: 2 })
  for (const partition of [0, 1]) await fixture.add(['v'], { partition })
  const a = await fixture.member('a')
  const response = await a.send({ forgottenTopicsData: [{ topicId: fixture.topicId, partitions: [0] }] })
  expect(acquiredIn(response)).toMatchObject([{ partition: 1 }])
})

test('the number of sessions is limited', async () => {
  const fixture = await openShareFixture({}, { sessionsMax: 1 })
  const a = await fixture.member('a')
  const rejected = errorOf(new Member(fixture, 'b').send({ maxWaitMs: 100 }))
  await fixture.advance(100)
  expect(await rejected).toBe('SHARE_SESSION_LIMIT_REACHED')
  a.disconnect()
  expect(await errorOf(new Member(fixture, 'b').send())).toBe('NONE')
})

test('the partitions of a request and of a session are limited', async () => {
  const fixture = await openShareFixture()
  const a = await fixture.member('a')
  const naming = (count: number, shareSessionEpoch: number) => {
    const partitions = range(1, 1 + count).map(partitionIndex => ({ partitionIndex, acknowledgementBatches: [] }))
    return errorOf(a.send({ topics: [{ topicId: fixture.topicId, partitions }], shareSessionEpoch }))
  }
  expect(await naming(10_001, 1)).toBe('INVALID_REQUEST')
  expect(await naming(10_000, 1)).toBe('SHARE_SESSION_LIMIT_REACHED')
})

test('every request of a session is authorized', async () => {
  const fixture = await openShareFixture()
  await fixture.add(plain(2))
  const a = await fixture.member('a')
  await a.fetch({ maxRecords: 1 })
  a.access = { ...OPEN_ACCESS, isAllowed: (_operation, type) => type !== 'TOPIC' }
  expect([await partitionErrorOf(a.send()), await a.accept(0)]).toEqual(Array(2).fill('TOPIC_AUTHORIZATION_FAILED'))
  a.access = { ...OPEN_ACCESS, isAllowed: (_operation, type) => type !== 'GROUP' }
  expect([await errorOf(a.send()), await a.accept(0)]).toEqual(Array(2).fill('GROUP_AUTHORIZATION_FAILED'))
  expect(await fixture.stats()).toMatchObject({ startOffset: 0, inFlight: 1 })
})
