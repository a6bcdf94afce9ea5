// Recursion and work limits of the JSON Schema comparison, which the small generated pairs do not reach.
import { expect, test } from 'vitest'
import { jsonFormat } from '../../../src/schema/json/format.ts'
import type { CompatibilityPolicy, ParsedSchema } from '../../../src/schema/parsed-schema.ts'

const parse = (schema: object): ParsedSchema => jsonFormat().parse(JSON.stringify(schema), new Map(), false)
const ref = (name: string | number): object => ({ $ref: `#/definitions/${name}` })

function rules(writer: object, reader: object, policy: CompatibilityPolicy = 'STRICT'): string[] {
  return parse(reader)
    .incompatibilities(parse(writer), policy)
    .map(({ rule }) => rule)
}

test('a long chain of references does not overflow the call stack', () => {
  const links = Array.from({ length: 10_000 }, (_, index) => ({ items: ref(index + 1) }))
  const chain = (type: string): object => ({
    ...ref(0),
    definitions: Object.fromEntries([...links, { type }].entries())
  })
  expect(rules(chain('number'), chain('integer'))).toEqual(['TYPE_NARROWED'])
})

test('a pair that relied on an incompatible enclosing pair is compared again', () => {
  const schema = (type: string, first: object): object => ({
    properties: { first, second: ref('list') },
    definitions: { node: { properties: { list: ref('list'), value: { type } } }, list: { items: ref('node') } }
  })
  expect(rules(schema('number', ref('node')), schema('integer', { anyOf: [ref('node'), {}] }))).toEqual([
    'TYPE_NARROWED'
  ])
})

test('pattern matching counts against the step limit', () => {
  const writer = { properties: { ['a'.repeat(100_000)]: {} } }
  expect(() => rules(writer, { patternProperties: { 'a{1,900}b': {} } })).toThrow('limit of 10000000 steps')
})

function times<Item>(length: number, item: (index: number) => Item): Item[] {
  return Array.from({ length }, (_, index) => item(index))
}

function propertiesOf(count: number, prefix: string, schema: object): object {
  return Object.fromEntries(times(count, index => [`${prefix}_property_${index}`, schema]))
}

const TEXT = { type: 'string', maxLength: 255 }
const closed = (properties: object): object => ({ type: 'object', properties, additionalProperties: false })
const union = (oneOf: object[]): object => ({ oneOf, definitions: { text: TEXT } })
const ALTERNATIVES = {
  shared: (index: number, size: number) =>
    closed({ ...propertiesOf(size, 'event', ref('text')), kind: { const: index } }),
  inline: (index: number, size: number) => closed(propertiesOf(size, `event_${index}`, TEXT))
}

test.each([
  [100, 20, 'shared'],
  [150, 10, 'shared'],
  [200, 12, 'shared'],
  [100, 20, 'inline'],
  [150, 10, 'inline'],
  [70, 40, 'inline'],
  [250, 40, 'inline']
] as const)('a oneOf of %i objects with %i %s properties can gain an alternative', (count, size, style) => {
  const parts = times(count + 1, index => ALTERNATIVES[style](index, size))
  const before = union(parts.slice(1))
  expect(rules(before, union(parts))).toEqual([])
  expect(rules(before, union(parts), 'LENIENT')).toEqual([])
  expect(rules(before, union(parts.toReversed()))).toEqual([])
  expect(rules(union(parts), before)).toEqual(['SUM_TYPE_NARROWED'])
})

test.each(['^[a-z0-9_]{1,255}$', '[a-z0-9_]{1,1000}'])('2,000 properties that match %s can be added', pattern => {
  const before = { patternProperties: { [pattern]: TEXT } }
  expect(rules(before, { ...before, properties: propertiesOf(2000, 'customer', TEXT) })).toEqual([])
})

test('many small enums can be replaced with one large enum', () => {
  const before = closed(propertiesOf(2000, 'code', { enum: [1] }))
  const definitions = { codes: { enum: times(2000, index => index) } }
  expect(rules(before, { ...closed(propertiesOf(2000, 'code', ref('codes'))), definitions })).toEqual([])
})

test('a pair that stopped at its first incompatibility reports all incompatibilities when they are needed', () => {
  const schema = (first: object, text: object): object => ({
    properties: { first, second: ref('text') },
    definitions: { text }
  })
  const reader = schema({ anyOf: [ref('text'), {}] }, { ...TEXT, minLength: 1 })
  expect(rules(schema(ref('text'), { type: 'string' }), reader)).toEqual(['MAX_LENGTH_ADDED', 'MIN_LENGTH_ADDED'])
})

test('cached pairs count against the step limit', () => {
  const schema = (first: number): object => union(times(200, index => ALTERNATIVES.shared(first + index, 40)))
  expect(() => rules(schema(0), schema(200))).toThrow('limit of 10000000 steps')
})

test('optional elements of a pattern count against the step limit even for short names', () => {
  const writer = closed(propertiesOf(2000, 'a', {}))
  expect(() => rules(writer, { patternProperties: { '(a?){900}[bc]': {} } }, 'LENIENT')).toThrow(
    'limit of 10000000 steps'
  )
})

test('TYPE_CHANGED names the integer type', () => {
  const [found] = parse({ type: 'integer' }).incompatibilities(parse(TEXT), 'STRICT')
  expect(found?.describe('new', 'old')).toBe('the new schema has integer, but the old schema has string')
})
