import { describe, expect, test } from 'vitest'
import { jsonFormat } from '../../../src/schema/json/format.ts'
import type { CompatibilityPolicy } from '../../../src/schema/parsed-schema.ts'
import { checkJsonPairs } from './reads.ts'

const format = jsonFormat()

function parse(schema: unknown, references: Record<string, unknown> = {}): ReturnType<typeof format.parse> {
  const texts = Object.entries(references).map(([name, value]) => [name, JSON.stringify(value)] as const)
  return format.parse(JSON.stringify(schema), new Map(texts), true)
}

function rules(old: unknown, fresh: unknown, policy: CompatibilityPolicy = 'STRICT'): string[] {
  return parse(fresh)
    .incompatibilities(parse(old), policy)
    .map(({ rule, path }) => `${rule} ${path}`)
}

describe('compatibility', () => {
  test.each([7, 2020] as const)('draft %i: a compatible schema accepts the values of the old schema', async draft => {
    expect(await checkJsonPairs(draft, 500)).toBeGreaterThan(50)
  })

  test('a oneOf with a duplicated branch is incompatible with the same anyOf', () => {
    const twice = [{ type: 'boolean' }, { type: 'boolean' }]
    expect(rules({ anyOf: twice }, { oneOf: twice })).toEqual(['COMBINED_TYPE_CHANGED #/'])
  })

  test('an incompatibility has a rule and a path', () => {
    const old = { type: 'object', properties: { a: { type: 'string', maxLength: 5 } }, additionalProperties: false }
    const fresh = {
      type: 'object',
      properties: { a: { type: 'string', maxLength: 3 }, b: { type: 'integer' } },
      required: ['b'],
      additionalProperties: false
    }
    expect(rules(old, fresh)).toEqual([
      'MAX_LENGTH_DECREASED #/properties/a/maxLength',
      'REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL #/properties/b'
    ])
  })

  test('LENIENT allows adding a property to an open content model', () => {
    const fresh = { type: 'object', properties: { a: { type: 'string' } } }
    expect(rules({ type: 'object' }, fresh)).toEqual(['OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a'])
    expect(rules({ type: 'object' }, fresh, 'LENIENT')).toEqual([])
  })

  test('a nested difference in a recursive schema is found', () => {
    const tree = (type: string): object => ({
      $ref: '#/definitions/node',
      definitions: {
        node: {
          type: 'object',
          properties: {
            value: { type },
            left: { $ref: '#/definitions/node' },
            right: { anyOf: [{ $ref: '#/definitions/node' }, { type: 'null' }] }
          }
        }
      }
    })
    expect(rules(tree('integer'), tree('number'))).toEqual([])
    expect(rules(tree('number'), tree('integer'))).toContain('TYPE_NARROWED #/properties/value')
  })
})

describe('references', () => {
  const address = { $id: 'https://example.com/address.json', type: 'object', properties: { zip: { type: 'string' } } }

  test.each([
    ['by the name they are registered with', { $ref: 'address.json' }],
    ['by their own id', { $ref: 'https://example.com/address.json' }],
    ['a part of one', { $ref: 'address.json#/properties/zip' }],
    ['in the same schema', { $ref: '#/definitions/x', definitions: { x: { type: 'string' } } }],
    ['the draft itself', { $ref: 'http://json-schema.org/draft-07/schema#' }]
  ])('%s', (_name, schema) => {
    expect(() => parse(schema, { 'address.json': address })).not.toThrow()
  })

  test('nothing is fetched, and an unresolved reference is rejected', () => {
    expect(() => parse({ $ref: 'https://example.com/other.json' })).toThrow('are not fetched')
    expect(() => parse({ $ref: '#/definitions/none' })).toThrow('there is no #/definitions/none')
  })
})

test.each([
  ['http://json-schema.org/draft-04/schema#', { minimum: 1, exclusiveMinimum: true }, { exclusiveMinimum: 1 }],
  ['http://json-schema.org/draft-07/schema#', { exclusiveMinimum: 1 }, { minimum: 1, exclusiveMinimum: true }],
  [
    'https://json-schema.org/draft/2019-09/schema',
    { dependentRequired: { a: ['b'] } },
    { dependentRequired: { a: 'b' } }
  ],
  ['https://json-schema.org/draft/2020-12/schema', { prefixItems: [true] }, { prefixItems: {} }]
])('%s has rules of its own', ($schema, valid, invalid) => {
  expect(() => parse({ $schema, ...valid })).not.toThrow()
  expect(() => parse({ $schema, ...invalid })).toThrow()
})
