import { expect, test } from 'vitest'
import { differences } from './compare.ts'

const a = { partition: 0, offset: 0, key: null, value: 'a' }
const b = { partition: 0, offset: 1, key: 'k', value: 'b' }
const c = { partition: 1, offset: 0, key: null, value: 'c' }

test('acknowledgements and partitions may come in any order', () => {
  expect(differences([b, c, a], [a, c, b])).toEqual([])
})

test.each([
  ['a gap', [b, c]],
  ['a missing end', [a, c]],
  ['a missing partition', [a, b]],
  ['a duplicate', [a, b, b, c]],
  ['a wrong order', [b, a, c]],
  ['another offset', [a, { ...b, offset: 2 }, c]],
  ['another key', [a, { ...b, key: null }, c]],
  ['another value', [a, { ...b, value: 'x' }, c]],
  ['a record that was not acknowledged', [a, b, c, { ...c, partition: 2 }]]
])('%s is a difference', (_, received) => {
  expect(differences([a, b, c], received)).toHaveLength(1)
})
