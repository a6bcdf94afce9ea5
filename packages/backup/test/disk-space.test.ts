import { expect, it } from 'vitest'
import { describeShortage, hasEnoughSpace } from '../src/target-directory.ts'

const GB = 1e9

it.each([
  [9 * GB, { free: 10 * GB, total: 100 * GB, isShared: false }, null],
  [11 * GB, { free: 10 * GB, total: 100 * GB, isShared: false }, /11\.0 GB to copy, 10\.0 GB free$/],
  // The reserve that the broker needs to accept writes: 1 GiB, or 5 % of a small disk.
  [8.8 * GB, { free: 10 * GB, total: 100 * GB, isShared: true }, null],
  [9 * GB, { free: 10 * GB, total: 100 * GB, isShared: true }, /the same disk needs a reserve/],
  [0.9 * GB, { free: 1 * GB, total: 2 * GB, isShared: true }, null]
])('%d bytes into %j', (needed, disk, problem) => {
  const space = { needed, ...disk }
  expect(hasEnoughSpace(space)).toBe(problem === null)
  if (problem !== null) expect(describeShortage(space)).toMatch(problem)
})
