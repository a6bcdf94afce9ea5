// Applies each change in the console of one broker and runs its printed command against another: both must agree.
import { spawnSync } from 'node:child_process'
import type { AdminChange } from '@streambus/admin/changes'
import { multilinePosixWord } from '@streambus/base/format'
import { startBroker, type TestBroker } from '@streambus/testkit'
import * as fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { changeCommand } from '../../browser/change-command.ts'
import { AdminClient, AUTHORIZER, cli, parseInShell } from './admin-client.ts'

const PASSWORD = 'correct horse battery staple'
/** Shell syntax, and a prefix that the CLI could take for an option. */
const ODD = `--json it's "$HOME" \`true\` ; * \\ ü`
const ACL = { resourceType: 'GROUP', resourceName: ODD, principal: `User:${ODD}`, host: '*', permission: 'ALLOW' }
const LITERAL = { ...ACL, patternType: 'LITERAL' }
const NARROW = { ...ACL, patternType: 'PREFIXED', host: '10.0.0.7', permission: 'DENY' }
const CLUSTER = { ...LITERAL, resourceType: 'CLUSTER', resourceName: 'kafka-cluster', principal: 'ann' }
const MONEY = `{\n  "type": "record", "name": "Money", "doc": "it's 100%s \\\\n",\n  "fields": []\n}`
const order = (...fields: object[]): string =>
  JSON.stringify({ type: 'record', name: 'Order', fields: [{ name: 'total', type: 'Money' }, ...fields] })
const ORDER = { subject: ODD, schemaType: 'AVRO', references: [{ name: 'Money', subject: 'money', version: 1 }] }

const CHANGES: readonly AdminChange[] = [
  { kind: 'create-topic', topic: 'orders', partitions: null, replicationFactor: null, configs: [] },
  { kind: 'create-topic', topic: '-b', partitions: 2, replicationFactor: 1, configs: [['retention.ms', '-1']] },
  {
    kind: 'alter-topic-configs',
    topic: '-b',
    configs: [
      ['retention.ms', null],
      ['cleanup.policy', 'compact, delete']
    ]
  },
  { kind: 'add-partitions', topic: 'orders', partitions: 3 },
  { kind: 'delete-topic', topic: '-b' },
  { kind: 'create-acls', ...LITERAL, operations: ['READ', 'DESCRIBE_CONFIGS'] },
  { kind: 'create-acls', ...NARROW, operations: ['READ', 'DESCRIBE_CONFIGS'] },
  { kind: 'create-acls', ...CLUSTER, operations: ['ALL'] },
  // Each has a sibling that differs only in pattern, host and permission, and must stay.
  { kind: 'delete-acl', ...LITERAL, operation: 'READ' },
  { kind: 'delete-acl', ...NARROW, operation: 'DESCRIBE_CONFIGS' },
  { kind: 'set-password', user: ODD, isNew: true },
  { kind: 'set-password', user: ODD, isNew: false },
  { kind: 'delete-user', user: ODD },
  {
    kind: 'set-quotas',
    entity: { user: ODD, clientId: null },
    limits: [
      ['producer_byte_rate', 1000],
      ['request_percentage', 12.5]
    ]
  },
  { kind: 'set-quotas', entity: { user: ODD, clientId: null }, limits: [['request_percentage', 12.5]] },
  { kind: 'set-quotas', entity: { user: null }, limits: [['controller_mutation_rate', 500]] },
  { kind: 'set-quotas', entity: { user: null }, limits: [] },
  { kind: 'register-schema', subject: 'money', schemaType: 'AVRO', schema: MONEY, references: [] },
  { kind: 'register-schema', ...ORDER, schema: order() },
  { kind: 'set-compatibility', subject: ODD, level: 'NONE' },
  { kind: 'register-schema', ...ORDER, schema: order({ name: 'id', type: 'int' }) },
  { kind: 'set-compatibility', subject: null, level: 'FULL' },
  { kind: 'set-compatibility', subject: ODD, level: null },
  { kind: 'delete-schema', subject: ODD, version: 1 },
  { kind: 'delete-schema', subject: ODD, version: null },
  { kind: 'set-balancing', isEnabled: false },
  { kind: 'set-balancing', isEnabled: true },
  { kind: 'set-throttle', bytesPerSecond: 5_000_000 },
  { kind: 'set-throttle', bytesPerSecond: null }
]

let viaConsole: TestBroker
let viaCli: TestBroker

beforeAll(async () => {
  const config = { ...AUTHORIZER, 'super.users': 'User:ANONYMOUS' }
  viaConsole = await startBroker({ memory: true, config })
  viaCli = await startBroker({ memory: true, config })
})

afterAll(async () => {
  await viaConsole.stop()
  await viaCli.stop()
})

async function stateOf({ broker, adminUrl }: TestBroker): Promise<unknown> {
  const image = broker.parts?.controller.image
  if (image === undefined) throw new Error('the broker is not running')
  const get = async (path: string): Promise<unknown> => (await fetch(`${adminUrl}${path}`)).json()
  const schemas = (await get('/schemas')) as Record<string, unknown>[]
  return {
    topics: Array.from(image.topics(), ({ name, partitions, configs }) => [name, partitions.length, new Map(configs)]),
    acls: [...image.acls.all()],
    users: Array.from(image.scramUsers.names(), name => [name, image.scramUsers.mechanismsOf(name)]),
    quotas: Array.from(image.quotas.all(), ({ entity, values }) => [entity, new Map(values)]),
    brokerConfigs: new Map(image.configsOf('broker', '')),
    schemas: schemas.map(({ subject, version, id, schema, references }) => [subject, version, id, schema, references]),
    levels: [await get('/config'), await get(`/config/${encodeURIComponent(ODD)}`)]
  }
}

test('a preview changes nothing, and the printed command has the same effect as applying it', async () => {
  const admin = new AdminClient(viaConsole)
  for (const change of CHANGES) {
    const before = await stateOf(viaConsole)
    const { body: preview } = await admin.preview(change)
    expect(preview.message, change.kind).toBeUndefined()
    expect(preview.bootstrap).toBe(viaConsole.bootstrap)
    expect(await stateOf(viaConsole)).toEqual(before)
    expect(await admin.apply(preview, PASSWORD)).toMatchObject({ status: 200 })
    const command = changeCommand(preview.change, viaCli.bootstrap) ?? ''
    expect(command).not.toContain(PASSWORD)
    for (const { args, stdin } of parseInShell(command)) await cli(viaCli, args, stdin || `${PASSWORD}\n`)
    const after = await stateOf(viaConsole)
    expect(await stateOf(viaCli), command).toEqual(after)
    if (change.kind !== 'set-password') expect(after, command).not.toEqual(before)
  }
})

test.skipIf(spawnSync('bash', ['-c', ':']).status !== 0)('bash reads any quoted text as one word', async () => {
  const character = fc.oneof(fc.string({ unit: 'binary-ascii', maxLength: 1 }), fc.constantFrom('ü', '😀', "'", '\\'))
  const words = (await fc.sample(fc.string({ unit: character }), { numRuns: 500 })).map(word =>
    word.replaceAll('\0', '')
  )
  expect(parseInShell(`streambus ${words.map(multilinePosixWord).join(' ')}`, 'bash')[0]?.args).toEqual(words)
})

test('there is no command for a name that a shell cannot pass', () => {
  expect(changeCommand({ kind: 'delete-user', user: 'a\0b' }, 'kafka:9092')).toBeNull()
  expect(changeCommand({ kind: 'delete-user', user: 'a\\u0000b' }, 'kafka:9092')).not.toBeNull()
})
