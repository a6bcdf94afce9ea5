import { expect, test } from 'vitest'
import { checkVersioning } from '../../src/doctor/check-versioning.ts'
import type { AdminFacts } from '../../src/doctor/facts.ts'
import { admin, doctorFacts, succeeded } from './facts.ts'

const UNKNOWN = { lifecycle: 'unknown', days: null }
const EXPIRES = { lifecycle: 'expires', days: 7 }

test.each([
  [[null], /^$/],
  [[null, UNKNOWN], /^warning: .*cannot read/],
  [[UNKNOWN, EXPIRES], /^ok: .*for 7 days/],
  [[EXPIRES, { lifecycle: 'keeps', days: null }], /^warning: .*forever$/]
])('brokers that report %j give %s', (reports, expected) => {
  const brokers = reports.map((versioning, id) => ({
    id,
    state: 'usable',
    problem: null,
    ...(versioning && { versioning })
  }))
  const remote = succeeded({ url: null, brokers, missingBrokers: [] })
  const findings = checkVersioning(doctorFacts({ admin: { ...(admin('') as AdminFacts), remote } }))
  expect(findings.map(({ state, found }) => `${state}: ${found}`).join()).toMatch(expected)
})
