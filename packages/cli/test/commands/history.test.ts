// Tests `streambus history` and its route on a broker with ACLs, at the least verbose log level.
import fs from 'node:fs'
import path from 'node:path'
import { startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { run } from '../fake-io.ts'

const directory = tempDir('history')
const auditFile = path.join(directory.path, 'audit.log')
let broker: TestBroker

const passwordOf = (user: string): string => `secret-of-${user}`

async function cli(user: string, command: string, stdin = ''): Promise<string> {
  const login = {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': 'PLAIN',
    'sasl.username': user,
    'sasl.password': passwordOf(user)
  }
  const options = Object.entries(login).flatMap(([name, value]) => ['-X', `${name}=${value}`])
  const args = ['-b', broker.bootstrap, '--admin', broker.adminUrl, ...options, ...command.split(' ')]
  const { exitCode, stdout, stderr } = await run(args, { stdin: Buffer.from(stdin) })
  return `${exitCode === 0 ? '' : `exit ${exitCode}: `}${stdout.toString()}${stderr}`
}

async function change(command: string, stdin = ''): Promise<void> {
  expect(await cli('root', command, stdin)).not.toMatch(/^exit/)
}

/** The lines of the history, without times and indentation. */
async function history(args: string, user = 'root'): Promise<string[]> {
  const lines = (await cli(user, `history ${args}`)).trim().split('\n')
  return lines.map(line => line.replace(/^\S+Z +\S+/, '').trim())
}

async function send(target: string, method = 'GET', body?: object): Promise<Record<string, unknown>> {
  const headers = { 'content-type': 'application/json', authorization: `Basic ${btoa(`root:${passwordOf('root')}`)}` }
  const response = await fetch(`${broker.adminUrl}${target}`, {
    method,
    headers,
    ...(body && { body: JSON.stringify(body) })
  })
  return (await response.json()) as Record<string, unknown>
}

const BY_CLI = 'by streambus-cli (user root, from 127.0.0.1)'

beforeAll(async () => {
  broker = await startBroker({
    config: {
      'audit.log.path': auditFile,
      'listener.security.protocol.map': 'PLAINTEXT:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.plaintext.plain.sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required user_root="${passwordOf('root')}"`,
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:root',
      'admin.users': 'root:admin,ann:read',
      'admin.acl.required': true
    }
  })
  for (const name of ['root', 'ann']) await change(`user add ${name}`, `${passwordOf(name)}\n`)
  await send('/api/v1/log-level', 'PUT', { level: 'fatal' })
}, 300_000)

afterAll(async () => {
  await broker?.stop()
  directory.remove()
})

test('shows the old value, the new value and the client of each applied change, and follows the ACLs', async () => {
  await change('topic create orders --partitions 1')
  await change('topic create salaries')
  for (const setting of ['retention.ms=1000000', 'retention.ms=1000000'])
    await change(`config set topic orders ${setting}`)
  expect(await cli('ann', 'config set topic orders retention.ms=1')).toMatch(/^exit/)
  await change('topic alter orders --partitions 2')
  expect(await history('topic orders')).toEqual([
    'topic orders: created with 1 partition',
    BY_CLI,
    'topic orders: configuration changed',
    'retention.ms: 604800000 → 1000000',
    BY_CLI,
    'topic orders: partitions added',
    'partitions: 1 → 2',
    BY_CLI
  ])

  expect(await history('--kind change', 'ann')).toEqual(['no events match'])
  await change('acl add ann describe --topic orders')
  expect(await history('--kind change', 'ann')).toEqual([
    'topic orders: created with 1 partition',
    'topic orders: configuration changed',
    'The ACLs hide some details.',
    'topic orders: partitions added',
    'partitions: 1 → 2'
  ])
  expect(await history('topic orders --limit 1')).toEqual([
    'user ann: ACLs added',
    'User:ann may describe topic orders',
    BY_CLI,
    'showing the newest 1 of 4 events; use --limit for more'
  ])
})

test('hides passwords and secret settings, and shows the old quota', async () => {
  for (const rate of [1000000, 2000000]) await change(`quota set --user ann --produce ${rate}`)
  await change('config set broker 0 listener.name.plaintext.ssl.key.password=secret-of-key')
  const text = (await history('--limit 1000')).join('\n')
  expect(text).toContain('producer_byte_rate: 1000000 → 2000000')
  expect(text).toContain('user ann: added, with a password')
  expect(text).toMatch(/ssl\.key\.password: .*\(hidden\)/)
  expect(text).not.toContain('secret-of')
})

test("an offset reset is in the history, the group's timeline and the audit log", async () => {
  await change('topic create bills --partitions 1')
  await change('produce bills', 'a\nb\nc\nd\ne\n')
  await change('consume bills --group billing --count 2')
  await change('group reset-offsets billing --topic bills --to-offset 4 --execute')
  await send('/console/api/move-offsets', 'POST', {
    id: 'billing',
    moves: [{ topic: 'bills', partition: 0, from: 4, to: 1 }]
  })
  expect(await history('group billing --kind offset-reset')).toEqual([
    'group billing: offsets reset',
    'bills-0: 2 → 4',
    BY_CLI,
    'group billing: offsets reset',
    'bills-0: 4 → 1',
    'by streambus-console (user root, from 127.0.0.1)'
  ])
  expect(await history('group billing --kind rebalance')).toContain('group billing rebalanced')
  const { timeline } = (await send('/api/v1/groups/billing')) as { timeline: object[] }
  expect(timeline.slice(-2)).toMatchObject([
    { kind: 'offset-reset', client_id: 'streambus-cli', details: [{ old_value: '2', new_value: '4' }] },
    { kind: 'offset-reset', client_id: 'streambus-console' }
  ])
  expect(fs.readFileSync(auditFile, 'utf8')).toMatch(/"api":"OffsetCommit".*offset of bills-0 reset from 2 to 4/)
  await change('group delete billing --yes')
  expect(await history('group billing --kind change')).toEqual([
    'group billing: deleted',
    'bills-0: 1 → (removed)',
    BY_CLI
  ])
})

test('records the changes through the admin port, but not a repeated registration', async () => {
  for (let count = 0; count < 2; count++) await send('/subjects/s%2F1/versions', 'POST', { schema: '"string"' })
  await send('/config/s%2F1', 'PUT', { compatibility: 'FULL' })
  await send('/subjects/s%2F1', 'DELETE')
  const lines = await history('schema s/1')
  expect(lines.filter(line => !/^(schema|by) /.test(line))).toEqual([
    'version 1: registered',
    'compatibilityLevel: BACKWARD → FULL',
    'version 1: registered → soft-deleted'
  ])
  expect((await history('broker 0')).join('\n')).toMatch(/started\nversion: .*→ fatal\nby admin API \(user root/s)
})

test('pages through all events, and selects by time', async () => {
  const { events } = (await send('/api/v1/history?kind=change')) as { events: { id: string; time: string }[] }
  const paged: unknown[] = []
  for (let cursor: unknown = ''; typeof cursor === 'string';) {
    const page = await send(`/api/v1/history?kind=change&limit=2${cursor && `&after=${cursor}`}`)
    paged.push(...(page['events'] as unknown[]))
    cursor = page['next_after']
  }
  expect(paged).toEqual(events)
  const { time } = events[1] as { time: string }
  const selected = await send(`/api/v1/history?kind=change&from=${time}&to=${Date.parse(time)}`)
  expect(selected['events']).toEqual(events.filter(event => event.time === time))
  expect(await history('--since 2d --until 1d')).toEqual([
    expect.stringMatching(/--since means \S+Z \(2d ago\)$/),
    expect.stringMatching(/--until means \S+Z \(1d ago\)$/),
    'no events match',
    expect.stringMatching(/^the history starts at /)
  ])
})

test.each([
  ['from=yesterday', 'invalid_time'],
  ['from=2026-02-30T00:00Z', 'invalid_time'],
  ['to=1790000000', 'invalid_time'],
  ['subject=orders', 'invalid_subject'],
  ['kind=change,changes', 'invalid_kind'],
  ['topic=orders', 'invalid_parameter'],
  ['after=1', 'invalid_after']
])('the route rejects %s', async (query, error) => {
  expect(await send(`/api/v1/history?${query}`)).toMatchObject({ error })
})

test.each(['orders', 'topic', 'cluster x', '--kind changes', '--since 1h --until 2h'])(
  'history %s is a usage error',
  async args => {
    expect(await cli('root', `history ${args}`)).toMatch(/^exit 2: /)
  }
)
