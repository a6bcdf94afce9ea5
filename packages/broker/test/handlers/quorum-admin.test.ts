import { expect, test } from 'vitest'
import { QuorumAdmin } from '../../src/controller/quorum/quorum-admin.ts'
import { describeQuorumHandler } from '../../src/handlers/55-describe-quorum.ts'
import { unregisterBrokerHandler } from '../../src/handlers/64-unregister-broker.ts'
import { addRaftVoterHandler, removeRaftVoterHandler } from '../../src/handlers/80-change-voters.ts'
import { call, openAdmin } from './admin-harness.ts'

const [LEADER, SECOND, SPARE] = [1, 2, 3].map(nodeId => ({
  nodeId,
  directoryId: `AAAAAAAAAAAAAAAAAAAAA${'AQgw'[nodeId]}`
}))
type Member = typeof LEADER & object

/** A quorum whose second voter has replicated up to `has`, and last responded at `heardMs`. */
async function openQuorumAdmin() {
  const admin = await openAdmin()
  const changes: unknown[] = []
  const state = { lastIndex: 10, has: 10, learners: [] as Member[], heardMs: 0 as number | null }
  const quorumAdmin = new QuorumAdmin({
    clock: admin.clock,
    lastContactMs: () => state.heardMs,
    quorum: {
      get status() {
        const { lastIndex, learners } = state
        const voters = [LEADER, SECOND] as Member[]
        return { ...admin.log.status, term: 4, leader: LEADER as Member, commitIndex: 9, voters, learners, lastIndex }
      },
      lastIndexOf: ({ nodeId }) => (nodeId === 1 ? state.lastIndex : state.has),
      changeMembers: change => Promise.resolve(void changes.push(change))
    }
  })
  return { ...admin, quorumAdmin, state, changes }
}

test('DescribeQuorum reports the last fetch time and last caught-up time of a follower', async () => {
  const { quorumAdmin, state, clock, image } = await openQuorumAdmin()
  const request = async () => {
    const topics = [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }]
    const response = await call(describeQuorumHandler({ nodeId: 1, image, quorumAdmin }), 2, { topics })
    return response.topics[0]?.partitions[0]
  }
  state.heardMs = clock.monotonicMs()
  quorumAdmin.tick()
  const atMs = clock.wallMs()
  clock.advance(100)
  state.lastIndex = 12
  quorumAdmin.tick()
  clock.advance(100)
  expect(await request()).toMatchObject({
    leaderId: 1,
    leaderEpoch: 4,
    highWatermark: 10,
    currentVoters: [
      { replicaId: 1, logEndOffset: 13, lastCaughtUpTimestamp: clock.wallMs() },
      { replicaId: 2, logEndOffset: 11, lastFetchTimestamp: atMs, lastCaughtUpTimestamp: atMs }
    ]
  })
  state.learners = [SPARE as Member]
  state.has = -1
  expect(await request()).toMatchObject({ observers: [{ replicaId: 3, logEndOffset: -1, lastFetchTimestamp: -1 }] })
})

test('a voter can be removed if it is down or replaceable, and voters are added automatically', async () => {
  const { quorumAdmin, state, changes, clock, image } = await openQuorumAdmin()
  const voterOf = ({ nodeId, directoryId }: Member) => ({ voterId: nodeId, voterDirectoryId: directoryId })
  const remove = async (member: Member, clusterId: string | null = 'cluster') =>
    (await call(removeRaftVoterHandler({ quorumAdmin, image }), 0, { clusterId, ...voterOf(member) })).errorCode
  const add = async (member: Member) => {
    const body = { clusterId: null, timeoutMs: 1, listeners: [], ...voterOf(member) }
    return (await call(addRaftVoterHandler({ quorumAdmin, image }), 1, body)).errorCode
  }
  const [leader, second, spare] = [LEADER, SECOND, SPARE] as [Member, Member, Member]
  state.heardMs = clock.monotonicMs()
  expect([await add(second), await add(spare)]).toEqual([126, 42])
  expect([await remove(spare), await remove(second, 'other'), await remove(second)]).toEqual([127, 104, 42])
  expect(changes).toEqual([])
  state.learners = [spare]
  expect([await remove(leader), await remove(second)]).toEqual([42, 0])
  state.heardMs = null
  expect(await remove(second)).toBe(0)
  const id = `2-${second.directoryId}`
  expect(changes).toEqual([
    { kind: 'demote', id },
    { kind: 'remove', id }
  ])
})

test('UnregisterBroker returns the reason for a rejection', async () => {
  const { cluster } = await openQuorumAdmin()
  const response = await call(unregisterBrokerHandler({ cluster }), 0, { brokerId: 7 })
  expect(response).toMatchObject({ errorCode: 102, errorMessage: 'broker 7 does not belong to the cluster' })
})
