// Time that a test has skipped. The wall clock and all timestamps stay real; only ages include it.

/**
 * Time that a test has skipped: `durationMs` passed between the wall times `atMs` and `atMs + 1`. Timestamps stay real,
 * and only ages include it. It is plain data, because it crosses threads and processes.
 */
export interface TimeSkip {
  readonly atMs: number
  readonly durationMs: number
}

/** Sorted by `atMs`. Undefined outside tests. */
export type TimeSkips = readonly TimeSkip[] | undefined

/** How much older the skips have made something that happened at the wall time `sinceMs`. */
export function skippedMs(skips: TimeSkips, sinceMs: number): number {
  if (skips === undefined) return 0
  let totalMs = 0
  for (let i = skips.length - 1, skip = skips[i]; skip !== undefined && skip.atMs >= sinceMs; skip = skips[--i]) {
    totalMs += skip.durationMs
  }
  return totalMs
}

/** The age by which stored data expires. Timeouts that detect a dead client or broker must not use it. */
export function ageMs(skips: TimeSkips, sinceMs: number, nowMs: number): number {
  return nowMs - sinceMs + skippedMs(skips, sinceMs)
}
