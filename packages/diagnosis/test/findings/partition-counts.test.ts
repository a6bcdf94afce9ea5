import { expect, test } from 'vitest'
import { partitionFindings } from '../../src/findings/index.ts'

const OFFSETS = '__consumer_offsets'

test.each<[string[], string, string]>([
  [['t', '__mine'], '2 partitions are', 't-0, __mine-1'],
  [[OFFSETS, OFFSETS, 't'], '1 partition (+2 internal) is', 't-2 (+2 internal)'],
  [[OFFSETS], '1 internal partition is', `${OFFSETS}-0`]
])('a finding counts the internal partitions of %j separately', (topics, subject, names) => {
  const state = { isOffline: false, isUnderMinIsr: false, missing: [2], adding: [] }
  const partitions = topics.map((topic, index) => ({ ...state, topic, index }))
  const [found] = partitionFindings(partitions, [])
  expect(found).toMatchObject({
    title: `${subject} under-replicated`,
    evidence: [`Replicas are missing from the ISR of ${names}.`]
  })
  // A stalled group is traced to the broker through its internal topic.
  expect(new Set(found?.topics)).toEqual(new Set(topics))
})
