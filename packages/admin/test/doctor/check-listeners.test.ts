import { WireError } from '@streambus/wire-client'
import { describe, expect, it } from 'vitest'
import { checkAdvertised, isWildcard } from '../../src/doctor/check-listeners.ts'
import { listenersOf } from '../../src/doctor/config-rules.ts'
import { isLoopback } from '../../src/monitoring/admin-http.ts'
import { broker, doctorFacts, failedWith, port, settings, succeeded } from './facts.ts'

const LOCAL = { host: '127.0.0.1', port: 9092 }

describe('advertised addresses', () => {
  it('are ok if the expected broker responds there', () => {
    expect(checkAdvertised(doctorFacts())).toMatchObject([{ state: 'ok', found: expect.stringContaining('one:9092') }])
  })

  it('are skipped without a broker, and failed without metadata or brokers', () => {
    expect(checkAdvertised(doctorFacts({ metadata: null, brokers: [] }))).toMatchObject([{ state: 'skipped' }])
    expect(checkAdvertised(doctorFacts({ metadata: failedWith('late'), brokers: [] }))).toMatchObject([
      { state: 'failed' }
    ])
    expect(checkAdvertised(doctorFacts({ brokers: [] }))).toMatchObject([{ state: 'failed' }])
  })

  it('fail if they are unreachable', () => {
    const latency = failedWith(new WireError('unresolved', { host: 'one', port: 9092 }, ''))
    expect(checkAdvertised(doctorFacts({ brokers: [broker({ latency })] }))).toMatchObject([
      { state: 'failed', found: expect.stringContaining('cannot be resolved') }
    ])
    expect(checkAdvertised(doctorFacts({ brokers: [broker({ latency, isFenced: true })] }))).toMatchObject([
      { state: 'failed', found: 'broker 0 is down', wayOut: expect.stringContaining('start it') }
    ])
  })

  it.each([
    ['that name no machine', [broker({ address: { host: '0.0.0.0', port: 9092 } })], /is a wildcard address/],
    [
      'that two brokers share',
      [broker(), broker({ id: 1, identity: succeeded({ clusterId: 'c', ids: [1] }) })],
      /so does broker 1/
    ],
    ['that mean the machine of each client', [broker({ address: LOCAL })], /connect to themselves/],
    [
      'where another cluster answers',
      [broker({ identity: succeeded({ clusterId: 'd', ids: [0] }) })],
      /another cluster \(d\)/
    ],
    ['where a stranger answers', [broker({ identity: succeeded({ clusterId: 'c', ids: [4] }) })], /does not list it/],
    [
      'where another broker answers',
      [broker({ settings: failedWith('this is broker 4 (INVALID_REQUEST)') })],
      /a different broker/
    ]
  ])('%s are failed', (_, brokers, found) => {
    const [finding] = checkAdvertised(doctorFacts({ brokers }))
    expect(finding).toMatchObject({ state: 'failed', found: expect.stringMatching(found) })
    expect(finding?.wayOut).toContain('advertised.listeners')
  })

  it('on loopback are ok locally, unless the broker also accepts remote connections', () => {
    const diagnose = (listeners: string, others: Readonly<Record<string, string>> = {}) =>
      checkAdvertised(
        doctorFacts({
          bootstrap: [port({ address: LOCAL })],
          brokers: [broker({ address: LOCAL, settings: settings({ listeners, ...others }) })]
        })
      )
    expect(diagnose('PLAINTEXT://127.0.0.1:9092')).toMatchObject([{ state: 'ok' }])
    expect(diagnose('PLAINTEXT://:9092')).toMatchObject([
      { state: 'warning', found: expect.stringContaining('all interfaces') }
    ])
    // Without advertised.listeners, StreamBus advertises the address that the client connected to.
    const admin = { 'admin.listener': ':8080' }
    expect(diagnose('PLAINTEXT://:9092', { ...admin, 'advertised.listeners': '' })).toMatchObject([{ state: 'ok' }])
    expect(
      diagnose('PLAINTEXT://:9092', { ...admin, 'advertised.listeners': 'PLAINTEXT://localhost:9092' })
    ).toMatchObject([{ state: 'warning' }])
  })
})

describe('hosts', () => {
  it('are parsed from listeners and classified as loopback or wildcard', () => {
    expect(listenersOf('A://[::1]:1, B://:2,C://h.x:3,nonsense').map(({ host }) => host)).toEqual(['::1', '', 'h.x'])
    expect(['localhost', '127.9.9.9', '::1', '::ffff:127.0.0.1', '128.0.0.1', 'h'].map(isLoopback)).toEqual([
      true,
      true,
      true,
      true,
      false,
      false
    ])
    expect(['', '::', '0.0.0.0', '127.0.0.1'].map(isWildcard)).toEqual([true, true, true, false])
  })
})
