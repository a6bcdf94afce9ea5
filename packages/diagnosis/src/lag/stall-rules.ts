// The verdicts of a group whose offset in a partition does not advance, although it has consumers.
import { formatDuration } from '@streambus/base/format'
import { isDelayed } from './delays.ts'
import {
  commitDueMs,
  lagIn,
  maxBy,
  mayCommitRarely,
  nextRecord,
  type ObservedGroup,
  type PartitionProgress,
  stallLimitMs
} from './observation.ts'
import { consumerText, type LagReason, PROBLEM_MS, partitionText, verdict } from './verdict.ts'

/** How long a group without commits may process its first batch without a fetch. A hang still shows within 60 s. */
const FIRST_BATCH_MS = 50_000
/** A member that has missed its heartbeats for this long may have exited. Clients send one every 3 to 5 s. */
const SILENT_MS = 15_000

export function openTransactionReason(observed: ObservedGroup): LagReason | null {
  const { partitions, transactionMs } = observed
  const blocked = partitions.filter(({ facts }) => facts.isHeldBack)
  const isWritten = writtenTransactionTest(observed)
  const idle = maxBy(
    blocked.filter(each => !isWritten(each)),
    each => each.waitingMs
  )
  const longest = idle ?? maxBy(blocked, each => each.waitingMs)
  if (longest === undefined) return null
  // Allow twice the longest earlier transaction: after one of 40 s, an idle one is a problem from 80 s on.
  const isProblem = idle !== undefined && idle.waitingMs >= Math.max(PROBLEM_MS, 2 * transactionMs)
  if (!isProblem && partitions.some(each => lagIn(each) > 0 && !each.facts.isHeldBack)) return null
  const text = `The group has read everything up to an open transaction in ${partitionText(longest.facts)}.`
  return verdict('waiting', {
    text: idle === undefined ? `${text} Its producer is still writing to it.` : text,
    next: isProblem ? 'Find the transaction, and check whether its producer is still running.' : '',
    isProblem,
    topics: blocked.map(({ facts }) => facts.topic),
    consumers: blocked.map(({ owner }) => owner)
  })
}

/** Returns a test of whether a partition's open transaction is still being written, in any of the group's partitions. */
export function writtenTransactionTest({ partitions }: ObservedGroup): (progress: PartitionProgress) => boolean {
  const writers = new Set<number>()
  for (const { transaction } of partitions) {
    if (transaction && transaction.idleMs < PROBLEM_MS) writers.add(transaction.producerId)
  }
  return ({ transaction }) => writers.has(transaction?.producerId ?? -1)
}

/** Explains the partition with the most lag among those whose offset should have advanced by now. */
export function stallReason(observed: ObservedGroup): LagReason | null {
  const { group, partitions, members } = observed
  const intervalMs = group.commitIntervalMs ?? null
  const knowsOwners = members.length > 0 && members.every(({ owned }) => owned !== null)
  const lagging = partitions.filter(each => lagIn(each) > 0 && !each.facts.isHeldBack)
  const unassigned = lagging.filter(each => knowsOwners && each.owner === null && each.stalledMs >= PROBLEM_MS)
  if (unassigned[0] !== undefined) {
    const others = unassigned.length > 1 ? ` and ${unassigned.length - 1} more` : ''
    const isSubscribed = unassigned.some(each => each.isSubscribed !== false)
    return verdict('unassigned', {
      text: `No member is assigned ${partitionText(unassigned[0].facts)}${others}, where records wait.`,
      next: isSubscribed
        ? 'Restart a consumer of that topic if partitions were added. Otherwise check the assignor, and that all members subscribe to the same topics.'
        : 'No member subscribes to that topic. Restart its consumer, or, if these records may be skipped, delete its offsets.',
      topics: unassigned.map(({ facts }) => facts.topic),
      consumers: members
    })
  }
  const dueMs = stallLimitMs(observed)
  const isStalled = ({ fetch, stalledMs, fetchStalledMs }: PartitionProgress): boolean => {
    if (stalledMs >= dueMs) return true
    if (intervalMs !== null && fetch?.state !== 'retrying') return false
    const isFirstBatch = group.partitions.length === 0 && fetch?.state === 'idle' && fetch.firstOffset >= 0
    return Math.min(stalledMs, fetchStalledMs) >= (isFirstBatch ? FIRST_BATCH_MS : PROBLEM_MS)
  }
  const stalled = lagging.filter(each => (isStalled(each) || wasOverdueBefore(each, observed)) && !isDelayed(each))
  const overdue = stalled.filter(each => !mayCommitRarely(each, observed) || wasOverdueBefore(each, observed))
  const worst =
    overdue.find(({ fetch }) => fetch?.state === 'retrying') ?? maxBy(overdue, lagIn) ?? maxBy(stalled, lagIn)
  if (worst === undefined) return null
  const reason = explainStall(worst, observed)
  return overdue.length > 0 ? reason : { ...reason, cause: null }
}

/** Whether a commit was already overdue under the previous coordinator, judging by the commit and record timestamps. */
function wasOverdueBefore(progress: PartitionProgress, { group, events, nowMs }: ObservedGroup): boolean {
  const { facts, stalledMs, isStallInherited } = progress
  if (!isStallInherited || stalledMs < PROBLEM_MS || facts.commitMs < 0) return false
  const unchangedMs = nowMs - Math.max(facts.commitMs, events.at(-1)?.timeMs ?? 0)
  return Math.min(unchangedMs, (facts.lagSeconds ?? 0) * 1000) >= commitDueMs(group.commitIntervalMs)
}

function explainStall(stalled: PartitionProgress, { partitions, nowMs }: ObservedGroup): LagReason {
  const { facts, owner, fetch, stalledMs, fetchStalledMs } = stalled
  const consumer = owner === null ? 'The consumer' : `Consumer ${consumerText(owner)}`
  const name = partitionText(facts)
  const duration = formatDuration(stalledMs)
  const record = nextRecord(stalled)
  const details = { record, topics: [facts.topic], consumers: [owner] }
  const next = 'Inspect the next record: the consumer probably cannot process it.'
  // Recent means in the second half of the stall: within the last 30 s of a stall of 60 s.
  const commits = (each: PartitionProgress): boolean => nowMs - each.facts.commitMs < stalledMs / 2
  const repeats = (action: string): LagReason =>
    verdict('stuck', { ...details, next, text: `${consumer} keeps ${action} offset ${record?.offset} of ${name}.` })
  if (fetch?.state === 'retrying') return repeats('fetching')
  const advancesOthers = partitions.some(
    each => each.owner === owner && commits(each) && each.waitingMs < stalledMs / 2
  )
  const silentMs = stalled.ownerSilentMs ?? 0
  const silence =
    silentMs < SILENT_MS
      ? null
      : `It has sent no heartbeat for ${formatDuration(silentMs)}, so check whether its process has exited, is blocked or cannot reach the coordinator. Its partitions are reassigned when its session expires.`
  if (fetch?.state === 'idle' && owner !== null && !advancesOthers) {
    const lacksOffset = facts.commitMs < 0 && fetch.firstOffset < 0
    const start = lacksOffset
      ? ' The partition has no commit, so check auto.offset.reset too: `latest` skips the waiting records.'
      : ''
    return verdict('not-fetching', {
      ...details,
      text: `${consumer} is assigned ${name} but does not fetch it. Records have waited for ${duration}.`,
      next:
        silence ??
        `The consumer hangs, has paused the partition or cannot reach its leader. Check its log and a thread dump.${start}`
    })
  }
  if (commits(stalled)) return repeats('committing')
  const fetchesNewRecords = fetch?.state === 'fetching' && fetchStalledMs < stalledMs / 2
  if (advancesOthers && !fetchesNewRecords) {
    const text = `${consumer} commits other partitions, but has not committed ${name} for ${duration}.`
    return verdict('neglected', { ...details, next, text })
  }
  if (fetch?.state === 'fetching' && fetchStalledMs >= PROBLEM_MS) return repeats('fetching')
  const fetchText =
    fetch?.state === 'fetching' ? `It has fetched up to offset ${fetch.offset}.` : 'Whether it fetches is unknown.'
  return verdict('silent', {
    ...details,
    text: `${consumer} has not committed ${name} for ${duration}. ${fetchText}`,
    next:
      silence ??
      'Check enable.auto.commit, and its log for failed commits. It may also hang on the next record while its client library prefetches.'
  })
}
