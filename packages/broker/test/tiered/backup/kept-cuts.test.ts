import { ManualClock } from '@streambus/testkit'
import { LEASE_MS, leaseKey } from '@streambus/tiered-storage'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Leases, longLivedCuts } from '../../../src/tiered/backup/kept-cuts.ts'

const HOUR_MS = 3_600_000
const timesOf = (cuts: readonly { atMs: number }[]) => cuts.map(({ atMs }) => new Date(atMs).toISOString().slice(5, 13))

test('days begin at midnight UTC, and weeks on Monday', () => {
  const cuts = Array.from({ length: 500 }, (_, hour) => ({ atMs: Date.parse('2026-01-01') + hour * HOUR_MS }))
  expect(timesOf(longLivedCuts(cuts, { daily: 2, weekly: 2 }))).toEqual([
    '01-20T00',
    '01-21T00',
    '01-12T00',
    '01-19T00'
  ])
  expect(longLivedCuts(cuts, { daily: 0, weekly: 0 })).toEqual([])
})

test('deleting the other cuts never changes a later choice, also across outages', async () => {
  const counts = fc.record({ daily: fc.nat(9), weekly: fc.nat(4) })
  await fc.assert(
    fc.property(fc.array(fc.oneof(fc.nat(30), fc.nat(900)), { minLength: 40 }), counts, (gaps, policy) => {
      const all: { atMs: number }[] = []
      let kept: typeof all = []
      for (const hours of gaps) {
        const cut = { atMs: (all.at(-1)?.atMs ?? 0) + hours * HOUR_MS }
        all.push(cut)
        const chosen = longLivedCuts([...kept, cut], policy)
        expect(chosen).toEqual(longLivedCuts(all, policy))
        kept = all.filter(each => chosen.includes(each))
      }
    })
  )
})

test('a lease expires an hour after it was first listed, and a renewal keeps its cut', () => {
  const clock = new ManualClock()
  const leases = new Leases(clock)
  const [first, renewal] = [leaseKey('cuts/1-1-1', 'a'), leaseKey('cuts/1-1-1', 'b')]
  leases.update([first])
  clock.advance(LEASE_MS - 1)
  expect(leases.update([first, renewal]).expiredKeys).toEqual([])
  clock.advance(1)
  expect(leases.update([first, renewal])).toEqual({ expiredKeys: [first], cutKeys: ['cuts/1-1-1'] })
  clock.advance(LEASE_MS)
  expect(leases.update([renewal])).toEqual({ expiredKeys: [renewal], cutKeys: [] })
})
