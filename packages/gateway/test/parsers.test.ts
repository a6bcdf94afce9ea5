import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { HttpError } from '../src/http-error.ts'
import { jacksonJson } from '../src/produce/json-key.ts'
import { itemsOf, membersOf, outlineOf } from '../src/produce/json-source.ts'
import { type V2Format, v2Records } from '../src/produce/rest-v2.ts'
import { jsonLines, textLines } from '../src/produce/split.ts'
import { EARLIEST, formatPosition, parsePosition } from '../src/read/position.ts'

const OPTIONS = { seed: 1, numRuns: 500 }
const indent = fc.constantFrom('', ' ', '\t\r\n')
const json = fc.jsonValue({ stringUnit: fc.constantFrom('"', '\\', ',', ':', '[', '}', ' ', 'é') })

function resultOf<T>(steps: Generator<void, T>) {
  for (;;) {
    const step = steps.next()
    if (step.done) return step.value
  }
}
const compacted = (source: string) => JSON.stringify(JSON.parse(source))
const parse = (text: string, format: V2Format) =>
  [...v2Records(text, { format, partition: null, batchBytesMax: 100_000 })].filter(record => record !== undefined)

test('the source texts of items and members parse to their values', async () => {
  const property = fc.property(fc.dictionary(fc.string(), json), indent, (object, space) => {
    const texts = Object.entries(object).map(([name, value]) => [name, JSON.stringify(value)])
    const members = membersOf(` ${JSON.stringify(object, null, space)}\n`)
    expect(Array.from(members, ([name, source]) => [name, compacted(source)])).toEqual(texts)
    const { outline, sources } = resultOf(outlineOf(JSON.stringify(Object.values(object), null, space), 2))
    const items = JSON.parse(outline).map((item: unknown) =>
      Array.isArray(item) ? sources[item[0]] : JSON.stringify(item)
    )
    expect(items.map(compacted)).toEqual(texts.map(([, text]) => text))
  })
  await fc.assert(property, OPTIONS)
})

test('the items of an array are valid exactly if the array is', async () => {
  const inside = fc.string({
    unit: fc.constantFrom('1', '1', ',', ',', '[', ']', '{', '}', '"', '\\', ' '),
    maxLength: 6
  })
  const valuesOf = (sources: Iterable<string>) => {
    try {
      return Array.from(sources, source => JSON.parse(source))
    } catch {
      return undefined
    }
  }
  const property = fc.property(inside, text => {
    expect(valuesOf(itemsOf(`[${text}]`))).toEqual(valuesOf([`[${text}]`])?.[0])
  })
  await fc.assert(property, { ...OPTIONS, numRuns: 3000 })
})

// The part `json-keys` of the `http` campaign compares random keys with Jackson itself.
test.for([
  [String.raw`"k\u00f6ln\/\u0041"`, '"köln/A"'],
  [String.raw`"😀\ud83d\u001f\u000a\\u001f"`, String.raw`"\uD83D\uDE00\uD83D\u001F\n\\u001f"`],
  ['[1.50, 1e2, -0, -0.0, 9007199254740993, true, null]', '[1.5,100.0,0,-0.0,9007199254740993,true,null]'],
  ['[0.001, 0.00099, 9999999.0, 1e7, 5e-324, -1e999]', '[0.001,9.9E-4,9999999.0,1.0E7,4.9E-324,"-Infinity"]'],
  [String.raw`{ "b": 1, "2": {}, "1": [ ], "\u0062": "" }`, '{"b":"","2":{},"1":[]}']
] as const)('the JSON key %s is stored as %s', ([source, expected]) => {
  expect(String(parse(`{"records":[{"key":${source}}]}`, 'json')[0]?.key)).toBe(expected)
  expect(jacksonJson(expected)).toBe(expected)
})

test('lines end as in a regular expression, and an error has the number of its line', async () => {
  const valueOf = (value: Buffer) => String(value) as never
  const text = fc.string({ unit: fc.constantFrom('\r', '\n', ' ', '1') })
  const property = fc.property(text, body => {
    const plainLines = body.split('\n').map(line => line.replace(/\r$/, ''))
    expect([...textLines(Buffer.from(body), valueOf)]).toEqual(plainLines.filter(line => line !== ''))
    const lines = body.split(/\r\n?|\n/)
    const parsed = () => [...jsonLines(Buffer.from(body), 100, valueOf)].filter(line => line !== undefined)
    const invalidIndex = lines.findIndex(line => /1 +1/.test(line))
    if (invalidIndex >= 0) expect(parsed).toThrow(`line ${invalidIndex + 1} `)
    else expect(parsed()).toEqual(lines.filter(line => line.trim() !== ''))
  })
  await fc.assert(property, OPTIONS)
})

test('a JSON key that would take long to serialize is stored as it is', () => {
  const source = `[${'1e2,'.repeat(20_000)}1]`
  expect(parse(`{"records":[{"key":${source}}]}`, 'json')[0]?.key).toHaveLength(source.length)
})

test('of a repeated or escaped name, the last value is stored', () => {
  const body = '{"records":1,"rec\\u006frds":[{"value":1,"v\\u0061lue" : 2.50}]}'
  expect(parse(body, 'json').map(({ value }) => String(value))).toEqual(['2.50'])
})

test.for([
  [`{"records":[{"value":${'['.repeat(2000)}${']'.repeat(2000)}}]}`, 'levels'],
  [`{"records":[{"value":[${'0,'.repeat(400_000)}0]}]}`, 'max.message.bytes'],
  [`{"records":[{"value":[${'{},'.repeat(40_000)}0]}]}`, 'max.message.bytes'],
  ['{"records":[{"value":"a}]}', 'not closed'],
  ['{"records":[{"value":1},,{"value":2}]}', 'not valid JSON'],
  ['{"records":[{"value":1]]}', 'records[0] is not valid JSON'],
  ['{"records":[{not json]],"records":[{}]}', 'repeats a field'],
  ['{"records":[{},[0]]}', 'records[1] must be an object']
] as const)('a costly or malformed v2 body is rejected: %#', ([body, cause]) => {
  expect(() => parse(body, 'json')).toThrow(cause)
})

test('any v2 body gives records or an HttpError', async () => {
  const fields = ['key', 'value', 'partition', 'timestamp', 'headers', '__proto__']
  const records = fc.array(fc.dictionary(fc.constantFrom(...fields), fc.oneof(json, fc.base64String(), fc.nat())))
  const body = fc.oneof(
    fc.string(),
    fc.json(),
    records.map(each => JSON.stringify({ records: each }))
  )
  const outcomes = new Set()
  const property = fc.property(body, fc.constantFrom('json', 'text', 'binary'), (text, format) => {
    try {
      outcomes.add(parse(text, format).length > 0)
    } catch (error) {
      expect(error).toBeInstanceOf(HttpError)
      outcomes.add('error')
    }
  })
  await fc.assert(property, OPTIONS)
  expect(outcomes.size).toBe(3)
})

test('a position survives its text, which needs no escaping in a URL', async () => {
  const place = fc.oneof(
    fc.record({ offset: fc.nat().map(n => n * 1e6), leaderEpoch: fc.integer({ min: -1 }) }),
    fc.constant({ offset: EARLIEST, leaderEpoch: -1 })
  )
  const property = fc.property(fc.array(place, { minLength: 1 }), all => {
    const position = {
      topicId: 'a-_Z',
      partition: null,
      places: all.map((each, partition) => ({ ...each, partition }))
    }
    expect(parsePosition(encodeURIComponent(formatPosition(position)))).toEqual(position)
  })
  await fc.assert(property, OPTIONS)
})
