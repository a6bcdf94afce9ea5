import { expect, test } from 'vitest'
import { problemsOf, type SentRecord, type Unit } from './ledger.ts'

const records = (values: string): SentRecord[] => Array.from(values, value => ({ partition: 0, value }))
const units: readonly Unit[] = [
  { records: records('ab'), outcome: 'confirmed', offset: 1 },
  { records: records('c'), outcome: 'aborted', offset: 2 },
  { records: records('de'), outcome: 'unknown', offset: 3 }
]

test.each([
  ['ab', 1, []],
  ['abde', 3, []],
  ['a', 1, ['lost: b']],
  ['abd', 3, ['lost: e']],
  ['abb', 1, ['repeated: b']],
  ['ba', 1, ['reordered in partition 0: b a']],
  ['abc', 1, ['aborted, but readable: c']],
  ['ab', 2, ["the group's offset is 2, not 1"]]
])('a consumer reads %s, and the group has offset %i', (read, groupOffset, problems) => {
  expect(problemsOf(units, records(read), groupOffset)).toEqual(problems)
})
