import { gunzipSync } from 'node:zlib'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { acceptsGzip, GzipCache } from '../../src/http/body.ts'

test('gzip round-trips, and the same text is compressed only once', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string({ unit: 'grapheme' }), { maxLength: 8 }), async pieces => {
      const compressed = new GzipCache()
      const [first, second] = await Promise.all([compressed.getOrCompress(pieces), compressed.getOrCompress(pieces)])
      expect(second).toBe(first)
      expect(await compressed.getOrCompress([...pieces])).not.toBe(first)
      expect(gunzipSync(Buffer.concat(first ?? [])).toString()).toBe(pieces.join(''))
    }),
    { numRuns: 30 }
  )
})

test('compressing a large text does not block the event loop', async () => {
  const pieces = Array.from({ length: 20 }, (_, i) => `${i} `.repeat(50_000))
  let turns = 0
  const count = (): void => {
    turns++
    timer = setImmediate(count)
  }
  let timer = setImmediate(count)
  await new GzipCache().getOrCompress(pieces)
  clearImmediate(timer)
  expect(turns).toBeGreaterThanOrEqual(pieces.length)
})

test.each([
  [undefined, false],
  ['', false],
  ['gzip', true],
  ['GZIP;q=0.5', true],
  ['deflate, gzip, br', true],
  ['identity', false],
  ['gzip;q=0, *', false],
  ['*', true],
  ['*;q=0', false],
  ['br;q=1.0, *;q=0.1', true],
  ['gzip;q=loud', false]
])('Accept-Encoding %s: %s', (header, takes) => {
  expect(acceptsGzip(header)).toBe(takes)
})
