// Parses --offset and --timestamp into the position at which `consume` starts.
import type { Start } from '@streambus/client'
import { parseTime } from '../time-text.ts'
import { parseWhole, UsageError } from '../usage-error.ts'

/** --timestamp overrides --offset and may be relative to `nowMs`. Throws UsageError. */
export function parseStart(offset: string, timestamp: string | undefined, nowMs: number): Start {
  if (timestamp !== undefined) return { kind: 'time', timestampMs: parseTime(timestamp, '--timestamp', nowMs) }
  if (offset === 'beginning' || offset === 'earliest') return { kind: 'beginning' }
  if (offset === 'end' || offset === 'latest') return { kind: 'end' }
  if (!/^-?\d+$/.test(offset)) {
    throw new UsageError(`--offset is '${offset}'; expected 'beginning', 'end', an offset N or -N (the last N records)`)
  }
  if (offset.startsWith('-')) {
    return { kind: 'last', count: parseWhole(offset.slice(1), '--offset', { min: 0, max: Number.MAX_SAFE_INTEGER }) }
  }
  return { kind: 'offset', offset: parseWhole(offset, '--offset', { min: 0, max: Number.MAX_SAFE_INTEGER }) }
}
