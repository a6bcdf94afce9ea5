// Decides which cuts have expired: those older than the retention time, and most of those older than 15 minutes.

/** All cuts of this last period are kept, and the first cut of each earlier one. */
const PERIOD_MS = 15 * 60_000

export interface CutRetention {
  readonly retentionMs: number
  readonly intervalMs: number
  readonly newestAgeMs: number
}

/**
 * `cuts`: oldest first. The newest is always kept. A cut's age is the sum of the gaps up to the newest, and a long gap
 * counts only in part, so neither a jump of the wall clock nor a long outage expires the history at once.
 */
export function expiredCuts<T extends { readonly atMs: number }>(cuts: readonly T[], retention: CutRetention): T[] {
  const { retentionMs, intervalMs, newestAgeMs } = retention
  const gapMsMax = Math.max(2 * intervalMs, Math.min(2 * PERIOD_MS, retentionMs / 2))
  const periodOf = (cut: T | undefined): number => Math.floor((cut?.atMs ?? Number.NaN) / PERIOD_MS)
  const expired: T[] = []
  let ageMs = newestAgeMs
  for (let at = cuts.length - 2; at >= 0; at--) {
    const cut = cuts[at] as T
    ageMs += Math.min(Math.max((cuts[at + 1] as T).atMs - cut.atMs, 0), gapMsMax)
    if (ageMs > retentionMs || (ageMs > PERIOD_MS && periodOf(cut) === periodOf(cuts[at - 1]))) expired.push(cut)
  }
  return expired.reverse()
}
