import { createTopicsApi, Errors, produceApi } from '@streambus/protocol'
import { type CodecName, RecordBatchBuilder, type RecordInput } from '@streambus/protocol/records'
import { Connection, parseBootstrap } from '@streambus/wire-client'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { startBroker, type TestBroker } from '../../src/start-broker.ts'
import { recordSchema, register, sendRequest } from './registry-client.ts'

let broker: TestBroker
let connection: Connection

beforeAll(async () => {
  broker = await startBroker({ memory: true })
  const [address] = parseBootstrap(broker.bootstrap)
  if (address === undefined) throw new Error('no address')
  connection = await Connection.open({ address, clientId: 'test' })
  await register(broker.schemaRegistryUrl, 'other-value', recordSchema('Other'))
})
afterAll(async () => {
  await connection.close()
  await broker.stop()
})

async function createTopic(name: string, configs: Readonly<Record<string, string>>): Promise<void> {
  const listed = Object.entries(configs).map(([key, value]) => ({ name: key, value }))
  const topic = { name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: listed }
  const { topics } = await connection.send(createTopicsApi, { topics: [topic], timeoutMs: 10_000, validateOnly: false })
  expect(topics[0]?.errorCode).toBe(0)
}

type Sent = Pick<RecordInput, 'value'> & Partial<RecordInput>

/** The error name, and the message of each invalid record by batch index. */
async function produce(name: string, records: readonly Sent[], codec: CodecName = 'none'): Promise<unknown> {
  const builder = new RecordBatchBuilder()
  for (const record of records) builder.append({ key: null, headers: [], timestamp: 1_700_000_000_000, ...record })
  const topicData = [{ name, partitionData: [{ index: 0, records: builder.build({ codec }) }] }]
  const { responses } = await connection.send(produceApi, { acks: -1, timeoutMs: 10_000, topicData })
  const { errorCode = -1, recordErrors = [] } = responses[0]?.partitionResponses[0] ?? {}
  const error = Object.entries(Errors).find(([, { code }]) => code === errorCode)?.[0]
  return [error, Object.fromEntries(recordErrors.map(each => [each.batchIndex, each.batchIndexErrorMessage]))]
}

function withId(id: number, ...payload: readonly number[]): Buffer {
  return Buffer.from([0, 0, 0, 0, id, ...payload])
}

const ACCEPTED = ['NONE', {}]

test.each([
  { name: 'confluent', configs: { 'confluent.value.schema.validation': 'true' } },
  { name: 'own', configs: { 'streambus.value.schema.validation': 'id' } }
])('records name a schema of their subject: $name', async ({ name, configs }) => {
  await createTopic(name, configs)
  const { body } = await register(broker.schemaRegistryUrl, `${name}-value`, recordSchema(name, 'a'))
  const id = body['id'] as number
  // What follows the id is not validated, and a record without a value has no schema.
  expect(await produce(name, [{ value: withId(id, 255) }, { value: null }])).toEqual(ACCEPTED)
  const guid = ((await sendRequest(`${broker.schemaRegistryUrl}/schemas/ids/${id}`)).body['guid'] as string).replaceAll(
    '-',
    ''
  )
  const header = { key: '__value_schema_id', value: Buffer.from(`01${guid}`, 'hex') }
  expect(await produce(name, [{ value: Buffer.from('x'), headers: [header] }])).toEqual(ACCEPTED)
  const mixed = [withId(id), withId(1), withId(99), Buffer.from('text')].map(value => ({ value }))
  for (const codec of ['none', 'gzip'] as const) {
    expect(await produce(name, mixed, codec)).toEqual([
      'INVALID_RECORD',
      {
        1: `value: schema 1 is not a live version of subject ${name}-value`,
        2: 'value: schema 99 not found',
        3: 'value: the data does not start with a magic byte and a schema id'
      }
    ])
  }
  await sendRequest(`${broker.schemaRegistryUrl}/subjects/${name}-value`, 'DELETE')
  expect(await produce(name, [{ value: withId(id) }])).toEqual([
    'INVALID_RECORD',
    { 0: `value: schema ${id} is not a live version of subject ${name}-value` }
  ])
})

test('streambus.key.schema.validation checks the keys', async () => {
  await createTopic('keys', { 'streambus.key.schema.validation': 'id' })
  expect(await produce('keys', [{ key: withId(99), value: Buffer.from('text') }])).toEqual([
    'INVALID_RECORD',
    { 0: 'key: schema 99 not found' }
  ])
})

test('payloads fit their schema, and the error names record, field and reason', async () => {
  const url = broker.schemaRegistryUrl
  await createTopic('payload', {
    'streambus.value.schema.validation': 'payload',
    'confluent.key.schema.validation': 'true'
  })
  const avro = (await register(url, 'payload-value', recordSchema('Payload', 'a', 'b'))).body['id'] as number
  const key = withId((await register(url, 'payload-key', '"string"')).body['id'] as number, 2, 65)
  expect(await produce('payload', [{ key, value: withId(avro, 2, 4) }])).toEqual(ACCEPTED)
  const values = [withId(avro, 2, 4), withId(avro, 2), withId(avro, 2, 4, 6)]
  expect(
    await produce('payload', [...values.map(value => ({ key, value })), { key: Buffer.from('k'), value: null }])
  ).toEqual([
    'INVALID_RECORD',
    {
      1: 'value: b: unexpected end of data',
      2: 'value: 1 trailing byte after the value',
      3: 'key: the data does not start with a magic byte and a schema id'
    }
  ])
  // Larger than what is checked at once.
  const many = Array.from({ length: 20_000 }, () => ({ key, value: withId(avro, 2, 4) }))
  expect(await produce('payload', many)).toEqual(ACCEPTED)
  expect(await produce('payload', [...many, { key, value: withId(avro) }])).toEqual([
    'INVALID_RECORD',
    { 20_000: 'value: a: unexpected end of data' }
  ])
  const { schemaIdFailures } = broker.broker.metrics.cells
  expect(schemaIdFailures.child('payload').value).toBe(2)
})

test("Protobuf's message indexes follow a schema id that is in a header", async () => {
  await createTopic('proto', { 'streambus.value.schema.validation': 'payload' })
  const schema = { schemaType: 'PROTOBUF', schema: 'syntax = "proto3"; message A { int32 a = 1; }' }
  const { body } = await sendRequest(`${broker.schemaRegistryUrl}/subjects/proto-value/versions`, 'POST', schema)
  const headers = [{ key: '__value_schema_id', value: withId(body['id'] as number, 0) }]
  expect(await produce('proto', [{ value: Buffer.from([8, 1]), headers }])).toEqual(ACCEPTED)
  expect(await produce('proto', [{ value: Buffer.from([8]), headers }])).toEqual([
    'INVALID_RECORD',
    { 0: expect.stringContaining('end of data') }
  ])
})
