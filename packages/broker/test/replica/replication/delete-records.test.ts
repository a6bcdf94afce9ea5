// An acknowledged DeleteRecords survives every failover: each replica that can be elected has the new log start.
import { type DeleteRecordsResponse, Errors, ZERO_UUID } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { deleteRecordsHandler } from '../../../src/handlers/21-delete-records.ts'
import type { IsrHost, IsrProposal } from '../../../src/replica/isr-tracker.ts'
import {
  batchOf,
  fetchFrom,
  followerSessionsFor,
  hostOf,
  Leadership,
  ManualClock,
  newReplica,
  responseIn,
  rolesOf,
  sendFetch,
  settle
} from './replicas.ts'

const END = 3
const TIMEOUT_MS = 1_000

/** All three records are committed. */
async function leading(isr: readonly number[], overrides: Partial<IsrHost> = {}) {
  const clock = new ManualClock()
  const leader = new Leadership(newReplica(clock).replica, 1)
  const host = hostOf(clock, overrides)
  leader.appendInternal(batchOf('a', 'b', 'c'))
  leader.update(rolesOf(isr), host)
  await settle()
  const report = async (brokerId: number, logStartOffset: number): Promise<void> => {
    leader.onFollowerFetch({ brokerId, brokerEpoch: 1, lastContactMs: clock.monotonicMs() }, END, logStartOffset)
    await settle()
  }
  for (const id of isr.slice(1)) await report(id, 0)
  const outcome: { errorCode?: number } = {}
  const deleteRecords = async (): Promise<void> => {
    const handler = deleteRecordsHandler({
      isUpToDate: async () => true,
      clock,
      controller: null as never,
      partitions: { leader: () => leader },
      isProtected: () => false,
      isOnlyCompacted: () => false
    })
    const request = { topics: [{ name: 't', partitions: [{ partitionIndex: 0, offset: 2 }] }], timeoutMs: TIMEOUT_MS }
    const response = handler.handle(request, { access: { isAllowed: () => true } } as never)
    void (response as Promise<DeleteRecordsResponse>).then(({ topics }) =>
      Object.assign(outcome, topics[0]?.partitions[0])
    )
    for (let turn = 0; turn < 10; turn++) await settle()
  }
  return { clock, leader, host, report, deleteRecords, outcome }
}

test('the response waits for every ISR member', async () => {
  const { report, deleteRecords, outcome } = await leading([1, 2, 3])
  await deleteRecords()
  await report(2, 2)
  expect(outcome).toEqual({})
  await report(3, 2)
  expect(outcome).toMatchObject({ errorCode: 0, lowWatermark: 2 })
})

test('it waits for an eligible replica, and not for one that cannot be elected', async () => {
  const { leader, host, report, deleteRecords, outcome } = await leading([1, 2, 3])
  await deleteRecords()
  await report(2, 2)
  leader.update({ ...rolesOf([1, 2], 1, 2), eligible: [3] }, host)
  await settle()
  expect(outcome).toEqual({})
  leader.update(rolesOf([1, 2], 1, 3), host)
  await settle()
  expect(outcome.errorCode).toBe(0)
})

test('it times out while a follower hangs, and fails when the leadership ends', async () => {
  const hanging = await leading([1, 2])
  await hanging.deleteRecords()
  hanging.leader.expireWaits(hanging.clock.monotonicMs() + TIMEOUT_MS)
  const deposed = await leading([1, 2])
  await deposed.deleteRecords()
  deposed.leader.end('NOT_LEADER_OR_FOLLOWER')
  await settle()
  expect(hanging.outcome).toMatchObject({ errorCode: Errors.REQUEST_TIMED_OUT.code, lowWatermark: -1 })
  expect(deposed.outcome).toMatchObject({ errorCode: Errors.NOT_LEADER_OR_FOLLOWER.code, lowWatermark: -1 })
})

test('a replica joins the ISR only with the new log start', async () => {
  const proposals: IsrProposal[] = []
  const alterIsr = (proposal: IsrProposal) => new Promise<never>(() => proposals.push(proposal))
  const { report, deleteRecords, outcome } = await leading([1], { alterIsr })
  await deleteRecords()
  await report(2, 0)
  expect([outcome.errorCode, proposals.length]).toEqual([0, 0])
  await report(2, 2)
  expect(proposals.length).toBe(1)
})

test('a follower that does not report the new log start by itself is made to send another request', async () => {
  const { clock, leader } = await leading([1, 2])
  const sessions = followerSessionsFor(clock, leader)
  const position = { partition: 0, currentLeaderEpoch: 1, fetchOffset: END, lastFetchedEpoch: 1, logStartOffset: 0 }
  const rest = { partitionMaxBytes: 100, replicaDirectoryId: ZERO_UUID, highWatermark: END }
  const { sessionId = 0 } = await sendFetch(sessions, [{ ...position, ...rest }])
  leader.deleteRecordsBefore(2)
  clock.advance(10)
  expect(responseIn(await sendFetch(sessions, [], { sessionId, sessionEpoch: 1 }))?.logStartOffset).toBe(2)
  leader.checkFollowers()
  // The follower gets one whole tick for its fsyncs.
  expect((await sendFetch(sessions, [], { sessionId, sessionEpoch: 2 })).responses).toEqual([])
  leader.checkFollowers()
  const response = responseIn(await sendFetch(sessions, [], { sessionId, sessionEpoch: 3 }))
  expect(response?.errorCode).toBe(Errors.OFFSET_NOT_AVAILABLE.code)
})

test('a leadership is checked for timeouts as long as a deletion waits', async () => {
  const { leader, report, deleteRecords } = await leading([1, 2])
  await deleteRecords()
  expect(leader.hasWaiters).toBe(true)
  await report(2, 2)
  expect(leader.hasWaiters).toBe(false)
})

test('a follower that got the new log start with records gets no other response before it fetches again', async () => {
  const { clock, leader } = await leading([1, 2])
  const sessions = followerSessionsFor(clock, leader)
  leader.deleteRecordsBefore(2)
  leader.appendInternal(batchOf('d'))
  const { sessionId = 0 } = await sendFetch(sessions, [fetchFrom(END)])
  leader.checkFollowers()
  leader.checkFollowers()
  expect((await sendFetch(sessions, [], { sessionId, sessionEpoch: 1 })).responses).toEqual([])
})
