// Records with schemas: producing them from the console, and decoding those whose schema id is in a header.
import { SpawnedBroker, startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { produceCommand } from '../../browser/command.ts'
import type { ProduceBody, ProduceResponse, RecordJson, ScanResult } from '../../src/records/record-json.ts'
import { serializeField } from '../../src/records/serialize.ts'
import type { SchemaFacts } from '../../src/schemas.ts'
import { cli, parseInShell } from '../changes/admin-client.ts'

const SCHEMAS = {
  avro: '{"type":"record","name":"Item","fields":[{"name":"id","type":["int","string"]}]}',
  protobuf: 'syntax = "proto3"; message Item { int32 id = 1; }',
  json: '{"type":"object","required":["id"]}'
}
const RECORD: ProduceBody = { topic: 'avro', partition: null, key: null, value: '{"id":7}', headers: [] }

let broker: TestBroker

beforeAll(async () => {
  broker = await startBroker({ memory: true })
  for (const [type, schema] of Object.entries(SCHEMAS)) {
    await cli(broker, ['topic', 'create', type, '--partitions', '7'])
    for (const field of ['key', 'value'])
      await cli(broker, ['schema', 'register', `${type}-${field}`, '-', '--type', type], schema)
  }
})

afterAll(() => broker.stop())

async function produce(
  record: object,
  { adminUrl }: { adminUrl: string } = broker
): Promise<ProduceResponse & { message?: string }> {
  const init = {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ ...RECORD, ...record })
  }
  return (await fetch(`${adminUrl}/console/api/records`, init)).json() as Promise<ProduceResponse>
}

async function browse(topic: string, { partition, offset } = { partition: 0, offset: 0 }): Promise<RecordJson[]> {
  const response = await fetch(
    `${broker.adminUrl}/console/api/records?topic=${topic}&partition=${partition}&from=offset:${offset}`
  )
  const lines = (await response.text()).trim().split('\n')
  return lines.flatMap(line => (JSON.parse(line) as ScanResult<RecordJson>).records)
}

test.skipIf(process.platform === 'win32').each(Object.keys(SCHEMAS))(
  '%s: the console and its equivalent command write the same record to the same partition',
  async topic => {
    const json = topic === 'avro' ? '{"id":{"int":7}}' : '{"id":7}'
    const record = { ...RECORD, topic, key: json, value: json }
    const response = await produce(record)
    for (const { args, stdin } of parseInShell(produceCommand(record, broker.bootstrap, response) ?? ''))
      await cli(broker, args, stdin)
    const field = { text: '{"id":7}', schema: expect.any(Number) }
    const expected = { key: field, value: field }
    expect(await browse(topic, response)).toMatchObject([expected, expected])
  }
)

test('an Avro union is accepted as the console displays it, but has no equivalent command', async () => {
  const response = await produce({})
  expect(await browse('avro', response)).toMatchObject([{ value: { text: '{"id":7}', bytes: 7 } }])
  expect(produceCommand(RECORD, broker.bootstrap, response)).toBeNull()
})

test.each([
  [{ valueSchema: null }, { bytes: 8 }],
  [{ value: '\0\0\0\0\x01\0\x0e' }, { text: '{"id":7}' }],
  [{ valueSchema: { subject: 'json-value' } }, { schema: 3 }],
  [{ value: null }, null]
])('writes %j', async (record, value) => {
  expect(await browse('avro', await produce(record))).toMatchObject([{ value }])
})

test.each([
  [{ value: '\0\0\0\0\xc8\0\x0e' }, 'UTF-8 would change the schema id'],
  [{ value: '{}' }, 'needs the field id'],
  [{ key: 'seven' }, 'avro-key: it is not valid JSON'],
  [{ topic: 'json', value: '{}' }, 'cannot be serialized'],
  [{ valueSchema: { subject: 'other' } }, 'does not exist'],
  [{ valueSchema: { subject: 1 } }, 'not a valid record'],
  [{ valueSchema: { message: 'Item' } }, 'only to Protobuf'],
  [{ partition: 7 }, 'no partition 7']
])('rejects %j', async (record, message) => {
  expect((await produce(record)).message).toContain(message)
})

test('a broker process serializes in its registry thread', async () => {
  const spawned = await SpawnedBroker.start()
  onTestFinished(() => spawned.stop())
  await cli(spawned, ['topic', 'create', 'avro'])
  await cli(spawned, ['schema', 'register', 'avro-value', '-', '--type', 'avro'], SCHEMAS.avro)
  expect((await produce({ value: '{}' }, spawned)).message).toContain('needs the field id')
  expect(await produce({}, spawned)).toMatchObject({ offset: 0, valueSchema: { version: 1 } })
})

test('an unreadable registry does not cause a plain text record', async () => {
  const sources = { catalogue: async () => ({ problem: '_schemas is offline' }) as SchemaFacts }
  expect(await serializeField(sources, RECORD, 'value')).toMatchObject({ status: 409 })
  expect(await serializeField(sources, { ...RECORD, valueSchema: null }, 'value')).toHaveProperty('bytes')
})

test.each([
  ['avro', '', Buffer.of(0, 14)],
  ['protobuf', '00', Buffer.of(8, 7)],
  ['json', '', Buffer.from('{"id":7}')]
])('%s is decoded with an id or a GUID from a header', async (type, messageIndexes, payload) => {
  const response = await fetch(`${broker.adminUrl}/subjects/${type}-value/versions/1`)
  const { id, guid } = (await response.json()) as { id: number; guid: string }
  const headers = {
    __key_schema_id: Buffer.from(`000000000${id}${messageIndexes}`, 'hex'),
    __value_schema_id: Buffer.from(`01${guid.replaceAll('-', '')}${messageIndexes}`, 'hex')
  }
  await broker.produce(`${type}.headers`, [{ key: payload, value: payload, headers }])
  const field = { kind: 'json', text: '{"id":7}', schema: id }
  expect(await browse(`${type}.headers`)).toMatchObject([{ key: field, value: field }])
})
