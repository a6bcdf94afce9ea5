// Parses times and durations in the same formats for every command.

import { durationAmbiguity, durationOf } from '@streambus/base'
import { formatDurationSetting } from '@streambus/base/format'
import type { Io } from './io.ts'
import { UsageError } from './usage-error.ts'

/** What a command needs to read a time and to echo it. */
export type TimeIo = Pick<Io, 'utcOffsetMinutes'> & {
  readonly clock: Pick<Io['clock'], 'wallMs'>
  readonly stderr: { line(text: string): unknown }
}

const MINUTE_MS = 60_000
const DAY_MS = 86_400_000
/** A time that another machine's clock has produced may be this far ahead. */
const CLOCK_SKEW_MS_MAX = MINUTE_MS
const AGO = /^-|\s+ago$/i
const DURATION_EXPECTED = 'expected a duration such as 90m, 2h30m, 7d or PT1H (ISO 8601)'
const TIME_EXPECTED =
  'expected a time in 1970 or later: 2026-11-01T12:00Z, 2026-11-01T12:00:00+01:00, 2h for two hours ago, or Unix time in seconds or milliseconds'

/**
 * Parses ISO 8601, Unix time, or a duration before now into epoch milliseconds, and echoes the result on stderr. Throws
 * UsageError, also for an ambiguous time.
 */
export function parseTime(text: string, option: string, io: TimeIo): number {
  return echoTime(timeOf(text, option, io), option, io)
}

/** Like `parseTime`, for an option to which a time in the future means nothing. */
export function parsePastTime(text: string, option: string, io: TimeIo): number {
  const timestampMs = timeOf(text, option, io)
  if (timestampMs <= io.clock.wallMs() + CLOCK_SKEW_MS_MAX) return echoTime(timestampMs, option, io)
  const now = zonedText(io.clock.wallMs(), 0)
  throw new UsageError(
    `${option} is '${text}', which is ${describeTime(timestampMs, io)}; it is now ${now}: check the date and the time zone`
  )
}

/** Prints the time that an option stands for, and returns it. */
export function echoTime(timestampMs: number, option: string, io: TimeIo): number {
  io.stderr.line(`streambus: ${option} means ${describeTime(timestampMs, io)}`)
  return timestampMs
}

function describeTime(timestampMs: number, { clock, utcOffsetMinutes }: TimeIo): string {
  const offset = utcOffsetMinutes?.(timestampMs) ?? 0
  const ageMs = clock.wallMs() - timestampMs
  const age = `${formatDurationSetting(Math.abs(ageMs))} ${ageMs < 0 ? 'in the future' : 'ago'}`
  return `${zonedText(timestampMs, 0)} (${offset === 0 ? '' : `local time ${zonedText(timestampMs, offset)}, `}${age})`
}

function zonedText(timestampMs: number, offsetMinutes: number): string {
  const isoText = (ms: number): string => new Date(ms).toISOString()
  const offset = `${offsetMinutes < 0 ? '-' : '+'}${isoText(Math.abs(offsetMinutes) * MINUTE_MS).slice(11, 16)}`
  const localText = isoText(timestampMs + offsetMinutes * MINUTE_MS).replace(/(?:\.000)?Z$/, '')
  return `${localText}${offsetMinutes === 0 ? 'Z' : offset}`
}

function timeOf(text: string, option: string, io: TimeIo): number {
  const input = text.trim()
  const nowMs = io.clock.wallMs()
  const ambiguity =
    durationAmbiguity(input.replace(AGO, '')) ?? compactTimeAmbiguity(input, nowMs) ?? zoneAmbiguity(input, io)
  if (ambiguity !== null) throw new UsageError(`${option} is '${text}'; ${ambiguity}`)
  const keywordMs = input.toLowerCase() === 'now' ? nowMs : dayStartMs(input, nowMs)
  const timestampMs = keywordMs ?? epochMs(input) ?? agoMs(input, nowMs) ?? dateTimeMs(input)
  if (timestampMs !== null && timestampMs >= 0) return timestampMs
  throw new UsageError(`${option} is '${text}'; ${dateFormatHint(input) ?? TIME_EXPECTED}`)
}

/** Describes both readings of a time without a zone: UTC, as in Kafka's tools, and local. Null if they are equal. */
function zoneAmbiguity(text: string, { clock, utcOffsetMinutes = () => 0 }: TimeIo): string | null {
  const nowMs = clock.wallMs()
  const writtenMs = DATE_TIME.exec(text)?.[6] === undefined ? dateTimeMs(text) : null
  const utcMs = writtenMs ?? dayStartMs(text, nowMs)
  if (utcMs === null) return null
  const wallMs = writtenMs ?? dayStartMs(text, nowMs + utcOffsetMinutes(nowMs) * MINUTE_MS) ?? utcMs
  // Near a change to or from daylight saving time, the first offset may be that of the other side.
  const offset = utcOffsetMinutes(wallMs - utcOffsetMinutes(wallMs) * MINUTE_MS)
  const localMs = wallMs - offset * MINUTE_MS
  if (localMs === utcMs) return null
  return `it has no time zone: write ${zonedText(localMs, offset)} for local time, or ${zonedText(utcMs, 0)} for UTC`
}

/** Parses a record's timestamp into epoch milliseconds, as UTC if it has no zone; null for any relative time. */
export function parseTimestamp(text: string): number | null {
  if (compactTimeAmbiguity(text.trim()) !== null) return null
  const timestampMs = epochMs(text.trim()) ?? dateTimeMs(text.trim())
  return timestampMs !== null && timestampMs >= 0 ? timestampMs : null
}

function dayStartMs(text: string, nowMs: number): number | null {
  const daysAgo = ['today', 'yesterday'].indexOf(text.toLowerCase())
  return daysAgo === -1 ? null : nowMs - (nowMs % DAY_MS) - daysAgo * DAY_MS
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
  const dateTime = `${year}-${month}-${day}T${hour}:${minute}:${second}Z`
  const unixMs = epochMs(text) ?? 0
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

/** Suggests ISO forms for a date that is compact, does not start with the year, or ends with the name of a zone. */
function dateFormatHint(text: string): string | null {
  const [, dateTime = '', zone] = /^(.*\d) ?(?!(?:UTC|GMT|[AP]M)$)([a-z]{2}[\w/+-]*)$/i.exec(text) ?? []
  if (dateTimeMs(dateTime) !== null) return `write the time zone ${zone} as an offset, such as +01:00, or Z for UTC`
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

/** Parses a duration, optionally followed by `ago`, into the time that long ago. Throws UsageError. */
export function parseAge(text: string, option: string, { clock }: TimeIo): number {
  return clock.wallMs() - parseDuration(text.replace(/\s+ago\s*$/i, ''), option)
}
