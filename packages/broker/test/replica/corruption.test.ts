import { expect, test } from 'vitest'
import { alterPartition } from '../../src/controller/alter-partition.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import { nextRepairStep, type ReplicaRepairState } from '../../src/replica/corruption.ts'

function partitionOf(roles: Partial<PartitionImage>): PartitionImage {
  return { index: 0, leader: 2, leaderEpoch: 5, partitionEpoch: 9, replicas: [1, 2, 3], isr: [1, 2, 3], ...roles }
}

function steps(roles: Partial<PartitionImage>): Record<ReplicaRepairState, string> {
  const step = (repairState: ReplicaRepairState) =>
    nextRepairStep(partitionOf(roles), { nodeId: 1, repairState, minInSync: 2 })
  return {
    'not-fetched': step('not-fetched'),
    fetching: step('fetching'),
    withdrawing: step('withdrawing'),
    withdrawn: step('withdrawn'),
    resigned: step('resigned')
  }
}

test('a corrupt replica is reset only when it can no longer be elected', () => {
  const left = { 'not-fetched': 'resign', fetching: 'withdraw', withdrawing: 'keep', withdrawn: 'resign' }
  expect(steps({})).toEqual({ ...left, resigned: 'resign' })
  expect(steps({ isr: [2], eligible: [1] })).toEqual({ ...left, resigned: 'resign' })
  expect(steps({ isr: [2, 3] })).toEqual({ ...left, 'not-fetched': 'replace', resigned: 'replace' })
})

test('a corrupt replica stays in the ISR if it is the last member or min.insync.replicas needs it', () => {
  const all = (step: string) => ({
    'not-fetched': step,
    fetching: step,
    withdrawing: step,
    withdrawn: step,
    resigned: step
  })
  expect(steps({ leader: 1, isr: [1] })).toEqual(all('keep'))
  expect(steps({ leader: -1, isr: [1] })).toEqual(all('keep'))
  expect(steps({ leader: 1 })).toEqual(all('resign'))
  expect(steps({ isr: [1, 2] }).fetching).toBe('keep')
  expect(steps({ isr: [1, 2], replicas: [1, 2] }).fetching).toBe('withdraw')
})

const context = { minInSync: 2, isAvailable: (id: number) => id !== 4 }
const proposeIsr = (partition: PartitionImage, nodeId: number, partitionEpoch = 9) => {
  const isr = partition.isr.filter(id => id !== nodeId)
  return alterPartition(partition, { nodeId, leaderEpoch: 5, partitionEpoch, isr }, context)
}

test('a replica that resigns is neither leader nor eligible, however small the ISR is', () => {
  expect(proposeIsr(partitionOf({}), 2)).toMatchObject({ leader: 1, leaderEpoch: 6, isr: [1, 3], partitionEpoch: 10 })
  expect(proposeIsr(partitionOf({ isr: [1, 2] }), 2)).toMatchObject({ leader: 1, isr: [1], eligible: [] })
  expect(proposeIsr(partitionOf({}), 1)).toMatchObject({ leader: 2, leaderEpoch: 5, isr: [2, 3], partitionEpoch: 10 })
  expect(proposeIsr(partitionOf({ isr: [2], eligible: [1, 3] }), 1)).toMatchObject({ isr: [2], eligible: [3] })
  expect(proposeIsr(partitionOf({ leader: 2, replicas: [4, 2, 1], isr: [4, 2, 1] }), 2)).toMatchObject({ leader: 1 })
})

test('a resignation fences the earlier ISR proposals of the leader', () => {
  const partition = partitionOf({ isr: [2, 3] })
  const resigned = proposeIsr(partition, 1) as PartitionImage
  const earlier = { nodeId: 2, leaderEpoch: 5, partitionEpoch: 9, isr: [1, 2, 3] }
  expect(alterPartition(partition, earlier, context)).toMatchObject({ isr: [1, 2, 3] })
  expect(alterPartition(resigned, earlier, context)).toBe('INVALID_UPDATE_VERSION')
})

test('neither the last ISR member nor a broker without a replica can resign', () => {
  expect(proposeIsr(partitionOf({ isr: [2] }), 2)).toBe('INELIGIBLE_REPLICA')
  expect(proposeIsr(partitionOf({}), 7)).toBe('INVALID_REQUEST')
  expect(proposeIsr(partitionOf({}), 1, 8)).toBe('INVALID_UPDATE_VERSION')
})

test('a reassignment continues from an intact replica', () => {
  const moving = partitionOf({ replicas: [2, 1, 3], isr: [1, 2], adding: [3], removing: [2] })
  expect(proposeIsr(moving, 2)).toMatchObject({ leader: 1, isr: [1], adding: [3], removing: [2] })
})
