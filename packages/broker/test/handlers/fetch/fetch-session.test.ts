import type { AclRule } from '@streambus/admin/acl'
import { Authorizer, RuleSet } from '@streambus/admin/acl'
import { runInLockstep } from '@streambus/base/scheduling'
import { alterClientQuotasApi, Errors } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import { nextEpoch } from '../../../src/handlers/fetch/fetch-session.ts'
import { sessionAccessFactory } from '../../../src/security/acl/session-access.ts'
import { batchOf } from '../../data-plane.ts'
import { append, applyRoles, openWith, partitionsOf, SessionConsumer, summaryOf, watcherCount } from './consumers.ts'

const WAIT = { maxWaitMs: 500 }

test.each([7, 11, 12, 13, 18])('v%i: after the full response, only changed partitions are reported', async version => {
  const plane = await openWith(3)
  const consumer = new SessionConsumer(plane, [0, 1, 2], version)
  expect(summaryOf(consumer.fetch())).toEqual(['0', '1', '2'])
  const { sessionId } = consumer
  expect(sessionId).toBeGreaterThan(0)
  expect(consumer.fetch()).toMatchObject({ errorCode: 0, sessionId, responses: [] })
  await append(plane, [1])
  expect(summaryOf(consumer.fetch())).toEqual(['1 0:v'])
  // The position has not moved.
  expect(summaryOf(consumer.fetch())).toEqual(['1 0:v'])
  consumer.seek(1, 1)
  expect(summaryOf(consumer.fetch())).toEqual([])
  expect(plane.metrics.cells.fetches.child('session').value).toBe(2)
})

test.each([12, 13])('v%i: a forgotten partition sends nothing until it is added again', async version => {
  const plane = await openWith(2)
  const consumer = new SessionConsumer(plane, [0, 1], version)
  consumer.fetch()
  await append(plane, [0])
  consumer.forget(0)
  expect(summaryOf(consumer.fetch())).toEqual([])
  await append(plane, [0])
  expect([summaryOf(consumer.fetch()), watcherCount(plane)]).toEqual([[], 1])
  consumer.seek(0, 2)
  expect(partitionsOf(consumer.fetch())).toMatchObject([{ partitionIndex: 0, highWatermark: 2 }])
  consumer.forget(0)
  consumer.forget(1)
  expect(consumer.fetch(WAIT)).toMatchObject({ errorCode: 0, sessionId: 0, responses: [] })
  expect([watcherCount(plane), plane.metrics.cells.fetchSessions.value]).toEqual([0, 0])
})

test("session errors are Kafka's, and leave the session usable", async () => {
  const plane = await openWith(1)
  const consumer = new SessionConsumer(plane, [0])
  const { sessionId } = consumer.fetch()
  const sendRequest = (id: number, sessionEpoch: number, version = 12) =>
    new SessionConsumer(plane, [], version).fetch({ sessionId: id, sessionEpoch }).errorCode
  expect([
    sendRequest(sessionId + 1, 1),
    sendRequest(0, 1),
    sendRequest(sessionId, 2),
    sendRequest(sessionId, -2),
    sendRequest(sessionId, 1, 13)
  ]).toEqual([
    Errors.FETCH_SESSION_ID_NOT_FOUND.code,
    Errors.FETCH_SESSION_ID_NOT_FOUND.code,
    Errors.INVALID_FETCH_SESSION_EPOCH.code,
    Errors.INVALID_FETCH_SESSION_EPOCH.code,
    Errors.FETCH_SESSION_TOPIC_ID_ERROR.code
  ])
  expect(consumer.fetch()).toMatchObject({ errorCode: 0, sessionId })
  expect([nextEpoch(0), nextEpoch(2 ** 31 - 2), nextEpoch(2 ** 31 - 1)]).toEqual([1, 2 ** 31 - 1, 1])
})

test('epoch 0 replaces a session, and epoch −1 closes it and releases its parked fetch', async () => {
  const plane = await openWith(2)
  const first = new SessionConsumer(plane, [0, 1])
  const second = new SessionConsumer(plane, [0])
  second.sessionId = first.fetch().sessionId
  expect(second.fetch().sessionId).not.toBe(first.sessionId)
  expect([first.fetch().errorCode, watcherCount(plane)]).toEqual([Errors.FETCH_SESSION_ID_NOT_FOUND.code, 1])
  const parked = second.send(WAIT)
  expect(second.fetch({ sessionEpoch: -1 })).toMatchObject({ errorCode: 0, sessionId: 0 })
  await plane.settle()
  expect([parked.outcome, watcherCount(plane), plane.parked.count, plane.clock.timerCount]).toEqual([
    'answered',
    0,
    0,
    0
  ])
})

test('max.bytes starves no partition, even one that is reported without records (KAFKA-12330)', async () => {
  const plane = await openWith(3)
  const consumer = new SessionConsumer(plane, [0, 1, 2])
  const served: number[] = []
  for (let round = 0; round < 6; round++) {
    await append(plane, [0, 1, 2])
    const partitions = partitionsOf(consumer.fetch({ maxBytes: 1 }))
    expect(partitions).toHaveLength(3)
    served.push(...partitions.filter(({ records }) => records?.length !== 0).map(each => each.partitionIndex))
  }
  expect(served).toEqual([0, 1, 2, 0, 1, 2])
})

test.each(['send', 'sendSessionless'] as const)('%s: one response has all commits of a turn', async send => {
  const plane = await openWith(3, { settings: { flushPolicy: 'os' } })
  const consumer = new SessionConsumer(plane, [0, 1, 2])
  consumer.fetch()
  const parked = consumer[send](WAIT)
  await append(plane, [0, 1, 2])
  expect(summaryOf(parked.body)).toEqual(['0 0:v', '1 0:v', '2 0:v'])
})

test.each(['send', 'sendSessionless'] as const)('%s: min.bytes counts each record once', async send => {
  const plane = await openWith(3)
  const consumer = new SessionConsumer(plane, [0, 1, 2])
  consumer.fetch()
  await append(plane, [0])
  const parked = consumer[send]({ ...WAIT, minBytes: 4 * batchOf(['v']).length })
  const idle = vi.spyOn(plane.leader('t', 2).replica, 'readableEndOffset')
  await append(plane, [0])
  await append(plane, [1])
  expect([parked.outcome, idle.mock.calls.length]).toEqual(['pending', 0])
  await append(plane, [0])
  expect(summaryOf(parked.body).slice(0, 2)).toEqual(['0 0:v 1:v 2:v', '1 0:v'])
})

test('a request neither looks up nor reads idle partitions', async () => {
  const plane = await openWith(20)
  const consumer = new SessionConsumer(plane, [...Array(20).keys()])
  consumer.fetch()
  const idle = vi.spyOn(plane.leader('t', 3).replica, 'readableEndOffset')
  const active = plane.leader('t', 7)
  const lookups = vi.spyOn(plane.partitions, 'leader')
  const parked = consumer.send(WAIT)
  active.commitLater(active.appendInternal(batchOf(['v'])))
  await plane.settle()
  expect(summaryOf(parked.body)).toEqual(['7 0:v'])
  consumer.seek(7, 1)
  consumer.fetch()
  consumer.fetch()
  expect([lookups.mock.calls, idle.mock.calls]).toEqual([[['t', 7, -1]], []])
})

test('a log start that DeleteRecords or retention has moved is reported', async () => {
  const plane = await openWith(1)
  await append(plane, [0, 0])
  const consumer = new SessionConsumer(plane, [])
  consumer.seek(0, 2)
  consumer.fetch()
  plane.leader('t').deleteRecordsBefore(1)
  expect(partitionsOf(consumer.fetch())).toMatchObject([{ logStartOffset: 1 }])
  await runInLockstep(plane.clock, [plane.leader('t').replica.applyRetention(Number.MAX_SAFE_INTEGER)])
  expect(partitionsOf(consumer.fetch())).toMatchObject([{ logStartOffset: 2 }])
  expect(summaryOf(consumer.fetch())).toEqual([])
})

test('a leader change ends a parked fetch, and the error repeats until the partition is back', async () => {
  const plane = await openWith(2)
  const consumer = new SessionConsumer(plane, [0, 1])
  consumer.fetch()
  const parked = consumer.send(WAIT)
  applyRoles(plane, new Map([[1, { leader: 2, leaderEpoch: 1 }]]))
  await plane.settle()
  expect([parked.body, consumer.fetch(WAIT)].map(summaryOf)).toEqual(Array(2).fill(['1 NOT_LEADER_OR_FOLLOWER']))
  applyRoles(plane, new Map([[1, { leaderEpoch: 2 }]]))
  expect([consumer.fetch(), consumer.fetch()].map(summaryOf)).toEqual([['1'], []])
})

test('a consumer with a rack reads from a follower, also after the follower becomes the leader', async () => {
  const plane = await openWith(1)
  const { replica } = plane.leader('t')
  plane.leader('t').appendInternal(batchOf(['v']))
  applyRoles(plane, new Map([[0, { leader: 2, leaderEpoch: 1 }]]))
  const consumer = new SessionConsumer(plane, [0])
  const rack = { rackId: 'a' }
  expect(summaryOf(consumer.fetch(rack))).toEqual(['0'])
  const parked = consumer.send({ ...WAIT, ...rack })
  replica.updateHighWatermark(1)
  await plane.settle()
  expect(summaryOf(parked.body)).toEqual(['0 0:v'])
  consumer.seek(0, 1)
  expect(summaryOf(consumer.fetch(rack))).toEqual([])
  expect(summaryOf(consumer.fetch())).toEqual(['0 NOT_LEADER_OR_FOLLOWER'])
  consumer.fetch(rack)
  applyRoles(plane, new Map([[0, { leaderEpoch: 2 }]]))
  await append(plane, [0], 'w')
  expect(summaryOf(consumer.fetch(rack))).toEqual(['0 1:w'])
})

test.each([
  [12, 'UNKNOWN_TOPIC_OR_PARTITION', '0 0:v'],
  [13, 'UNKNOWN_TOPIC_ID', '0 UNKNOWN_TOPIC_ID']
])('v%i: a topic is deleted and created again', async (version, error, recreated) => {
  const plane = await openWith(1)
  const consumer = new SessionConsumer(plane, [0], version)
  consumer.fetch()
  void plane.controller.deleteTopic(plane.leader('t').replica.topicId)
  await plane.settle()
  expect(summaryOf(consumer.fetch(WAIT))).toEqual([`0 ${error}`])
  await plane.createTopic('t')
  await append(plane, [0])
  expect(summaryOf(consumer.fetch())).toEqual([recreated])
})

test('a throttled response keeps the session, and what the quota held back follows', async () => {
  const plane = await openWith(2)
  const entity = [{ entityType: 'user', entityName: 'ANONYMOUS' }]
  const ops = [{ key: 'consumer_byte_rate', value: 10, remove: false }]
  plane.inject(alterClientQuotasApi, 1, { entries: [{ entity, ops }], validateOnly: false })
  const value = 'x'.repeat(1_000)
  await append(plane, [0, 1], value)
  const consumer = new SessionConsumer(plane, [0, 1])
  const first = consumer.fetch()
  expect([summaryOf(first), first.throttleTimeMs > 0]).toEqual([[`0 0:${value}`, '1'], true])
  consumer.seek(0, 1)
  expect([summaryOf(consumer.fetch()), consumer.sessionId]).toEqual([[`1 0:${value}`], first.sessionId])
})

test('a session obeys ACL changes, and belongs to its principal', async () => {
  const rules = new RuleSet()
  const authorizer = new Authorizer({ rules, superUsers: new Set(), allowsUnruled: false })
  const resource = { resourceType: 'TOPIC', resourceName: 't', patternType: 'LITERAL' } as const
  const rule: AclRule = { ...resource, principal: 'User:*', host: '*', operation: 'READ', permission: 'ALLOW' }
  const decided = vi.fn()
  const plane = await openWith(2, { accessOf: () => sessionAccessFactory(authorizer, { decided }) })
  rules.add(rule)
  plane.who.principal = 'User:ann'
  const consumer = new SessionConsumer(plane, [0, 1])
  const { sessionId } = consumer.fetch()
  expect(decided).toHaveBeenCalledTimes(1)

  plane.who.principal = 'User:bob'
  const other = new SessionConsumer(plane, [])
  expect(other.fetch({ sessionId, sessionEpoch: 1 }).errorCode).toBe(Errors.FETCH_SESSION_ID_NOT_FOUND.code)
  other.fetch({ sessionId, sessionEpoch: -1 })

  plane.who.principal = 'User:ann'
  rules.delete(rule)
  const denied = consumer.send(WAIT)
  await append(plane, [0])
  expect(summaryOf(denied.body)).toEqual(['0 TOPIC_AUTHORIZATION_FAILED', '1 TOPIC_AUTHORIZATION_FAILED'])
  rules.add(rule)
  expect(summaryOf(consumer.fetch())).toEqual(['0 0:v', '1'])
})
