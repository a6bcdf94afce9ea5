// The general symptoms: requests that keep failing, requests that have become slow, and brokers that are not reached.
import { clientFindings, explainError } from '@streambus/diagnosis'
import { addJobsApi, apis, type ErrorName, Errors } from '@streambus/protocol'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { LateCommit } from '../../../src/replica/leadership.ts'
import { AccountedCluster, batchOf, close, exchange, fail, taking, times } from './accounted-cluster.ts'

type Step = (cluster: AccountedCluster, second: number) => unknown

const ONE = batchOf(['k'])
const FAILURES = (Object.keys(Errors) as ErrorName[]).filter(
  name => name !== 'NONE' && explainError(name).kind !== 'answer'
)
const WORK_APIS = [
  apis.produce,
  apis.fetch,
  apis.listOffsets,
  apis.joinGroup,
  apis.offsetCommit,
  apis.endTxn,
  addJobsApi
]

const findingsOf = (cluster: AccountedCluster) => clientFindings(cluster.facts())

describe('failing requests', () => {
  test('any error on any API becomes one finding that names the error, even if the client reconnects', async () => {
    const cases = fc.tuple(fc.constantFrom(...FAILURES), fc.constantFrom(...WORK_APIS), fc.boolean())
    await fc.assert(
      fc.property(cases, ([error, api, reconnects]) => {
        const cluster = new AccountedCluster()
        cluster.run(40, c => {
          const connection = exchange(reconnects ? c.open('app') : c.app(), { api, error, request: { groupId: 'g' } })
          if (reconnects) close(connection)
        })
        const findings = findingsOf(cluster)
        expect(findings).toHaveLength(1)
        expect(findings[0]?.evidence[0]).toContain(error)
        expect(findings[0]?.next).not.toBe('')
        cluster.run(20)
        expect(findingsOf(cluster)).toEqual([])
      }),
      { numRuns: 200, seed: 1 }
    )
  })

  test('rejected joins are a finding about the group, and its coordinator knows of them while they last', () => {
    const cluster = new AccountedCluster()
    const join = { api: apis.joinGroup, request: { groupId: 'billing' } }
    const found = cluster.run(35, (c, second) => {
      exchange(c.app(), join)
      exchange(c.open(second % 2 === 0 ? 'red' : 'blue'), { ...join, error: 'INCONSISTENT_GROUP_PROTOCOL' })
    })
    expect(found).toEqual(['requests-rejected billing'])
    expect(findingsOf(cluster)[0]?.next).toContain('assignor')
    expect(findingsOf(cluster)[0]?.clients.map(({ user }) => user)).not.toContain('ann')
    const failure = { api: 'JoinGroup', error: 'INCONSISTENT_GROUP_PROTOCOL' }
    expect(cluster.brokers[0]?.groupFailure('billing')).toMatchObject(failure)
    cluster.run(20)
    expect(cluster.brokers[0]?.groupFailure('billing')).toBeNull()
  })

  test('an unknown topic is found behind a managed one that does not exist yet', () => {
    const error = 'UNKNOWN_TOPIC_OR_PARTITION'
    const response = { topics: ['_schemas', 'typo'].map(name => ({ name, errorCode: Errors[error].code })) }
    const cluster = new AccountedCluster()
    cluster.run(40, c => exchange(c.app(), { api: apis.metadata, response, error }))
    expect(findingsOf(cluster)).toMatchObject([{ cause: 'unknown-topic', topics: ['typo'] }])
  })

  test('a partition that keeps failing is found although the others succeed', () => {
    const step: Step = c => fail(fail(c.app(), 'NOT_ENOUGH_REPLICAS', 'orders', 1), 'NONE', 'orders', 2)
    expect(new AccountedCluster().run(40, step)).toEqual(['requests-failing app'])
  })

  test('storage errors of one broker are a critical finding about that broker', () => {
    const cluster = new AccountedCluster()
    expect(cluster.run(40, c => [exchange(c.app()), fail(c.app(2), 'KAFKA_STORAGE_ERROR')])).toEqual([
      'requests-failing 2'
    ])
    expect(findingsOf(cluster)[0]?.severity).toBe('critical')
  })

  test('a request that is sent twice a minute is found at its third failure, until it succeeds', () => {
    const cluster = new AccountedCluster()
    const every30s =
      (error: ErrorName): Step =>
      (c, second) =>
        second % 30 === 0 && fail(c.app(), error)
    expect(cluster.run(60, every30s('MESSAGE_TOO_LARGE'))).toEqual([])
    expect(cluster.run(30, every30s('MESSAGE_TOO_LARGE'))).toEqual(['records-rejected app'])
    expect(findingsOf(cluster)[0]?.evidence[0]).toContain('In the last 90 s, 3 requests to broker 0 failed')
    expect(cluster.run(30, every30s('NONE'))).toEqual([])
  })

  test('a client that fails every 20 s is found although it succeeds in between, and its finding stays open', () => {
    const cluster = new AccountedCluster()
    const step: Step = (c, second) => fail(c.app(), second % 20 === 0 ? 'INVALID_PRODUCER_EPOCH' : 'NONE')
    expect(cluster.run(60, step)).toEqual(['producer-fenced app'])
    for (let round = 0; round < 24; round++) expect(cluster.run(5, (c, s) => step(c, 5 * round + s))).toHaveLength(1)
    cluster.run(20)
    expect(findingsOf(cluster)).toEqual([])
  })

  test('a client that always gives up before the response is found', () => {
    const step: Step = c => {
      const connection = c.open('app')
      connection.requested(apis.joinGroup.key, 'app', { groupId: 'billing' })
      close(connection)
    }
    expect(new AccountedCluster().run(40, step)).toEqual(['requests-failing billing'])
  })

  test.each<[string, Step]>([
    ['an error whose retry succeeds', c => fail(fail(c.app(), 'CONCURRENT_TRANSACTIONS'), 'NONE')],
    ['a leader election for each new topic', (c, s) => fail(c.app(), 'LEADER_NOT_AVAILABLE', `new-${s}`)],
    ['a loop that creates a topic', c => exchange(c.app(), { api: apis.createTopics, error: 'TOPIC_ALREADY_EXISTS' })],
    [
      "a query for another broker's settings",
      c => exchange(c.app(), { api: apis.describeConfigs, error: 'INVALID_REQUEST' })
    ],
    ['a query for a group', c => exchange(c.app(), { api: apis.consumerGroupDescribe, error: 'GROUP_ID_NOT_FOUND' })],
    [
      'members of a large group that rejoin',
      (c, s) =>
        close(
          exchange(c.open(`pod-${s}`), { api: apis.heartbeat, request: { groupId: 'g' }, error: 'UNKNOWN_MEMBER_ID' })
        )
    ],
    ['an invalid record among valid ones, twice a minute', (c, s) => fail(c.app(), s % 30 ? 'NONE' : 'INVALID_RECORD')]
  ])('no finding for %s', (_, step) => {
    expect(new AccountedCluster().run(130, step)).toEqual([])
  })
})

describe('slow requests', () => {
  const write = (cluster: AccountedCluster, ms: number, broker = 0) =>
    exchange(cluster.app(broker), { times: taking(ms) })
  const late = (leader: number, ...ids: number[]): LateCommit => ({
    isLeaderLate: ids.includes(leader),
    followers: [0, 1, 2].filter(id => id !== leader).map(brokerId => ({ brokerId, isLate: ids.includes(brokerId) }))
  })

  test('slowness without a known cause is reported with its stage, for as long as it lasts', () => {
    const cluster = new AccountedCluster()
    cluster.run(20, c => write(c, 3))
    expect(cluster.run(30, c => write(c, 600))).toEqual([])
    cluster.run(900, c => write(c, 600))
    const [found, ...others] = findingsOf(cluster)
    expect([found?.cause, others]).toEqual(['requests-slow', []])
    expect(found?.evidence[0]).toMatch(
      /took 600 ms on average instead of 3 ms, and spent 100 % of that waiting for the fsync/
    )
    expect(found?.next).toContain('The cause is unknown')
    cluster.run(20, c => write(c, 3))
    expect(findingsOf(cluster)).toEqual([])
  })

  test.each<[string, Step, string]>([
    ['the queue', c => exchange(c.app(), { times: taking(1, 500) }), 'behind earlier requests'],
    ['a request that never completes', (c, s) => s === 0 && c.app().requested(0, 'app', {}), 'waiting for the fsync']
  ])('time in %s counts', (_, step, evidence) => {
    const cluster = new AccountedCluster()
    expect(cluster.run(45, step)).toEqual(['requests-slow app'])
    expect(findingsOf(cluster)[0]?.evidence[0]).toContain(evidence)
  })

  test.each<[string, LateCommit[], string | null]>([
    ['the links of broker 2', [late(0, 2), late(1, 2), late(2, 0, 1)], 'the network between it'],
    ['the disk of broker 2', [late(0, 2), late(1, 2), late(2, 2)], 'its disk (iostat'],
    ['one follower of the only leader', [late(0, 2)], 'its network, its disk and its CPU'],
    ['all disks', [late(0, 0, 1, 2), late(1, 0, 1, 2), late(2, 0, 1, 2)], null],
    ['all links', [late(0, 1, 2), late(1, 0, 2), late(2, 0, 1)], null]
  ])('if writes wait for %s, only a broker that differs from its peers is named', (_, commits, next) => {
    const cluster = new AccountedCluster()
    for (const [leader, commit] of commits.entries()) cluster.lateCommits.set(leader, commit)
    cluster.run(35, c => times(commits.length, leader => write(c, 600, leader)))
    const blamed = findingsOf(cluster).filter(({ cause }) => cause === 'broker-slow')
    expect(blamed).toMatchObject(next === null ? [] : [{ subject: { name: '2' }, next: expect.stringContaining(next) }])
  })

  const waiting = { ...taking(5000), parkedMs: 4999 }
  const large = Buffer.concat([ONE, Buffer.alloc(4_000_000)])
  test.each<[string, Step]>([
    ['long polls', c => exchange(c.app(), { api: apis.fetch, times: waiting })],
    [
      'a long poll that other requests overtake',
      (c, s) => s % 30 === 0 && [c.app().requested(1, 'app', {}), write(c, 3)]
    ],
    ['rebalances', c => exchange(c.app(), { api: apis.joinGroup, request: { groupId: 'g' }, times: taking(9000) })],
    ['a request behind a long poll', c => exchange(c.app(), { api: apis.listOffsets, times: taking(1, 5000) })],
    ['a long tail', c => times(50, i => write(c, i === 0 ? 900 : 3))],
    ['a slight rise from just below the floor', (c, s) => write(c, s < 10 ? 170 : 260)],
    ['a burst of 20 s', (c, s) => write(c, s < 20 ? 900 : 3)],
    ['a backfill', c => times(3, () => write(c, 900).produced('single', 0, large, 0))]
  ])('no finding for %s', (_, step) => {
    expect(new AccountedCluster().run(70, step)).toEqual([])
  })

  test('a new client that only seems to be a backfill is reported after 15 minutes', () => {
    const step: Step = c => times(3, () => write(c, 900).produced('single', 0, large, 0))
    expect(new AccountedCluster().run(940, step)).toEqual(['requests-slow app'])
  })

  test('a busy client is reported if its traffic is as usual', () => {
    const step: Step = (c, s) => times(3, () => write(c, s < 60 ? 5 : 900).produced('single', 0, large, 0))
    expect(new AccountedCluster().run(100, step)).toEqual(['requests-slow app'])
  })
})

describe('a client that begins to reconnect every 10 s', () => {
  const work = (c: AccountedCluster) => exchange(c.app()).produced('orders', 0, ONE, 0)
  const restart = (c: AccountedCluster, second: number) => second % 10 === 0 && close(c.open('app'))

  test('is reported with the time at which it began, until that has become its routine', () => {
    const cluster = new AccountedCluster()
    cluster.run(60, work)
    close(cluster.app())
    expect(cluster.run(40, restart)).toEqual(['connection-churn app'])
    expect(clientFindings(cluster.facts())).toMatchObject([
      { lastedMs: 35_000, next: expect.stringMatching(/keeps restarting/) }
    ])
    cluster.run(900, restart)
    expect(cluster.run(60, restart)).toEqual([])
  })

  test.each([(i: number) => `pod-${i}`, (i: number) => 'abcdefghi'.charAt(i)])(
    'is not mistaken for a rolling deployment, in which each client restarts once (%#)',
    nameOf => {
      const cluster = new AccountedCluster()
      const connections = times(9, i => cluster.open(nameOf(i)))
      for (const each of connections) each.produced('orders', 0, ONE, 0)
      cluster.run(60)
      const roll: Step = (c, s) => s % 10 === 0 && [close(connections[s / 10] as never), close(c.open(nameOf(s / 10)))]
      expect(cluster.run(90, roll)).toEqual([])
    }
  )

  test('is reported for the error that makes it restart, even if that comes later', () => {
    const cluster = new AccountedCluster()
    cluster.run(60, work)
    close(cluster.app())
    const step: Step = (c, s) => [restart(c, s), s % 10 === 9 && fail(c.app(1), 'PRODUCER_FENCED')]
    expect(cluster.run(60, step)).toEqual(['producer-fenced app'])
  })

  test.each<[string, Step]>([
    ['it has no other past', restart],
    ['it began beside a lasting connection', (c, s) => [restart(c, s), s < 60 ? work(c) : s === 60 && close(c.app())]],
    [
      'it still has a lasting connection',
      (c, s) => {
        if (s === 0) exchange(c.open('app')).produced('orders', 0, ONE, 0)
        if (s < 60) work(c)
        else if (s === 60) close(c.app())
        else restart(c, s)
      }
    ]
  ])('is not reported if %s', (_, step) => {
    expect(new AccountedCluster().run(180, step)).toEqual([])
  })
})

describe('brokers that are not reached', () => {
  const topics = [{ name: 'orders', partitions: [{ leaderId: 0 }, { leaderId: 2 }] }]
  const lookUp = (c: AccountedCluster, count: number) =>
    times(count, () => exchange(c.app(), { api: apis.metadata, request: { topics }, response: { topics } }))
  const work = (c: AccountedCluster) => exchange(c.app()).produced('orders', 0, ONE, 0)
  const other = (c: AccountedCluster, second: number) => second % 10 === 0 && exchange(c.open('other', 2))
  const selfCheckFails = (c: AccountedCluster) => c.brokers[2]?.advertisedAddressFailed('It cannot connect.')

  test.each<[string, Step, string[]]>([
    ['a producer keeps seeking a broker without clients', c => [work(c), lookUp(c, 1)], ['2']],
    [
      'a producer loses a broker',
      (c, s) => [work(c), s < 45 ? exchange(c.app(2)) : s % 10 === 0 && lookUp(c, 1)],
      ['2']
    ],
    [
      'a producer with a sticky partition refreshes often',
      (c, s) => [work(c), s < 45 && exchange(c.app(2)), s % 10 === 0 && lookUp(c, 1)],
      []
    ],
    [
      'a tool seeks a broker that cannot reach itself',
      c => [exchange(c.app()), selfCheckFails(c), lookUp(c, 1)],
      ['2']
    ],
    ['one producer keeps seeking a broker that others use', (c, s) => [work(c), other(c, s), lookUp(c, 1)], ['app']],
    [
      'an idle producer has a health check',
      (c, s) => [s === 0 && [work(c), exchange(c.app(2))], s % 10 === 0 && lookUp(c, 1)],
      []
    ],
    [
      'a fleet has one client id',
      (c, s) => [s === 0 && times(90, () => c.open('app')), work(c), other(c, s), lookUp(c, 1)],
      []
    ],
    ['a tool watches an idle cluster', c => lookUp(c, 1), []],
    ['a producer of one key refreshes often', (c, s) => [work(c), other(c, s), s % 5 === 0 && lookUp(c, 1)], []],
    ['a producer reaches all brokers', c => [work(c), exchange(c.app(2)), selfCheckFails(c), lookUp(c, 1)], []],
    ['no client seeks a broker behind NAT', c => [work(c), selfCheckFails(c)], []]
  ])('%s', (_, step, subjects) => {
    expect(new AccountedCluster().run(120, step)).toEqual(subjects.map(name => `listener-unreachable ${name}`))
  })

  test('the network is not blamed for a script that writes one key in each run', () => {
    const step: Step = (c, second) => {
      const connection = c.open('app')
      exchange(connection, { api: apis.metadata, request: { topics }, response: { topics } })
      exchange(connection).produced('orders', 0, ONE, 0)
      close(connection)
      other(c, second)
    }
    expect(new AccountedCluster().run(120, step)).not.toContain('listener-unreachable app')
  })

  test('the network is not blamed if the broker closes the connections', () => {
    const refused = (c: AccountedCluster) => close(c.open('app', 2), 'unsupported', 'Fetch version 1 is outside 4…18')
    const step: Step = (c, s) => [work(c), other(c, s), lookUp(c, 1), refused(c)]
    expect(new AccountedCluster().run(60, step)).toEqual(['wrong-protocol app'])
  })

  test.each([
    [0, 'warning'],
    [45, 'critical']
  ])('a broker without clients, which a producer has used for %i s, is a %s', (seconds, severity) => {
    const cluster = new AccountedCluster()
    cluster.run(100, (c, s) => [work(c), s < seconds ? exchange(c.app(2)) : lookUp(c, 1)])
    expect(clientFindings(cluster.facts())).toMatchObject([{ cause: 'listener-unreachable', severity }])
  })

  test('the network is not blamed for a producer that uses no broker, while other clients use them all', () => {
    const step: Step = (c, second) => {
      if (second === 0) c.app().receivedProducerId()
      if (second % 10 === 0) times(3, broker => exchange(c.open('other', broker)))
      lookUp(c, 1)
    }
    expect(new AccountedCluster().run(60, step)).toEqual(['client-stalled app'])
  })
})
