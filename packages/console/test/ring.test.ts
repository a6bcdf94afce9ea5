// Compares the history's ring buffer with a plain list, and tests quantiles between two samples.
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { GROUPS_SAMPLE_MS, History, quantileBetween } from '../src/history.ts'
import { Ring } from '../src/ring.ts'

describe('Ring', () => {
  test('has the same points as a list of all values would give', async () => {
    const value = fc.oneof(fc.integer({ min: 0, max: 1000 }), fc.constant(Number.NaN))
    await fc.assert(
      fc.property(
        fc.array(value, { maxLength: 60 }),
        fc.integer({ min: 1, max: 20 }),
        fc.integer({ min: 1, max: 12 }),
        fc.constantFrom('mean' as const, 'max' as const),
        (values, capacity, pointsMax, combine) => {
          const ring = new Ring(capacity)
          for (const [index, each] of values.entries()) ring.add(index, each)
          const kept = values.map((each, timeMs) => ({ timeMs, each })).slice(-capacity)
          const slots = Map.groupBy(kept, ({ timeMs }) =>
            Math.min(pointsMax - 1, Math.floor(timeMs / (60 / pointsMax)))
          )
          const expected = [...slots.values()].map(slot => {
            const known = slot.map(({ each }) => each).filter(each => !Number.isNaN(each))
            if (known.length === 0) return null
            return combine === 'max' ? Math.max(...known) : known.reduce((sum, each) => sum + each, 0) / known.length
          })
          const { times, values: points } = ring.points(0, 60, { pointsMax, combine })
          expect(times).toEqual([...slots.values()].map(([first]) => first?.timeMs))
          expect(points.map(round)).toEqual(expected.map(round))
        }
      )
    )
  })
})

function round(value: number | null): number | null {
  return value === null ? null : Math.round(value * 1000)
}

describe('History', () => {
  test('keeps the series of 100 groups, and evicts groups that are no longer sampled', () => {
    const history = new History()
    const groups = (from: number): { groupId: string; lagSeconds: number }[] =>
      Array.from({ length: 80 }, (_, index) => ({ groupId: `group-${from + index}`, lagSeconds: index }))
    history.addGroups(0, groups(0))
    history.addGroups(GROUPS_SAMPLE_MS, groups(50))
    const has = (index: number): boolean => history.groupPoints(`group-${index}`, 0, 1e6, 10).times.length > 0
    expect(Array.from({ length: 130 }, (_, index) => has(index)).filter(Boolean)).toHaveLength(100)
    expect(has(129) && has(50)).toBe(true)
  })
})

test('a group that is missing from a sample, or whose lag is unknown, has a gap', () => {
  const history = new History()
  const samples = [[{ groupId: 'g', lagSeconds: 5 }], [], [{ groupId: 'g', lagSeconds: null }]]
  for (const [minute, groups] of samples.entries()) history.addGroups(minute * GROUPS_SAMPLE_MS, groups)
  expect(history.groupPoints('g', 0, 3 * GROUPS_SAMPLE_MS, 3).values).toEqual([5, null, null])
})

describe('quantileBetween', () => {
  test('uses only the increase between the samples', () => {
    expect(quantileBetween(0.99, [1, 2, 4], [1000, 0, 0, 0], [1000, 0, 100, 0])).toBeCloseTo(3.98)
    expect(quantileBetween(0.5, [1, 2, 4], [], [0, 0, 0, 5])).toBe(4)
    expect(quantileBetween(0.99, [1, 2, 4], [3, 3, 3, 3], [3, 3, 3, 3])).toBeNaN()
  })
})
