import { expect, test } from 'vitest'
import { jsonFormat } from '../../../src/schema/json/format.ts'
import { compilePattern, Patterns } from '../../../src/schema/json/pattern.ts'

const DRAFT_2020 = 'https://json-schema.org/draft/2020-12/schema'

function problemOf(schema: object | string, json: string): string | null {
  const parsed = jsonFormat().parse(typeof schema === 'string' ? schema : JSON.stringify(schema), new Map(), true)
  try {
    parsed.checkPayload(Buffer.from(json))
    return null
  } catch (error) {
    return (error as Error).message
  }
}

test.each(['http://json-schema.org/draft-07/schema#', DRAFT_2020])('each field has its own pattern: %s', $schema => {
  const schema = { $schema, properties: { country: { pattern: '^[A-Z]{2}$' }, zip: { pattern: '^[0-9]{5}$' } } }
  expect(problemOf(schema, '{"country":"DE","zip":"10115"}')).toBeNull()
  expect(problemOf(schema, '{"country":"DE","zip":"DE"}')).toMatch(/^zip: must match/)
  expect(problemOf(schema, '{"country":"no"}')).toMatch(/^country: must match/)
})

const tree = { $dynamicAnchor: 'node', $id: 'tree', properties: { next: { $dynamicRef: '#node' } } }

test.each<[object | string, string, string]>([
  [{ multipleOf: 0.01 }, '19.99', '19.991'],
  ['{"maximum":9007199254740992}', '9007199254740992', '9007199254740993'],
  [{ enum: [{ a: 1, b: [2] }] }, '{"b":[2.0],"a":1}', '{"a":1}'],
  [{ uniqueItems: true }, '[1,"1"]', '[1,1.0]'],
  [{ pattern: '^a.b$' }, '"a😀b"', '"a\\rb"'],
  [{ pattern: '^[.]\\..$' }, '"..\\u0085"', '"..\\u2028"'],
  [{ pattern: '^[[.].$' }, '".a"', '".\\u2029"'],
  [{ pattern: '^(?s:.)$' }, '"\\n"', '"ab"'],
  [{ maxLength: 1 }, '"😀"', '"ab"'],
  [{ pattern: '^\\p{Letter}\\u00e9\\s$' }, '"äé\\u00a0"', '"1é "'],
  [{ $schema: 'https://json-schema.org/draft-07/schema#', id: 'order', type: 'null' }, 'null', '1'],
  [{ nullable: true, oneOf: [{ type: 'string' }] }, '"a"', '1'],
  [{ nullable: true, type: 'string' }, 'null', '1'],
  [{ required: ['constructor'] }, '{"constructor":1}', '{}'],
  [{ type: 'string', not: { pattern: '^(?=x)' } }, '"a"', '1'],
  [{ oneOf: [{ pattern: '^(?=a)' }, { pattern: '^(?!a)' }] }, '"a"', '1'],
  [{ pattern: '^(?=a)', not: { pattern: '^(?=b)' } }, '"a"', '1'],
  [
    {
      patternProperties: { '^(?!x)': { type: 'string' } },
      additionalProperties: false,
      properties: { x: { type: 'number' } }
    },
    '{"a":"s","x":1}',
    '{"x":"s"}'
  ],
  ['{"items":{"if":{"pattern":"^(?=a)"},"then":{"maxLength":1},"else":{"minLength":3}}}', '["a","bbb"]', '["bb"]'],
  [{ $schema: DRAFT_2020, contains: { pattern: '^(?=a)' }, maxContains: 1 }, '["a","b"]', '[1,2]'],
  [{ multipleOf: 1024 }, '1e9999', '1e9'],
  [{ multipleOf: 0.03 }, '3e9999', '1e9999'],
  [{ minimum: 0 }, '1e-9999', '-1e-9999'],
  [
    { properties: { default: { $id: 'a', type: 'null' }, b: { $ref: 'a' } }, examples: [{ $ref: 'x' }] },
    '{"b":null}',
    '{"b":1}'
  ],
  [{ $schema: DRAFT_2020, anyOf: [{ properties: { a: true } }], unevaluatedProperties: false }, '{"a":1}', '{"b":1}'],
  [{ $schema: DRAFT_2020, prefixItems: [true], contains: { const: 2 }, unevaluatedItems: false }, '[1,2]', '[1,2,3]'],
  [
    { $schema: DRAFT_2020, $dynamicAnchor: 'node', $ref: 'tree', required: ['a'], $defs: { tree } },
    '{"a":1}',
    '{"a":1,"next":{}}'
  ]
])('%j accepts %s and rejects %s', (schema, valid, invalid) => {
  expect(problemOf(schema, valid)).toBeNull()
  expect(problemOf(schema, invalid)).not.toBeNull()
})

test('a schema whose validation could never finish is rejected when it is registered', () => {
  expect(() => problemOf({ allOf: [{ $ref: '#' }] }, '1')).toThrow('is circular')
})

test('patterns that would take long to compile are rejected, and are not compiled in a stored schema', () => {
  const allOf = (suffixOf: (n: number) => string): object[] =>
    Array.from({ length: 300 }, (_, n) => ({ pattern: `^(ab){0,500}${suffixOf(n)}` }))
  expect(problemOf({ allOf: allOf(() => '$') }, '"c"')).toMatch(/^must match/)
  expect(() => problemOf({ allOf: allOf(String) }, '1')).toThrow('the limit is 200000')
  expect(compilePattern('[a-z]{1000}'.repeat(21))).toBeNull()
  const patterns = new Patterns()
  // RE2 rejects these at once; they count all the same.
  for (let n = 0; n < 11; n++) patterns.get(`(?=${n})a{19000}`)
  expect(patterns.get('a')).toBeNull()
})

test('a wide schema validates, and exponential work ends at the limit', () => {
  const properties = Object.fromEntries(Array.from({ length: 3000 }, (_, n) => [`f${n}`, { type: 'string' }]))
  expect(problemOf({ properties }, '{}')).toBeNull()
  expect(problemOf({ properties }, '{"f2999":1}')).toBe('f2999: must be string')
  const twice = (n: number): object => ({ oneOf: [1, 2].map(() => ({ $ref: `#/definitions/${n + 1}` })) })
  const definitions = Object.fromEntries(Array.from({ length: 41 }, (_, n) => [n, n === 40 ? {} : twice(n)]))
  expect(problemOf({ definitions, $ref: '#/definitions/0' }, '1')).toMatch(/^validation needs more than/)
})

test.each(['oneOf', 'anyOf'])('a wide %s of constants does not reach the step limit', keyword => {
  const branches = Array.from({ length: 1000 }, (_, n) => (n % 2 === 0 ? { const: n, title: `${n}` } : { enum: [n] }))
  const schema = { items: { [keyword]: branches } }
  expect(problemOf(schema, JSON.stringify(Array(300).fill(999)))).toBeNull()
  expect(problemOf(schema, '[2.0,1000]')).toMatch(/^1: must match/)
})

test.each<[object, string, string]>([
  [{ oneOf: [{ const: 1 }, { enum: [1, 2] }] }, '2', '1'],
  [{ oneOf: [{ const: 1 }, { const: 'a' }, { type: 'number' }] }, '"a"', '1'],
  [{ anyOf: [{ const: 1, type: 'string' }, { enum: [2, [3]] }] }, '[3]', '1'],
  [{ anyOf: [{ const: 1, $ref: '#/definitions/a' }], definitions: { a: { type: 'string' } } }, '"a"', '1'],
  [{ $schema: 'http://json-schema.org/draft-04/schema#', anyOf: [{ const: 1, type: 'number' }] }, '2', '"a"']
])('the union %j accepts %s and rejects %s', (schema, valid, invalid) => {
  expect(problemOf(schema, valid)).toBeNull()
  expect(problemOf(schema, invalid)).not.toBeNull()
})
