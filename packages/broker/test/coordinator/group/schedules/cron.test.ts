import * as fc from 'fast-check'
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

const QUARTER_MS = 900_000
/** Each expression with the local times that it matches, and whether it is a fixed time. */
const EXPRESSIONS = [
  ['15 2 * * *', /02:15/, true],
  ['30 23 * * *', /23:30/, true],
  ['@daily', /00:00/, true],
  ['0 0,15,45 0-3,23 * * *', /(0[0-3]|23):(00|15|45)/, true],
  ['@hourly', /:00/, false],
  ['*/15 2 * * *', /02:/, false],
  ['0 0-23/2 * * *', /[02468]:00/, false]
] as const

test.each([
  ['Europe/Berlin', '2027-03-28T01:00Z', 1, 2],
  ['Europe/Berlin', '2027-10-31T01:00Z', 2, 1],
  ['Australia/Lord_Howe', '2027-04-03T15:00Z', 11, 10.5],
  ['Australia/Lord_Howe', '2027-10-02T15:30Z', 10.5, 11],
  ['America/Santiago', '2025-04-06T03:00Z', -3, -4],
  ['America/Santiago', '2025-09-07T04:00Z', -4, -3],
  ['America/Nuuk', '2025-03-30T01:00Z', -2, -1],
  ['Antarctica/Troll', '2025-10-26T01:00Z', 2, 0]
])('in %s near %s, every search finds the occurrences of the daylight saving rule', async (timeZone, at, ...hours) => {
  const changeMs = Date.parse(at)
  const localOf = (ms: number): number => ms + hours[ms < changeMs ? 0 : 1] * 3_600_000
  for (const [cron, times, isFixed] of EXPRESSIONS) {
    const matches = (localMs: number): boolean => times.test(new Date(localMs).toISOString().slice(11, 16))
    const expected: number[] = []
    const startMs = changeMs - 300 * QUARTER_MS
    for (let ms = startMs, passedMs = localOf(ms); ms < changeMs + 300 * QUARTER_MS; ms += QUARTER_MS) {
      let hasPassedMatch = false
      for (; passedMs <= localOf(ms); passedMs += QUARTER_MS) hasPassedMatch ||= matches(passedMs)
      if (isFixed ? hasPassedMatch : matches(localOf(ms))) expected.push(ms)
    }
    const next = parseCron({ cron, timeZone })
    const quarters = fc.oneof(fc.integer({ min: -9, max: 9 }), fc.integer({ min: -110, max: 110 }))
    await fc.assert(
      fc.property(quarters, fc.integer({ min: -1, max: 1 }), (count, shiftMs) => {
        const nowMs = changeMs + count * QUARTER_MS + shiftMs
        expect(next(nowMs)).toBe(expected.find(ms => ms > nowMs))
        expect(latestOccurrence(next, next(startMs), nowMs)).toBe(expected.findLast(ms => ms <= nowMs))
      }),
      { numRuns: 15 }
    )
  }
})

test.each([
  ['* * 2 * 3 0L', NEVER],
  ['30 2 * 3 0L', Date.parse('2027-03-28T01:00Z')],
  ['30 2 * 10 0L', Date.parse('2027-10-31T00:30Z')],
  ['0 1 29 2 +MON', Date.parse('2044-02-29T00:00Z')]
])('a search for %s crosses clock changes, and ends', (cron, expected) => {
  expect(parseCron({ cron, timeZone: 'Europe/Berlin' })(Date.parse('2027-01-01'))).toBe(expected)
})

test('any expression is rejected, matches no date, or advances', async () => {
  const field = fc.oneof(fc.constant('*'), fc.stringMatching(/^[\d*?L]([,/#W-]\d?)?$/))
  await fc.assert(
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
