import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { majorityOf, quorumValue } from '../../src/core/membership.ts'

test('what a majority has reached is the largest value that more than half are at or above', async () => {
  await fc.assert(
    fc.property(fc.array(fc.nat(20), { minLength: 1, maxLength: 7 }), values => {
      const reached = values.filter(value => values.filter(other => other >= value).length * 2 > values.length)
      expect(quorumValue(values)).toBe(Math.max(...reached))
    })
  )
})

test('there is no majority without voters', () => {
  expect(quorumValue([])).toBe(-1)
  expect([1, 2, 3, 4, 5].map(majorityOf)).toEqual([1, 2, 2, 3, 3])
})
