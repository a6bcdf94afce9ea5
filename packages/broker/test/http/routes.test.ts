import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest'
import type { Transaction } from '../../src/coordinator/transaction/transaction.ts'
import type { TransactionState } from '../../src/coordinator/transaction/transaction-reporter.ts'
import { directory, groupLag, topic } from '../observability/fake-broker-view.ts'
import { type RunningServer, startServer } from './running-server.ts'

let admin: RunningServer
const get = (path: string, init?: RequestInit): Promise<Response> => fetch(`${admin.url}${path}`, init)
const getJson = async (path: string): Promise<unknown> => (await get(path)).json()
const put = (path: string, body: unknown): Promise<Response> =>
  get(path, { method: 'PUT', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) })

beforeAll(async () => {
  admin = await startServer()
})

afterAll(() => admin.server.stop(0))

beforeEach(() => {
  admin.view.currentStatus = 'running'
  admin.view.currentDirectories = [directory({})]
  admin.view.currentTopics = []
  admin.view.currentOffline = []
  admin.view.currentCoordinator = { shards: 50, loading: 0, failed: 0 }
  admin.view.currentListeners = admin.view.currentListeners.map(listener => ({ ...listener, isListening: true }))
})

describe('GET /health', () => {
  it('has the documented shape, byte for byte', async () => {
    const response = await get('/health')
    expect(response.status).toBe(200)
    expect(response.headers.get('content-type')).toBe('application/json; charset=utf-8')
    expect(await response.text()).toBe(
      [
        '{',
        '  "status": "healthy",',
        '  "timestamp": "2024-11-10T10:00:00Z",',
        '  "checks": {',
        '    "broker": "ok",',
        '    "storage": "ok",',
        '    "cluster": "ok"',
        '  }',
        '}',
        ''
      ].join('\n')
    )
  })

  it('is 503 with a message in place of ok when a check fails', async () => {
    admin.view.currentDirectories = [directory({ error: 'EIO on write' })]
    const response = await get('/health')
    expect(response.status).toBe(503)
    expect(await response.json()).toEqual({
      status: 'unhealthy',
      timestamp: '2024-11-10T10:00:00Z',
      checks: { broker: 'ok', storage: '/data: EIO on write', cluster: 'ok' }
    })
  })

  it('stays 200 and healthy for a warning or a degraded check, and shows its message', async () => {
    admin.view.currentDirectories = [directory({ warning: '/data: 1 of 100 bytes are free' })]
    expect(await getJson('/health')).toMatchObject({
      status: 'healthy',
      checks: { broker: 'ok', storage: 'warning: /data: 1 of 100 bytes are free' }
    })
    admin.view.currentOffline = [{ topic: 't', index: 0 }]
    expect(await getJson('/health')).toMatchObject({
      status: 'healthy',
      checks: { storage: expect.stringMatching(/^degraded: 1 partition is offline: t-0\. .*; \/data: 1 of 100/) }
    })
  })

  it('with ?verbose=1 shows all checks, their durations and the identity of the broker', async () => {
    admin.view.currentDirectories = [directory({ warning: '/data: 1 of 100 bytes are free' })]
    const ok = { status: 'ok', responseTime: 0 }
    expect(await getJson('/health?verbose=1')).toEqual({
      status: 'healthy',
      timestamp: '2024-11-10T10:00:00Z',
      uptime: 60,
      version: '0.1.0',
      environment: 'test',
      log_dirs: [{ path: '/data', new: false }],
      checks: {
        broker: ok,
        storage: { status: 'warning', responseTime: 0, message: '/data: 1 of 100 bytes are free' },
        cluster: ok,
        network: ok,
        coordinator: ok,
        compaction: ok,
        memory: ok,
        access: ok
      }
    })
    for (const off of ['0', 'false']) expect(await getJson(`/health?verbose=${off}`)).not.toHaveProperty('uptime')
  })

  it('summarizes all checks in three groups, errors first', async () => {
    const [listener] = admin.view.currentListeners
    if (listener === undefined) throw new Error('a listener is needed')
    admin.view.currentListeners = [{ ...listener, isListening: false }]
    admin.view.currentCoordinator = { shards: 50, loading: 1, failed: 0 }
    const response = await get('/health')
    expect(response.status).toBe(503)
    expect(await response.json()).toMatchObject({
      status: 'unhealthy',
      checks: { broker: 'network: listener PLAINTEXT is closed', storage: 'ok', cluster: 'ok' }
    })
  })
})

describe('GET /api/v1/monitoring/health', () => {
  it('has every check as a service with its latency', async () => {
    const response = await get('/api/v1/monitoring/health')
    expect(response.status).toBe(200)
    const healthy = { status: 'healthy', latency_ms: 0 }
    expect(await response.json()).toEqual({
      status: 'healthy',
      services: {
        broker: healthy,
        storage: healthy,
        cluster: healthy,
        network: healthy,
        coordinator: healthy,
        compaction: healthy,
        memory: healthy,
        access: healthy
      }
    })
  })

  it('is degraded with 200 and unhealthy with 503, with the reason', async () => {
    admin.view.currentDirectories = [directory({ warning: 'low' })]
    const degraded = await get('/api/v1/monitoring/health')
    expect(degraded.status).toBe(200)
    expect(await degraded.json()).toMatchObject({
      status: 'degraded',
      services: { storage: { status: 'degraded', message: 'low', latency_ms: 0 }, broker: { status: 'healthy' } }
    })
    admin.view.currentStatus = 'stopping'
    const unhealthy = await get('/api/v1/monitoring/health')
    expect(unhealthy.status).toBe(503)
    expect(await unhealthy.json()).toMatchObject({
      status: 'unhealthy',
      services: { broker: { status: 'unhealthy', message: 'broker is stopping' } }
    })
  })
})

/** The response, and the value of streambus_ready in the next scrape. */
async function readiness(path: string): Promise<unknown[]> {
  const response = await get(path)
  const scrape = await (await get('/metrics')).text()
  return [response.status, await response.json(), Number(/^streambus_ready (\d)$/m.exec(scrape)?.[1])]
}

describe('liveness and readiness', () => {
  it.each(['/ready', '/health/ready'])('%s follows the status of the broker', async path => {
    const responses: unknown[] = []
    for (const status of ['starting', 'running', 'stopping'] as const) {
      admin.view.currentStatus = status
      responses.push(await readiness(path))
    }
    admin.view.currentStatus = 'running'
    admin.view.currentDirectories = [directory({ error: 'the disk is gone' })]
    responses.push(await readiness(path))
    expect(responses).toEqual([
      [503, { status: 'not ready', reason: 'starting' }, 0],
      [200, { status: 'ready' }, 1],
      [503, { status: 'not ready', reason: 'stopping' }, 0],
      [503, { status: 'not ready', reason: 'checks', checks: { storage: '/data: the disk is gone' } }, 0]
    ])
  })

  it('?synced=1 fails until the replicas have been in the ISR once', async () => {
    const responses: unknown[] = []
    for (const behind of [3, 0, 1]) {
      admin.view.currentReplicas = { ...admin.view.currentReplicas, behind }
      responses.push(await readiness('/health/ready?synced=1'))
    }
    expect(responses).toEqual([
      [503, { status: 'not ready', reason: 'replicas', partitions_behind: 3 }, 1],
      [200, { status: 'ready' }, 1],
      [200, { status: 'ready' }, 1]
    ])
  })

  it.each([
    { state: 'in sync', lagging: [2], reason: undefined },
    { state: 'without a controller', controllerId: -1, reason: 'quorum' },
    { state: 'fenced', fenced: [1], reason: 'fenced' },
    { state: 'lagging', lagging: [1], reason: 'lagging' },
    { state: 'lagging like all others', lagging: [0, 1, 2], reason: 'lagging' },
    { state: 'the first live one while all lag', lagging: [0, 1, 2], fenced: [0], reason: undefined }
  ])('?strict=1 for a broker that is $state', async ({ controllerId = 1, fenced = [], lagging = [], reason }) => {
    const brokers = [0, 1, 2].map(id => ({ id, host: 'b', port: 9092, rack: null, isFenced: fenced.includes(id) }))
    const { currentCluster, currentReplicas } = admin.view
    onTestFinished(() => void Object.assign(admin.view, { currentCluster, currentReplicas }))
    admin.view.currentCluster = { ...currentCluster, controllerId, brokers }
    admin.view.currentReplicas = { ...currentReplicas, laggingBrokers: new Set(lagging) }
    const expected = reason === undefined ? [200, { status: 'ready' }, 1] : [503, { status: 'not ready', reason }, 1]
    expect(await readiness('/health/ready?strict=1')).toEqual(expected)
    expect((await get('/health/ready')).status).toBe(200)
  })

  it('a broker that rejects only produce requests stays ready', async () => {
    admin.view.currentDirectories = [directory({ refusal: 'the disk is full' })]
    const degraded = { status: 'degraded', checks: { storage: 'the disk is full' } }
    expect(await readiness('/health/ready')).toEqual([200, degraded, 1])
    expect((await get('/health')).status).toBe(503)
  })

  it('a starting broker reports the progress of log recovery, and serves no lists', async () => {
    admin.view.currentStatus = 'starting'
    const [checkedSegments, checkedBytes] = [1, 50]
    admin.view.currentRecovery = [{ path: '/data', segments: 3, bytes: 200, checkedSegments, checkedBytes }]
    const recovery = { segments_checked: 1, segments_total: 3, bytes_checked: 50, bytes_total: 200 }
    expect(await (await get('/health/ready')).json()).toEqual({ status: 'not ready', reason: 'starting', recovery })
    const remaining = /^streambus_log_recovery_remaining_segments\{log_dir="\/data"\} (\d+)$/m
    for (const path of [
      '/api/v1/topics',
      '/api/v1/topics/t',
      '/api/v1/groups',
      '/api/v1/groups/g',
      '/api/v1/transactions'
    ]) {
      const response = await get(path)
      expect([response.status, await response.json()]).toEqual([
        503,
        expect.objectContaining({ error: 'starting', recovery })
      ])
    }
    expect(remaining.exec(await (await get('/metrics')).text())?.[1]).toBe('2')
    admin.view.currentStatus = 'running'
    expect(remaining.exec(await (await get('/metrics')).text())?.[1]).toBe('0')
  })

  it('/health/live responds even while nothing else works', async () => {
    admin.view.currentStatus = 'starting'
    expect((await get('/health/live')).status).toBe(200)
  })
})

describe('GET /api/v1/transactions', () => {
  const transaction = (transactionalId: string, state: TransactionState): Transaction => ({
    transactionalId,
    state,
    producerId: 7,
    producerEpoch: 1,
    previousProducerId: -1,
    nextProducerId: -1,
    resumedEpoch: -1,
    version: 0,
    timeoutMs: 60_000,
    startedMs: admin.view.startedWallMs,
    updatedMs: 0,
    partitions: new Map(state === 'Ongoing' ? [['t', new Set([0, 2])]] : [])
  })

  it('lists ids page by page, with the age and the partitions of open transactions', async () => {
    admin.view.currentTransactions = [transaction('b', 'CompleteCommit'), transaction('a', 'Ongoing')]
    const first = { transactional_id: 'a', state: 'Ongoing', open_seconds: 60, partitions: { t: [0, 2] } }
    expect(await getJson('/api/v1/transactions?limit=1')).toMatchObject({
      transactions: [{ ...first, timeout_seconds: 60, producer_id: 7, producer_epoch: 1 }],
      total: 2,
      next_after: 'a',
      hanging: [],
      hanging_total: 0
    })
    expect(await getJson('/api/v1/transactions?after=a')).toMatchObject({
      transactions: [{ transactional_id: 'b', open_seconds: null, partitions: {} }],
      next_after: null
    })
    expect(await getJson('/api/v1/transactions?state=Ongoing')).toMatchObject({ transactions: [first], total: 1 })
    expect((await get('/api/v1/transactions?state=ongoing')).status).toBe(400)
  })

  it('lists hanging transactions', async () => {
    const producer = { producerId: 9, producerEpoch: 0, coordinatorEpoch: 0 }
    const hanging = { topic: 't', partition: 1, ...producer, firstOffset: 5, lastTimestampMs: 0 }
    admin.view.currentHanging = Array.from({ length: 101 }, () => hanging)
    const response = (await getJson('/api/v1/transactions')) as { hanging: object[]; hanging_total: number }
    expect(response.hanging).toHaveLength(100)
    expect(response).toMatchObject({
      hanging: expect.arrayContaining([
        expect.objectContaining({ first_offset: 5, last_write_at: '1970-01-01T00:00:00.000Z' })
      ]),
      hanging_total: 101
    })
    admin.view.currentHanging = [{ ...hanging, lastTimestampMs: 1.8e18 }]
    expect(await getJson('/api/v1/transactions')).toMatchObject({ hanging: [{ first_offset: 5, last_write_at: null }] })
  })
})

describe('GET /metrics', () => {
  it('has the exact content type and the values of this moment', async () => {
    admin.metrics.cells.messagesProduced.add(3)
    const response = await get('/metrics')
    expect(response.headers.get('content-type')).toBe('text/plain; version=0.0.4; charset=utf-8')
    const text = await response.text()
    expect(text).toContain('\nstreambus_messages_produced_total 3\n')
    expect(text).toContain('\nstreambus_broker_status 2\n')
    expect(text).toContain('\nstreambus_broker_uptime_seconds 60\n')
  })

  it('gives OpenMetrics to a scraper that prefers it, and text with whole names to all others, in any order', async () => {
    admin.metrics.cells.messagesProduced.add(1)
    const prefers = { headers: { Accept: 'application/openmetrics-text;version=1.0.0,text/plain;version=0.0.4;q=0.5' } }
    for (const options of [prefers, {}, prefers, {}]) {
      const response = await get('/metrics', options)
      const isOpen = options === prefers
      expect(response.headers.get('content-type')).toBe(
        isOpen
          ? 'application/openmetrics-text; version=1.0.0; charset=utf-8'
          : 'text/plain; version=0.0.4; charset=utf-8'
      )
      const text = await response.text()
      expect(text).toMatch(/^streambus_messages_produced_total \d+$/m)
      expect(text.endsWith('# EOF\n')).toBe(isOpen)
    }
  })

  it('is compressed if the client accepts gzip, and sets Vary', async () => {
    const plain = await get('/metrics', { headers: { 'Accept-Encoding': 'identity' } })
    const small = await get('/metrics', { headers: { 'Accept-Encoding': 'gzip' } })
    for (const { headers } of [plain, small]) expect(headers.get('vary')).toBe('Accept, Accept-Encoding')
    expect([plain.headers.get('content-encoding'), small.headers.get('content-encoding')]).toEqual([null, 'gzip'])
    const bytes = ({ headers }: Response): number => Number(headers.get('content-length'))
    expect(bytes(small)).toBeLessThan(bytes(plain) / 4)
    // `fetch` has decompressed the body.
    const names = (text: string) => text.split('\n').map(line => line.replace(/ \S+$/, ''))
    const text = await small.text()
    expect(text.endsWith('\n')).toBe(true)
    expect(names(text).slice(0, 500)).toEqual(names(await plain.text()).slice(0, 500))
  })

  it('counts the requests of this port by route, not by path', async () => {
    await get('/api/v1/topics/anything')
    await get('/nowhere/at/all')
    const text = await (await get('/metrics')).text()
    expect(text).toMatch(
      /streambus_http_requests_total\{method="GET",route="\/api\/v1\/topics\/:name",status="404"\} \d/
    )
    expect(text).toMatch(/streambus_http_requests_total\{method="other",route="unmatched",status="404"\} \d/)
    expect(text).not.toContain('anything')
  })
})

describe('log level', () => {
  it('is shown and changed', async () => {
    const known = { known_loggers: ['broker'], levels: ['debug', 'info', 'warn', 'error', 'fatal'] }
    expect(await getJson('/api/v1/log-level')).toEqual({ level: 'info', loggers: {}, ...known })
    expect(await (await put('/api/v1/log-level', { level: 'warn' })).json()).toMatchObject({ level: 'warn' })
    await put('/api/v1/log-level', { logger: 'admin.http', level: 'debug' })
    expect(await getJson('/api/v1/log-level')).toMatchObject({ level: 'warn', loggers: { 'admin.http': 'debug' } })
    await put('/api/v1/log-level', { logger: 'admin.http', level: null })
    expect(await getJson('/api/v1/log-level')).toMatchObject({ level: 'warn', loggers: {} })
  })

  it.each([
    [{ level: 'loud' }],
    [{ level: null }],
    [{}],
    [[]],
    ['debug'],
    [{ level: 'info', logger: 'Bad Name' }],
    [{ level: 'info', colour: 1 }]
  ])('rejects %j and states the valid input', async body => {
    const response = await put('/api/v1/log-level', body)
    expect(response.status).toBe(400)
    expect(await response.json()).toMatchObject({ error: 'invalid_log_level', message: expect.any(String) })
  })
})

describe('topics and cluster', () => {
  it('pages through topics by name', async () => {
    admin.view.currentTopics = ['a', 'b', 'c'].map(name => topic(name))
    const first = (await getJson('/api/v1/topics?limit=2')) as { next_after: string }
    expect(first).toMatchObject({
      topics: [{ name: 'a', partitions: 1, local_size_bytes: 70 }, { name: 'b' }],
      total: 3,
      next_after: 'b'
    })
    expect(await getJson(`/api/v1/topics?after=${first.next_after}`)).toMatchObject({
      topics: [{ name: 'c' }],
      next_after: null
    })
    expect(await getJson('/api/v1/topics?after=zzz')).toMatchObject({ topics: [], next_after: null })
    expect((await get('/api/v1/topics?limit=0')).status).toBe(400)
  })

  it('describes one topic, including a partition without a local replica', async () => {
    const nonLocal = { index: 1, leader: 2, leaderEpoch: 4, replicas: [2], isr: [2], local: null }
    const { partitions } = topic('orders')
    admin.view.currentTopics = [
      topic('orders', { configs: new Map([['retention.ms', '1000']]), partitions: [...partitions, nonLocal] })
    ]
    expect(await getJson('/api/v1/topics/orders')).toEqual({
      name: 'orders',
      id: 'AAAAAAAAAAAAAAAAAAAAAQ',
      internal: false,
      configs: { 'retention.ms': '1000' },
      partitions: [
        {
          partition: 0,
          leader: 1,
          leader_epoch: 0,
          replicas: [1],
          isr: [1],
          log: { start_offset: 2, high_watermark: 8, end_offset: 9, size_bytes: 70, segments: 1, remote: null },
          local: { start_offset: 2, high_watermark: 8, end_offset: 9, size_bytes: 70, segments: 1, remote: null }
        },
        { partition: 1, leader: 2, leader_epoch: 4, replicas: [2], isr: [2], log: null, local: null }
      ],
      missing_brokers: [2]
    })
    expect((await get('/api/v1/topics/unknown')).status).toBe(404)
  })

  it('describes the cluster', async () => {
    expect(await getJson('/api/v1/cluster')).toMatchObject({
      cluster_id: 'cluster-a',
      controller_id: 1,
      brokers: [{ id: 1, host: '127.0.0.1', port: 9092, fenced: false }],
      this_broker: { id: 1, status: 'running', log_dirs: [{ path: '/data', used_bytes: 100, available_bytes: 600 }] }
    })
  })
})

describe('GET /', () => {
  it('lists every route', async () => {
    const { endpoints } = (await getJson('/')) as { endpoints: { path: string }[] }
    const paths = endpoints.map(({ path }) => path)
    for (const path of ['/metrics', '/health', '/health/live', '/health/ready', '/ready', '/api/v1/cluster']) {
      expect(paths).toContain(path)
    }
  })
})

describe('groups', () => {
  it('pages through groups by id, with their lag', async () => {
    admin.view.groupLags = ['b', 'a', 'c'].map(groupLag)
    expect(await getJson('/api/v1/groups?limit=2')).toMatchObject({
      groups: [{ group: 'a', lag: 3, lag_seconds: 4.5, status: 'OK', trend: { direction: 'growing' } }, { group: 'b' }],
      total: 3,
      next_after: 'b'
    })
    expect(await getJson('/api/v1/groups?after=b')).toMatchObject({ groups: [{ group: 'c' }], next_after: null })
    expect((await get('/api/v1/groups?limit=1001')).status).toBe(400)
  })

  it('shows members, offsets and the timeline; infinity becomes null', async () => {
    admin.view.groupLags = [groupLag('g')]
    expect(await getJson('/api/v1/groups/g')).toMatchObject({
      group: 'g',
      generation: 3,
      members: [{ member_id: 'm', assignment: { t: [1] }, assignment_bytes: 19 }],
      offsets: [
        { topic: 't', partition: 0, lag: 3, retention_headroom_seconds: 60, committed_at: '2023-11-14T22:13:20.000Z' },
        { partition: 1, lag: 0, retention_headroom_seconds: null }
      ],
      timeline: [
        { id: 1_700_000_000_000, kind: 'joined', member_id: 'm' },
        { id: 1_700_000_000_500, kind: 'rebalance-ended', reason: 'member_joined', duration_ms: 500 }
      ]
    })
    expect(await getJson('/api/v1/groups/g?after=1700000000000')).toMatchObject({
      timeline: [{ id: 1_700_000_000_500 }]
    })
    expect((await get('/api/v1/groups/g?after=x')).status).toBe(400)
    expect((await get('/api/v1/groups/unknown')).status).toBe(404)
  })
})
