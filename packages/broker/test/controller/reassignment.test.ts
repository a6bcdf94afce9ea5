import { expect, test } from 'vitest'
import { fenceRemovedReplicas } from '../../src/controller/reassignment.ts'
import { openTopic } from './one-topic.ts'

test('a new target keeps the only in-sync replica until the new replicas have caught up', async () => {
  const { partition, fence, catchUp, reassign, violations } = await openTopic([4])
  await fence(5)
  await reassign([2, 5])
  await catchUp(2)
  await fence(4)
  expect(await reassign([1, 3])).toBe('NONE')
  expect(partition()).toMatchObject({ leader: 2, replicas: [1, 3, 4, 2], removing: [4, 2] })
  expect(await reassign(null)).toBe('INVALID_REPLICA_ASSIGNMENT')
  await catchUp(1, 3)
  expect(partition()).toMatchObject({ leader: 1, replicas: [1, 3], isr: [1, 3], adding: [], removing: [] })
  expect(violations).toEqual([])
})

test('a new target keeps the eligible replica of a leaderless partition', async () => {
  const { partition, fence, unfence, catchUp, proposeIsr, reassign } = await openTopic([4])
  await reassign([2, 5])
  await catchUp(2)
  await fence(4)
  await proposeIsr([2])
  await fence(2)
  expect(await reassign(null)).toBe('INVALID_REPLICA_ASSIGNMENT')
  await reassign([1])
  expect(partition()).toMatchObject({ leader: -1, eligible: [2] })
  await unfence(2)
  expect(partition().leader).toBe(2)
})

test('cancelling a retargeted reassignment restores the original replicas', async () => {
  const { partition, catchUp, reassign } = await openTopic([4])
  await reassign([2, 5])
  await catchUp(2)
  await reassign([1, 3])
  expect(await reassign(null)).toBe('NONE')
  expect(partition()).toMatchObject({ replicas: [4], isr: [4], adding: [], removing: [] })
})

test.each([null, 1, 2])('a shrink keeps a healthy replica while a target is down (minimum %s)', async minInSync => {
  const { partition, fence, unfence, catchUp, reassign } = await openTopic([1, 2, 3], { minInSync })
  await fence(3)
  expect(await reassign([1, 3])).toBe('NONE')
  expect(partition()).toMatchObject({ replicas: [1, 3, 2], isr: [1, 2], removing: [2] })
  await unfence(3)
  await catchUp(3)
  expect(partition()).toMatchObject({ replicas: [1, 3], isr: [1, 3], removing: [] })
})

test('a reassignment waits for the minimum ISR, and completes when the minimum is lowered', async () => {
  const { cluster, partition, fence, catchUp, reassign, setMinimum } = await openTopic([1, 2, 3], { minInSync: 3 })
  await fence(2, 3)
  await reassign([1, 2, 4])
  await catchUp(4)
  await cluster.finishReassignments()
  expect(partition().removing).toEqual([3])
  expect(await reassign(null)).toBe('INVALID_REPLICA_ASSIGNMENT')
  await setMinimum('t', '2')
  await cluster.finishReassignments()
  expect(partition()).toMatchObject({ replicas: [1, 2, 4], removing: [] })
})

test('removing a replica starts a new leader epoch, and adding one does not', async () => {
  const { partition, catchUp, reassign } = await openTopic([4])
  await reassign([4, 5])
  await catchUp(5)
  expect(partition()).toMatchObject({ leader: 4, leaderEpoch: 0, replicas: [4, 5] })
  await reassign([4])
  expect(partition()).toMatchObject({ leader: 4, leaderEpoch: 1 })
  await reassign([2])
  await catchUp(2)
  expect(partition()).toMatchObject({ leader: 2, leaderEpoch: 2, replicas: [2] })
})

test("the log start of the leader's election is carried into that epoch", () => {
  const roles = { index: 0, leader: 4, leaderEpoch: 2, partitionEpoch: 5, replicas: [4, 5], isr: [4] }
  const before = { ...roles, logStart: { leaderEpoch: 2, offset: 7 } }
  expect(fenceRemovedReplicas(before, { ...before, replicas: [4] }).logStart).toEqual({ leaderEpoch: 3, offset: 7 })
})
