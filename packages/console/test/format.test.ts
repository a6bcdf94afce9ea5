import { expect, test } from 'vitest'
import { formatIsoTime, formatTime } from '../browser/format.ts'

test('an out-of-range record timestamp is still shown', () => {
  expect([formatIsoTime(1.8e18), formatTime(1.8e18, 0)]).toEqual(['1800000000000000000 ms', '1800000000000000000 ms'])
  expect(formatIsoTime(0)).toBe('1970-01-01T00:00:00.000Z')
})
