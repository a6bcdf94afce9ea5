import { type ClusterState, diagnoseCluster, type PartitionState } from '@streambus/admin'
import { expect, test } from 'vitest'
import { parseRate } from '../../src/commands/cluster-reassign.ts'

function state(downIds: readonly number[], partitions: readonly Partial<PartitionState>[], leaderId = 1): ClusterState {
  const member = (id: number) => ({ id, directoryId: '', behind: 0, heardMs: 0, caughtUpMs: 0 })
  const whole = { topic: 't', isInternal: false, leader: 1, replicas: [1, 2, 3], inSync: [1, 2, 3] }
  return {
    clusterId: 'c',
    brokers: [1, 2, 3].map(id => ({ id, host: 'h', port: id, rack: null, isThere: !downIds.includes(id) })),
    partitions: partitions.map((each, index) => ({ ...whole, index, ...each })),
    moves: [],
    quorum: { leaderId, epoch: 1, highWatermark: 1, voters: [1, 2, 3].map(member), observers: [] }
  }
}

const findingsOf = (of: ClusterState) => diagnoseCluster(of).map(({ problem, wayOut }) => `${problem}: ${wayOut}`)

test('a cluster with all replicas in sync has no findings', () => {
  expect(findingsOf(state([], [{}, {}]))).toEqual([])
})

test('each problem has a remedy, and the most severe is first', () => {
  expect(findingsOf(state([3], [{ inSync: [1, 2] }, { leader: -1, replicas: [3], inSync: [3] }]))).toEqual([
    expect.stringMatching(/^1 partition offline: t-1: start broker 3; .*elect --unclean/),
    expect.stringMatching(/^broker 3 is down, with replicas of 2 partitions: .*cluster leave 3/),
    expect.stringMatching(/^1 of 3 voters down.*: start broker 3$/),
    expect.stringMatching(
      /^1 topic with replication factor 1 would be lost with one disk: t: .*reassign t --replicas 2/
    )
  ])
  expect(findingsOf(state([], [{ inSync: [1, 3] }]))).toEqual([expect.stringMatching(/^broker 2 is out of sync .*t-0/)])
  const offlineReplicas = [{ topic: 't', index: 0, broker: 2 }]
  expect(findingsOf({ ...state([], [{}]), offlineReplicas })).toEqual([
    expect.stringMatching(/^broker 2 has a corrupt or unreadable log in .*t-0/)
  ])
  const [unreadable] = findingsOf({ ...state([], [{ leader: 2, inSync: [2] }]), offlineReplicas })
  expect(unreadable).toMatch(/^1 partition cannot be read: t-0; broker 2 is the only in-sync replica/)
  expect(unreadable).toMatch(/: restore the disk .*stop broker 2, .*elect --unclean/)
  const [repairable] = findingsOf({ ...state([3], [{ leader: 2, inSync: [2] }]), offlineReplicas })
  expect(repairable).toMatch(/missing: start broker 3, .*otherwise restore the disk/)
  expect(findingsOf(state([], [{}], -1))).toEqual([expect.stringMatching(/^no metadata quorum: voters 1, 2, 3 have/)])
  expect(findingsOf(state([], [{ replicas: [1, 2, 9] }]))).toEqual([expect.stringMatching(/^broker 9 .*leave 9/)])
})

test('a two-broker cluster is warned that its only voter cannot fail over', () => {
  const { quorum, brokers, ...rest } = state([], [{ replicas: [1, 2], inSync: [1, 2] }])
  const voters = quorum?.voters.slice(0, 1) ?? []
  const two = { ...rest, brokers: brokers.slice(0, 2), quorum: quorum && { ...quorum, voters } }
  expect(findingsOf(two)).toEqual([expect.stringMatching(/^broker 1 is the only voter .*: add a third/)])
})

test('--throttle accepts rates with units', () => {
  expect(['1000', '20MB', '1.5 gb/s', '64k', 'none'].map(parseRate)).toEqual([1_000, 2e7, 1.5e9, 64_000, null])
  for (const text of ['', 'fast', '0', '-1', '20 parsecs']) expect(() => parseRate(text)).toThrow('--throttle')
})

test('a broker removed as a lost voter is not advised to restart with its old data', () => {
  const { quorum, ...rest } = state([3], [])
  const voters = quorum?.voters.slice(0, 1) ?? []
  expect(findingsOf({ ...rest, quorum: quorum && { ...quorum, voters } })[0]).toMatch(/restart it, with empty log.dirs/)
  expect(findingsOf(state([3], []))[0]).toMatch(/restart it; /)
})

test('internal partitions are counted separately, and named only if there are no others', () => {
  const internal = { topic: '__consumer_offsets', inSync: [1, 2] }
  expect(findingsOf(state([], [internal, { inSync: [1, 2] }]))).toEqual([
    expect.stringMatching(/^broker 3 is out of sync in 1 partition \(\+1 internal\): t-1: /)
  ])
  expect(findingsOf(state([], [internal]))).toEqual([
    expect.stringMatching(/^broker 3 is out of sync in 1 internal partition: __consumer_offsets-0: /)
  ])
})
