// Formats numbers, sizes and times.
const INTEGER_FORMAT = new Intl.NumberFormat('en', { maximumFractionDigits: 0 })
const SHORT = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 })
const TIME = new Intl.DateTimeFormat('en-GB', { hour: '2-digit', minute: '2-digit', second: '2-digit' })
const DAY = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' })

/** The largest value of a Date. Producers set record timestamps, and some send nanoseconds. */
const DATE_MS_MAX = 8.64e15

const UNITS = ['B', 'KB', 'MB', 'GB', 'TB', 'PB']

/** Formats an integer, such as '1,234,567'. */
export function formatInteger(value: number): string {
  return INTEGER_FORMAT.format(value)
}

/** Null is never shown as a number. */
export function orUnknown(value: number | null, format: (value: number) => string = formatInteger): string {
  return value === null ? 'unknown' : format(value)
}

/** A sum over a topic's partitions, which leaves out the `offline` ones. */
export function partialSum(
  text: string,
  { offline, partitions }: Readonly<Record<'offline' | 'partitions', number>>
): string {
  return offline === 0 ? text : offline === partitions ? 'unknown' : `≥ ${text}`
}

/** Formats a number compactly, such as '987' or '1.23M'. */
export function formatCompact(value: number): string {
  return value < 10 && value % 1 !== 0 ? value.toFixed(1).replace('.0', '') : SHORT.format(value)
}

/** '1.2 GB'; a KB is 1024 bytes. */
export function bytes(value: number): string {
  return sized(value, 1024)
}

/** Like `bytes`, with a KB of 1000 bytes, which is the unit of quotas. */
export function decimalBytes(value: number): string {
  return sized(value, 1000)
}

function sized(value: number, step: number): string {
  let unit = 0
  let left = value
  while (left >= 1000 && unit < UNITS.length - 1) {
    left /= step
    unit++
  }
  return `${unit === 0 || left >= 100 ? Math.round(left) : left.toFixed(1).replace('.0', '')} ${UNITS[unit]}`
}

/** From microseconds to days, with one unit: '0.4 ms', '12 s', '3 h'. */
export function duration(ms: number): string {
  if (ms < 1) return `${ms.toFixed(ms === 0 ? 0 : 2)} ms`
  if (ms < 1000) return `${ms < 10 ? ms.toFixed(1) : Math.round(ms)} ms`
  const seconds = ms / 1000
  if (seconds < 90) return `${seconds < 10 ? seconds.toFixed(1).replace('.0', '') : Math.round(seconds)} s`
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`
  return `${Math.round(seconds / 86_400)} days`
}

/** Time of day, with the date unless it is today's. */
export function formatTime(ms: number, nowMs: number): string {
  if (!isDate(ms)) return formatIsoTime(ms)
  const time = TIME.format(ms)
  return DAY.format(ms) === DAY.format(nowMs) ? time : `${DAY.format(ms)}, ${time}`
}

/** Formats a timestamp as ISO 8601, or as a number if it is out of range. */
export function formatIsoTime(ms: number): string {
  return isDate(ms) ? new Date(ms).toISOString() : `${ms} ms`
}

function isDate(ms: number): boolean {
  return Math.abs(ms) <= DATE_MS_MAX
}

/** A count with its noun in singular or plural: '1 topic', '3 topics'. */
export function counted(count: number, noun: string): string {
  return `${formatInteger(count)} ${noun}${count === 1 ? '' : 's'}`
}

const NO_LIMIT = '9223372036854775807'

/** A readable form of a config value, in the unit that ends its name; null if the raw value is readable. */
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
