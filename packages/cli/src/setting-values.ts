// Converts settings with units, such as 3d or 5GB, into the numbers that brokers expect.
import { isSecret } from '@streambus/broker/config'
import { parseDuration } from './time-text.ts'
import { parsePairs, UsageError } from './usage-error.ts'

export interface SettingPair {
  readonly name: string
  readonly value: string
}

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

/** Reads NAME=VALUE pairs; 3d, 12h, 5GB, 512MiB are taken where a setting is a time or a size. Throws UsageError. */
export function parseSettings(pairs: readonly string[], option: string): SettingPair[] {
  return parsePairs(pairs, option).map(({ name, value }) => ({ name, value: settingValue(name.trim(), value) }))
}

/** Plain numbers and the values of other settings are passed through for the broker to validate. */
export function settingValue(name: string, text: string): string {
  const value = text.trim()
  const time = TIMES.find(([ending]) => ending.test(name))
  if ((time === undefined && !SIZE.test(name)) || value === '' || /^[+-]?\d+$/.test(value)) return text
  if (NO_LIMIT.test(value) && LIMITS.test(name)) return '-1'
  return String(time === undefined ? bytesOf(name, value) : timeOf(name, value, time))
}

function timeOf(name: string, text: string, [, unitMs, unit]: (typeof TIMES)[number]): number {
  const short = WORDS.reduce((so, [word, letter]) => so.replace(word, letter), text.toLowerCase()).replace(/\s+/g, '')
  let ms = Number.NaN
  try {
    ms = parseDuration(short.startsWith('p') ? short.toUpperCase() : short, name)
  } catch {
    // Reported below, with the setting's unit.
  }
  if (Number.isSafeInteger(ms / unitMs)) return ms / unitMs
  throw new UsageError(`${name} is '${text}'; expected a number of ${unit}, or a duration such as 90m, 12h or 3d`)
}

const PREFIXES = ['', 'k', 'm', 'g', 't', 'p']

/** As in Kubernetes and on disks: GB and G count in thousands, GiB and Gi in 1024s. */
function bytesOf(name: string, text: string): number {
  const [, amount = '', prefix = '', binary = ''] = /^(\d+(?:\.\d+)?)\s*([kmgtp]?)(i?)b?(?:ytes?)?$/i.exec(text) ?? []
  const bytes = Number(amount) * (binary === '' ? 1000 : 1024) ** PREFIXES.indexOf(prefix.toLowerCase())
  if (amount !== '' && Number.isSafeInteger(Math.round(bytes))) return Math.round(bytes)
  throw new UsageError(`${name} is '${text}'; expected a number of bytes, or a size such as 512MiB or 5GB`)
}

/** `retention.ms=259200000`, as it is sent, except for secrets. */
export function settingText({ name, value }: SettingPair): string {
  return `${name}=${isSecret(name) ? '(hidden)' : value}`
}
