// Decides whether there is evidence that a group works. The absence of a finding is no such evidence.
import { absenceOf } from './membership-rules.ts'
import { BEHIND_SECONDS, commitDueMs, expiresWithin, hidesLag, type ObservedGroup } from './observation.ts'
import { writtenTransactionTest } from './stall-rules.ts'
import { type LagReason, PROBLEM_MS } from './verdict.ts'

export function isHealthy(observed: ObservedGroup, { kind, cause }: LagReason): boolean {
  if (cause !== null || observed.partitions.some(hidesLag)) return false
  const lagging = observed.partitions.filter(({ facts }) => facts.lag !== 0)
  if (kind === 'uncommitted') {
    return observed.reliesOnCommits === false && lagging.length > 0 && lagging.every(each => each.fetchesAtEnd)
  }
  if (kind === 'stopped') {
    const { commitMs, absentMs, allowedMs, hasReturned } = absenceOf(observed)
    const isBetweenRuns = hasReturned && commitMs !== undefined && allowedMs > Math.max(PROBLEM_MS, absentMs)
    return isBetweenRuns && !lagging.some(each => expiresWithin(each, allowedMs - absentMs))
  }
  if (kind === 'waiting' && lagging.every(writtenTransactionTest(observed))) return true
  // After a rewind, it takes a few lag samples to see whether the group catches up.
  if (kind === 'steady' || kind === 'waiting' || (kind === 'rewound' && observed.standingLagMs === null)) {
    // One commit does not show that more will follow. Ignore a lag of 1, which remains if a consumer commits the offset
    // of its last record instead of the next one.
    if (
      observed.group.commitIntervalMs === null &&
      lagging.some(each => each.stalledMs > 0 || (each.facts.lag ?? 0) > 1)
    )
      return false
    // A new coordinator also gives these verdicts to a stuck group at first, so require signs of progress.
    const dueSeconds = commitDueMs(observed.group.commitIntervalMs ?? 0) / 1000
    return lagging.every(
      ({ facts, hasKeptUp, stalledMs, fetchStalledMs }) =>
        Math.min(stalledMs, fetchStalledMs) < PROBLEM_MS &&
        (hasKeptUp || facts.lag === null || (facts.lagSeconds ?? dueSeconds) < dueSeconds)
    )
  }
  return ['up-to-date', 'catching-up', 'burst', 'delayed', 'abandoned'].includes(kind)
}

/** Whether the consumers commit rarely and seem to keep up, so that deleted records were probably processed. */
export function mayBeAheadOfCommits({ group, partitions }: ObservedGroup, { kind }: LagReason): boolean {
  const commitsRarely = (group.commitIntervalMs ?? Number.POSITIVE_INFINITY) > BEHIND_SECONDS * 1000
  const keepsUp = ['up-to-date', 'steady', 'awaiting-commit', 'waiting', 'rebalancing'].includes(kind)
  return commitsRarely && partitions.every(each => !each.facts.lag || (each.fetch ? each.fetchesAtEnd : keepsUp))
}
