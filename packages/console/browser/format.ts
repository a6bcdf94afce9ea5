// Formats numbers, sizes and times.
import { formatBytes as bytes, formatDuration as duration } from '@streambus/base/format'

export { bytes, duration }

const INTEGER_FORMAT = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })
const COMPACT_FORMAT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 })
const TIME_FORMAT = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' })
const DAY_FORMAT = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' })

/** The largest value of a Date. Producers set record timestamps, and some send nanoseconds. */
const DATE_MS_MAX = 8.64e15

/** Formats an integer, such as '1,234,567'. */
export function formatInteger(value: number): string {
  return INTEGER_FORMAT.format(value)
}

/** Formats a number, or returns 'unknown' for null. */
export function orUnknown(value: number | null, format: (value: number) => string = formatInteger): string {
  return value === null ? 'unknown' : format(value)
}

/** Marks a sum over a topic's partitions as a lower bound if some are offline, or as unknown if all are. */
export function partialSum(
  text: string,
  { offline, partitions }: Readonly<Record<'offline' | 'partitions', number>>
): string {
  return offline === 0 ? text : offline === partitions ? 'unknown' : `≥ ${text}`
}

/** Formats a number compactly, such as '987' or '1.23M'. */
export function formatCompact(value: number): string {
  if (value >= 0.001 && value < 0.1) return String(Number(value.toPrecision(1)))
  return value < 10 && value % 1 !== 0 ? value.toFixed(1).replace('.0', '') : COMPACT_FORMAT.format(value)
}

/** Time of day, with the date unless it is today's. */
export function formatTime(ms: number, nowMs: number): string {
  if (!isDate(ms)) return formatIsoTime(ms)
  const time = TIME_FORMAT.format(ms)
  return DAY_FORMAT.format(ms) === DAY_FORMAT.format(nowMs) ? time : `${DAY_FORMAT.format(ms)}, ${time}`
}

/** Formats a timestamp as ISO 8601, or as a number if it is out of range. */
export function formatIsoTime(ms: number): string {
  return isDate(ms) ? new Date(ms).toISOString() : `${ms} ms`
}

/** The value of a datetime-local input, in the user's time zone. */
export function localTime(ms: number): string {
  const date = new Date(ms)
  // The timestamp comes from the URL, so it may be out of range.
  if (Number.isNaN(date.getTime())) return ''
  return new Date(ms - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19)
}

function isDate(ms: number): boolean {
  return Math.abs(ms) <= DATE_MS_MAX
}

/** A count with its noun in singular or plural: '1 topic', '3 topics'. */
export function counted(count: number, noun: string): string {
  return `${formatInteger(count)} ${noun}${count === 1 ? '' : 's'}`
}

/** Splits a count that includes internal topics or their partitions: '3 (+50 internal)'. */
export function withInternal(total: number | null, internal = 0): string {
  if (total === null || Math.min(total, internal) === 0) return orUnknown(total)
  return `${formatInteger(Math.max(0, total - internal))} (+${formatInteger(Math.min(total, internal))} internal)`
}

/**
 * The start of a member id, which tells members with the same client id apart. In a classic group, the id is the client
 * id or the instance id, followed by a UUID.
 */
export function shortMemberId(memberId: string): string {
  return /([\da-f]{8})(-[\da-f]{4}){3}-[\da-f]{12}$/i.exec(memberId)?.[1] ?? memberId.slice(0, 8)
}

const NO_LIMIT = '9223372036854775807'

/** Formats a config value in the unit that its name ends with. Null if the raw value is already readable. */
export function readableConfigValue(name: string, value: string | null): string | null {
  if (value === NO_LIMIT) return 'no limit'
  const number = Number(value)
  if (value === null || !(number > 0)) return null
  if (name.endsWith('.hours')) return duration(number * 3_600_000)
  if (name.endsWith('.minutes')) return duration(number * 60_000)
  if (number < 1000) return null
  if (name.endsWith('.ms')) return duration(number)
  return name.endsWith('.bytes') ? bytes(number) : null
}
