// Walks the route tables of the admin API, the console and the schema registry, so that it covers a new route.
import http from 'node:http'
import { gzipSync } from 'node:zlib'
import { ROUTE_INPUTS } from '@streambus/console'
import { registryRoutes } from '@streambus/schema-registry'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { OPERATIONS } from '../../src/http/openapi/operations.ts'
import { TOKEN } from './running-server.ts'

interface Case {
  readonly method: string
  readonly path: string
  readonly parameters: readonly string[]
  readonly hasBody: boolean
  readonly toleratesParameters?: boolean
}

/** Probes, scrapes and pages. */
const UNCHECKED = /^\/($|health|ready$|metrics$|openapi|runbooks|api\/v1\/monitoring\/health$)/
const REPEATABLE_PATH = '/metrics/detailed'
const SCHEMA = '"string"'

const ADMIN_CASES = Object.entries(OPERATIONS).map(([route, { query = {}, body }]): Case => {
  const [method = '', path = ''] = route.split(' ')
  return { method, path, parameters: Object.keys(query), hasBody: body !== undefined }
})
const CONSOLE_CASES = Object.entries(ROUTE_INPUTS).map(([route, { query = {}, body }]): Case => {
  const [method = '', name = ''] = route.split(' ')
  return { method, path: `/console/api/${name}`, parameters: Object.keys(query), hasBody: body !== undefined }
})
const REGISTRY_CASES = registryRoutes({} as never)
  // On the admin port, `/` belongs to the admin API.
  .filter(({ path }) => path !== '/')
  .map(({ method, path, isLookup, parameters, body }): Case => {
    const isRead = method === 'GET' || isLookup === true
    const names = parameters ?? (isRead ? ['deleted'] : [])
    return { method, path, parameters: names, hasBody: body !== undefined, toleratesParameters: isRead }
  })

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true, topics: ['t'], config: { 'admin.tokens': TOKEN } })
})
afterAll(() => broker?.stop())

/** Unlike fetch, sends a body with any method. */
async function send(method: string, target: string, body: string | Buffer = '', moreHeaders: object = {}) {
  const headers = {
    Authorization: `Bearer ${TOKEN}`,
    'Content-Type': 'application/json',
    'Transfer-Encoding': 'chunked',
    ...moreHeaders
  }
  const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
    http.request(`${broker.adminUrl}${target}`, { method, headers }, resolve).on('error', reject).end(body)
  })
  return { status: response.statusCode, text: Buffer.concat(await response.toArray()).toString() }
}

const rejected = (text: string | RegExp) => ({ status: 400, text: expect.stringMatching(text) })
const targetOf = (path: string): string => path.replace(':alert', 'BrokerDown').replaceAll(/:\w+/g, '1')

test.for([...ADMIN_CASES.filter(({ path }) => !UNCHECKED.test(path)), ...CONSOLE_CASES, ...REGISTRY_CASES])(
  '$method $path rejects what it would not use',
  async ({ method, path, parameters, hasBody, toleratesParameters }) => {
    const target = targetOf(path)
    if (!toleratesParameters)
      expect(await send(method, `${target}?extra=1`, '{}')).toEqual(rejected('unknown parameter extra'))
    for (const name of path === REPEATABLE_PATH ? [] : parameters)
      expect(await send(method, `${target}?${name}=&${name}=2`, '{}')).toEqual(rejected(`${name} is repeated`))
    expect(await send(method, target, '{"extra":1}')).toEqual(rejected(hasBody ? 'unknown field extra' : 'no body'))
    expect(await send(method, target, 'extra=1')).toEqual(rejected(hasBody ? 'not valid JSON' : 'no body'))
    expect(await send(method, target, gzipSync('{}'), { 'Content-Encoding': 'gzip' })).toMatchObject({ status: 415 })
  }
)

test.for([...ADMIN_CASES.map(({ path }) => path).filter(path => UNCHECKED.test(path)), '/console/main.js'])(
  '%s tolerates what probes, scrapers and browsers add',
  async path => expect(await send('GET', `${targetOf(path)}?v=1&v=2&format=x`, 'ping')).toMatchObject({ status: 200 })
)

test.for([
  ['GET', '/api/v1/topics?_=1700000000&limit=5&limit=5', '', 200, ''],
  ['GET', '/api/v1/topics', '{"limit":1}', 400, "unexpected_body.*no body; the URL's query takes limit, after"],
  ['GET', '/api/v1/topics?limt=1', '', 400, 'invalid_parameter'],
  ['GET', '/api/v1/topics/t/fates?offset=0&keys=a', '', 400, 'invalid_selection'],
  ['GET', '/metrics/detailed?topics=a', '', 400, 'unknown_parameter.*families'],
  ['GET', '/health?verbose=no', '', 200, '^(?!.*uptime)'],
  ['PUT', '/api/v1/log-level?logger=groups', '{"level":"debug"}', 400, 'the JSON body takes level, logger'],
  ['GET', '/console/api/topics?sort=bytes', '', 400, 'sort must be one of name'],
  ['GET', '/console/api/records?topic=t&from=after:5', '', 400, 'position must be'],
  ['GET', '/console/api/records?topic=t&from=cursor:0=x', '', 400, 'offsets must be'],
  ['POST', '/console/api/redrive?topic=t&to=u&dry=false', '', 400, 'dry must be one of 0, 1'],
  ['POST', '/console/api/redrive?topic=t', '{"to":"u"}', 400, 'unknown field to.*query takes topic'],
  ['POST', '/console/api/records', '{"topic":"t","headers":[{"key":"a"}]}', 400, 'unknown field headers.0..key'],
  ['POST', '/console/api/plan-moves', '{"id":"g","target":{"kind":"oldest","value":5}}', 400, 'not a valid'],
  ['POST', '/console/api/abort', '{"kind":"known","id":"a","producerId":1,"producerEpoch":0,"topic":"t"}', 400, '']
] as const)('%s %s %s', async ([method, target, body, status, pattern]) => {
  expect(await send(method, target, body)).toEqual({ status, text: expect.stringMatching(new RegExp(pattern, 's')) })
})

describe('the schema registry', () => {
  const sendJson = (method: string, target: string, body?: object) => send(method, target, JSON.stringify(body))
  beforeAll(() => sendJson('POST', '/subjects/s/versions', { schema: SCHEMA }))

  test.for<[string, string, object?]>([
    ['GET', '/subjects?deleted=False&deleted_only=False&offset=0&limit=-1&subject=s'],
    ['GET', '/schemas/ids/1?fetchMaxId=false&findTags=a&findTags=b&reference_format=qualified'],
    ['GET', '/schemas?aliases=false&ruleType='],
    ['POST', '/subjects/s/versions?normalize=undefined&force=false&future=false&deleted=true', { schema: SCHEMA }],
    ['POST', '/subjects/s?future=1', { schema: SCHEMA, references: null, future: null }],
    ['PUT', '/config/s?normalize=true', { compatibility: 'NONE', validateFields: false }]
  ])("accepts what Confluent's clients send: %s %s", async ([method, target, body]) => {
    expect(await sendJson(method, target, body)).toMatchObject({ status: 200 })
  })

  test('accepts its own responses as requests', async () => {
    const { text } = await send('GET', '/subjects/s/versions/1')
    expect(await send('POST', '/subjects/s', text)).toEqual({ status: 200, text })
    await sendJson('PUT', '/config/s', { compatibilityLevel: 'FULL' })
    expect((await send('GET', '/config/s')).text).toContain('"FULL"')
    await sendJson('PUT', '/config/s', { compatibilityLevel: 'FULL', compatibility: 'FORWARD' })
    expect((await send('GET', '/config/s')).text).toContain('"FORWARD"')
  })

  test.for<[string, string, string, object?]>([
    ['DELETE', '/subjects/s?version=2', 'unknown parameter version'],
    ['DELETE', '/subjects/s?permanent=1', 'true or false'],
    ['DELETE', '/config?subject=s', 'unknown parameter subject'],
    ['GET', '/subjects?limit=all', 'an integer'],
    ['GET', '/schemas?ruleType=ENCRYPT', 'not supported'],
    ['GET', '/subjects/s/metadata?value=a', 'one value for each key'],
    ['PUT', '/config/s', 'normalize must be a boolean', { normalize: 'true' }],
    ['POST', '/subjects/s/versions', 'unknown field metadata.owner', { schema: SCHEMA, metadata: { owner: 'a' } }],
    ['POST', '/subjects/s/versions', 'version must be an integer', { schema: SCHEMA, references: [{ version: '1' }] }]
  ])('rejects %s %s: %s', async ([method, target, message, body]) => {
    expect(await sendJson(method, target, body)).toEqual(rejected(message))
    expect((await send('GET', '/subjects/s/versions')).text).toBe('[1]')
  })
})
