// Tests the audit log of a broker that runs with its least verbose log level.
import fs from 'node:fs'
import path from 'node:path'
import { startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../fake-io.ts'

const TOKEN = 'admin-token-0123456789'
const directory = tempDir('audit')
const file = path.join(directory.path, 'audit.log')
const client = ['-X', 'security.protocol=SASL_PLAINTEXT', '-X', 'sasl.mechanism=PLAIN']
let broker: TestBroker

const as = (user: string, password: string): string[] => [
  ...client,
  '-X',
  `sasl.username=${user}`,
  '-X',
  `sasl.password=${password}`
]

beforeAll(async () => {
  broker = await startBroker({
    config: {
      'audit.log.path': file,
      'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.plaintext.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_root="root-secret"',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:root',
      'admin.users': 'ann:read,bob:operate,eve:admin',
      'admin.tokens': TOKEN
    }
  })
  for (const name of ['ann', 'bob', 'eve']) {
    const stdin = Buffer.from(`secret of ${name}\n`)
    const added = await run(['-b', broker.bootstrap, ...as('root', 'root-secret'), 'user', 'add', name], { stdin })
    expect(added).toMatchObject({ exitCode: 0 })
  }
}, 300_000)

afterAll(async () => {
  await broker?.stop()
  directory.remove()
})

const basic = (name: string, password = `secret of ${name}`): string =>
  `Basic ${Buffer.from(`${name}:${password}`).toString('base64')}`

async function send(target: string, authorization: string, init: RequestInit = {}): Promise<number> {
  const headers = { 'content-type': 'application/json', authorization }
  const response = await fetch(`${broker.adminUrl}${target}`, { ...init, headers })
  await response.arrayBuffer()
  return response.status
}

const events = (): Record<string, unknown>[] =>
  fs
    .readFileSync(file, 'utf8')
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as Record<string, unknown>)

test('records the principal, action and address at any log level', async () => {
  const put = (body: string): RequestInit => ({ method: 'PUT', body })
  expect(await send('/api/v1/log-level', basic('bob'), put('{"level":"fatal"}'))).toBe(200)
  const schema = { method: 'POST', body: '{"schema":"\\"string\\""}' }
  expect(await send('/subjects/s/versions', basic('bob'), schema)).toBe(200)
  expect(await send('/subjects/s', basic('bob'), schema)).toBe(200)
  expect(await send('/api/v1/diagnostics/heap', `Bearer ${TOKEN}`)).toBe(200)
  expect(await send('/api/v1/diagnostics/heap', basic('ann'))).toBe(403)
  expect(await send('/api/v1/topics', basic('ann'))).toBe(200)
  for (let i = 0; i < 3; i++) expect(await send('/api/v1/topics', basic('ann', 'wrong'))).toBe(401)
  for (const user of ['eve', 'nobody']) {
    expect(await run(['-b', broker.bootstrap, ...as(user, 'wrong'), 'topic', 'list'])).not.toMatchObject({
      exitCode: 0
    })
  }
  const who = ({ event, client_host: host }: Record<string, unknown>): boolean =>
    event !== 'change' && event !== 'log_opened' && host === '127.0.0.1'
  const clientEvents = events().filter(who)
  expect(clientEvents).toMatchObject([
    { event: 'admin_action', outcome: 'done', user: 'bob', method: 'PUT', path: '/api/v1/log-level', level: 'fatal' },
    { event: 'admin_action', outcome: 'done', user: 'bob', method: 'POST', path: '/subjects/s/versions' },
    { event: 'admin_action', token: 'admin.tokens 1', method: 'GET', path: '/api/v1/diagnostics/heap' },
    { event: 'admin_refused', outcome: 'denied', user: 'ann', path: '/api/v1/diagnostics/heap', status: 403 },
    { event: 'admin_refused', user: 'ann', method: 'GET', path: '/api/v1/topics', status: 401 },
    { event: 'authentication_failed', user: 'eve', reason: 'the password is wrong' },
    { event: 'authentication_failed', user: 'nobody', reason: 'the user does not exist' }
  ])
  expect(events().filter(({ event }) => event === 'change')[0]).toMatchObject({
    principal: 'User:root',
    changes: [expect.stringMatching(/^user ann: added/)]
  })
  const text = fs.readFileSync(file, 'utf8')
  expect(text).not.toMatch(/secret of|root-secret|admin-token/)
  expect(await run(['verify-audit', file])).toMatchObject({ exitCode: 0 })
}, 300_000)
