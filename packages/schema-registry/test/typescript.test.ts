import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { typeScriptOf } from '../src/typescript/index.ts'
import { avroPair } from './schema/avro/pairs.ts'

const NONE = new Map<string, string>()

test('Avro: records, enums, unions, and recursive types', () => {
  const address = { type: 'record', name: 'Address', fields: [{ name: 'city', type: 'string' }] }
  const order = {
    type: 'record',
    name: 'order_line',
    doc: 'One line\n of an order.',
    fields: [
      { name: 'id', type: 'long', doc: 'From the shop.' },
      { name: 'state', type: { type: 'enum', name: 'State', symbols: ['NEW', 'PAID'] } },
      { name: 'to', type: ['null', 'Address'] },
      { name: 'parts', type: { type: 'array', items: ['order_line', 'string'] } },
      { name: 'tags', type: { type: 'map', values: 'bytes' } }
    ]
  }
  const references = new Map([['Address', JSON.stringify(address)]])
  expect(
    typeScriptOf({ schemaType: 'AVRO', schema: JSON.stringify(order), references }, 'orders')
  ).toBe(`/** One line of an order. */
export interface OrderLine {
  /** From the shop. */
  id: number
  state: State
  to: null | Address
  parts: (OrderLine | string)[]
  tags: Record<string, Uint8Array>
}

export type State = "NEW" | "PAID"

/** Avro: Address */
export interface Address {
  city: string
}
`)
})

test('Avro: branches are named where avsc names them, as their JavaScript types do not tell them apart', () => {
  const paid = { type: 'record', name: 'Paid', namespace: 'shop', fields: [{ name: 'sum', type: ['int', 'double'] }] }
  const sent = { type: 'record', name: 'Sent', namespace: 'shop', fields: [{ name: 'by', type: ['null', 'string'] }] }
  const schema = JSON.stringify(['null', paid, sent])
  expect(typeScriptOf({ schemaType: 'AVRO', schema, references: NONE }, 'events')).toBe(`/** Avro: shop.Paid */
export interface Paid {
  sum: { int: number } | { double: number }
}

/** Avro: shop.Sent */
export interface Sent {
  by: null | string
}

export type Events = null | { "shop.Paid": Paid } | { "shop.Sent": Sent }
`)
})

test('JSON Schema: required properties, closed objects, unions, and recursive types', () => {
  const schema = {
    title: 'order',
    type: 'object',
    properties: {
      id: { type: 'integer', description: 'From the shop.' },
      'ship to': { $ref: '#/definitions/address' },
      state: { type: 'string', enum: ['new', 'paid'] },
      parts: { type: 'array', items: { $ref: '#' } },
      price: { oneOf: [{ type: 'number' }, { type: 'null' }] },
      extra: { type: 'object', additionalProperties: { type: 'string' } },
      any: true
    },
    required: ['id'],
    additionalProperties: false,
    definitions: { address: { type: 'object', properties: { city: { type: 'string' } } } }
  }
  expect(
    typeScriptOf({ schemaType: 'JSON', schema: JSON.stringify(schema), references: NONE }, 'orders')
  ).toBe(`export interface Order {
  /** From the shop. */
  id: number
  "ship to"?: OrderShipTo
  state?: "new" | "paid"
  parts?: Order[]
  price?: number | null
  extra?: Record<string, string>
  any?: unknown
}

export interface OrderShipTo {
  city?: string
  [name: string]: unknown
}
`)
})

test('schemas without a record have the requested name', () => {
  const ofAvro = (schema: unknown): string | null =>
    typeScriptOf({ schemaType: 'AVRO', schema: JSON.stringify(schema), references: NONE }, 'my-topic key')
  expect(ofAvro('string')).toBe('export type MyTopicKey = string\n')
  expect(ofAvro({ type: 'array', items: ['int', 'null'] })).toBe('export type MyTopicKey = (number | null)[]\n')
  expect(typeScriptOf({ schemaType: 'PROTOBUF', schema: '', references: NONE }, 'x')).toBeNull()
})

test('the generated types compile for every schema', async () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'streambus-types-'))
  try {
    const samples = await fc.sample(avroPair, { numRuns: 100, seed: 1 })
    for (const [index, { reader }] of samples.entries()) {
      const types = typeScriptOf({ schemaType: 'AVRO', schema: reader, references: NONE }, 'orders') ?? ''
      fs.writeFileSync(path.join(folder, `${index}.ts`), types)
    }
    const compiler = fileURLToPath(new URL('../../../node_modules/typescript/bin/tsc', import.meta.url))
    const files = samples.map((_, index) => `${index}.ts`)
    const { stdout, status } = spawnSync(
      process.execPath,
      [compiler, '--noEmit', '--strict', '--types', '', ...files],
      {
        cwd: folder
      }
    )
    expect([stdout.toString(), status]).toEqual(['', 0])
  } finally {
    fs.rmSync(folder, { recursive: true, force: true })
  }
})

test('JSON Schema: a combination gets the name of the topic, and its parts get other names', () => {
  const part = (name: string): object => ({ type: 'object', properties: { [name]: { type: 'string' } } })
  const ofJson = (schema: object): string | null =>
    typeScriptOf({ schemaType: 'JSON', schema: JSON.stringify(schema), references: NONE }, 'orders')
  expect(ofJson({ allOf: [part('a'), part('b')] })).toContain('\nexport type Orders = OrdersPart & OrdersPart2\n')
  expect(ofJson({ oneOf: [{ type: 'null' }, part('a')] })).toContain('\nexport type Orders = null | OrdersPart\n')
  expect(ofJson({ $ref: '#/definitions/o', definitions: { o: part('a') } })).toMatch(/^export interface Orders /)
})

test.each([
  [{ type: 'integer', format: 'int64' }, 'number'],
  [{ type: ['number', 'null'], format: 'double' }, 'number | null'],
  [{ type: 'string', minimum: 1, minItems: 1 }, 'string']
])('JSON Schema: keywords of other types do not narrow %j', (schema, type) => {
  const text = typeScriptOf({ schemaType: 'JSON', schema: JSON.stringify(schema), references: NONE }, 'id')
  expect(text).toBe(`export type Id = ${type}\n`)
})
