// The symptom behind a group's verdict: its oldest unprocessed record keeps getting older. Other rules explain it.
import { counted, formatDuration } from '@streambus/base/format'
import { isDelayed } from './delays.ts'
import {
  BACKLOG_AGE_MS_MAX,
  commitDueMs,
  lagIn,
  maxBy,
  mayCommitRarely,
  nextRecord,
  type ObservedGroup,
  type PartitionProgress,
  stallLimitMs
} from './observation.ts'
import { type LagReason, PROBLEM_MS, partitionText, verdict } from './verdict.ts'

/** Arrival times may be estimated from samples that are this far apart. */
const AGE_ERROR_MS = 10_000
/** The margin for a group that does not commit or has just rebalanced. It lets a rule that names a cause go first. */
const GRACE_MS = 60_000

/**
 * Whether the backlog has aged more than the group's commit interval explains. With a commit every 5 s, a commit is
 * overdue after 30 s, so a rise of 40 s counts. The cause may still be a burst that the group works off.
 */
export function isRising(progress: PartitionProgress, observed: ObservedGroup): boolean {
  const { age, assignedMs = Number.POSITIVE_INFINITY } = progress
  if (!age || lagIn(progress) === 0 || isDelayed(progress)) return false
  if (age.risesAcrossRuns) return true
  if (mayCommitRarely(progress, observed)) return false
  if (!age.isAdvancing) return age.riseMs >= stallLimitMs(observed) + GRACE_MS
  const dueMs = commitDueMs(age.intervalMs ?? observed.group.commitIntervalMs)
  const limitMs = dueMs + (assignedMs < PROBLEM_MS ? GRACE_MS : AGE_ERROR_MS)
  // If the lag has not grown, the rise may end by itself, once the group reaches the records that arrive now.
  return age.riseMs >= (age.hasLagGrown ? limitMs : Math.max(limitMs, BACKLOG_AGE_MS_MAX))
}

/** The partitions whose backlog keeps ageing, with no end in sight. */
export function ageingPartitions(observed: ObservedGroup): PartitionProgress[] {
  const { partitions, growingMs } = observed
  // A consumer that works off a backlog may serve its partitions one after another. The total lag then does not grow.
  const workedOff = growingMs < PROBLEM_MS ? partitions.filter(({ age }) => age?.isWorkedOff) : []
  const busyOwners = new Set(workedOff.map(({ owner }) => owner))
  return partitions.filter(
    each => isRising(each, observed) && (each.age?.risesAcrossRuns || !busyOwners.has(each.owner))
  )
}

/** The evidence of the symptom, as a sentence. */
export function ageingText({ facts, age }: PartitionProgress): string {
  return `The oldest unprocessed record of ${partitionText(facts)} arrived ${formatDuration(age?.ageMs ?? 0)} ago, and the backlog keeps ageing.`
}

export function oldestOf(partitions: readonly PartitionProgress[]): PartitionProgress | undefined {
  return maxBy(partitions, ({ age }) => age?.ageMs ?? 0)
}

/** The verdict of an ageing backlog that no rule explains; null if the backlog does not age. */
export function unexplainedAgeingReason(observed: ObservedGroup): LagReason | null {
  const { group, events, nowMs } = observed
  const ageing = ageingPartitions(observed)
  const oldest = oldestOf(ageing)
  if (oldest === undefined) return null
  const { facts, fetch, age } = oldest
  const rebalances = events.filter(
    each => each.kind === 'rebalance-started' && each.timeMs >= nowMs - (age?.ageMs ?? 0)
  )
  const evidence = [
    ageingText(oldest),
    'The cause is unknown.',
    `The group is ${group.group.stateName} with ${counted(group.memberCount, 'member')}, and its timeline has ${counted(rebalances.length, 'rebalance')} since that record arrived.`,
    facts.commitMs < 0
      ? 'The partition has no commit.'
      : `The partition was last committed ${formatDuration(nowMs - facts.commitMs)} ago, at offset ${facts.committedOffset}.`,
    ...(fetch !== null && fetch.offset >= 0 ? [`Its consumer has fetched up to offset ${fetch.offset}.`] : [])
  ]
  return verdict('ageing', {
    text: evidence.join(' '),
    next: "Check the consumers' log, and the group's timeline for what changed when the backlog began to age.",
    record: nextRecord(oldest),
    topics: ageing.map(each => each.facts.topic),
    consumers: ageing.map(({ owner }) => owner)
  })
}
