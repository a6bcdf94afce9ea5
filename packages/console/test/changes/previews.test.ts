// What the broker puts into a preview, what it rejects, and that a stale preview is never applied.
import type { AdminChange } from '@streambus/admin/changes'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { AdminClient, AUTHORIZER, cli } from './admin-client.ts'

const TOPIC = { kind: 'create-topic', topic: 'new', partitions: null, replicationFactor: null, configs: [] } as const
const ACL = {
  kind: 'create-acls',
  resourceType: 'TOPIC',
  resourceName: 'orders',
  patternType: 'LITERAL',
  principal: 'ann',
  host: '*',
  permission: 'ALLOW',
  operations: ['READ']
} as const
const SCHEMA = { kind: 'register-schema', subject: 'orders-value', schemaType: 'AVRO', references: [] } as const
const REASSIGN = { kind: 'reassign', topics: ['orders'], replicationFactor: null, brokers: null } as const

const configure = (name: string, value: string, topic = 'orders'): AdminChange => {
  return { kind: 'alter-topic-configs', topic, configs: [[name, value]] }
}

let broker: TestBroker
let admin: AdminClient

beforeAll(async () => {
  const config = { ...AUTHORIZER, 'super.users': 'User:ANONYMOUS', 'allow.everyone.if.no.acl.found': true }
  broker = await startBroker({ memory: true, config, topics: { orders: { partitions: 2, schema: { avro: '"int"' } } } })
  admin = new AdminClient(broker)
})

afterAll(() => broker.stop())

test.each<[AdminChange, string]>([
  [configure('retention.ms', '1000'), 'Data loss: records older'],
  [configure('retention.bytes', '1000000'), 'Data loss: partitions larger'],
  [configure('cleanup.policy', 'COMPACT'), 'Data loss: compaction'],
  [configure('unclean.leader.election.enable', 'true'), 'Reduced durability'],
  [{ ...TOPIC, configs: [['flush.policy', 'os']] }, 'Reduced durability'],
  [{ kind: 'add-partitions', topic: 'orders', partitions: 3 }, 'per-key ordering'],
  [{ kind: 'delete-topic', topic: '_schemas' }, 'internal topic'],
  [ACL, 'first ACL on the resource'],
  [{ kind: 'set-compatibility', subject: 'orders-value', level: 'FORWARD' }, 'backward compatibility']
])('warns of %j', async (change, warning) => {
  expect((await admin.preview(change)).body.warnings).toContainEqual(expect.stringContaining(warning))
})

test('a protected topic has no deletion preview, and removing the protection has a warning', async () => {
  await cli(broker, ['topic', 'create', 'ledger', '-c', 'streambus.deletion.protection=true'])
  const { status, body } = await admin.preview({ kind: 'delete-topic', topic: 'ledger' })
  expect([status, JSON.stringify(body)]).toEqual([422, expect.stringContaining('is protected from deletion')])
  const removal = await admin.preview(configure('streambus.deletion.protection', 'false', 'ledger'))
  expect(removal.body.warnings).toEqual([expect.stringContaining('Deletion protection ends')])
})

test('longer retention has no warning', async () => {
  expect((await admin.preview(configure('retention.ms', '-1'))).body).toMatchObject({
    differences: [{ name: 'retention.ms', before: '604800000 (default)', after: '-1' }],
    warnings: []
  })
})

test.each<[unknown, number, string]>([
  [{ ...TOPIC, topic: 'orders' }, 422, 'TOPIC_ALREADY_EXISTS'],
  [{ ...TOPIC, topic: 'a b' }, 422, 'INVALID_TOPIC_EXCEPTION'],
  [{ ...TOPIC, replicationFactor: 3 }, 422, 'INVALID_REPLICATION_FACTOR'],
  [{ ...TOPIC, replicationFactor: 70_000 }, 400, 'out of range'],
  [{ ...TOPIC, partitions: 1.5 }, 400, '"partitions"'],
  [{ ...TOPIC, assignments: [] }, 400, '"assignments"'],
  [{ kind: 'toString' }, 400, 'known kind'],
  [configure('retention.ms', 'long'), 422, 'INVALID_CONFIG'],
  [configure('retention.ms', '1', 'missing'), 404, 'does not exist'],
  [{ kind: 'add-partitions', topic: 'orders', partitions: 1 }, 422, 'INVALID_PARTITIONS'],
  [{ ...ACL, host: 'example' }, 422, 'Invalid ACL'],
  [{ ...ACL, operations: ['FLY'] }, 422, 'FLY is not one of'],
  [{ kind: 'set-quotas', entity: {}, limits: [['producer_byte_rate', 1]] }, 422, 'INVALID_REQUEST'],
  [{ ...SCHEMA, schema: '{' }, 422, 'The schema is rejected'],
  [{ ...SCHEMA, schema: '"string"' }, 422, 'The schema is rejected'],
  [{ ...SCHEMA, schema: '"int"' }, 422, 'already version 1'],
  [{ kind: 'delete-schema', subject: 'orders-value', version: 2 }, 404, 'no version 2'],
  [{ ...REASSIGN, replicationFactor: 2 }, 422, 'exceeds the number of target brokers'],
  [{ ...REASSIGN, brokers: [9] }, 422, 'Broker 9 is not live'],
  [{ kind: 'cancel-reassignment', topics: [] }, 422, 'No reassignment']
])('rejects %j', async (change, status, message) => {
  expect(await admin.post('preview', { change })).toEqual({
    status,
    body: { message: expect.stringContaining(message) }
  })
})

test('a preview does not delete a topic that was recreated with the same name', async () => {
  await cli(broker, ['topic', 'create', 'recreated'])
  const { body: preview } = await admin.preview({ kind: 'delete-topic', topic: 'recreated' })
  await cli(broker, ['topic', 'delete', 'recreated'])
  await cli(broker, ['topic', 'create', 'recreated'])
  expect(await admin.apply(preview)).toMatchObject({ status: 409 })
  expect(await cli(broker, ['topic', 'list'])).toContain('recreated')
})

test('new records do not make a preview stale', async () => {
  await cli(broker, ['topic', 'create', 'busy'])
  const { body: preview } = await admin.preview({ kind: 'delete-topic', topic: 'busy' })
  await cli(broker, ['produce', 'busy'], 'a record\n')
  expect((await admin.preview(preview.change)).body.volume?.bytes).toBeGreaterThan(0)
  expect(await admin.apply(preview)).toMatchObject({ status: 200 })
})

test.each<[AdminChange, AdminChange]>([
  [configure('segment.ms', '100000'), configure('segment.ms', '200000')],
  [
    { kind: 'add-partitions', topic: 'orders', partitions: 9 },
    { kind: 'add-partitions', topic: 'orders', partitions: 4 }
  ],
  [
    { kind: 'set-quotas', entity: { user: 'ann' }, limits: [['producer_byte_rate', 1]] },
    { kind: 'set-quotas', entity: { user: 'ann' }, limits: [['consumer_byte_rate', 1]] }
  ],
  [
    { kind: 'delete-schema', subject: 'orders-value', version: null },
    { ...SCHEMA, schema: '"long"' }
  ]
])('a concurrent change makes the preview of %j stale', async (change, concurrent) => {
  const { body: preview } = await admin.preview(change)
  await admin.change(concurrent)
  expect(await admin.apply(preview)).toMatchObject({ status: 409 })
})

test('a change is applied only with the fingerprint of its own preview', async () => {
  const { body: preview } = await admin.preview(TOPIC)
  expect(await admin.post('apply', { change: TOPIC })).toMatchObject({ status: 400 })
  expect(await admin.apply({ ...preview, change: { ...TOPIC, topic: 'other' } })).toMatchObject({ status: 409 })
})

test('a reassignment to the current brokers pins the partitions', async () => {
  await admin.change({ ...TOPIC, topic: 'placed', partitions: 1 })
  const change = { ...REASSIGN, topics: ['placed'], brokers: [0] }
  expect((await admin.preview({ ...change, brokers: null })).body.message).toContain('Nothing would change')
  const { differences } = await admin.change(change)
  expect(differences).toEqual([{ name: 'placed-0', before: 'not pinned', after: 'pinned to 0' }])
  expect((await admin.preview(change)).body.message).toContain('Nothing would change')
})
