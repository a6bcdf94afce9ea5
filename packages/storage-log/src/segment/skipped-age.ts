// How much older a test's time skips have made the records of a segment.
import { skippedMs, type TimeSkips } from '@streambus/base'

export interface AppendTimes {
  /** The wall time of the first append, if this log made it as the leader since it was opened; else −1. */
  readonly firstAppendMs?: number
  /** The same for the last append. */
  readonly lastAppendMs?: number
}

/** A client can set any timestamp, so the time of the append decides which skips came later, where it is known. */
export function skippedSinceAppend(skips: TimeSkips, appendMs: number | undefined, timestampMs: number): number {
  return skippedMs(skips, appendMs === undefined || appendMs < 0 ? timestampMs : appendMs)
}
