import avsc, { type Schema, type Type } from 'avsc'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { avroFormat } from '../../../src/schema/avro/format.ts'
import { avroPair } from './pairs.ts'

function parse(schema: unknown, references: Record<string, unknown> = {}): ReturnType<typeof avroFormat.parse> {
  const texts = Object.entries(references).map(([name, value]) => [name, JSON.stringify(value)] as const)
  return avroFormat.parse(typeof schema === 'string' ? schema : JSON.stringify(schema), new Map(texts), true)
}

function rules(reader: unknown, writer: unknown): string[] {
  return parse(reader)
    .incompatibilities(parse(writer), 'STRICT')
    .map(({ rule, path }) => `${rule} ${path}`)
}

function record(...fields: unknown[]): object {
  return { type: 'record', name: 'R', fields }
}

describe('compatibility', () => {
  test('avsc can decode the data of every compatible pair', async () => {
    const decoder = (schema: string): Type => avsc.Type.forSchema(JSON.parse(schema) as Schema, { wrapUnions: true })
    let compatible = 0
    await fc.assert(
      fc.property(avroPair, ({ reader, writer }) => {
        // The data of a compatible pair must be readable; avsc itself is stricter than the specification in places.
        if (parse(reader).incompatibilities(parse(writer), 'STRICT').length > 0) return
        compatible++
        expect(() => decoder(reader).createResolver(decoder(writer)), `${reader}\n${writer}`).not.toThrow()
      }),
      { numRuns: 2000 }
    )
    expect(compatible).toBeGreaterThan(200)
  })

  test.each([
    [
      'a field without a default',
      record({ name: 'a', type: 'int' }),
      record(),
      ['READER_FIELD_MISSING_DEFAULT_VALUE /fields/0']
    ],
    ['a wider type', record({ name: 'a', type: 'long' }), record({ name: 'a', type: 'int' }), []],
    [
      'a narrower type',
      record({ name: 'a', type: 'int' }),
      record({ name: 'a', type: 'long' }),
      ['TYPE_MISMATCH /fields/0/type']
    ],
    ['a union that lacks a type', ['null', 'int'], ['null', 'string'], ['MISSING_UNION_BRANCH /1']],
    [
      'a name and an alias that match two fields',
      record({ name: 'b', aliases: ['a'], type: 'int' }),
      record({ name: 'a', type: 'int' }, { name: 'b', type: 'int' }),
      ['NAME_MISMATCH /fields/0']
    ],
    [
      'a fixed type with another name and size',
      { type: 'fixed', name: 'A', size: 1 },
      { type: 'fixed', name: 'B', size: 2 },
      ['NAME_MISMATCH /name', 'FIXED_SIZE_MISMATCH /size']
    ],
    [
      'an enum that lacks a symbol',
      { type: 'enum', name: 'E', symbols: ['A'] },
      { type: 'enum', name: 'E', symbols: ['A', 'B'] },
      ['MISSING_ENUM_SYMBOLS /symbols']
    ],
    [
      'an enum with a default',
      { type: 'enum', name: 'E', symbols: ['A'], default: 'A' },
      { type: 'enum', name: 'E', symbols: ['A', 'B'] },
      []
    ],
    ['an alias', record({ name: 'b', aliases: ['a'], type: 'int' }), record({ name: 'a', type: 'int' }), []],
    [
      'all that is wrong, not only the first',
      record({ name: 'a', type: 'int' }, { name: 'b', type: 'int' }),
      record({ name: 'a', type: 'string' }),
      ['TYPE_MISMATCH /fields/0/type', 'READER_FIELD_MISSING_DEFAULT_VALUE /fields/1']
    ]
  ])('%s', (_name, reader, writer, expected) => {
    expect(rules(reader, writer)).toEqual(expected)
  })

  test('a type that depends on an incompatible recursive type is incompatible wherever it is used', () => {
    const list = (name: string, type: string, link: unknown): object => ({
      type: 'record',
      name,
      fields: [
        { name: 'link', type: link },
        { name: 'value', type }
      ]
    })
    const link = { type: 'record', name: 'a.Link', fields: [{ name: 'next', type: ['null', 'a.List'] }] }
    const writer = record({ name: 'first', type: list('a.List', 'long', link) }, { name: 'second', type: 'a.Link' })
    // `first` resolves through b.List, but `second` leads to a.List, which cannot read a long.
    const branches = [list('a.List', 'int', link), { type: 'record', name: 'b.List', fields: [] }]
    const reader = record({ name: 'first', type: branches }, { name: 'second', type: 'a.Link' })
    expect(rules(reader, writer)).toEqual(['MISSING_UNION_BRANCH /fields/1/type/fields/0/type/1'])
  })

  test('a recursive record is compared once', () => {
    const tree = (type: string): object =>
      record({ name: 'v', type }, { name: 'next', type: ['null', 'R'], default: null })
    expect(rules(tree('long'), tree('int'))).toEqual([])
    expect(rules(tree('int'), tree('long'))).toEqual(['TYPE_MISMATCH /fields/0/type'])
  })
})

describe('the text that is stored', () => {
  test("is that of Avro's Java library, and stable", () => {
    const text =
      '{"fields":[{"type":{"type":"string"},"name":"a","default":"x","doc":"d"},{"name":"d","type":"double","default":1.0}],"namespace":"n","name":"R","type":"record","x":1}'
    const { canonical } = parse(text)
    expect(canonical).toBe(
      '{"type":"record","name":"R","namespace":"n","fields":[{"name":"a","type":"string","doc":"d","default":"x"},{"name":"d","type":"double","default":1.0}],"x":1}'
    )
    expect(parse(canonical).canonical).toBe(canonical)
  })

  test('normalized, the order of properties makes no difference', () => {
    const one = parse({ type: 'record', name: 'R', fields: [], b: 1, a: { d: 1, c: 2 } })
    const other = parse({ type: 'record', name: 'R', fields: [], a: { c: 2, d: 1 }, b: 1 })
    expect(one.canonical).not.toBe(other.canonical)
    expect(one.normalized()).toBe(other.normalized())
  })

  test('types of references are used by name, and written out on request', () => {
    const customer = { type: 'record', name: 'n.Customer', fields: [] }
    const order = parse(record({ name: 'c', type: 'n.Customer' }), { 'n.Customer': customer })
    expect(order.canonical).toContain('"type":"n.Customer"')
    expect(order.formatted('resolved')).toContain('{"type":"record","name":"Customer","namespace":"n","fields":[]}')
  })
})

test.each([
  ['{"type":"record","name":"R","fields":[{"name":"a","type":"Nope"}]}', "type 'Nope' is not defined"],
  ['["int","int"]', 'two branches of type int'],
  ['{"type":"enum","name":"E","symbols":["a-b"]}', 'not an identifier'],
  ['{"type":"record","name":"R","fields":[{"name":"a","type":"long","default":1.5}]}', 'the default of field R.a'],
  ['{"type":', 'not valid JSON'],
  [`${'['.repeat(300)}${']'.repeat(300)}`, 'levels deep']
])('%s is rejected: %s', (schema, message) => {
  expect(() => parse(schema)).toThrow(message)
})
