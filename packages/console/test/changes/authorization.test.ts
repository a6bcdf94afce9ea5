// Tests the authorization and auditing of changes in the console.
import type { AdminChange } from '@streambus/admin/changes'
import { readWhole } from '@streambus/base'
import { MemoryDisk, startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { AccessPage } from '../../src/access.ts'
import { AdminClient, AUTHORIZER, cli } from './admin-client.ts'

const TOKEN = 'a-token-of-sixteen-letters'
const AUDIT_LOG = '/audit.log'
const create = (topic: string): AdminChange => {
  return { kind: 'create-topic', topic, partitions: 1, replicationFactor: 1, configs: [] }
}
const SCHEMA = { kind: 'register-schema', subject: 's', schemaType: 'AVRO', schema: '"int"', references: [] } as const

test('without tokens or users, only a same-origin page on this host may change anything', async () => {
  const broker = await startBroker({ memory: true })
  const { body: preview } = await new AdminClient(broker).preview(create('orders'))
  for (const [headers, status] of [
    [{ 'X-Forwarded-For': '192.0.2.1' }, 403],
    [{ 'Sec-Fetch-Site': 'cross-site' }, 403],
    [{ 'Content-Type': 'text/plain' }, 415]
  ] as const) {
    expect(await new AdminClient(broker, headers).preview(preview.change)).toMatchObject({ status })
    expect(await new AdminClient(broker, headers).apply(preview)).toMatchObject({ status })
  }
  expect(await new AdminClient(broker).apply(preview)).toMatchObject({ status: 200 })
  await broker.stop()
})

describe('with users, a token and an authorizer', () => {
  const disk = new MemoryDisk()
  let broker: TestBroker

  const as = (user: string, password = `secret of ${user}`): AdminClient =>
    new AdminClient(broker, { Authorization: `Basic ${btoa(`${user}:${password}`)}` })
  const auditText = (): string => Buffer.from(readWhole(disk, AUDIT_LOG)).toString()
  const audit = (): Record<string, unknown>[] =>
    auditText()
      .trim()
      .split('\n')
      .map(line => JSON.parse(line))

  beforeAll(async () => {
    const config = {
      ...AUTHORIZER,
      'super.users': 'User:ANONYMOUS;User:ann;User:eve;User:max',
      'admin.users': 'ann:read,bob:operate,max:operate,eve:admin,new:admin',
      'admin.tokens': TOKEN,
      'audit.log.path': AUDIT_LOG
    }
    broker = await startBroker({ disk, config, topics: ['secret'] })
    for (const user of ['ann', 'bob', 'max', 'eve']) await cli(broker, ['user', 'add', user], `secret of ${user}\n`)
    await cli(broker, ['acl', 'add', 'bob', 'create', '--topic', 'bob-', '--prefix'])
  })

  afterAll(() => broker.stop())

  test('the role read cannot preview or apply, even for a super user', async () => {
    const { body: preview } = await as('eve').preview(create('orders'))
    for (const client of [as('ann'), new AdminClient(broker)]) {
      expect(await client.preview(preview.change)).toMatchObject({ status: 401 })
      expect(await client.apply(preview)).toMatchObject({ status: 401 })
    }
  })

  test('the role operate cannot change users, even for a super user', async () => {
    const { body: preview } = await as('eve').preview({ kind: 'set-password', user: 'eve', isNew: false })
    expect(await as('max').apply(preview, 'another')).toEqual({
      status: 403,
      body: { message: expect.stringContaining('role admin') }
    })
  })

  test('a role does not replace the ALLOW that a Kafka client needs', async () => {
    await as('bob').change(create('bob-orders'))
    for (const change of [
      create('orders'),
      { kind: 'delete-topic', topic: 'secret' },
      { kind: 'delete-topic', topic: 'missing' },
      { kind: 'delete-group', group: 'secret' },
      { kind: 'delete-offsets', group: 'secret', topic: 'secret' },
      { kind: 'alter-topic-configs', topic: 'secret', configs: [] },
      { kind: 'add-partitions', topic: 'secret', partitions: 2 },
      { kind: 'cancel-reassignment', topics: [] },
      { kind: 'set-balancing', isEnabled: false },
      { kind: 'set-throttle', bytesPerSecond: 1 }
    ] satisfies AdminChange[]) {
      expect(await as('bob').preview(change), change.kind).toMatchObject({ status: 403 })
    }
    const { body: preview } = await as('eve').preview({ kind: 'delete-topic', topic: 'secret' })
    expect(await as('bob').apply(preview)).toMatchObject({ status: 403 })
    expect(audit()).toContainEqual(
      expect.objectContaining({ event: 'access', principal: 'User:bob', operation: 'DELETE' })
    )
  })

  test('a token is the principal Token:admin', async () => {
    const client = new AdminClient(broker, { Authorization: `Bearer ${TOKEN}` })
    expect((await client.preview(create('by-token'))).body.message).toContain('Token:admin')
    await cli(broker, ['acl', 'add', 'Token:admin', 'create', '--cluster'])
    await client.change(create('by-token'))
  })

  test('a DENY on a subject overrides the role', async () => {
    await cli(broker, ['acl', 'add', 'bob', 'write', '--subject', 's', '--deny'])
    expect(await as('bob').preview(SCHEMA)).toMatchObject({ status: 403 })
  })

  test('a DENY of DESCRIBE_CONFIGS hides the current values in previews, and the quotas', async () => {
    const resources = ['--cluster', '--topic', 'secret']
    await cli(broker, ['quota', 'set', '--user', 'zed', '--produce', '12345'])
    await cli(broker, ['acl', 'add', 'Token:admin', 'alter-configs', ...resources])
    const headers = { Authorization: `Bearer ${TOKEN}` }
    const quotas = async (): Promise<unknown> =>
      ((await (await fetch(`${broker.adminUrl}/console/api/access`, { headers })).json()) as AccessPage).quotas
    const changes = [
      { kind: 'alter-topic-configs', topic: 'secret', configs: [['retention.ms', '9999999']] },
      { kind: 'set-quotas', entity: { user: 'zed' }, limits: [] },
      { kind: 'set-throttle', bytesPerSecond: 1_000_000 }
    ] satisfies AdminChange[]
    const statuses = (): Promise<number[]> =>
      Promise.all(changes.map(async change => (await new AdminClient(broker, headers).preview(change)).status))
    expect([await statuses(), await quotas()]).toMatchObject([[200, 200, 200], { total: 1 }])
    await cli(broker, ['acl', 'add', 'Token:admin', 'describe-configs', ...resources, '--deny'])
    expect([await statuses(), await quotas()]).toMatchObject([
      [403, 403, 403],
      { rows: [], problem: expect.stringContaining('describe-configs') }
    ])
  })

  test('each change is audited once, with its principal and without the password', async () => {
    const start = audit().length
    await as('eve').change(create('audited'))
    await as('eve').change({ kind: 'set-password', user: 'new', isNew: true }, 'pässword of new')
    await as('eve').change(SCHEMA)
    const change = { event: 'change', outcome: 'done', principal: 'User:eve', client_id: 'streambus-console' }
    expect(
      audit()
        .slice(start)
        .filter(entry => entry['validate_only'] !== true)
    ).toMatchObject([
      { ...change, api: 'CreateTopics', what: ['audited'] },
      { ...change, api: 'AlterUserScramCredentials', what: ['new'] },
      { event: 'console_change', user: 'eve', change: 'register-schema' }
    ])
    expect(auditText()).not.toContain('ssword of new')
    const headers = { Authorization: `Basic ${Buffer.from('new:pässword of new').toString('base64')}` }
    expect((await fetch(`${broker.adminUrl}/console/api/topics`, { headers })).status).toBe(200)
  })
})
