// Converts durations and sizes with units, such as 3d or 5GB, into the numbers that brokers expect.
const UNITS: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1000,
  m: 60_000,
  h: 3_600_000,
  d: 86_400_000,
  w: 604_800_000
}
const SHORT = /^(?:\d+(?:\.\d+)?(?:ms|[smhdw]))+$/
const ISO = /^P(?=.)(?:(\d+)W)?(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i

/** A setting's time unit in milliseconds, by the suffix of its name. */
const TIMES: readonly (readonly [ending: RegExp, unitMs: number, unit: string])[] = [
  [/(^|\.)ms$/, 1, 'milliseconds'],
  [/\.seconds$/, 1000, 'seconds'],
  [/\.minutes$/, 60_000, 'minutes'],
  [/\.hours$/, 3_600_000, 'hours']
]
const SIZE = /(^|\.)bytes$/
const NO_LIMIT = /^(?:unlimited|for ?ever|infinite)$/i
/** Settings for which −1 means unlimited. */
const LIMITS = /(^|\.)retention\.(?:ms|bytes)$/
const WORDS: readonly (readonly [RegExp, string])[] = [
  [/milliseconds?|millis/g, 'ms'],
  [/seconds?|secs?/g, 's'],
  [/minutes?|mins?/g, 'm'],
  [/hours?|hrs?/g, 'h'],
  [/days?/g, 'd'],
  [/weeks?/g, 'w']
]

/** Plain numbers and the values of other settings are passed through for the broker to validate. Throws RangeError. */
export function settingInBaseUnit(name: string, text: string): string {
  const value = text.trim()
  const time = TIMES.find(([ending]) => ending.test(name))
  if ((time === undefined && !SIZE.test(name)) || value === '' || /^[+-]?\d+$/.test(value)) return text
  if (NO_LIMIT.test(value) && LIMITS.test(name)) return '-1'
  return String(time === undefined ? bytesOf(name, value) : timeOf(name, value, time))
}

function timeOf(name: string, text: string, [, unitMs, unit]: (typeof TIMES)[number]): number {
  const ms = spelledDurationOf(text) ?? Number.NaN
  if (Number.isSafeInteger(ms / unitMs)) return ms / unitMs
  throw new RangeError(`${name} is '${text}'; expected a number of ${unit}, or a duration such as 90m, 12h or 3d`)
}

const PREFIXES = ['', 'k', 'm', 'g', 't', 'p']

/** As in Kubernetes and on disks: GB and G count in thousands, GiB and Gi in 1024s. */
function bytesOf(name: string, text: string): number {
  const [, amount = '', prefix = '', binary = ''] = /^(\d+(?:\.\d+)?)\s*([kmgtp]?)(i?)b?(?:ytes?)?$/i.exec(text) ?? []
  const bytes = Number(amount) * (binary === '' ? 1000 : 1024) ** PREFIXES.indexOf(prefix.toLowerCase())
  if (amount !== '' && Number.isSafeInteger(Math.round(bytes))) return Math.round(bytes)
  throw new RangeError(`${name} is '${text}'; expected a number of bytes, or a size such as 512MiB or 5GB`)
}

/** Milliseconds from `90m`, `2h30m`, `7d` or ISO 8601 without years and months (`P1DT2H`); null for other text. */
export function durationOf(text: string): number | null {
  const durationMs = Math.round(SHORT.test(text) ? shortMs(text) : isoMs(text))
  return Number.isSafeInteger(durationMs) && durationMs >= 1 ? durationMs : null
}

/** Like `durationOf`, also with spaces, capitals and unit words: `7 days`, `1h 30min`. */
export function spelledDurationOf(text: string): number | null {
  const short = WORDS.reduce((result, [word, letter]) => result.replace(word, letter), text.toLowerCase()).replace(
    /\s+/g,
    ''
  )
  return durationOf(short.startsWith('p') ? short.toUpperCase() : short)
}

function shortMs(text: string): number {
  const parts = text.matchAll(/(\d+(?:\.\d+)?)(ms|[smhdw])/g)
  return [...parts].reduce((total, [, amount, unit = '']) => total + Number(amount) * (UNITS[unit] ?? Number.NaN), 0)
}

function isoMs(text: string): number {
  const found = ISO.exec(text)
  if (found === null) return Number.NaN
  const units = ['w', 'd', 'h', 'm', 's']
  return units.reduce((total, unit, index) => total + Number(found[index + 1] ?? 0) * (UNITS[unit] ?? Number.NaN), 0)
}
