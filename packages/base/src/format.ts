// Formats numbers, times and lists for messages. Also exports the formatting of shell commands and untrusted text.
export {
  byPlatform,
  multilinePosixWord,
  setVariableCommand,
  shellArguments,
  shellWord,
  toolsFor
} from './platform-text.ts'
export { printable } from './printable.ts'

const BYTE_UNITS = ['B', 'kB', 'MB', 'GB', 'TB'] as const

/** 1234567 → '1,234,567' */
export function formatCount(value: number): string {
  return String(value).replace(/\B(?=(\d{3})+$)/g, ',')
}

/** Decimal units, three significant digits: 1234567 → '1.23 MB'. Negative (unknown) → '?'. */
export function formatBytes(bytes: number): string {
  if (bytes < 0) return '?'
  let value = bytes
  let unit = 0
  while (value >= 999.5 && unit < BYTE_UNITS.length - 1) {
    value /= 1000
    unit++
  }
  const text = unit === 0 ? value.toFixed(0) : value.toFixed(value < 9.995 ? 2 : value < 99.95 ? 1 : 0)
  return `${text} ${BYTE_UNITS[unit]}`
}

/** Three significant digits or whole seconds: 12345 → '12.3 s'. */
export function formatSeconds(milliseconds: number): string {
  const seconds = milliseconds / 1000
  return seconds < 100 ? `${seconds.toFixed(seconds < 10 ? 2 : 1)} s` : `${Math.round(seconds)} s`
}

/** Formats a duration with a single unit, such as '0.40 ms', '12 s' or '3 h'. */
export function formatDuration(ms: number): string {
  if (ms <= 0) return '0 s'
  if (ms < 1) return `${ms.toFixed(2)} ms`
  if (ms < 1000) return `${ms < 10 ? ms.toFixed(1).replace('.0', '') : Math.round(ms)} ms`
  const seconds = ms / 1000
  if (seconds < 90) return `${seconds < 10 ? seconds.toFixed(1).replace('.0', '') : Math.round(seconds)} s`
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`
  return `${Math.round(seconds / 86_400)} days`
}

/** Formats a configured duration in the units that settings accept, two at most: 93784000 → '1d 2h'. */
export function formatDurationSetting(milliseconds: number): string {
  const seconds = milliseconds / 1000
  const units = [
    ['d', 86_400],
    ['h', 3_600],
    ['m', 60],
    ['s', 1]
  ] as const
  const unitIndex = units.findIndex(([, size]) => seconds >= size)
  if (unitIndex === -1) return seconds > 0 ? `${seconds.toFixed(1)}s` : '0s'
  const [name, size] = units[unitIndex] as (typeof units)[number]
  const nextUnit = units[unitIndex + 1]
  const remainder = nextUnit === undefined ? 0 : Math.floor((seconds % size) / nextUnit[1])
  return `${Math.floor(seconds / size)}${name}${nextUnit === undefined || remainder === 0 ? '' : ` ${remainder}${nextUnit[0]}`}`
}

/** Formats epoch milliseconds as RFC 3339. Returns '-' for a negative value or one beyond the range of Date. */
export function formatTimestamp(timestampMs: number): string {
  return timestampMs < 0 || timestampMs > 8.64e15 ? '-' : new Date(timestampMs).toISOString()
}

export const UNKNOWN = '?'

/** One output line that names the brokers that did not respond; no line if all responded. */
export function partialNotice(missingBrokers: readonly number[]): string[] {
  if (missingBrokers.length === 0) return []
  return [`partial result: no response from broker ${missingBrokers.join(', ')}`]
}

/** A count with its noun in singular or plural: '1 partition', '3 partitions'. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** Counts the user's topics or partitions apart from the internal ones: '3 partitions (+50 internal)'. */
export function countedWithInternal(count: number, internalCount: number, noun: string): string {
  const text = (value: number, name: string): string => `${formatCount(value)} ${name}${value === 1 ? '' : 's'}`
  if (internalCount === 0) return text(count, noun)
  if (count === 0) return text(internalCount, `internal ${noun}`)
  return `${text(count, noun)} (+${formatCount(internalCount)} internal)`
}

/** Lists the first few items. */
export function listed(items: readonly string[], max = 5): string {
  return items.length <= max ? items.join(', ') : `${items.slice(0, max).join(', ')}, … (${items.length} in total)`
}
