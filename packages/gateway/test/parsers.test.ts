import fc from 'fast-check'
import { expect, test } from 'vitest'
import { HttpError } from '../src/http-error.ts'
import { compacted, itemsOf, membersOf } from '../src/produce/json-source.ts'
import { v2Records } from '../src/produce/rest-v2.ts'
import { formatPosition, parsePosition } from '../src/read/position.ts'

const OPTIONS = { seed: 1, numRuns: 500 }
const indent = fc.constantFrom('', ' ', '\t\r\n')
const json = fc.jsonValue({ stringUnit: fc.constantFrom('"', '\\', ',', ':', '[', '}', ' ', 'é') })

test('the source texts of items and members parse to their values', () => {
  const property = fc.property(fc.dictionary(fc.string(), json), indent, (object, space) => {
    const texts = Object.entries(object).map(([name, value]) => [name, JSON.stringify(value)])
    const members = membersOf(` ${JSON.stringify(object, null, space)}\n`)
    expect(Array.from(members, ([name, source]) => [name, compacted(source)])).toEqual(texts)
    const items = itemsOf(JSON.stringify(Object.values(object), null, space))
    expect(items.map(compacted)).toEqual(texts.map(([, text]) => text))
  })
  fc.assert(property, OPTIONS)
})

test('of a repeated or escaped name, the last value is stored', () => {
  const body = '{"records":1,"rec\\u006frds":[{"value":1,"v\\u0061lue" : 2.50}]}'
  expect(v2Records(body, 'json', null).map(({ value }) => String(value))).toEqual(['2.50'])
})

test('any v2 body gives records or an HttpError', () => {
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
      outcomes.add(v2Records(text, format, null).length > 0)
    } catch (error) {
      expect(error).toBeInstanceOf(HttpError)
      outcomes.add('error')
    }
  })
  fc.assert(property, OPTIONS)
  expect(outcomes.size).toBe(3)
})

test('a position survives its text, which needs no escaping in a URL', () => {
  const place = fc.record({ offset: fc.nat().map(n => n * 1e6), leaderEpoch: fc.integer({ min: -1 }) })
  const property = fc.property(fc.array(place, { minLength: 1 }), all => {
    const position = {
      topicId: 'a-_Z',
      partition: null,
      places: all.map((each, partition) => ({ ...each, partition }))
    }
    expect(parsePosition(encodeURIComponent(formatPosition(position)))).toEqual(position)
  })
  fc.assert(property, OPTIONS)
})
