import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type FetchSource, grantFetches } from '../../src/share/fetch-grants.ts'

const IDLE: FetchSource = { canFetch: true, isBusy: false, hasOutcomes: false, fetchedMs: 0, reservedRecords: 0 }

test('grants and reservations never exceed the capacity', async () => {
  const source = fc.record({
    canFetch: fc.boolean(),
    isBusy: fc.boolean(),
    hasOutcomes: fc.boolean(),
    fetchedMs: fc.nat(300),
    reservedRecords: fc.nat(3)
  })
  await fc.assert(
    fc.property(fc.array(source, { maxLength: 6 }), fc.integer({ min: -2, max: 20 }), (sources, unheld) => {
      const grants = [...grantFetches(sources, unheld, 300)]
      const free = sources.reduce((left, { reservedRecords }) => left - reservedRecords, unheld)
      expect(grants.reduce((sum, [, { maxRecords }]) => sum + maxRecords, 0)).toBeLessThanOrEqual(Math.max(0, free))
      for (const [{ canFetch }, { maxRecords }] of grants) expect(canFetch && maxRecords > 0).toBe(true)
    })
  )
})

test('a busy leader does not starve idle ones, and loses no time to them', () => {
  const sources = [{ ...IDLE, isBusy: true }, { ...IDLE }, { ...IDLE }]
  const fetches = [0, 0, 0]
  for (let nowMs = 1; nowMs <= 1050; nowMs++) {
    for (const [source, grant] of grantFetches(sources, 1, nowMs)) {
      expect(grant).toEqual({ maxRecords: 1, maxWaitMs: 0 })
      source.fetchedMs = nowMs
      fetches[sources.indexOf(source)] = (fetches[sources.indexOf(source)] ?? 0) + 1
    }
  }
  expect(fetches).toEqual([1030, 10, 10])
})

test('idle leaders each get a long poll, or are polled in rotation', () => {
  const sources = [{ ...IDLE, fetchedMs: 5 }, { ...IDLE }, { ...IDLE, fetchedMs: 9 }]
  expect([...grantFetches(sources, 7, 10).values()]).toEqual(sources.map(() => ({ maxRecords: 2, maxWaitMs: 500 })))
  expect([...grantFetches(sources, 1, 10)]).toEqual([[sources[1], { maxRecords: 1, maxWaitMs: 100 }]])
})
