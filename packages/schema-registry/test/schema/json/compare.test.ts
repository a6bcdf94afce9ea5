// Recursion and work limits of the JSON Schema comparison, which the small generated pairs do not reach.
import { expect, test } from 'vitest'
import { jsonFormat } from '../../../src/schema/json/format.ts'
import type { ParsedSchema } from '../../../src/schema/parsed-schema.ts'

const parse = (schema: object): ParsedSchema => jsonFormat().parse(JSON.stringify(schema), new Map(), false)
const ref = (name: string | number): object => ({ $ref: `#/definitions/${name}` })

function rules(writer: object, reader: object): string[] {
  return parse(reader)
    .findings(parse(writer), 'STRICT')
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
  expect(() => rules(writer, { patternProperties: { 'a{1,900}b': {} } })).toThrow('limit of 5000000 steps')
})
