import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { shrink } from '../../src/chaos/shrink.ts'
import { SeededPrng } from '../../src/seeded-prng.ts'

const cases = fc.integer({ min: 1, max: 30 }).chain(length => {
  const all = Array.from({ length }, (_, index) => index)
  return fc.record({ all: fc.constant(all), needed: fc.subarray(all, { maxLength: Math.min(length, 4) }) })
})

function hasAll(faults: readonly number[], needed: readonly number[]): boolean {
  return needed.every(fault => faults.includes(fault))
}

test('leaves exactly the faults that the failure needs', async () => {
  await fc.assert(
    fc.property(cases, async ({ all, needed }) => {
      const attempt = async (faults: readonly number[]) => (hasAll(faults, needed) ? faults : null)
      expect(await shrink(all, { attempt, hasBudget: () => true })).toEqual({ faults: needed, isMinimal: true })
    })
  )
})

test('a failure in 60% of the runs keeps its faults, and is mostly reduced to them', async () => {
  const all = Array.from({ length: 16 }, (_, index) => index)
  let exact = 0
  for (let seed = 0; seed < 100; seed++) {
    const prng = new SeededPrng(seed)
    const attempt = async (faults: readonly number[]) => (hasAll(faults, [3, 11]) && prng.chance(0.6) ? faults : null)
    const { faults } = await shrink(all, { attempt, hasBudget: () => true })
    expect(faults).toEqual(expect.arrayContaining([3, 11]))
    if (faults.length === 2) exact++
  }
  expect(exact).toBeGreaterThan(80)
})

test('drops the faults that a failing run did not reach', async () => {
  const tried: (readonly number[])[] = []
  const attempt = async (faults: readonly number[]) => {
    tried.push(faults)
    return faults.includes(0) ? [0] : null
  }
  expect((await shrink([0, 1, 2, 3, 4, 5, 6, 7], { attempt, hasBudget: () => true })).faults).toEqual([0])
  expect(tried.filter(faults => faults.length > 0)).toEqual([[0, 1, 2, 3]])
})

test('stops when the budget is spent, with a list that has failed', async () => {
  await fc.assert(
    fc.property(cases, fc.nat(5), async ({ all, needed }, budget) => {
      let runs = 0
      const attempt = async (faults: readonly number[]) => {
        runs++
        return hasAll(faults, needed) ? faults : null
      }
      const { faults, isMinimal } = await shrink(all, { attempt, hasBudget: () => runs < budget })
      expect(runs).toBeLessThanOrEqual(budget)
      expect(faults).toEqual(isMinimal ? needed : expect.arrayContaining(needed))
    })
  )
})
