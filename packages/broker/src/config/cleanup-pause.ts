// Defines the topic setting that pauses retention, compaction and group offset expiry, so that restored records can be
// read. A topic is paused for as long as it has the setting; the active controller removes it when its time has passed.
import { CLEANUP_PAUSE, UNTIL_REMOVED } from '@streambus/protocol/cleanup-pause'
import { type Setting, string } from './setting.ts'

export { CLEANUP_PAUSE, UNTIL_REMOVED }

/** The pause of a restored topic. */
export const RESTORE_PAUSE = '24h'

const UNIT_MS = { s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const
const DURATION = /^([1-9]\d{0,4})([smhd])$/
const TIME = /^(\d{4}-\d\d-\d\d)T\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:\d\d)$/
const ALLOWED = `a duration such as 90m, 12h or 3d, a time such as 2030-01-31T18:00Z, or ${UNTIL_REMOVED}`

export const CLEANUP_PAUSE_SETTING: Setting<string> = {
  ...string({
    default: '',
    allowed: ALLOWED,
    doc: "Pauses retention, compaction and the expiry of the topic's group offsets. A restore sets it. Once all partitions have a leader, the controller replaces a duration with its end time, and removes the setting at that time."
  }),
  parse: text => (text.trim() !== '' && parsePause(text) === null ? { problem: ALLOWED } : { value: text.trim() })
}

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
