// The topic setting with which StreamBus pauses retention and compaction, for brokers and admin clients.

export const CLEANUP_PAUSE = 'streambus.cleanup.paused.until'
/** The value of a pause that lasts until the operator removes the setting. */
export const UNTIL_REMOVED = 'removed'

const UNIT_MS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const
const DURATION = /^([1-9]\d{0,4})([smhd])$/
const TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/

/** Returns null for an empty or invalid value. */
export function parsePause(value: string): { readonly durationMs: number } | { readonly endMs: number } | null {
  const text = value.trim()
  if (text === UNTIL_REMOVED) return { endMs: Number.POSITIVE_INFINITY }
  const [, amount, unit] = DURATION.exec(text) ?? []
  if (unit !== undefined) return { durationMs: Number(amount) * UNIT_MS[unit as keyof typeof UNIT_MS] }
  const [, day] = TIME.exec(text) ?? []
  const endMs = Date.parse(text)
  if (day === undefined || Number.isNaN(endMs)) return null
  // Date.parse reads February 30 as a day in March.
  return new Date(day).toISOString().startsWith(day) ? { endMs } : null
}
