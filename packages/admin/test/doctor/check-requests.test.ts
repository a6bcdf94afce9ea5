import { describe, expect, it } from 'vitest'
import { checkRequests } from '../../src/doctor/check-runtime.ts'
import { admin, DEAD_ADMIN, doctorFacts } from './facts.ts'

describe('requests', () => {
  const error = (kind: string, count: number) =>
    `streambus_request_errors_total{api="Produce",error="E",class="${kind}"} ${count}`
  const diagnose = (after: string, before = '') => checkRequests(doctorFacts({ admin: admin(after, before) }))

  it('are skipped without metrics', () => {
    expect(checkRequests(doctorFacts({ admin: DEAD_ADMIN }))).toMatchObject([{ state: 'skipped' }])
  })

  it('with current broker-side errors are a warning, unlike past or client errors', () => {
    expect(diagnose(error('server', 7), error('server', 5))).toMatchObject([
      { state: 'warning', found: 'Produce fails with E 2.0 times per second' }
    ])
    expect(diagnose(error('server', 5), error('server', 5))).toMatchObject([{ state: 'ok' }])
    expect(diagnose(error('client', 7), error('client', 5))).toMatchObject([{ state: 'ok' }])
  })

  it('whose handler failed are counted since the start', () => {
    const failures = (count: number) => `streambus_request_failures_total{api="Fetch"} ${count}`
    expect(diagnose(failures(1), failures(1))).toMatchObject([
      { state: 'warning', found: expect.stringMatching(/^1 .*Fetch/) }
    ])
    expect(diagnose(failures(0))).toMatchObject([{ state: 'ok' }])
  })
})
