import { expect, test } from 'vitest'
import { bytes, duration, formatCompact, formatIsoTime, formatTime } from '../browser/format.ts'

test('an out-of-range record timestamp is still shown', () => {
  expect([formatIsoTime(1.8e18), formatTime(1.8e18, 0)]).toEqual(['1800000000000000000 ms', '1800000000000000000 ms'])
  expect(formatIsoTime(0)).toBe('1970-01-01T00:00:00.000Z')
})

test('sizes are decimal, and durations have one unit', () => {
  expect([bytes(2 ** 30), bytes(12.4), duration(0), duration(303_000)]).toEqual(['1.07 GB', '12 B', '0 s', '5 min'])
})

test('a small rate is not shown as zero', () => {
  expect([0, 0.0042, 0.033, 0.25, 3].map(formatCompact)).toEqual(['0', '0.004', '0.03', '0.3', '3'])
})
