// The fetches and the resignation of a corrupt follower, and of an empty one after an unclean election.

import { Errors } from '@streambus/protocol'
import { stampOffsetAndEpoch } from '@streambus/protocol/records'
import { expect, test, vi } from 'vitest'
import type { IsrProposal, IsrResponse, ReplicaRoles } from '../../../src/replica/isr-tracker.ts'
import type { Replica } from '../../../src/replica/replica.ts'
import { FollowerFetchState } from '../../../src/replica/replication/follower-fetch-state.ts'
import { ReplicaRepair } from '../../../src/replica/replication/replica-repair.ts'
import {
  batchOf,
  EMPTY_RESPONSE,
  followerSessionsFor,
  hostOf,
  Leadership,
  ManualClock,
  NO_EVENTS,
  newReplica,
  responseIn,
  rolesOf,
  sendFetch,
  settle,
  withRoles
} from './replicas.ts'

/** The records from `startOffset` to `endOffset`, of which those below `highWatermark` are committed. */
function replicaWith(startOffset: number, highWatermark: number, endOffset: number): Replica {
  const { replica } = newReplica(undefined, { flushPolicy: 'os' })
  for (let offset = 0; offset < endOffset; offset++) {
    const records = batchOf('a')
    stampOffsetAndEpoch(records, 0, offset, 1)
    replica.appendAsFollower(records, 1)
  }
  replica.updateHighWatermark(highWatermark)
  replica.moveLogStart(startOffset)
  return replica
}

/** Makes broker 1 the leader, and collects its ISR proposals. */
function lead(replica: Replica, roles: ReplicaRoles = rolesOf([1, 3])) {
  const clock = new ManualClock()
  const proposals: IsrProposal[] = []
  const leadership = new Leadership(replica, 1)
  const alterIsr = (proposal: IsrProposal) => new Promise<IsrResponse>(() => void proposals.push(proposal))
  leadership.update(roles, hostOf(clock, { alterIsr }))
  return { proposals, leadership, sessions: followerSessionsFor(clock, leadership) }
}

const followingOf = (replica: Replica) =>
  new FollowerFetchState(replica, { leader: 1, leaderEpoch: 1, events: NO_EVENTS, onDurable() {} })

/** Broker 2 sends three fetches to broker 1. */
async function follow(leader: Replica, follower: Replica, roles?: ReplicaRoles) {
  const led = lead(leader, roles)
  const following = followingOf(follower)
  for (let count = 0; count < 3; count++) {
    const response = responseIn(await sendFetch(led.sessions, [following.request(1000)]))
    if (response !== undefined) following.accept(response)
  }
  return led
}

function withdraw(replica: Replica): Replica {
  replica.markCorrupt(new Error('CRC mismatch'), replica.log.logEndOffset)
  replica.beginWithdrawal()
  return replica
}

/** Every log with offsets up to 3. */
const LOGS = [0, 1, 2, 3].flatMap(end =>
  Array.from({ length: end + 1 }, (_, committed) =>
    Array.from({ length: committed + 1 }, (_item, start) => [start, committed, end] as const)
  ).flat()
)

test('planted: a corrupt follower joins the ISR while its log is reset', async () => {
  for (const leaderLog of LOGS) {
    for (const followerLog of LOGS.filter(([start, , end]) => start < end)) {
      const follower = withdraw(replicaWith(...followerLog))
      const { proposals } = await follow(replicaWith(...leaderLog), follower)
      const { logStartOffset, logEndOffset } = follower.log
      const found = [follower.repairState, proposals, logStartOffset, logEndOffset]
      expect(found, JSON.stringify({ leaderLog, followerLog })).toEqual([
        'withdrawn',
        [],
        followerLog[0],
        followerLog[2]
      ])
    }
  }
})

test('DeleteRecords does not wait for a withdrawn follower outside the ISR', async () => {
  const { leadership } = await follow(replicaWith(2, 2, 2), withdraw(replicaWith(0, 2, 2)), rolesOf([1]))
  expect(leadership.inSync?.lowWatermark).toBe(Number.POSITIVE_INFINITY)
})

test('a delayed fetch from an abandoned connection does not undo a withdrawal', async () => {
  const { proposals, sessions } = lead(replicaWith(0, 3, 3))
  const follower = replicaWith(0, 3, 3)
  const delayed = followingOf(follower).request(1000)
  await sendFetch(sessions, [followingOf(withdraw(follower)).request(1000)], { connectionId: 8 })
  const endConnection = vi.fn()
  expect((await sendFetch(sessions, [delayed], { connectionId: 7, endConnection })).responses).toEqual([])
  expect(proposals).toEqual([])
  expect(endConnection).toHaveBeenCalledOnce()
  await sendFetch(sessions, [delayed], { connectionId: 7, brokerEpoch: 2 })
  expect(proposals).toHaveLength(1)
})

test('a follower whose unfinished copy will be dropped joins the ISR only after the new copy', async () => {
  const { proposals, sessions } = lead(replicaWith(0, 3, 3))
  const follower = replicaWith(0, 2, 3)
  follower.log.setPurgedOffset(10)
  const following = followingOf(follower)
  const seen: number[][] = []
  for (let count = 0; count < 3; count++) {
    const response = responseIn(await sendFetch(sessions, [following.request(1000)]))
    if (response !== undefined) following.accept(response)
    seen.push([follower.log.logEndOffset, proposals.length])
  }
  expect(seen.map(String)).toEqual(['0,0', '3,0', '3,1'])
})

test('a withdrawal is final, even if the corrupt records are deleted', () => {
  const replica = withdraw(replicaWith(0, 2, 2))
  replica.moveLogStart(2)
  expect([replica.needsRepair, replica.needsResync]).toEqual([false, true])
})

test.each([
  ['not-fetched', 'withdrawn'],
  ['withdrawn', 'resigned']
] as const)('a resignation that a %s replica has sent leaves a withdrawn one %s', async (repairState, expected) => {
  const replica = replicaWith(0, 2, 2)
  const image = { ...rolesOf([1, 2]), index: 0, directories: [] }
  const { promise, resolve } = Promise.withResolvers<IsrResponse>()
  const partitions = {
    corruptPartitions: () => [{ topicId: 't', image, replica, step: 'resign' as const }].values(),
    offlineLeaders: () => [],
    resetCorruptReplicas() {},
    closeUnopenableReplicas() {}
  }
  const options = { clock: new ManualClock(), nodeId: 2, partitions, alterIsr: () => promise }
  const completeWithdrawal = () => {
    replica.beginWithdrawal()
    replica.confirmWithdrawal()
  }
  if (repairState === 'withdrawn') completeWithdrawal()
  new ReplicaRepair({ ...options, isLive: () => true, follow() {}, onFound() {} }).tick()
  completeWithdrawal()
  resolve({ kind: 'accepted', partitionEpoch: 2, isr: [1] })
  await settle()
  expect(replica.repairState).toBe(expected)
})

test.each([
  ['restarts at the log start after an unclean election', 1, rolesOf([1, 3]), 0],
  ['keeps its log start without an unclean election', -1, rolesOf([1, 3]), 2],
  ['restarts there too if the records are older than the latest unclean election', 2, rolesOf([1, 3]), 0],
  ['keeps its log start in the ISR, where it can be elected', 1, rolesOf([1, 2]), 2],
  ['keeps its log start in the ELR, where it can be elected', 1, { ...rolesOf([1]), eligible: [2] }, 2]
])('an empty follower %s', async (_, uncleanEpoch, roles, logStartOffset) => {
  const [leader, follower] = [replicaWith(0, 2, 3), replicaWith(2, 2, 2)]
  withRoles(leader, { uncleanEpoch })
  await follow(leader, follower, roles)
  expect([follower.log.logStartOffset, follower.log.logEndOffset]).toEqual([logStartOffset, 3])
})

test.each([
  ['NONE', 0, 'withdrawn', 1],
  ['NOT_LEADER_OR_FOLLOWER', 0, 'withdrawing', 1],
  ['OFFSET_OUT_OF_RANGE', 0, 'withdrawing', 0],
  ['OFFSET_OUT_OF_RANGE', 5, 'withdrawing', 5]
] as const)(
  'after %s with log start %i, a corrupt follower is %s and fetches from %i',
  (error, start, repairState, offset) => {
    const following = followingOf(withdraw(replicaWith(1, 2, 2)))
    following.accept({ ...EMPTY_RESPONSE, errorCode: Errors[error].code, logStartOffset: start })
    expect([following.replica.repairState, following.request(1000).fetchOffset]).toEqual([repairState, offset])
  }
)
