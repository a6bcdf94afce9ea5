import { expect, test } from 'vitest'
import { checkRemote } from '../../src/doctor/check-storage.ts'
import type { AdminFacts } from '../../src/doctor/facts.ts'
import { admin, doctorFacts, succeeded } from './facts.ts'

function check(remote: NonNullable<AdminFacts['remote']>): string[] {
  const findings = checkRemote(doctorFacts({ admin: { ...(admin('') as AdminFacts), remote } }))
  return findings.map(({ state, found }) => `${state}: ${found}`)
}

test('a cluster without a store has no finding', () => {
  expect(check(succeeded(null))).toEqual([])
})

test('brokers are grouped by their result, and a missing one does not count as passed', () => {
  const usable = { state: 'usable', problem: null }
  const brokers = [
    { id: 1, ...usable },
    { id: 2, state: 'denied', problem: 'no access' },
    { id: 3, ...usable }
  ]
  expect(check(succeeded({ url: 's3://bucket/a', brokers, missingBrokers: [4] }))).toEqual([
    'ok: s3://bucket/a passed the probe of brokers 1, 3',
    'failed: broker 2: no access',
    'skipped: broker 4 did not respond'
  ])
})
