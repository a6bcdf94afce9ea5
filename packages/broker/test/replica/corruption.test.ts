import { expect, test } from 'vitest'
import { alterInSync } from '../../src/controller/alter-partition.ts'
import type { PartitionImage } from '../../src/metadata/image.ts'
import { damageStep, type Standing } from '../../src/replica/corruption.ts'

function partitionOf(roles: Partial<PartitionImage>): PartitionImage {
  return { index: 0, leader: 2, leaderEpoch: 5, partitionEpoch: 9, replicas: [1, 2, 3], isr: [1, 2, 3], ...roles }
}

function steps(roles: Partial<PartitionImage>): Record<Standing, string> {
  const step = (standing: Standing) => damageStep(partitionOf(roles), { nodeId: 1, standing, minInSync: 2 })
  return {
    silent: step('silent'),
    counted: step('counted'),
    withdrawing: step('withdrawing'),
    withdrawn: step('withdrawn'),
    resigned: step('resigned')
  }
}

test('a damaged replica begins anew only when nobody can elect it any more', () => {
  const left = { silent: 'resign', counted: 'withdraw', withdrawing: 'keep', withdrawn: 'resign' }
  expect(steps({})).toEqual({ ...left, resigned: 'resign' })
  expect(steps({ isr: [2], eligible: [1] })).toEqual({ ...left, resigned: 'resign' })
  expect(steps({ isr: [2, 3] })).toEqual({ ...left, silent: 'replace', resigned: 'replace' })
})

test('the last one in sync stays, and so does one that producers need', () => {
  const all = (step: string) => ({ silent: step, counted: step, withdrawing: step, withdrawn: step, resigned: step })
  expect(steps({ leader: 1, isr: [1] })).toEqual(all('keep'))
  expect(steps({ leader: -1, isr: [1] })).toEqual(all('keep'))
  expect(steps({ leader: 1 })).toEqual(all('resign'))
  expect(steps({ isr: [1, 2] }).counted).toBe('keep')
  expect(steps({ isr: [1, 2], replicas: [1, 2] }).counted).toBe('withdraw')
})

const electorate = { minInSync: 2, isAvailable: (id: number) => id !== 4 }
const ask = (partition: PartitionImage, nodeId: number, partitionEpoch = 9) => {
  const isr = partition.isr.filter(id => id !== nodeId)
  return alterInSync(partition, { nodeId, leaderEpoch: 5, partitionEpoch, isr }, electorate)
}

test('whoever resigns does not lead, and is not eligible, however few are left', () => {
  expect(ask(partitionOf({}), 2)).toMatchObject({ leader: 1, leaderEpoch: 6, isr: [1, 3], partitionEpoch: 10 })
  expect(ask(partitionOf({ isr: [1, 2] }), 2)).toMatchObject({ leader: 1, isr: [1], eligible: [] })
  expect(ask(partitionOf({}), 1)).toMatchObject({ leader: 2, leaderEpoch: 5, isr: [2, 3], partitionEpoch: 10 })
  expect(ask(partitionOf({ isr: [2], eligible: [1, 3] }), 1)).toMatchObject({ isr: [2], eligible: [3] })
  expect(ask(partitionOf({ leader: 2, replicas: [4, 2, 1], isr: [4, 2, 1] }), 2)).toMatchObject({ leader: 1 })
})

test('what a leader has asked for before somebody resigned is void', () => {
  const partition = partitionOf({ isr: [2, 3] })
  const resigned = ask(partition, 1) as PartitionImage
  const earlier = { nodeId: 2, leaderEpoch: 5, partitionEpoch: 9, isr: [1, 2, 3] }
  expect(alterInSync(partition, earlier, electorate)).toMatchObject({ isr: [1, 2, 3] })
  expect(alterInSync(resigned, earlier, electorate)).toBe('INVALID_UPDATE_VERSION')
})

test('the last one in sync cannot resign, nor can a stranger', () => {
  expect(ask(partitionOf({ isr: [2] }), 2)).toBe('INELIGIBLE_REPLICA')
  expect(ask(partitionOf({}), 7)).toBe('INVALID_REQUEST')
  expect(ask(partitionOf({}), 1, 8)).toBe('INVALID_UPDATE_VERSION')
})

test('a move goes on from a sound replica', () => {
  const moving = partitionOf({ replicas: [2, 1, 3], isr: [1, 2], adding: [3], removing: [2] })
  expect(ask(moving, 2)).toMatchObject({ leader: 1, isr: [1], adding: [3], removing: [2] })
})
