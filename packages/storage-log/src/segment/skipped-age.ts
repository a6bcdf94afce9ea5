// How much older a test's time skips have made the records of a segment.
import { skippedMs, type TimeSkips } from '@streambus/base'

export interface AppendTimes {
  /** The wall time of the first append, if this log made it as the leader since it was opened; else −1. */
  readonly firstAppendMs?: number
  /** Like `firstAppendMs`, for the last append. */
  readonly lastAppendMs?: number
}

/**
 * The time that a test has skipped since a record was appended. A client can set any timestamp, so `timestampMs` is
 * used only if the append time is unknown.
 */
export function skippedSinceAppend(skips: TimeSkips, appendMs: number | undefined, timestampMs: number): number {
  return skippedMs(skips, appendMs === undefined || appendMs < 0 ? timestampMs : appendMs)
}
