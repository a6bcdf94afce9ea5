import fc from 'fast-check'
import { expect, test } from 'vitest'
import { latestOccurrence, NEVER, parseCron } from '../../../../src/coordinator/group/schedules/cron.ts'

// In Berlin, clocks change at 01:00 UTC on 28 March and on 31 October 2027.
test.each([
  ['a skipped time occurs when the gap ends', '30 2,14 * * *', '03-27T20:00', '03-28T01:00 03-28T12:30 03-29T00:30'],
  ['a repeated time occurs once', '30 2,14 * * *', '10-30T20:00', '10-31T00:30 10-31T13:30 11-01T01:30'],
  ['an interval continues through the gap', '0/30 * * * *', '03-28T00:10', '03-28T00:30 03-28T01:00 03-28T01:30'],
  ['an interval continues in the repeated hour', '0 * * * *', '10-30T23:10', '10-31T00:00 10-31T01:00 10-31T02:00'],
  ['either day field matches', '0 1 13 * FRI', '01-02T00:00', '01-08T00:00 01-13T00:00 01-15T00:00'],
  ['L is the last day of the month', '0 1 L * *', '01-02T00:00', '01-31T00:00 02-28T00:00 03-30T23:00'],
  ['a nickname is an expression', '@daily', '01-02T00:00', '01-02T23:00 01-03T23:00 01-04T23:00']
])('%s', (_, cron, after, expected) => {
  const next = parseCron({ cron, timeZone: 'Europe/Berlin' })
  let ms = Date.parse(`2027-${after}Z`)
  const times = Array.from({ length: 3 }, () => new Date((ms = next(ms))).toISOString().slice(5, 16))
  expect(times.join(' ')).toBe(expected)
})

test('near a clock change, the occurrences do not depend on where the search starts', () => {
  const changes = fc.constantFrom(
    ['Europe/Berlin', '2027-03-28T01:00Z'],
    ['Europe/Berlin', '2027-10-31T01:00Z'],
    ['Australia/Lord_Howe', '2027-04-03T15:00Z'],
    ['Australia/Lord_Howe', '2027-10-02T15:30Z'],
    ['America/Santiago', '2027-04-04T03:00Z'],
    ['America/Santiago', '2027-09-05T04:00Z']
  )
  const crons = fc.constantFrom('15 2 * * *', '0,15,45 0-3,23 * * *', '*/20 * * * *', '*/20 2 * * *', '0 */2 * * *')
  fc.assert(
    fc.property(changes, crons, fc.integer({ min: -7_200_000, max: 7_200_000 }), ([timeZone, at], cron, shiftMs) => {
      const next = parseCron({ cron, timeZone })
      const nowMs = Date.parse(at) + shiftMs
      const firstMs = next(nowMs - 5 * 3_600_000)
      let [lastMs, nextMs] = [firstMs, firstMs]
      while (nextMs <= nowMs) [lastMs, nextMs] = [nextMs, next(nextMs)]
      expect(next(nowMs)).toBe(nextMs)
      expect(latestOccurrence(next, firstMs, nowMs)).toBe(lastMs)
    }),
    { numRuns: 100 }
  )
})

test('any expression is rejected, matches no date, or advances', () => {
  const field = fc.oneof(fc.constant('*'), fc.stringMatching(/^[\d*?L]([,/#W-]\d?)?$/))
  fc.assert(
    fc.property(fc.array(field, { minLength: 5, maxLength: 6 }), fields => {
      let nextMs = NEVER
      try {
        nextMs = parseCron({ cron: fields.join(' '), timeZone: 'UTC' })(1e12)
      } catch (error) {
        expect(String(error)).toContain('CronPattern')
      }
      expect(nextMs).toBeGreaterThan(1e12)
    }),
    { numRuns: 100 }
  )
})
