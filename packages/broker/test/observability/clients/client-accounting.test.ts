import { fetchApi, heartbeatApi } from '@streambus/protocol'
import * as fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { mergeClients, visibleClients } from '../../../src/cluster-view/clients-view.ts'
import { ACCOUNTS_MAX } from '../../../src/observability/clients/accounts.ts'
import { AccountedCluster, batchOf, close, exchange, fail, times } from './accounted-cluster.ts'

const BATCH = batchOf(['a', 'b'])

test('rates are summed over the brokers, and a client expires after it has disconnected', async () => {
  const cluster = new AccountedCluster()
  cluster.run(20, () =>
    times(2, broker => {
      const connection = fail(cluster.app(broker), 'INVALID_RECORD')
      exchange(connection, { api: heartbeatApi, request: { groupId: 'g' } })
      connection.produced('orders', 0, BATCH, 0)
      const response = { responses: [{ topicId: 'id', partitions: [{ records: { length: 30 } }] }] }
      exchange(connection, { api: fetchApi, response })
      connection.throttled(300)
    })
  )
  const topics = [
    { topic: 'orders', isProducer: true, producedRecordsPerSecond: 4 },
    { topic: 'by-id', isConsumer: true, fetchedBytesPerSecond: 60 }
  ]
  const rates = { requestsPerSecond: 6, errorsPerSecond: 2, throttleMsPerSecond: 600 }
  expect(cluster.facts().clients).toMatchObject([{ user: 'ann', connections: 2, groups: ['g'], topics, ...rates }])
  expect((await cluster.metrics.render()).split('\n')).toEqual(
    expect.arrayContaining([
      'streambus_client_errors_total{client_id="app",user="ann"} 5',
      'streambus_client_throttle_seconds_total{client_id="app",user="ann"} 1.5',
      'streambus_client_connections_created_total{client_id="__other__",user="__other__"} 1',
      'streambus_client_connections{client_id="app",user="ann",software="lib 1"} 1'
    ])
  )
  times(2, broker => close(cluster.app(broker)))
  cluster.run(310)
  expect(cluster.facts()).toMatchObject({ clients: [], symptoms: [], writes: [] })
  expect(await cluster.metrics.render()).not.toContain('client_id="app"')
  for (const broker of cluster.brokers) broker.stop()
  expect(cluster.clock.timerCount).toBe(0)
})

test('each request and connection counts once, whenever scrapes and intervals occur', async () => {
  const steps = fc.array(fc.constantFrom('a', 'b', 'c', 'scrape', 'wait'), { minLength: 30, maxLength: 50 })
  await fc.assert(
    fc.property(steps, actions => {
      const cluster = new AccountedCluster()
      const connection = cluster.open('a')
      for (const action of [...actions, 'scrape']) {
        if (action === 'scrape') cluster.metrics.collect()
        else if (action === 'wait') cluster.clock.advance(5000)
        else exchange(connection, { clientId: action })
      }
      const { clientRequests, clientConnections } = cluster.metrics.cells
      const sums = [clientRequests, clientConnections].map(family =>
        [...family.children()].reduce((sum, { cell }) => sum + cell.value, 0)
      )
      expect(sums).toEqual([1 + actions.filter(action => action.length === 1).length, 1])
    }),
    { numRuns: 20 }
  )
})

test('a flood of long ids neither grows the tables nor hides a busy client that starts during it', () => {
  const cluster = new AccountedCluster()
  const flood = cluster.open(null)
  const found = cluster.run(45, (_, second) => {
    times(second % 5 === 0 ? 800 : 0, i => {
      exchange(flood, { clientId: `${second}-${i}-`.padEnd(255, 'x') })
      fail(flood, 'UNKNOWN_TOPIC_OR_PARTITION', `${second}-${i}`)
    })
    if (second > 10) times(5, () => fail(cluster.app(), 'INVALID_RECORD'))
  })
  const { clients, symptoms } = cluster.facts()
  expect(found).toEqual(['records-rejected app'])
  expect(clients.length).toBeLessThanOrEqual(ACCOUNTS_MAX)
  expect(symptoms.length).toBeLessThan(60)
  expect(clients.slice(0, 2).map(({ clientId }) => clientId)).toEqual(['__other__', 'app'])
  const series = [...cluster.metrics.cells.clientRequests.children()]
  expect(series.map(({ labels }) => labels['client_id'])).toEqual(['__other__', 'app'])
})

test('the ACLs hide topics and groups, and without Describe on the cluster all clients', () => {
  const cluster = new AccountedCluster()
  fail(cluster.app(), 'INVALID_RECORD', 'secret').produced('secret', 0, BATCH, 0)
  exchange(cluster.app(), { api: heartbeatApi, request: { groupId: 'secret' }, error: 'INVALID_GROUP_ID' })
  cluster.run(5)
  const visible = visibleClients(cluster.facts(), { wouldAllow: (_, type) => type === 'CLUSTER' })
  expect(visible.clients).toHaveLength(1)
  expect(JSON.stringify(visible)).not.toContain('secret')
  const hidden = visibleClients(cluster.facts(), { wouldAllow: (_, type) => type !== 'CLUSTER' })
  expect(hidden).toMatchObject({ clients: [], symptoms: [], writes: [], isHidden: true })
})

test('a broker whose report lacks the newer symptoms is reported as outdated', () => {
  const report = new AccountedCluster().brokers[0]?.report(true) ?? null
  const old = { broker: 1, report: { clients: [], symptoms: [], writes: [] } }
  expect(mergeClients([{ broker: 0, report }, old, { broker: 2, report: null }], 3).outdatedBrokers).toEqual([1])
})

test('a broker without accounting is reported as unmeasured', () => {
  const cluster = new AccountedCluster()
  cluster.settings['metrics.clients.enabled'] = false
  expect([cluster.open(null), cluster.facts().unmeasuredBrokers]).toEqual([null, [0, 1, 2]])
})

test('disabling accounting removes the names of connected clients from the metrics', async () => {
  const cluster = new AccountedCluster()
  cluster.run(20, () => cluster.app())
  cluster.settings['metrics.clients.enabled'] = false
  cluster.run(5)
  expect((await cluster.metrics.render()).match(/.*user="ann".*/g)).toBeNull()
})

test('an error in key sampling does not reach the Produce handler, which has already appended the batch', () => {
  const cluster = new AccountedCluster()
  const batch = batchOf(times(300, String), 'gzip')
  cluster.run(5, () => cluster.app().produced('orders', 0, batch, 0))
  const read = vi.spyOn(batch, 'subarray').mockImplementation(() => {
    throw new RangeError('Array buffer allocation failed')
  })
  cluster.app().produced('orders', 0, batch, 0)
  expect(read).toHaveBeenCalled()
})

test('an interval ends over several turns, and the requests in between are all counted', async () => {
  const cluster = new AccountedCluster()
  const connections = times(20, index => cluster.open(`client-${index}`))
  const turns: (() => void)[] = []
  let busyMs = 0
  cluster.clock.advance(4_999)
  const monotonicMs = vi.spyOn(cluster.clock, 'monotonicMs').mockImplementation(() => 5_000 + (busyMs += 0.2))
  const after = vi.spyOn(cluster.clock, 'after').mockImplementation((delayMs, run) => {
    if (delayMs === 0) turns.push(run)
    return { cancel() {} }
  })
  cluster.clock.advance(1)
  let requestCount = connections.length
  for (let turn = turns.pop(); turn !== undefined; turn = turns.pop()) {
    for (const connection of connections) exchange(connection)
    requestCount += connections.length
    expect(cluster.brokers[0]?.report(true)?.clients.every(each => Number.isFinite(each.requestsPerSecond))).toBe(true)
    turn()
  }
  for (const spy of [monotonicMs, after]) spy.mockRestore()
  expect(requestCount).toBeGreaterThan(3 * connections.length)
  await cluster.metrics.render()
  const counters = [...cluster.metrics.cells.clientRequests.children()]
  expect(counters.reduce((sum, { cell }) => sum + cell.value, 0)).toBe(requestCount)
})
