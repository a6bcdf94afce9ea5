// Converts ISO 8601 text to and from counts of days or second fractions. Nothing is rounded, and no zone is guessed.
import { decimalText } from './decimal.ts'

export type TimeKind = 'date' | 'time' | 'timestamp' | 'local-timestamp'

export interface TimeUnit {
  readonly kind: TimeKind
  /** Decimal places of a second. */
  readonly places: number
}

const DAY_MS = 86_400_000
const DATE = String.raw`(?<date>\d{4}-\d\d-\d\d)`
const TIME = String.raw`(?<hours>[01]\d|2[0-3]):(?<minutes>[0-5]\d)(?::(?<seconds>[0-5]\d)(?:[.,](?<fraction>\d{1,18}))?)?`
const ZONE = String.raw` ?(?:Z|(?<sign>[+-])(?<zoneHours>[01]\d|2[0-3])(?::?(?<zoneMinutes>[0-5]\d))?)`
const TIME_FORMATS: Readonly<Record<TimeKind, readonly [RegExp, example: string]>> = {
  date: [new RegExp(`^${DATE}$`), '2026-01-31'],
  time: [new RegExp(`^${TIME}$`), '23:59:58.5'],
  timestamp: [new RegExp(`^${DATE}[T ]${TIME}${ZONE}$`, 'i'), '2026-01-31T23:59:58Z, with its zone'],
  'local-timestamp': [new RegExp(`^${DATE}[T ]${TIME}$`, 'i'), '2026-01-31T23:59:58, without a zone']
}

/** Parses ISO 8601 text to a count of the given unit. Throws an error that shows the expected format. */
export function parseTime(text: string, { kind, places }: TimeUnit): bigint {
  const [pattern, example] = TIME_FORMATS[kind]
  const parts = pattern.exec(text)?.groups
  const { date = '1970-01-01', fraction = '', sign } = parts ?? {}
  const dayMs = Date.parse(date)
  if (parts === undefined || Number.isNaN(dayMs) || !new Date(dayMs).toISOString().startsWith(date)) {
    throw new Error(`invalid ${kind}: ${JSON.stringify(text)}; write it as ${example}`)
  }
  if (kind === 'date') return BigInt(dayMs / DAY_MS)
  if (/[1-9]/.test(fraction.slice(places))) throw new Error(`${text} has more than ${places} decimal places`)
  const part = (name: string): number => Number(parts[name] ?? 0)
  const offset = (sign === '-' ? -60 : 60) * (part('zoneHours') * 60 + part('zoneMinutes'))
  const seconds = dayMs / 1000 + part('hours') * 3600 + part('minutes') * 60 + part('seconds') - offset
  return BigInt(seconds) * 10n ** BigInt(places) + BigInt(fraction.slice(0, places).padEnd(places, '0'))
}

/** Formats a count as ISO 8601. Returns null outside the years 0 to 9999, or for a time of day outside 24 hours. */
export function timeText(count: bigint, { kind, places }: TimeUnit): string | null {
  const unit = 10n ** BigInt(places)
  const fraction = ((count % unit) + unit) % unit
  const ms = Number((count - fraction) / unit) * (kind === 'date' ? DAY_MS : 1000)
  const iso = new Date(ms).toJSON() as string | null
  if (iso === null || !/^\d/.test(iso) || (kind === 'time' && (ms < 0 || ms >= DAY_MS))) return null
  if (kind === 'date') return iso.slice(0, 10)
  const text = iso.slice(kind === 'time' ? 11 : 0, 19) + decimalText(fraction, places).slice(1)
  return kind === 'timestamp' ? `${text}Z` : text
}
