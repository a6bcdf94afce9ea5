// Converts durations and sizes with units, such as 3d or 5GB, into the numbers that brokers expect.
import { durationAmbiguity, durationOf, numberAmbiguity } from '@streambus/base'
import { CLEANUP_PAUSE } from '@streambus/protocol'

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

/** Converts a time or size with a unit to the setting's own unit. Other values are unchanged. Throws RangeError. */
export function settingInBaseUnit(name: string, text: string): string {
  if (name === CLEANUP_PAUSE) return pauseText(text)
  const value = text.trim()
  const time = TIME_SUFFIXES.find(([ending]) => ending.test(name))
  if ((time === undefined && !SIZE_SUFFIX.test(name)) || value === '' || /^[+-]?\d+$/.test(value)) return text
  if (NO_LIMIT.test(value) && RETENTION_SETTING.test(name)) return '-1'
  // Bytes and milliseconds have no fractions, so 1.500 may well be 1500.
  const ambiguity = numberAmbiguity(value.replace(/(ms|b|bytes?)$/i, '')) ?? (time && durationAmbiguity(value))
  if (ambiguity) throw new RangeError(`${name} is '${text}'; ${ambiguity}`)
  return String(time === undefined ? bytesOf(name, value) : timeOf(name, value, time))
}

/** Brokers store a pause with one unit, so `2h30m` becomes `150m`. Zero is the shortest pause. */
function pauseText(text: string): string {
  const ambiguity = durationAmbiguity(text)
  if (ambiguity !== null) throw new RangeError(`${CLEANUP_PAUSE} is '${text}'; ${ambiguity}`)
  const ms = durationOf(text)
  if (ms === null || /^[1-9]\d*[smhd]$/.test(text)) return text
  const seconds = Math.max(1, Math.ceil(ms / 1000))
  const [unit, size] = Object.entries({ d: 86_400, h: 3600, m: 60 }).find(each => seconds % each[1] === 0) ?? ['s', 1]
  return `${seconds / size}${unit}`
}

function timeOf(name: string, text: string, [, unitMs, unit]: (typeof TIME_SUFFIXES)[number]): number {
  const ms = durationOf(text) ?? Number.NaN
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
