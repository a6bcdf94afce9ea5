import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { startBroker, type TestBroker, tempDir } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Outcome, run } from '../fake-io.ts'

const TOKEN = 'token-of-this-test-1'
const folder = tempDir('schema')
let broker: TestBroker

beforeAll(async () => {
  broker = await startBroker({ memory: true, config: { 'admin.tokens': TOKEN } })
})
afterAll(async () => {
  await broker.stop()
  folder.remove()
})

const schema = (...args: readonly string[]): Promise<Outcome> =>
  run(['schema', ...args, '--admin', new URL(broker.adminUrl).host], { env: { STREAMBUS_ADMIN_TOKEN: TOKEN } })

function write(name: string, text: unknown): string {
  const file = path.join(folder.path, name)
  fs.writeFileSync(file, typeof text === 'string' ? text : JSON.stringify(text))
  return file
}

const order = (...fields: readonly object[]): object => ({ type: 'record', name: 'Order', fields })
const ID = { name: 'id', type: 'long' }

test('a file is registered, shown, and converted to TypeScript', async () => {
  const first = write('order.avsc', order(ID))
  const registered = await schema('register', 'orders-value', first)
  expect(registered.stdout.toString()).toBe(`${first} is version 1 of orders-value, with id 1\n`)
  const shown = await schema('show', 'orders-value')
  expect(JSON.parse(shown.stdout.toString())).toEqual(order(ID))
  const types = await schema('types', 'orders')
  expect(types.stdout.toString()).toContain('export interface Order {\n  id: number\n}\n')
  expect((await schema('list')).stdout.toString()).toMatch(/^orders-value +AVRO +1 +1$/m)
})

test('an incompatible schema is reported and not registered', async () => {
  const priced = write('priced.avsc', order(ID, { name: 'price', type: 'int' }))
  const checked = await schema('register', 'orders-value', priced, '--dry-run')
  expect([checked.exitCode, checked.stdout.toString()]).toEqual([1, expect.stringMatching(/cannot become .*price/s)])
  const rejected = await schema('register', 'orders-value', priced)
  expect([rejected.exitCode, rejected.stderr]).toEqual([1, expect.stringContaining('incompatible')])
  const { stdout } = await schema('show', 'orders-value', '--json')
  expect(JSON.parse(stdout.toString())).toMatchObject({ version: 1, id: 1, schemaType: 'AVRO' })
})

test('invalid input is reported', async () => {
  expect((await schema('register', 'x', 'order.txt')).stderr).toContain(
    'order.txt must have one of the extensions .avsc, .json, .proto'
  )
  expect((await schema('types', 'nothing')).stderr).toContain("subject 'nothing-value' not found")
  const proto = write('m.proto', 'syntax = "proto3"; message M { int32 id = 1; }')
  await schema('register', 'm-value', proto)
  expect((await schema('types', 'm')).stderr).toContain('streambus schema show m-value > m.proto')
  const args = ['schema', 'register', 'y-value', proto, '--admin', new URL(broker.adminUrl).host]
  expect((await run(args)).stderr).toContain('set STREAMBUS_ADMIN_TOKEN')
})

test('a file can reference registered schemas by name', async () => {
  const money = write('money.proto', 'syntax = "proto3"; message Money { int64 cents = 1; }')
  for (const subject of ['money', ':.team:money']) expect((await schema('register', subject, money)).exitCode).toBe(0)
  const bill = write('bill.proto', 'syntax = "proto3"; import "money.proto"; message Bill { Money total = 1; }')
  expect((await schema('register', 'bills-value', bill)).stderr).toContain('register that file')
  const newest = ['bills-value', bill, '--reference', 'money.proto=money'] as const
  expect((await schema('register', ...newest, '--dry-run')).exitCode).toBe(0)
  expect((await schema('register', ...newest)).exitCode).toBe(0)
  const shown = await schema('show', 'bills-value', '--json')
  const references = [{ name: 'money.proto', subject: 'money', version: 1 }]
  expect(JSON.parse(shown.stdout.toString())).toMatchObject({ references })
  const inContext = [':.team:bills-value', bill, '--reference', 'money.proto=:.team:money:1'] as const
  expect((await schema('register', ...inContext)).exitCode).toBe(0)
  const missing = await schema('register', 'bills-value', bill, '--reference', 'money.proto=money:7')
  expect([missing.exitCode, missing.stderr]).toEqual([1, expect.stringContaining('version 7 not found')])
  expect((await schema('register', 'bills-value', bill, '--reference', 'money')).exitCode).toBe(2)
})

test('plain Node loads the record decoders, without the module loader of vitest', () => {
  const codec = fileURLToPath(new URL('../../../schema-registry/src/codec/index.ts', import.meta.url))
  expect(execFileSync(process.execPath, [codec], { encoding: 'utf8' })).toBe('')
})

test('records are produced from JSON and consumed as JSON in every schema format', async () => {
  const at = ['-b', broker.bootstrap, '--admin', new URL(broker.adminUrl).host]
  const files = {
    avro: write('a.avsc', order(ID, { name: 'note', type: ['null', 'string'] })),
    json: write('j.json', { type: 'object', properties: { id: { type: 'integer' } } }),
    protobuf: write('p.proto', 'syntax = "proto3"; package shop; message Order { int64 id = 1; bytes note = 2; }')
  }
  const records = {
    avro: '{"id":1,"note":{"string":"äö"}}',
    json: '{"id":1}',
    protobuf: '{"id":"9007199254740993","note":"AQI="}'
  }
  for (const [topic, file] of Object.entries(files)) {
    expect((await schema('register', `${topic}-value`, file)).exitCode).toBe(0)
    const line = records[topic as keyof typeof records]
    const sent = await run(['produce', topic, '--schema', ...at], { stdin: Buffer.from(`${line}\n`) })
    expect([sent.exitCode, sent.stderr]).toEqual([0, expect.stringMatching(`^sent to ${topic}: 1 record,`)])
    // A record without a schema is printed unchanged.
    await run(['produce', topic, ...at], { stdin: Buffer.from('text\n') })
    expect((await run(['consume', topic, '--schema', ...at])).stdout.toString()).toBe(`${line}\ntext\n`)
    const asJson = await run(['consume', topic, '--schema', '--json', '-n', '1', ...at])
    expect(JSON.parse(asJson.stdout.toString())).toMatchObject({ value: line })
    expect((await run(['consume', topic, '-n', '1', ...at])).stdout[0]).toBe(0)
    const wrong = await run(['produce', topic, '--schema', ...at], { stdin: Buffer.from(`${line}\n{"id":\n`) })
    expect([wrong.exitCode, wrong.stderr]).toEqual([1, expect.stringContaining('does not match schema')])
  }
})

test('keys, logical types, and files as Windows saves them', async () => {
  const at = ['-b', broker.bootstrap, '--admin', new URL(broker.adminUrl).host]
  const price = { name: 'price', type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 } }
  const file = path.join(folder.path, 'SAVED.AVSC')
  fs.writeFileSync(file, `\ufeff${JSON.stringify(order(price, { name: 'name', type: 'string' }))}\r\n`, 'utf16le')
  expect((await schema('register', 'saved-value', file)).exitCode).toBe(0)
  expect((await schema('register', 'saved-key', write('key.avsc', '"long"'))).exitCode).toBe(0)
  const value = '{"price":"12.34","name":"Müller"}'
  const produce = (stdin: Buffer, ...more: readonly string[]): Promise<Outcome> =>
    run(['produce', 'saved', '--schema', '--key-schema', ...more, ...at], { stdin })
  expect((await produce(Buffer.from(`7|${value}\r\n\r\n`), '-K', '|')).exitCode).toBe(0)
  expect((await produce(Buffer.from(`${value}\n\n`), '--key', '8')).exitCode).toBe(0)
  const latin = await produce(Buffer.from(`${value}\n`, 'latin1'))
  expect([latin.exitCode, latin.stderr]).toEqual([1, expect.stringContaining('a value is not UTF-8')])
  const read = await run(['consume', 'saved', '--logical-types', '--keys', ...at])
  expect(read.stdout.toString().trim().split('\n').toSorted()).toEqual([`7\t${value}`, `8\t${value}`])
})

test('a record is decoded with the schema id or GUID in its header', async () => {
  const register = async (subject: string, file: string) => {
    await schema('register', subject, file)
    const response = await fetch(`${broker.adminUrl}/subjects/${subject}/versions/1`)
    return (await response.json()) as { id: number; guid: string }
  }
  const { id } = await register('headed-key', write('h.avsc', '"int"'))
  const proto = 'syntax = "proto3"; message First { string name = 1; } message Second { int32 count = 1; }'
  const { guid } = await register('headed-value', write('h.proto', proto))
  const secondMessageIndexes = '0202'
  const headers = {
    __key_schema_id: Buffer.from([0, 0, 0, 0, id]),
    __value_schema_id: Buffer.from(`01${guid.replaceAll('-', '')}${secondMessageIndexes}`, 'hex')
  }
  await broker.produce('headed', [
    { key: Buffer.from([14]), value: Buffer.from([8, 3]), headers },
    { key: Buffer.from([0, 0, 0, 0, id, 16]), value: Buffer.from('text'), headers: { __key_schema_id: 'not an id' } }
  ])
  const at = ['-b', broker.bootstrap, '--admin', new URL(broker.adminUrl).host]
  const { stdout } = await run(['consume', 'headed', '--schema', '--keys', ...at])
  expect(stdout.toString()).toBe('7\t{"count":3}\n8\ttext\n')
})
