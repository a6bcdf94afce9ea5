// Parses share.auto.offset.reset: latest, earliest, or by_duration: with an ISO 8601 duration.
import { type Setting, string } from './setting.ts'

export type OffsetReset = 'earliest' | 'latest' | { readonly durationMs: number }

/** Days, hours, minutes and seconds, at least one of them. Java's Duration, which Kafka uses, has no larger unit. */
const DURATION = /^P(?!$)(?:(\d+)D)?(?:T(?!$)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:[.,]\d{0,9})?)S)?)?$/i
const UNITS_MS = [86_400_000, 3_600_000, 60_000, 1_000]
const BY_DURATION = 'by_duration:'

/** Null if `text` is invalid. */
export function parseOffsetReset(text: string): OffsetReset | null {
  if (text === 'earliest' || text === 'latest') return text
  const match = text.startsWith(BY_DURATION) ? DURATION.exec(text.slice(BY_DURATION.length)) : null
  if (match === null) return null
  const total = UNITS_MS.reduce((sum, unitMs, at) => sum + unitMs * Number(match[at + 1]?.replace(',', '.') ?? 0), 0)
  const durationMs = Math.round(total)
  return Number.isSafeInteger(durationMs) ? { durationMs } : null
}

/** The value stays text, so that DescribeConfigs returns the duration as it was written. */
export function offsetResetSetting(doc: string): Setting<string> {
  const allowed = 'latest, earliest, or by_duration: with an ISO 8601 duration, such as by_duration:PT12H'
  return {
    ...string({ default: 'latest', allowed, doc }),
    parse: text => (parseOffsetReset(text.trim()) === null ? { problem: allowed } : { value: text.trim() })
  }
}
