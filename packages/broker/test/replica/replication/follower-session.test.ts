import { Errors } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { LogCorrupt } from '@streambus/storage-log'
import { MemoryDisk } from '@streambus/testkit'
import { expect, test } from 'vitest'
import { FollowerFetchState } from '../../../src/replica/replication/follower-fetch-state.ts'
import {
  batchOf,
  EMPTY_RESPONSE,
  fetchFrom,
  followerSessionsFor,
  hostOf,
  Leadership,
  ManualClock,
  NO_EVENTS,
  newReplica,
  reopenReplica,
  responseIn,
  rolesOf,
  sendFetch,
  settle,
  withRoles
} from './replicas.ts'

/** Broker 1 leads in epoch 1, and 2 has an empty replica. */
function setup(settings = {}) {
  const clock = new ManualClock()
  const { replica } = newReplica(clock, settings)
  const leadership = new Leadership(replica, 1)
  leadership.update(rolesOf([1, 2]), hostOf(clock))
  const sessions = followerSessionsFor(clock, leadership)
  const follower = newReplica(clock).replica
  const options = { leader: 1, leaderEpoch: 1, events: NO_EVENTS, onDurable() {} }
  return { clock, leadership, sessions, follower, following: new FollowerFetchState(follower, options) }
}

test('a batch is committed when the follower fetches the offset after it', async () => {
  const { leadership, sessions, following, follower } = setup()
  const notified: string[] = []
  const appended = leadership.appendInternal(batchOf('a'))
  leadership.whenCommitted(appended, 1_000, {
    committed: () => notified.push('committed'),
    failed: e => notified.push(e)
  })
  const first = responseIn(await sendFetch(sessions, [following.request(1 << 20)]))
  expect(first && following.accept(first)).toBe('sync')
  await settle()
  expect(notified).toEqual([])
  await sendFetch(sessions, [following.request(1 << 20)])
  expect([notified, leadership.replica.highWatermark, follower.log.logEndOffset]).toEqual([['committed'], 1, 1])
})

test('waiters fail at once when the ISR drops below its minimum', () => {
  const { clock, leadership } = setup({ minInsyncReplicas: 2 })
  const notified: string[] = []
  const appended = leadership.appendInternal(batchOf('a'))
  leadership.whenCommitted(appended, 1_000, {
    committed: () => notified.push('committed'),
    failed: e => notified.push(e)
  })
  leadership.update(rolesOf([1], 1, 2), hostOf(clock))
  expect([notified, leadership.inSyncCount]).toEqual([['NOT_ENOUGH_REPLICAS_AFTER_APPEND'], 1])
  // A request for the end offset need not wait for records that cannot be committed.
  expect([leadership.isUnderMinIsr, leadership.isAllCommitted]).toEqual([true, false])
})

test('a delayed fetch completes after an append, with all records of that event loop turn', async () => {
  const { leadership, sessions, following } = setup()
  let goesOn = 0
  const waiting = sendFetch(sessions, [following.request(1 << 20)], { maxWaitMs: 500, unpark: () => void goesOn++ })
  expect(goesOn).toBe(0)
  leadership.appendInternal(batchOf('a'))
  leadership.appendInternal(batchOf('b'))
  const result = responseIn(await waiting)
  expect(goesOn).toBe(1)
  expect(result && following.accept(result)).toBe('sync')
  expect(following.replica.log.logEndOffset).toBe(2)
})

test('a second request completes the first, and a new high watermark alone is sent soon', async () => {
  const { clock, leadership, sessions, following, follower } = setup()
  leadership.commitLater(leadership.appendInternal(batchOf('a')))
  const response = await sendFetch(sessions, [following.request(1 << 20)])
  const result = responseIn(response)
  if (result !== undefined) following.accept(result)
  await settle()
  const { sessionId = 0 } = response
  const idle = sendFetch(sessions, [], { sessionId, sessionEpoch: 1, maxWaitMs: 500 })
  const waiting = sendFetch(sessions, [following.request(1 << 20)], { sessionId, sessionEpoch: 2, maxWaitMs: 500 })
  expect((await idle).responses).toEqual([])
  clock.advance(20)
  const reported = responseIn(await waiting)
  expect(reported && following.accept(reported)).toBe('wait')
  expect(follower.highWatermark).toBe(1)
})

test('appends of separate callbacks in one event loop turn share a response', async () => {
  const { leadership, sessions, following } = setup()
  const waiting = sendFetch(sessions, [following.request(1 << 20)], { maxWaitMs: 500 })
  leadership.appendInternal(batchOf('a'))
  for (let i = 0; i < 10; i++) await Promise.resolve()
  leadership.appendInternal(batchOf('b'))
  following.accept(responseIn(await waiting) ?? EMPTY_RESPONSE)
  expect(following.replica.log.logEndOffset).toBe(2)
})

test('a new high watermark travels with the records of another partition, and needs no response of its own', async () => {
  const { clock, leadership, following } = setup()
  const other = new Leadership(reopenReplica(new MemoryDisk(), clock, 0, { index: 1 }), 1)
  other.update(rolesOf([1, 2]), hostOf(clock))
  const sessions = followerSessionsFor(clock, leadership, other)
  const otherRequest = { ...following.request(1 << 20), partition: 1 }
  leadership.commitLater(leadership.appendInternal(batchOf('a')))
  const first = await sendFetch(sessions, [following.request(1 << 20), otherRequest])
  following.accept(responseIn(first) ?? EMPTY_RESPONSE)
  await settle()
  const { sessionId = 0 } = first
  const waiting = sendFetch(sessions, [following.request(1 << 20)], { sessionId, sessionEpoch: 1, maxWaitMs: 500 })
  other.appendInternal(batchOf('b'))
  const partitions = (await waiting).responses[0]?.partitions
  expect(partitions?.map(each => [each.partitionIndex, each.highWatermark])).toEqual([
    [1, 0],
    [0, 1]
  ])
  expect(clock.timerCount).toBe(0)
})

test('planted: the progress of a follower before its restart still counts afterwards', async () => {
  const { sessions, following } = setup()
  const request = [following.request(1 << 20)]
  const codeFor = async (brokerEpoch: number) => (await sendFetch(sessions, request, { brokerEpoch })).errorCode
  expect([await codeFor(2), await codeFor(1)]).toEqual([Errors.NONE.code, Errors.STALE_BROKER_EPOCH.code])
})

test('a session that is not the latest one is rejected', async () => {
  const { sessions, following } = setup()
  const request = [following.request(1 << 20)]
  const { sessionId = 0 } = await sendFetch(sessions, request)
  const codes: (number | undefined)[] = []
  for (const [id, sessionEpoch] of [
    [sessionId, 2],
    [sessionId + 1, 1],
    [sessionId, 1]
  ] as const) {
    codes.push((await sendFetch(sessions, [], { sessionId: id, sessionEpoch })).errorCode)
  }
  expect(codes).toEqual([
    Errors.INVALID_FETCH_SESSION_EPOCH.code,
    Errors.FETCH_SESSION_ID_NOT_FOUND.code,
    Errors.NONE.code
  ])
})

test('a broker that has registered again needs a new session with its new broker epoch', async () => {
  const { sessions, following } = setup()
  const { sessionId = 0 } = await sendFetch(sessions, [following.request(1 << 20)], { brokerEpoch: 2 })
  const { errorCode } = await sendFetch(sessions, [], { sessionId, sessionEpoch: 1, brokerEpoch: 3 })
  expect(errorCode).toBe(Errors.FETCH_SESSION_ID_NOT_FOUND.code)
})

test('a follower below the log start of its leader restarts there', async () => {
  const { clock, leadership, sessions, following, follower } = setup()
  for (const value of ['a', 'b', 'c']) leadership.commitLater(leadership.appendInternal(batchOf(value)))
  await settle()
  // The leader is the only ISR member, so these records are committed and may be deleted.
  leadership.update(rolesOf([1], 1, 2), hostOf(clock))
  leadership.deleteRecordsBefore(2)
  const result = responseIn(await sendFetch(sessions, [following.request(1 << 20)]))
  expect(result?.errorCode).toBe(Errors.OFFSET_OUT_OF_RANGE.code)
  expect(result && following.accept(result)).toBe('fetch')
  expect([follower.log.logStartOffset, follower.log.logEndOffset, follower.highWatermark]).toEqual([2, 2, 2])
})

test('a follower does not truncate committed records, unless compaction or an unclean election explains it', () => {
  for (const [isCompacted, uncleanEpoch] of [
    [false, -1],
    [true, -1],
    // The records are of epoch 1.
    [false, 1],
    [false, 2]
  ] as const) {
    const { replica } = newReplica(new ManualClock(), { isCompacted })
    withRoles(replica, { uncleanEpoch })
    const before = new Leadership(replica, 1)
    for (const value of ['a', 'b']) before.appendInternal(batchOf(value))
    before.end('NOT_LEADER_OR_FOLLOWER')
    replica.updateHighWatermark(2)
    const reported: number[] = []
    const events = {
      ...NO_EVENTS,
      committedDivergence: (_replica: unknown, offset: number) => void reported.push(offset)
    }
    const following = new FollowerFetchState(replica, { leader: 2, leaderEpoch: 2, events, onDurable() {} })
    const result = { ...EMPTY_RESPONSE, highWatermark: 2, divergingEpoch: { epoch: 1, endOffset: 1 } }
    const step = following.accept(result)
    expect([step, reported, replica.log.logEndOffset]).toEqual(
      isCompacted || uncleanEpoch === 2 ? ['fetch', [], 1] : ['stop', [1], 2]
    )
  }
})

test('records that are deleted before they fit in a response are out of range', async () => {
  const clock = new ManualClock()
  const leaderships = [0, 1].map(() => {
    const leadership = new Leadership(newReplica(clock).replica, 1)
    leadership.update(rolesOf([1]), hostOf(clock))
    for (const value of ['a', 'b']) leadership.commitLater(leadership.appendInternal(batchOf(value)))
    return leadership
  })
  await settle()
  const sessions = followerSessionsFor(clock, ...leaderships)
  const options = { leader: 1, leaderEpoch: 1, events: NO_EVENTS, onDurable() {} }
  const requested = new FollowerFetchState(newReplica(clock).replica, options).request(1 << 20)
  const first = await sendFetch(sessions, [requested, { ...requested, partition: 1 }], { maxBytes: 1 })
  expect(first.responses[0]?.partitions.map(({ partitionIndex }) => partitionIndex)).toEqual([0])
  leaderships[1]?.deleteRecordsBefore(2)
  const second = responseIn(await sendFetch(sessions, [], { sessionId: first.sessionId ?? 0, sessionEpoch: 1 }))
  expect([second?.errorCode, second?.logStartOffset]).toEqual([Errors.OFFSET_OUT_OF_RANGE.code, 2])
})

test('a duplicate batch does not wake followers', async () => {
  const { leadership, sessions, following } = setup()
  const produce = () => {
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.from('a'), headers: [], timestamp: 1_000 })
    return leadership.appendFromClient(builder.build({ producerId: 1, producerEpoch: 0, baseSequence: 0 }), 9)
  }
  produce()
  const first = await sendFetch(sessions, [following.request(1 << 20)])
  const result = responseIn(first)
  if (result !== undefined) following.accept(result)
  await settle()
  let hasResponded = false
  const { sessionId = 0 } = first
  const fetchOptions = { sessionId, sessionEpoch: 1, maxWaitMs: 500 }
  void sendFetch(sessions, [following.request(1 << 20)], fetchOptions).then(() => (hasResponded = true))
  expect(produce().isDuplicate).toBe(true)
  await settle()
  expect(hasResponded).toBe(false)
})

test('a waiter that arrives after the leadership has ended fails at once', () => {
  const { leadership } = setup()
  const notified: string[] = []
  const waiter = {
    committed: () => void notified.push('committed'),
    failed: (error: string) => void notified.push(error)
  }
  const appended = leadership.appendInternal(batchOf('a'))
  leadership.whenCommitted(appended, 1_000, waiter)
  leadership.end('NOT_LEADER_OR_FOLLOWER')
  leadership.whenCommitted(appended, 1_000, waiter)
  leadership.whenAllCommitted(1_000, waiter)
  leadership.commitLater(appended)
  expect(notified).toEqual(Array(3).fill('NOT_LEADER_OR_FOLLOWER'))
  expect(leadership.hasWaiters).toBe(false)
})

test('the leader verifies a batch that it has just written as soon as a follower rejects it', async () => {
  const clock = new ManualClock()
  const { disk, replica } = newReplica(clock)
  withRoles(replica, { isSoleReplica: false })
  replica.watchCorruption()
  const leadership = new Leadership(replica, 1)
  leadership.update(rolesOf([1, 2]), hostOf(clock))
  const sessions = followerSessionsFor(clock, leadership)
  const options = { leader: 1, leaderEpoch: 1, events: NO_EVENTS, onDurable() {} }
  const following = new FollowerFetchState(newReplica(clock).replica, options)
  leadership.commitLater(leadership.appendInternal(batchOf('a'.repeat(100))))
  await settle()
  disk.flipBit(`/data/t-0/${'0'.repeat(20)}.log`, 100, 0)
  const response = await sendFetch(sessions, [following.request(1 << 20)])
  expect([following.accept(responseIn(response) ?? EMPTY_RESPONSE), replica.needsRepair]).toEqual(['later', false])
  const { sessionId = 0 } = response
  await expect(sendFetch(sessions, [following.request(1 << 20)], { sessionId, sessionEpoch: 1 })).rejects.toThrow(
    LogCorrupt
  )
})

test('a response omits a partition whose follower knows its high watermark and log start', async () => {
  expect((await sendFetch(setup().sessions, [fetchFrom(0)])).responses).toEqual([])
})

test('a follower is active until its last request, plus the time to receive the records of the response', async () => {
  const { clock, leadership, sessions } = setup()
  const activity = () => [0, 100, 1_000].map(ms => sessions.isActiveSince(2, clock.monotonicMs() + ms))
  expect(activity()).toEqual([false, false, false])
  await sendFetch(sessions, [fetchFrom(0)])
  expect(activity()).toEqual([true, false, false])
  leadership.appendInternal(batchOf('a'.repeat(2_000)))
  await sendFetch(sessions, [fetchFrom(0)])
  expect(activity()).toEqual([true, true, false])
})

test.each([
  ['leaves the ISR once a minimum ISR has confirmed the records', 1, [[1, 3]]],
  ['stays in the ISR while no other follower has confirmed the records', 0, []]
])('a follower whose fsync hangs %s', async (_, otherOffset, expected) => {
  const clock = new ManualClock()
  const leadership = new Leadership(newReplica(clock, { minInsyncReplicas: 2 }).replica, 1)
  const proposed: number[][] = []
  const host = hostOf(clock, {
    alterIsr: ({ isr }) => new Promise(() => void proposed.push(isr.map(({ brokerId }) => brokerId)))
  })
  leadership.update(rolesOf([1, 2, 3]), host)
  leadership.appendInternal(batchOf('a'))
  leadership.replica.log.requestSync()
  await settle()
  const sessions = followerSessionsFor(clock, leadership)
  const { sessionId = 0 } = await sendFetch(sessions, [fetchFrom(0)])
  for (const sessionEpoch of [1, 2, 3]) {
    clock.advance(1_000)
    await sendFetch(sessions, [], { sessionId, sessionEpoch })
    leadership.onFollowerFetch({ brokerId: 3, brokerEpoch: 1, lastContactMs: clock.monotonicMs() }, otherOffset)
    leadership.checkFollowers()
  }
  expect(proposed).toEqual(expected)
})

test('a session that closes reports no partition as a success', async () => {
  const { leadership, sessions, following } = setup()
  const parked = sendFetch(sessions, [following.request(1_000)], { maxWaitMs: 500 })
  leadership.appendInternal(batchOf('a'))
  sessions.close()
  expect((await parked).responses).toEqual([])
})

/** A leader with five batches. `flip` corrupts the base offset of one, which stays within the segment. */
function corruptibleLeader() {
  const clock = new ManualClock()
  const { disk, replica } = newReplica(clock)
  withRoles(replica, { isSoleReplica: false })
  replica.watchCorruption()
  const leadership = new Leadership(replica, 1)
  leadership.update(rolesOf([1, 2]), hostOf(clock))
  for (const value of 'abcde') leadership.appendInternal(batchOf(value))
  const flip = (index: number) => disk.flipBit(`/data/t-0/${'0'.repeat(20)}.log`, index * batchOf('a').length + 7, 1)
  return { replica, flip, sessions: followerSessionsFor(clock, leadership) }
}

test('a flipped bit in the base offset of the last batch of a response is not taken for a gap', async () => {
  const { replica, flip, sessions } = corruptibleLeader()
  flip(1)
  const { following, follower } = setup()
  const request = () => [following.request(2 * batchOf('a').length)]
  const response = await sendFetch(sessions, request())
  following.accept(responseIn(response)!)
  expect(follower.log.logEndOffset).toBe(0)
  const retry = sendFetch(sessions, request(), { sessionId: response.sessionId!, sessionEpoch: 1 })
  await expect(retry).rejects.toThrow(LogCorrupt)
  expect(replica.needsRepair).toBe(true)
})

test('a leader does not send a first batch with a flipped bit in its base offset', async () => {
  const { replica, flip, sessions } = corruptibleLeader()
  flip(0)
  await expect(sendFetch(sessions, [setup().following.request(1)])).rejects.toThrow(LogCorrupt)
  expect(replica.needsRepair).toBe(true)
})

test('a follower does not append such a batch from a leader of an earlier release', async () => {
  const { following, follower } = setup()
  const response = responseIn(await sendFetch(corruptibleLeader().sessions, [following.request(1)]))!
  response.records!.writeBigInt64BE(2n)
  expect([following.accept(response), follower.log.logEndOffset]).toEqual(['fetch', 0])
})
