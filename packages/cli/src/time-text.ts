// Parses times and durations in the same formats for every command.
import { durationAmbiguity, durationOf } from '@streambus/client'
import { UsageError } from './usage-error.ts'

const DAY_MS = 86_400_000
const AGO = /^-|\s+ago$/i
const DURATION_EXPECTED = 'expected a duration such as 90m, 2h30m, 7d or PT1H (ISO 8601)'
const TIME_EXPECTED =
  'expected a time in 1970 or later: 2026-11-01, 2026-11-01T12:00Z or 2026-11-01T12:00:00+01:00 (UTC without a zone), 2h for two hours ago, or Unix time in seconds or milliseconds'

/**
 * Parses ISO 8601, Unix time, or a duration before `nowMs` into epoch milliseconds. A time without a zone is UTC, as in
 * Kafka's tools. Throws UsageError, also for invalid and ambiguous dates.
 */
export function parseTime(text: string, option: string, nowMs: number): number {
  const input = text.trim()
  const ambiguity = durationAmbiguity(input.replace(AGO, '')) ?? compactTimeAmbiguity(input, nowMs)
  if (ambiguity !== null) throw new UsageError(`${option} is '${text}'; ${ambiguity}`)
  const timestampMs = keywordTimeMs(input, nowMs) ?? epochMs(input) ?? agoMs(input, nowMs) ?? dateTimeMs(input)
  if (timestampMs !== null && timestampMs >= 0) return timestampMs
  throw new UsageError(`${option} is '${text}'; ${dateFormatHint(input) ?? TIME_EXPECTED}`)
}

/** Parses an absolute timestamp into epoch milliseconds; null for words, durations and invalid text. */
export function parseTimestamp(text: string): number | null {
  if (compactTimeAmbiguity(text.trim()) !== null) return null
  const timestampMs = epochMs(text.trim()) ?? dateTimeMs(text.trim())
  return timestampMs !== null && timestampMs >= 0 ? timestampMs : null
}

function keywordTimeMs(text: string, nowMs: number): number | null {
  const todayMs = nowMs - (nowMs % DAY_MS)
  const timesByKeyword: Readonly<Record<string, number>> = { now: nowMs, today: todayMs, yesterday: todayMs - DAY_MS }
  return Object.hasOwn(timesByKeyword, text.toLowerCase()) ? (timesByKeyword[text.toLowerCase()] as number) : null
}

/** The digit count gives the unit: current Unix time has 10 digits in seconds, and 3 more for each finer unit. */
function epochMs(text: string): number | null {
  const [, integerPart = '', fraction] = /^(\d+)(?:\.(\d+))?$/.exec(text) ?? []
  if (integerPart === '' || looksLikeDate(integerPart)) return null
  const digits = integerPart.replace(/^0+(?=\d)/, '').length
  if (digits >= 9 && digits <= 11) return Math.floor(Number(`${integerPart}.${fraction ?? 0}`) * 1000)
  if (fraction !== undefined || digits > 20) return null
  // Fewer than 9 digits are read as milliseconds; such a time is in the early 1970s in any unit.
  return Number(digits <= 14 ? integerPart : integerPart.slice(0, digits <= 17 ? -3 : -6))
}

/** 2026 and 20261101 are dates, not Unix times. */
function looksLikeDate(digits: string): boolean {
  return /^(?:19|20)\d\d(?:[01]\d[0-3]\d)?$/.test(digits)
}

/**
 * Describes both readings of digits that are a date with a time, such as 202611011200, and also a Unix time; null for
 * other text. Ten digits are not ambiguous if they are a Unix time before `nowMs`.
 */
export function compactTimeAmbiguity(text: string, nowMs = Infinity): string | null {
  const [, year, month, day, hour, minute = '00', second = '00'] =
    /^(20\d\d)(\d\d)(\d\d)(\d\d)(\d\d)?(\d\d)?$/.exec(text) ?? []
  if (year === undefined) return null
  const [dateTime, unixMs] = [`${year}-${month}-${day}T${hour}:${minute}:${second}Z`, epochMs(text) ?? 0]
  if (dateTimeMs(dateTime) === null || (text.length === 10 && unixMs <= nowMs)) return null
  return `it could be a date or a Unix time: write ${dateTime} or ${new Date(unixMs).toISOString()}`
}

function agoMs(text: string, nowMs: number): number | null {
  const durationMs = durationOf(text.replace(AGO, ''))
  return durationMs === null ? null : nowMs - durationMs
}

const DATE_TIME =
  /^(\d{4})([-/])(\d\d)\2(\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d{1,9})?)?)(?: ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?))?)?$/i

function dateTimeMs(text: string): number | null {
  const [match, year, , month, day, time = '00:00', zone = 'Z'] = DATE_TIME.exec(text) ?? []
  if (match === undefined) return null
  const date = `${year}-${month}-${day}`
  const offset = /^[a-z]/i.test(zone)
    ? 'Z'
    : zone.replace(/^([+-]\d\d):?(\d\d)?$/, (_, hours, minutes = '00') => `${hours}:${minutes}`)
  const timestampMs = Date.parse(`${date}T${time.replace(',', '.')}${offset}`)
  // Date.parse rolls invalid days, such as February 30, over into the next month.
  const isValidDate = !Number.isNaN(timestampMs) && new Date(`${date}T00:00Z`).toISOString().startsWith(date)
  return isValidDate ? timestampMs : null
}

/** Suggests ISO forms for a date that is compact or does not start with the year. */
function dateFormatHint(text: string): string | null {
  const compactMatch = /^(\d{4})(\d\d)(\d\d)$/.exec(text)
  if (compactMatch !== null) return `write a date with dashes: ${compactMatch.slice(1).join('-')}`
  const [match, first = '', second = '', year = ''] = /^(\d{1,2})[-/.](\d{1,2})[-/.](\d{4})(?!\d)/.exec(text) ?? []
  if (match === undefined) return null
  const dates = [
    [second, first],
    [first, second]
  ]
    .filter(([month]) => Number(month) >= 1 && Number(month) <= 12)
    .map(([month = '', day = '']) => `${year}-${month.padStart(2, '0')}-${day.padStart(2, '0')}`)
  if (dates.length === 0) return null
  return `day and month are ambiguous; write the year first: ${[...new Set(dates)].join(' or ')}`
}

/** Milliseconds from `90m`, `2h30m`, `7d` or ISO 8601 without years and months (`P1DT2H`). Throws UsageError. */
export function parseDuration(text: string, option: string): number {
  const durationMs = durationOf(text)
  if (durationMs !== null) return durationMs
  throw new UsageError(`${option} is '${text}'; ${durationAmbiguity(text) ?? DURATION_EXPECTED}`)
}
