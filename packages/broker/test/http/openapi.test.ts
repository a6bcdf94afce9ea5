import { once } from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import type { AddressInfo } from 'node:net'
import { pathToFileURL } from 'node:url'
import { Queue } from '@streambus/client/queue'
import {
  beginTransaction,
  startBroker,
  startCluster,
  type TestBroker,
  type TestCluster,
  tempDir
} from '@streambus/testkit'
import { Kafka, logLevel } from 'kafkajs'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { mustRun } from '../../../../tools/drill/run-cli.ts'
import { FastForwardClock } from '../../../../tools/fast-forward-clock.ts'
import { OPERATIONS } from '../../src/http/openapi/operations.ts'
import { directory } from '../observability/fake-broker-view.ts'
import { type CheckedResponse, errorCodesOf, OpenApiChecker } from './openapi-checker.ts'
import { startServer, TOKEN } from './running-server.ts'

const MANUAL = fs.readFileSync(new URL('../../../../docs/API.md', import.meta.url), 'utf8')
const WITH_TOKEN = { Authorization: `Bearer ${TOKEN}`, 'Content-Type': 'application/json' }

/** A valid request for each route that needs more than its path pattern. */
const REQUESTS: Readonly<Record<string, Call>> = {
  'GET /metrics/detailed': { query: 'family=streambus_*' },
  'GET /api/v1/topics/:name': { name: 'orders' },
  'GET /api/v1/topics/:name/fates': { name: 'orders', query: 'partition=0&offset=0' },
  'GET /api/v1/groups/:id': { name: 'billing' },
  'GET /api/v1/queues/:id': { name: 'emails' },
  'GET /api/v1/mirrors': { query: 'blockers=true' },
  'GET /runbooks/:alert': { name: 'BrokerDown' },
  'GET /api/v1/diagnostics/event-loop': { query: 'seconds=1' },
  'GET /api/v1/diagnostics/cpu-profile': { query: 'seconds=1' },
  'PUT /api/v1/log-level': { body: { logger: 'groups', level: 'warn' } },
  'PUT /api/v1/notifications/test': { body: {} },
  'PUT /api/v1/notifications/silence': { body: { subject: 'group:billing', duration_ms: 3_600_000 } }
}

interface Call {
  /** The value of the path parameter. */
  readonly name?: string
  readonly query?: string
  readonly body?: unknown
  readonly headers?: Record<string, string>
}

let broker: TestBroker
let checker: OpenApiChecker

beforeAll(async () => {
  broker = await startBroker({ memory: true, topics: { payments: { partitions: 1 } } })
  checker = new OpenApiChecker(await (await fetch(`${broker.adminUrl}/openapi.json`)).text())
})
afterAll(() => broker.stop())

/** Sends a request, and fails unless the document describes the response. */
async function call(url: string, route: string, changes: Call = {}): Promise<CheckedResponse> {
  const { name = '', query = '', body, headers = WITH_TOKEN } = { ...REQUESTS[route], ...changes }
  const [method = '', path = ''] = route.split(' ')
  const init = { method, headers, body: body === undefined ? null : JSON.stringify(body) }
  const response = await checker.check(route, await fetch(`${url}${path.replace(/:\w+/, name)}?${query}`, init))
  expect(response.problems, route).toEqual([])
  return response
}

/** Calls every route, and returns the routes that did not respond with 200, by status. */
async function callAll(
  url: string,
  changes: Call = {},
  routes = [...checker.operations.keys()]
): Promise<Record<number, string[]>> {
  const failures: Record<number, string[]> = {}
  for (const route of routes) {
    const { status } = await call(url, route, changes)
    if (status !== 200) (failures[status] ??= []).push(route)
  }
  return failures
}

describe('the document', () => {
  test('describes every route and nothing else', async () => {
    const { endpoints } = (await call(broker.adminUrl, 'GET /')).body as { endpoints: Record<string, string>[] }
    const routes = endpoints.map(({ method, path }) => `${method} ${path}`).sort()
    expect([...checker.operations.keys()].sort()).toEqual(routes)
    expect(Object.keys(OPERATIONS).sort()).toEqual(routes)
    expect(new Set(Object.values(OPERATIONS).map(({ id }) => id)).size).toBe(routes.length)
  })

  test('imports no value from the modules that a broker loads at startup', () => {
    const folder = new URL('../../src/http/openapi/', import.meta.url)
    const source = fs
      .readdirSync(folder)
      .map(file => fs.readFileSync(new URL(file, folder), 'utf8'))
      .join('')
    const modules = Array.from(source.matchAll(/^import (?!type )[^']+'([^']+)'/gm), ([, name = '']) => name)
    expect(new Set(modules.filter(name => !name.startsWith('./')))).toEqual(new Set(['@streambus/base/json-schema']))
  })

  test('has valid schemas, and uses each of them', () => {
    const text = JSON.stringify(checker.document)
    const usedNames = new Set(Array.from(text.matchAll(/#\/components\/schemas\/(\w+)/g), ([, name]) => name))
    expect(usedNames).toEqual(new Set(Object.keys(checker.document.components.schemas)))
    for (const name of usedNames) checker.compile({ $ref: `#/components/schemas/${name}` })
    for (const { parameters } of checker.operations.values())
      for (const { schema } of parameters) checker.compile(schema)
  })

  test('has the error codes of docs/API.md, which another test compares with the source', () => {
    const inManual = Array.from(MANUAL.matchAll(/^\| (\d{3}) \| (.+?) \|/gm)).flatMap(([, status, description = '']) =>
      errorCodesOf({ description }).map(code => `${status} ${code}`)
    )
    const inDocument = [...checker.operations.values()]
      .flatMap(({ responses }) => Object.entries(responses))
      .flatMap(([status, response]) => errorCodesOf(response).map(code => `${status} ${code}`))
    // The manual has no code for malformed HTTP, and a wrong method belongs to no operation.
    const others = ['400 bad_request', '408 bad_request', '431 bad_request']
    expect(new Set([...inDocument, '405 method_not_allowed'])).toEqual(new Set([...inManual, ...others]))
  })

  test('describes the examples of docs/API.md', () => {
    const examples = MANUAL.split(/^##+ /m).flatMap(section => {
      const [route = ''] = section.split('\n', 1)
      const blocks = route.startsWith('GET') ? [...section.matchAll(/```json\n(.*?)```/gs)] : []
      return blocks.map(([, text = '']) => ({ route, body: JSON.parse(text) as Record<string, object[]> }))
    })
    expect(examples.length).toBeGreaterThan(15)
    for (const { route, body } of examples) {
      // The example of one group or queue omits the fields that the example of the list shows.
      const [, list, key = ''] = /^(.*\/(groups|queues))\/:id$/.exec(route) ?? []
      const listed = examples.find(each => each.route === list)?.body[key]?.[0]
      expect(checker.responseProblems(route, 200, { ...listed, ...body }), route).toEqual([])
    }
  })

  test.each([
    ['PUT /api/v1/log-level', { level: 'info' }, true],
    ['PUT /api/v1/log-level', { logger: 'groups', level: null }, true],
    ['PUT /api/v1/log-level', { level: 'loud' }, false],
    ['PUT /api/v1/log-level', { logger: 'Groups', level: 'info' }, false],
    ['PUT /api/v1/notifications/silence', { subject: 'cluster', cause: 'broker-down', duration_ms: 1 }, true],
    ['PUT /api/v1/notifications/silence', { subject: 'broker:1', cause: null, duration_ms: 1 }, true],
    ['PUT /api/v1/notifications/silence', { subject: 'user:ann', duration_ms: 1 }, false],
    ['PUT /api/v1/notifications/silence', { subject: 'cluster', duration_ms: 1e10 }, false]
  ])('agrees with the broker on %s %j', async (route, body, isValid) => {
    const { status } = await call(broker.adminUrl, route, { body })
    expect([status, checker.requestProblems(route, body).length === 0]).toEqual([isValid ? 200 : 400, isValid])
  })
})

describe('the responses of a cluster in use', () => {
  const cleanups: (() => unknown)[] = []
  const clock = new FastForwardClock()
  let cluster: TestCluster
  let url: string

  const bodyOf = async (route: string, changes?: Call) => (await call(url, route, changes)).body
  const waitFor = (route: string, fields: object) => expect.poll(() => bodyOf(route)).toMatchObject(fields)
  const some = (fields: object = {}): unknown => expect.arrayContaining([expect.objectContaining(fields)])

  beforeAll(async () => {
    const store = tempDir('openapi')
    const webhook = http.createServer((_, response) => response.end()).listen(0, '127.0.0.1')
    cleanups.push(store.remove, () => webhook.close())
    await once(webhook, 'listening')
    const config = {
      'admin.tokens': TOKEN,
      // A snapshot of the test's own heap would take too long.
      'admin.heap.snapshot.max.bytes': 1,
      'notify.urls': `slack+http://127.0.0.1:${(webhook.address() as AddressInfo).port}/`,
      'remote.storage.url': pathToFileURL(store.path).href
    }
    cluster = await startCluster(3, { memory: true, clock, config })
    cleanups.push(cluster.stop)
    url = cluster.brokers[0]?.adminUrl ?? ''
    const bootstrap = cluster.brokers[0]?.bootstrap ?? ''
    const streambus = (line: string, stdin?: string[]) => mustRun(bootstrap, line.split(' '), stdin)
    await streambus('topic create orders --partitions 3 --replication-factor 1 --config remote.storage.enable=true')
    await streambus('topic create refunds')
    await streambus('topic create returns')
    await streambus('produce orders', ['1\n', '2\n'])
    for (const topic of ['orders', 'refunds', 'returns'])
      await streambus(`group reset-offsets billing --topic ${topic} --to-earliest --execute`)
    await streambus('group delete-offsets billing refunds --yes')
    await streambus(`mirror create dr --standby --from ${broker.bootstrap} --topics payments`)
    await beginTransaction(bootstrap, { transactionalId: 'billing-1', topic: 'orders', partitions: [0] })
    const consumer = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING }).consumer({ groupId: 'billing' })
    const queue = new Queue('emails', { bootstrap })
    cleanups.push(
      () => consumer.disconnect(),
      () => queue.close()
    )
    await consumer.connect()
    await consumer.subscribe({ topics: ['orders', 'refunds'] })
    await consumer.run({ eachMessage: async () => {} })
    await queue.add({ to: 'ada@example.com' })
    await new Promise(resolve => void queue.work(resolve))
  })
  afterAll(async () => {
    for (const cleanup of cleanups.toReversed()) await cleanup()
  })

  test('match the document on every route', async () => {
    // An empty list or a null would match any schema of its content.
    const timeline = expect.arrayContaining(
      ['offset-reset', 'joined', 'rebalance-ended'].map(kind => expect.objectContaining({ kind }))
    )
    await waitFor('GET /api/v1/groups/:id', {
      members: some(),
      offsets: some(),
      uncommitted: some(),
      unsubscribed_offsets: some(),
      timeline
    })
    await waitFor('GET /api/v1/queues/:id', {
      members: some(),
      partitions: some(),
      jobs: { ready: 0 },
      settings: some()
    })
    await waitFor('GET /api/v1/topics/:name', {
      partitions: some({ log: expect.objectContaining({ remote: expect.anything() }) })
    })
    await waitFor('GET /api/v1/remote-storage', { remote_storage: { brokers: some({ state: 'usable' }) } })
    await waitFor('GET /api/v1/clients', { clients: some({ topics: some() }) })
    await waitFor('GET /api/v1/mirrors', { mirrors: some({ topics: some(), readiness: expect.anything() }) })
    await waitFor('GET /api/v1/transactions', { transactions: some({ state: 'Ongoing' }) })
    await waitFor('GET /api/v1/history', { events: some({ details: some(), clients: some() }) })
    await waitFor('GET /api/v1/diagnosis', { missing_brokers: [] })
    expect(await callAll(url)).toEqual({ 409: ['GET /api/v1/diagnostics/heap-snapshot'] })
    expect(await bodyOf('GET /api/v1/notifications')).toMatchObject({ destinations: some(), silences: some() })
    expect(await bodyOf('GET /health', { query: 'verbose=true' })).toMatchObject({ log_dirs: some() })
    expect(await bodyOf('GET /', { headers: { Accept: 'text/html' } })).toContain('<html')
    expect(await bodyOf('GET /metrics', { headers: { Accept: 'application/openmetrics-text' } })).toContain('# EOF')
  })

  test('match the document if the request is invalid', async () => {
    const failures: Record<number, string[]> = {}
    for (const [route, { parameters }] of checker.operations) {
      // Only the route's own parameters, so that its handler gets the request.
      const pairs = ['limit=0', 'after=x', 'seconds=0']
      const query = pairs.filter(pair => parameters.some(({ name }) => pair.startsWith(`${name}=`))).join('&')
      const { status } = await call(url, route, { name: 'missing', query })
      if (status !== 200) (failures[status] ??= []).push(route)
    }
    expect((await callAll(url, { query: 'unknown=1' }))[400]).toContain('GET /api/v1/cluster')
    expect(Object.keys(failures)).toEqual(['400', '404', '409'])
    const withLimit = [...checker.operations].filter(([, { parameters }]) =>
      parameters.some(({ name }) => ['limit', 'after', 'seconds', 'family'].includes(name))
    )
    expect(failures[400]).toEqual(withLimit.map(([route]) => route))
    const route = 'PUT /api/v1/log-level'
    expect((await call(url, route, { body: undefined })).status).toBe(400)
    expect((await call(url, route, { body: 'x'.repeat(70_000) })).status).toBe(413)
    expect((await call(url, route, { headers: { ...WITH_TOKEN, 'Content-Type': 'text/plain' } })).status).toBe(415)
    expect((await call(url, 'GET /health', { headers: { 'X-Padding': 'x'.repeat(20_000) } })).status).toBe(431)
    expect((await call(url, 'GET /api/v1/groups/:id', { name: '%' })).status).toBe(404)
  })

  test('match the document while a broker is down', async () => {
    await cluster.brokers[2]?.kill()
    const findings = some({ consequences: some(), changed_before: some() })
    await clock.fastForward(waitFor('GET /api/v1/diagnosis', { findings }))
    await waitFor('GET /api/v1/topics', { topics: some({ name: 'orders', size_bytes: null }) })
    await waitFor('GET /api/v1/groups', { groups: some({ lag: null }) })
    expect((await callAll(url))[503]).toContain('GET /health/cluster')
  })
})

describe('the errors of the server', () => {
  const routesWith = (isSelected: (security: readonly object[]) => boolean): string[] =>
    [...checker.operations].filter(([, { security }]) => isSelected(security)).map(([route]) => route)

  test('403 without tokens: the routes that always need credentials', async () => {
    const failures = await callAll(broker.adminUrl)
    expect(failures[403]).toEqual(
      routesWith(security => security.length > 0 && security.every(each => Object.keys(each).length > 0))
    )
  })

  test('401 and 429 with admin.users: the routes that accept credentials', async () => {
    const config = { 'admin.users': 'ann:read', 'admin.metrics.open': false }
    const { adminUrl, stop } = await startBroker({ memory: true, config })
    onTestFinished(stop)
    const guardedRoutes = routesWith(security => security.length > 0)
    expect(await callAll(adminUrl, { headers: {} })).toEqual({ 401: guardedRoutes })
    const failures = await callAll(adminUrl, { headers: { Authorization: `Basic ${btoa('ann:wrong')}` } })
    expect(failures).toEqual({ 401: guardedRoutes.slice(0, 10), 429: guardedRoutes.slice(10) })
  })

  test('503 during startup, and with a failed disk', async () => {
    const { url, view, server } = await startServer()
    onTestFinished(() => server.stop(0))
    // This server has no notifier.
    const routes = [...checker.operations.keys()].filter(route => !route.includes('/notifications'))
    view.currentDirectories = [directory({ error: 'EIO on write' })]
    expect((await callAll(url, {}, routes))[503]).toEqual(
      expect.arrayContaining(['GET /health', 'GET /api/v1/monitoring/health'])
    )
    view.currentStatus = 'starting'
    view.currentRecovery = [{ path: '/data', segments: 2, bytes: 20, checkedSegments: 1, checkedBytes: 10 }]
    expect((await callAll(url, {}, routes))[503]).toEqual(expect.arrayContaining(['GET /ready', 'GET /api/v1/topics']))
  })
})
