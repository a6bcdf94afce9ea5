import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { parseAge, parseDuration, parsePastTime, parseTime, type TimeIo } from '../src/time-text.ts'
import { UsageError } from '../src/usage-error.ts'

describe('a time', () => {
  const NOON = Date.UTC(2026, 10, 1, 12)
  const NOW = NOON + 3_600_000
  const parse = (text: string): number =>
    parseTime(
      text,
      '--to-datetime',
      ioIn(() => 0)
    )
  const ioIn = (utcOffsetMinutes: (atMs: number) => number, lines: string[] = []): TimeIo => ({
    clock: { wallMs: () => NOW },
    stderr: { line: text => lines.push(text) },
    utcOffsetMinutes
  })
  const berlin = (atMs: number): number => (atMs < Date.UTC(2026, 9, 25, 1) ? 120 : 60)

  it.each([
    ['2026-11-01 12:00', berlin, '2026-11-01T12:00:00+01:00 for local time, or 2026-11-01T12:00:00Z for UTC'],
    ['2026-10-25 01:30', berlin, '2026-10-25T01:30:00+02:00 for local time'],
    ['2026-11-01', () => -210, '2026-11-01T00:00:00-03:30 for local time'],
    ['today', () => 780, '2026-11-02T00:00:00+13:00 for local time, or 2026-11-01T00:00:00Z for UTC']
  ])('%s is ambiguous where local time is not UTC', (text, zone, readings) => {
    expect(() => parseTime(text, '--at', ioIn(zone))).toThrow(readings)
  })

  it.each(['2026-11-01T12:00Z', '2026-11-01 13:00+01', String(NOON), '1 hour ago'])('%s is echoed', text => {
    const lines: string[] = []
    expect(parsePastTime(text, '--at', ioIn(berlin, lines))).toBe(NOON)
    expect(lines).toEqual(['streambus: --at means 2026-11-01T12:00:00Z (local time 2026-11-01T13:00:00+01:00, 1h ago)'])
  })

  it('is rejected in the future where only the past has a meaning, but clock skew is not', () => {
    const io = ioIn(() => 0)
    expect(() => parsePastTime('2026-11-01 14:00', '--at', io)).toThrow('(1h in the future); it is now 2026-11-01T13')
    expect(parsePastTime('2026-11-01 13:01', '--at', io)).toBe(NOW + 60_000)
  })

  it.each(['5s', '5 seconds ago'])('%s is an age', text => {
    expect(parseAge(text, '--by-duration', ioIn(berlin))).toBe(NOW - 5000)
  })

  it.each([
    ['2026-11-01T12:00', NOON],
    ['2026-11-01T12:00:00.000', NOON],
    ['2026-11-01T12:00:00Z', NOON],
    ['2026-11-01T12:00:00.250Z', NOON + 250],
    ['2026-11-01t12:00:00,250z', NOON + 250],
    ['2026-11-01T13:30+01:30', NOON],
    ['2026-11-01T13:30:00.000+0130', NOON],
    ['2026-11-01T11:00-01', NOON],
    ['2026-11-01 12:00', NOON],
    ['2026-11-01 12:00:00 UTC', NOON],
    ['2026-11-01 13:00:00 +0100', NOON],
    ['2026/11/01 12:00', NOON],
    ['2026-11-01', NOON - 12 * 3_600_000],
    [' 2026-11-01T12:00Z\r\n', NOON],
    ['1970-01-01T00:00Z', 0]
  ])('%j is UTC on a UTC machine, unless it has a zone', (text, expected) => {
    expect(parse(text)).toBe(expected)
  })

  it.each([
    [String(NOON / 1000), NOON],
    [`${NOON / 1000}.250`, NOON + 250],
    [String(NOON), NOON],
    [`${NOON}999`, NOON],
    [`${NOON}999999`, NOON],
    ['0', 0],
    ['1500', 1500]
  ])('%s is Unix time, in the unit that its length implies', (text, expected) => {
    expect(parse(text)).toBe(expected)
  })

  it.each([
    ['2h', NOW - 7_200_000],
    ['-2h', NOW - 7_200_000],
    ['1h30m ago', NOW - 5_400_000],
    ['PT2H', NOW - 7_200_000],
    ['5 seconds ago', NOW - 5000],
    ['0s', NOW],
    ['now', NOW],
    ['today', NOON - 12 * 3_600_000],
    ['yesterday', NOON - 36 * 3_600_000]
  ])('%s counts back from now', (text, expected) => {
    expect(parse(text)).toBe(expected)
  })

  it.each([
    '',
    'noon',
    'constructor',
    '2026',
    '2026-11',
    '2026-02-30',
    '2026-13-01',
    '2026-11-01T25:00',
    '1969-12-31',
    '-1',
    '+2h',
    '9999w',
    '123456789012345678901'
  ])('%j is rejected', text => {
    expect(() => parse(text)).toThrow(UsageError)
  })

  it.each([
    ['01/02/2026', '2026-02-01 or 2026-01-02'],
    ['1.2.2026 12:00', '2026-02-01 or 2026-01-02'],
    ['31-12-2026', 'write the year first: 2026-12-31'],
    ['2026-11-01 12:00 CET', 'write the time zone CET as an offset'],
    ['6M ago', 'minutes or months'],
    ['2026110112', '2026-11-01T12:00:00Z or 2034-'],
    ['202611011230', '2026-11-01T12:30:00Z or 1976-'],
    ['20261101123059', '2026-11-01T12:30:59Z or 2612-'],
    ['20261101', 'write a date with dashes: 2026-11-01']
  ])('%s is rejected with a suggestion', (text, hint) => {
    expect(() => parse(text)).toThrow(hint)
  })

  it('is what toISOString printed', async () => {
    await fc.assert(
      fc.property(
        fc.date({ min: new Date(0), max: new Date('9999-12-31T23:59:59.999Z'), noInvalidDate: true }),
        date => {
          expect(parse(date.toISOString())).toBe(date.getTime())
        }
      )
    )
  })
})

describe('a duration', () => {
  it.each([
    ['90m', 5_400_000],
    ['2h30m', 9_000_000],
    ['7d', 604_800_000],
    ['1w', 604_800_000],
    ['1.5s', 1500],
    ['250ms', 250],
    ['0s', 0],
    ['PT0S', 0],
    ['1h 30min', 5_400_000],
    ['5 seconds', 5000],
    ['PT1H', 3_600_000],
    ['P1DT2H', 93_600_000],
    ['pt0.25s', 250],
    ['P2W', 1_209_600_000]
  ])('%s', (text, expected) => {
    expect(parseDuration(text, '--by-duration')).toBe(expected)
  })

  it.each(['', '90', '-5m', '0.1ms', 'P', 'PT', 'P1DT', 'P1Y', 'P1M', '1 5d', 'm', '9999999999999w'])(
    '%j is rejected',
    text => {
      expect(() => parseDuration(text, '--by-duration')).toThrow(`--by-duration is '${text}'; expected a duration`)
    }
  )
})
