import { WireError, type WireFailure } from '@streambus/wire-client'
import { describe, expect, it } from 'vitest'
import { checkAdminIdentity, checkBootstrap, checkHealth } from '../../src/doctor/check-ports.ts'
import { admin, DEAD_ADMIN, doctorFacts, failedWith, HEALTHY, port, succeeded } from './facts.ts'

const ADDRESS = { host: 'one', port: 9092 }

describe('the Kafka port', () => {
  it('is ok if it responds, and a warning if it responds slowly', () => {
    expect(checkBootstrap([port()])).toMatchObject([{ state: 'ok', found: expect.stringContaining('in 3 ms') }])
    expect(checkBootstrap([port({ latency: succeeded(1_200) })])).toMatchObject([
      { state: 'warning', found: expect.stringMatching(/1200 ms .*below 1000 ms/) }
    ])
  })

  it.each<[WireFailure, RegExp]>([
    ['refused', /nothing is listening/],
    ['http-peer', /HTTP port/],
    ['tls-peer', /TLS port/],
    ['not-kafka', /does not speak Kafka/],
    ['request-timeout', /does not respond to ApiVersions/],
    ['unresolved', /cannot be resolved/]
  ])('with the failure %s gets a diagnosis and a remedy', (failure, found) => {
    const latency = failedWith(new WireError(failure, ADDRESS, 'what the client said'))
    const [finding] = checkBootstrap([port({ latency })])
    expect(finding).toMatchObject({ state: 'failed', found: expect.stringMatching(found) })
    expect(finding?.wayOut).not.toBe('')
  })

  it('is recognized as a TLS port, however it closed the connection', () => {
    const latency = failedWith(new WireError('not-kafka', ADDRESS, ''))
    expect(checkBootstrap([port({ latency, isTls: true })])).toMatchObject([
      { state: 'failed', found: expect.stringContaining('TLS port') }
    ])
  })

  it('that is down is only a warning if another one responds', () => {
    const down = port({ latency: failedWith(new WireError('refused', ADDRESS, '')) })
    expect(checkBootstrap([down, port()]).map(({ state }) => state)).toEqual(['warning', 'ok'])
  })
})

describe('the admin port', () => {
  it('is skipped if there is none, and fails if it does not respond', () => {
    expect(checkHealth(null)).toMatchObject([{ state: 'skipped' }])
    expect(checkHealth(DEAD_ADMIN)).toMatchObject([
      { state: 'failed', found: 'no admin port listens on one:8080', wayOut: expect.stringContaining('--admin') }
    ])
  })

  it('fails without metrics, but its health is still reported', () => {
    const facts = { ...(admin('') as NonNullable<typeof DEAD_ADMIN>), metrics: failedWith('late') }
    expect(checkHealth(facts).map(({ check, state }) => [check, state])).toEqual([
      ['admin port', 'ok'],
      ['admin port', 'failed'],
      ['health', 'ok']
    ])
  })

  it('reports each unhealthy check: an error fails, other states warn', () => {
    const checks = [
      { name: 'a', status: 'ok', message: '' },
      { name: 'b', status: 'degraded', message: 'half' },
      { name: 'c', status: 'error', message: '' }
    ]
    expect(checkHealth(admin('', '', { ...HEALTHY, checks })).slice(1)).toMatchObject([
      { state: 'warning', found: 'b is in state degraded: half' },
      { state: 'failed', found: 'c is in state error: no reason given' }
    ])
  })

  it('of another broker or cluster is noticed', () => {
    const of = (labels: string) =>
      checkAdminIdentity(doctorFacts({ admin: admin(`streambus_broker_info{${labels}} 1`) })).map(({ found }) => found)
    expect(of('broker_id="0",cluster_id="c"')).toEqual([])
    expect(of('broker_id="0",cluster_id="d"')).toEqual([expect.stringContaining('belongs to cluster d')])
    expect(of('broker_id="7",cluster_id="c"')).toEqual([expect.stringContaining('belongs to broker 7')])
    expect(checkAdminIdentity(doctorFacts())).toEqual([])
  })
})
