// Converts durations and sizes with units, such as 3d or 5GB, into the numbers that brokers expect.
import { numberAmbiguity } from '@streambus/base'

const MS_PER_UNIT: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000
}
const SHORT_DURATION = /^(?:\d+(?:\.\d+)?(?:ms|[smhdw]))+$/
const ISO_DURATION = /^P(?=.)(?:(\d+)W)?(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i

/** A setting's time unit in milliseconds, by the suffix of its name. */
const TIME_SUFFIXES: readonly (readonly [ending: RegExp, unitMs: number, unit: string])[] = [
  [/(^|\.)ms$/, 1, 'milliseconds'],
  [/\.seconds$/, 1000, 'seconds'],
  [/\.minutes$/, 60_000, 'minutes'],
  [/\.hours$/, 3_600_000, 'hours']
]
const SIZE_SUFFIX = /(^|\.)bytes$/
const NO_LIMIT = /^(?:unlimited|for ?ever|infinite)$/i
/** Settings for which −1 means unlimited. */
const RETENTION_SETTING = /(^|\.)retention\.(?:ms|bytes)$/
const UNIT_WORDS: readonly (readonly [RegExp, string])[] = [
  [/milliseconds?|millis/g, 'ms'],
  [/seconds?|secs?/g, 's'],
  [/minutes?|mins?/g, 'm'],
  [/hours?|hrs?/g, 'h'],
  [/days?/g, 'd'],
  [/weeks?/g, 'w']
]

/** Converts a time or size with a unit to the setting's own unit. Other values are unchanged. Throws RangeError. */
export function settingInBaseUnit(name: string, text: string): string {
  const value = text.trim()
  const time = TIME_SUFFIXES.find(([ending]) => ending.test(name))
  if ((time === undefined && !SIZE_SUFFIX.test(name)) || value === '' || /^[+-]?\d+$/.test(value)) return text
  if (NO_LIMIT.test(value) && RETENTION_SETTING.test(name)) return '-1'
  // Bytes and milliseconds have no fractions, so 1.500 may well be 1500.
  const ambiguity = numberAmbiguity(value.replace(/(ms|b|bytes?)$/i, '')) ?? (time && durationAmbiguity(value))
  if (ambiguity) throw new RangeError(`${name} is '${text}'; ${ambiguity}`)
  return String(time === undefined ? bytesOf(name, value) : timeOf(name, value, time))
}

function timeOf(name: string, text: string, [, unitMs, unit]: (typeof TIME_SUFFIXES)[number]): number {
  const ms = spelledDurationOf(text) ?? Number.NaN
  if (Number.isSafeInteger(ms / unitMs)) return ms / unitMs
  throw new RangeError(`${name} is '${text}'; expected a number of ${unit}, or a duration such as 90m, 12h or 3d`)
}

const SIZE_PREFIXES = ['', 'k', 'm', 'g', 't', 'p']

/** Parses a size. As in Kubernetes, GB and G are powers of 1000, and GiB and Gi are powers of 1024. */
function bytesOf(name: string, text: string): number {
  const [, amount = '', prefix = '', binary = ''] = /^(\d+(?:\.\d+)?)\s*([kmgtp]?)(i?)b?(?:ytes?)?$/i.exec(text) ?? []
  const bytes = Number(amount) * (binary === '' ? 1000 : 1024) ** SIZE_PREFIXES.indexOf(prefix.toLowerCase())
  if (amount !== '' && Number.isSafeInteger(prefix === '' ? bytes : Math.round(bytes))) return Math.round(bytes)
  throw new RangeError(`${name} is '${text}'; expected a number of bytes, or a size such as 512MiB or 5GB`)
}

/** Parses bytes per second: a number, or a size such as 20MB or 20MiB/s. Throws RangeError, which mentions `name`. */
export function byteRateOf(name: string, text: string): number {
  const size = text.trim().replace(/\/s$/i, '')
  const ambiguity = /[KMGTP]i?b$/.test(size)
    ? `it could mean bits or bytes: write bytes with a capital B, as in ${size.slice(0, -1)}B`
    : numberAmbiguity(size.replace(/(b|bytes?)$/i, ''))
  if (ambiguity !== null) throw new RangeError(`${name} is '${text}'; ${ambiguity}`)
  return size !== '' && Number.isInteger(Number(size)) ? Number(size) : bytesOf(name, size)
}

/**
 * Describes both readings of a duration whose minutes could be months: a capital M that neither follows hours nor
 * precedes seconds (`6M`), or an m before days or weeks (`6m2d`). Null for other text.
 */
export function durationAmbiguity(text: string): string | null {
  const [, amount] =
    /^(?:[\d.]+\s*[dwDW][a-zA-Z]*\s*)*(\d+(?:\.\d+)?)\s*(?:M(?![a-zA-Z]|\s*[\d.]+\s*[sS])|m\s*[\d.]+\s*[dwDW])/.exec(
      text.trim()
    ) ?? []
  if (amount === undefined) return null
  return `it could mean minutes or months: write ${amount}m for minutes, or ${Math.round(Number(amount) * 30)}d for months of 30 days`
}

/** Milliseconds from `90m`, `2h30m`, `7d` or ISO 8601 without years and months (`P1DT2H`); null for other text. */
export function durationOf(text: string): number | null {
  if (durationAmbiguity(text) !== null) return null
  const durationMs = Math.round(SHORT_DURATION.test(text) ? shortMs(text) : isoMs(text))
  return Number.isSafeInteger(durationMs) && durationMs >= 1 ? durationMs : null
}

/** Like `durationOf`, also with spaces, capitals and unit words: `7 days`, `1h 30min`. */
export function spelledDurationOf(text: string): number | null {
  // A space inside a number may only group thousands: `1 5d` is not 15 days.
  if (durationAmbiguity(text) !== null || /\d\s+(?!\d{3}\D)\d/.test(text)) return null
  const shortForm = UNIT_WORDS.reduce(
    (result, [word, letter]) => result.replace(word, letter),
    text.toLowerCase()
  ).replace(/\s+/g, '')
  return durationOf(shortForm.startsWith('p') ? shortForm.toUpperCase() : shortForm)
}

function shortMs(text: string): number {
  const parts = text.matchAll(/(\d+(?:\.\d+)?)(ms|[smhdw])/g)
  return [...parts].reduce(
    (total, [, amount, unit = '']) => total + Number(amount) * (MS_PER_UNIT[unit] ?? Number.NaN),
    0
  )
}

function isoMs(text: string): number {
  const match = ISO_DURATION.exec(text)
  if (match === null) return Number.NaN
  const units = ['w', 'd', 'h', 'm', 's']
  return units.reduce(
    (total, unit, index) => total + Number(match[index + 1] ?? 0) * (MS_PER_UNIT[unit] ?? Number.NaN),
    0
  )
}
