// Share sessions: epochs, limits, ACLs, and what ends them.
import { errorByCode, type ShareFetchResponse } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { OPEN_ACCESS } from '../../src/security/access.ts'
import { acksOf, firstOf, jobsIn, openQueueRig, plain, range, Worker } from './share-fixture.ts'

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
  expect(await errorOf(new Worker(await openQueueRig(), 'a').send(overrides))).toBe(error)
})

test('a wrong epoch leaves the session as it is', async () => {
  const a = await (await openQueueRig()).worker('a')
  expect(await errorOf(a.send({ shareSessionEpoch: 5 }))).toBe('INVALID_SHARE_SESSION_EPOCH')
  expect(await a.acknowledge([], { shareSessionEpoch: 0 })).toBe('INVALID_SHARE_SESSION_EPOCH')
  expect(await errorOf(a.send({ shareSessionEpoch: 1 }))).toBe('NONE')
})

test('closing a session applies its acknowledgements and releases the rest, also with key ordering', async () => {
  const rig = await openQueueRig({ isKeyOrdered: true })
  await rig.add(plain(2))
  const a = await rig.worker('a')
  await a.fetch()
  expect(await a.acknowledge(acksOf('accept', [0]), { shareSessionEpoch: -1 })).toBe('NONE')
  expect(jobsIn(await (await rig.worker('b')).send())).toMatchObject([{ offset: 1, deliveryCount: 2 }])
})

test("a new session keeps the member's locks, even when the old connection closes", async () => {
  const rig = await openQueueRig()
  await rig.add(plain(1))
  const old = await rig.worker('a')
  await old.fetch()
  const renewed = await rig.worker('a')
  old.disconnect()
  expect((await rig.stats()).inFlight).toBe(1)
  await renewed.fetch()
  renewed.disconnect()
  expect((await rig.stats()).inFlight).toBe(0)
})

test('the next request, a disconnect and a shutdown each end a parked fetch', async () => {
  const rig = await openQueueRig()
  const a = await rig.worker('a')
  for (const end of [() => a.acknowledge([]), () => rig.plane.parked.releaseAll(), () => a.disconnect()]) {
    const parked = a.fetch({ maxWaitMs: 60_000 })
    expect(rig.plane.parked.count).toBe(1)
    await Promise.resolve(end())
    expect(await parked).toEqual([])
  }
  await rig.add(['v'])
  expect((await rig.stats()).inFlight).toBe(0)
})

test('a parked fetch learns at once that the leadership has ended', async () => {
  const rig = await openQueueRig()
  const parked = (await rig.worker('a')).send({ maxWaitMs: 60_000 })
  await rig.plane.controller.deleteTopic(rig.topicId)
  expect(await partitionErrorOf(parked)).toBe('UNKNOWN_TOPIC_ID')
})

test('a group without state gets its error only when the wait ends', async () => {
  const rig = await openQueueRig()
  rig.coordinator.hasGroup = false
  const parked = new Worker(rig, 'a').send({ maxWaitMs: 500 })
  await rig.settle()
  expect(rig.plane.parked.count).toBe(1)
  await rig.advance(500)
  expect(await partitionErrorOf(parked)).toBe('NOT_LEADER_OR_FOLLOWER')
})

test('a forgotten partition is not fetched', async () => {
  const rig = await openQueueRig({}, { partitionCount: 2 })
  for (const partition of [0, 1]) await rig.add(['v'], { partition })
  const a = await rig.worker('a')
  const response = await a.send({ forgottenTopicsData: [{ topicId: rig.topicId, partitions: [0] }] })
  expect(jobsIn(response)).toMatchObject([{ partition: 1 }])
})

test('the number of sessions is limited', async () => {
  const rig = await openQueueRig({}, { sessionsMax: 1 })
  const a = await rig.worker('a')
  const refused = errorOf(new Worker(rig, 'b').send({ maxWaitMs: 100 }))
  await rig.advance(100)
  expect(await refused).toBe('SHARE_SESSION_LIMIT_REACHED')
  a.disconnect()
  expect(await errorOf(new Worker(rig, 'b').send())).toBe('NONE')
})

test('the partitions of a request and of a session are limited', async () => {
  const rig = await openQueueRig()
  const a = await rig.worker('a')
  const naming = (count: number, shareSessionEpoch: number) => {
    const partitions = range(1, 1 + count).map(partitionIndex => ({ partitionIndex, acknowledgementBatches: [] }))
    return errorOf(a.send({ topics: [{ topicId: rig.topicId, partitions }], shareSessionEpoch }))
  }
  expect(await naming(10_001, 1)).toBe('INVALID_REQUEST')
  expect(await naming(10_000, 1)).toBe('SHARE_SESSION_LIMIT_REACHED')
})

test('every request of a session is authorized', async () => {
  const rig = await openQueueRig()
  await rig.add(plain(2))
  const a = await rig.worker('a')
  await a.fetch({ maxRecords: 1 })
  a.access = { ...OPEN_ACCESS, isAllowed: (_operation, type) => type !== 'TOPIC' }
  expect([await partitionErrorOf(a.send()), await a.accept(0)]).toEqual(Array(2).fill('TOPIC_AUTHORIZATION_FAILED'))
  a.access = { ...OPEN_ACCESS, isAllowed: (_operation, type) => type !== 'GROUP' }
  expect([await errorOf(a.send()), await a.accept(0)]).toEqual(Array(2).fill('GROUP_AUTHORIZATION_FAILED'))
  expect(await rig.stats()).toMatchObject({ startOffset: 0, inFlight: 1 })
})
