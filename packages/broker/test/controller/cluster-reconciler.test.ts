import { expect, test } from 'vitest'
import { ClusterReconciler } from '../../src/controller/cluster-reconciler.ts'
import type { QuorumMember } from '../../src/controller/quorum/metadata-quorum.ts'
import { newTopic, openController } from './harness.ts'

const member = (nodeId: number): QuorumMember => ({ nodeId, directoryId: 'd' })

/** Brokers 1 to 3, with broker 1 as the quorum leader. `state` sets the quorum's status. */
async function open() {
  const { clock, store, controller, cluster } = await openController({ brokerIds: [1, 2, 3] })
  const state = { voters: [1, 2, 3].map(member), learners: [] as QuorumMember[], away: [] as number[], wanted: 1 }
  const changes: unknown[] = []
  const reconciler = new ClusterReconciler({
    clock,
    image: store.image,
    knownIndex: () => store.knownIndex,
    quorum: {
      get status() {
        const numbers = {
          role: 'leader' as const,
          term: 1,
          commitIndex: 1,
          appliedIndex: 1,
          lastIndex: 1,
          entryCount: 1,
          snapshotIndex: 0,
          pendingCount: 0
        }
        return { ...numbers, leader: member(1), voters: state.voters, learners: state.learners }
      },
      changeMembers: change => Promise.resolve(void changes.push(change)),
      transferLeadership: () => Promise.resolve(void changes.push('hand over'))
    },
    quorumAdmin: { tick() {} },
    cluster,
    controller,
    isAlive: ({ nodeId }) => !state.away.includes(nodeId),
    internalTopics: () => new Map([['t', state.wanted]]),
    isRebalanceEnabled: () => true,
    rebalanceIntervalMs: () => 1_000,
    clientBackoffMs: () => 0
  })
  const tickAfter = async (ms: number) => {
    clock.advance(ms)
    await reconciler.tick()
    return changes.splice(0)
  }
  return { store, controller, cluster, state, tickAfter }
}

test('a decommissioned broker is demoted at once, and removed after it has been down for a while', async () => {
  const { cluster, state, tickAfter } = await open()
  await cluster.unregister(3)
  expect(await tickAfter(0)).toEqual([{ kind: 'demote', id: '3-d' }])
  state.voters = [member(1)]
  state.learners = [member(2), member(3), member(4)]
  // Broker 4 is joining.
  expect(await tickAfter(10_000)).toEqual([])
  state.away = [3, 4]
  expect(await tickAfter(0)).toEqual([])
  state.away = [3]
  expect(await tickAfter(4_000)).toEqual([])
  expect(await tickAfter(2_000)).toEqual([{ kind: 'remove', id: '3-d' }])
})

test('a decommissioned quorum leader transfers its leadership as soon as a registered voter exists', async () => {
  const { cluster, state, tickAfter } = await open()
  await cluster.unregister(1)
  state.voters = [member(1)]
  state.learners = [member(2), member(3)]
  expect(await tickAfter(0)).toEqual([])
  state.voters = [member(1), member(2)]
  state.learners = [member(3)]
  expect(await tickAfter(0)).toEqual(['hand over'])
})

test('the number of voters shrinks with the cluster, and the leader stays a voter', async () => {
  const { state, tickAfter } = await open()
  expect(await tickAfter(0)).toEqual([])
  state.voters = [member(2), member(1)]
  expect(await tickAfter(0)).toEqual([{ kind: 'demote', id: '2-d' }])
})

test('internal topics are checked when the metadata has changed', async () => {
  const { store, controller, state, tickAfter } = await open()
  const replicas = () => store.image.topicByName('t')?.partitions[0]?.replicas.length
  await controller.createTopics([newTopic('t', { partitionCount: 1 })], { validateOnly: false })
  await tickAfter(0)
  await tickAfter(0)
  state.wanted = 3
  await tickAfter(0)
  expect(replicas()).toBe(1)
  await controller.createTopics([newTopic('other')], { validateOnly: false })
  await tickAfter(0)
  expect(replicas()).toBe(3)
})
