import { describeQuorumApi } from '@streambus/protocol'
import type { ClusterClient } from '@streambus/wire-client'
import { expect, test } from 'vitest'
import { readAssignment, readStateForChange } from '../../src/cluster/cluster-state.ts'
import { finalAssignment } from '../../src/cluster/reassignments.ts'

const MOVING = { replicas: [4, 2, 3, 1], addingReplicas: [4], removingReplicas: [1] }
type Step = typeof MOVING | { replicas: number[] }

/** A cluster with one partition, which each request finds at the next of `steps`. */
function clusterAt(steps: Step[]): ClusterClient {
  const metadata = async () => {
    const { replicas } = steps.shift() as Step
    const partition = { partitionIndex: 0, leaderId: 2, replicaNodes: replicas, isrNodes: [2, 3] }
    return { topics: [{ name: 't', partitions: [partition] }] }
  }
  const sendToAny = async () => {
    const topics = steps.shift() === MOVING ? [{ name: 't', partitions: [{ partitionIndex: 0, ...MOVING }] }] : []
    return { errorCode: 0, topics }
  }
  return { metadata, sendToAny, retry: (run: () => unknown) => run() } as unknown as ClusterClient
}

test.for([
  ['completes', [4, 2, 3]],
  ['is cancelled', [1, 2, 3]]
] as const)('a reassignment that starts or %s between the requests keeps the replication factor', async ([, last]) => {
  const steps: Step[] = [{ replicas: [1, 2, 3] }, MOVING, { replicas: [...last] }]
  for (const times of ['000', '001', '002', '011', '012', '022', '111', '112', '122', '222']) {
    const state = await readAssignment(clusterAt(times.split('').map(time => steps[Number(time)] as Step)))
    expect(finalAssignment(state)[0]?.replicas.join(), times).toMatch(/^[14],2,3$/)
  }
})

/** An empty cluster whose DescribeQuorum responses name these leaders in turn. */
function clusterLedBy(...leaderIds: number[]): ClusterClient {
  const sendToAny = async (api: unknown) => {
    if (api !== describeQuorumApi) return { errorCode: 0, brokers: [], topics: [] }
    const partition = { errorCode: 0, leaderId: leaderIds.shift(), currentVoters: [], observers: [] }
    return { errorCode: 0, topics: [{ partitions: [partition] }] }
  }
  return {
    retry: (run: () => unknown) => run(),
    sendToAny,
    metadata: async () => ({ topics: [] }),
    clock: { monotonicMs: () => 0 }
  } as never
}

test('a change is not planned from a state that was read while the active controller was lost', async () => {
  expect((await readStateForChange(clusterLedBy(1, -1, 2, 2))).quorum?.leaderId).toBe(2)
  await expect(readStateForChange(clusterLedBy(1, -1, 2, -1, 1, -1))).rejects.toThrow('keeps losing')
})
