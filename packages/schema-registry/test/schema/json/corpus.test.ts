// Pins the compatibility verdicts of generated pairs. After an intended change, record them with `vitest --update`.
import { expect, test } from 'vitest'
import { jsonFormat } from '../../../src/schema/json/format.ts'
import { type ParsedSchema, SchemaInvalid } from '../../../src/schema/parsed-schema.ts'
import { generatePair, type SchemaDocument, type SchemaPair } from './corpus.ts'

const SEED = 1
const PAIRS = 4000

const format = jsonFormat()

function parse({ schema, references = {} }: SchemaDocument): ParsedSchema {
  const texts = Object.entries(references).map(([name, json]) => [name, JSON.stringify(json)] as const)
  return format.parse(JSON.stringify(schema), new Map(texts), false)
}

/** The policies under which the pair is compatible: B(oth), S(TRICT), L(ENIENT) or `-`. `!` is an invalid schema. */
function verdictOf({ writer, reader }: SchemaPair): string {
  try {
    const isStrict = parse(reader).incompatibilities(parse(writer), 'STRICT').length === 0
    const isLenient = parse(reader).incompatibilities(parse(writer), 'LENIENT').length === 0
    if (isStrict) return isLenient ? 'B' : 'S'
    return isLenient ? 'L' : '-'
  } catch (error) {
    if (error instanceof SchemaInvalid) return '!'
    throw error
  }
}

test('generated pairs of JSON Schemas have their recorded verdicts', async () => {
  const verdicts = Array.from({ length: PAIRS }, (_, index) => verdictOf(generatePair(SEED, index))).join('')
  // Each line starts with the index of its first pair.
  const lines = verdicts.replace(/.{100}/g, (line, index: number) => `${String(index).padStart(4, '0')} ${line}\n`)
  await expect(lines).toMatchFileSnapshot('corpus-verdicts.txt')
})

function findingsOf(writer: SchemaDocument['schema'], reader: SchemaDocument['schema']): readonly unknown[] {
  return parse({ schema: reader }).incompatibilities(parse({ schema: writer }), 'STRICT')
}

function objectWith(count: number, type: string): SchemaDocument['schema'] {
  return { properties: Object.fromEntries(Array.from({ length: count }, (_, index) => [`p${index}`, { type }])) }
}

test('a comparison reports at most 100 incompatibilities', () => {
  expect(findingsOf(objectWith(150, 'string'), objectWith(150, 'null'))).toHaveLength(100)
})

test('a comparison past the work limit is rejected', () => {
  const anyOf = (first: number): object[] => Array.from({ length: 500 }, (_, index) => ({ maxLength: first + index }))
  expect(() => findingsOf({ anyOf: anyOf(1000) }, { anyOf: anyOf(0) })).toThrow('limit of 200000 pairs of subschemas')
})

test.each(['const', 'maximum', 'multipleOf'])('1 and 1.0 are the same value of %s', keyword => {
  const schemaWith = (number: string): ParsedSchema => format.parse(`{"${keyword}":${number}}`, new Map(), true)
  expect(schemaWith('1.0').incompatibilities(schemaWith('1'), 'STRICT')).toEqual([])
})
