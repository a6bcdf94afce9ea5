// Decides a consumer group's verdict: whether and why it lags, and what to do next.
import { explainError } from '../findings/errors.ts'
import { unexplainedAgeingReason } from './ageing.ts'
import { delayedReason } from './delays.ts'
import type { GroupFacts, MemberFacts } from './group-facts.ts'
import { membershipReason, stoppedReason } from './membership-rules.ts'
import { estimateObservation, hidesLag, lagIn, NON_REBALANCING_STATES, type ObservedGroup } from './observation.ts'
import { progressReason } from './progress-rules.ts'
import { openTransactionReason, stallReason } from './stall-rules.ts'
import { consumerText, type LagReason, PROBLEM_MS, partitionText, type ReasonKind, verdict } from './verdict.ts'

/** The verdicts that expect the backlog to age. */
const EXPECTED_AGEING: ReadonlySet<ReasonKind> = new Set(['abandoned', 'burst'])

const NO_COMMIT_WARNING =
  'A partition with waiting records has no committed offset, so a consumer that starts with auto.offset.reset=latest skips them: set `earliest` first.'

const UP_TO_DATE = verdict('up-to-date', { text: 'The group has no lag.' })
const UNCOMMITTED = verdict('uncommitted', {
  text: 'The group has committed no offsets, so the brokers cannot tell which records it has processed. Its lag counts from its first fetch.',
  next: 'This is normal for a new group, and for consumers that store their offsets elsewhere. Otherwise check their log.'
})
const REBALANCING = verdict('rebalancing', {
  text: 'The group is rebalancing, and some partitions are not consumed meanwhile.',
  next: 'If this lasts or repeats, the timeline shows which member keeps joining and leaving.'
})

/** The coordinator's verdict, or an estimate without a cause if the coordinator runs an earlier release. */
export function reasonOf(group: GroupFacts, nowMs: number): LagReason {
  return group.reason ?? { ...(explainLag(group, [], nowMs) ?? UP_TO_DATE), cause: null }
}

/** Estimates the verdict from one report of a group's lag. Returns null if the group has no lag. */
export function explainLag(group: GroupFacts, members: readonly MemberFacts[], nowMs: number): LagReason | null {
  if (group.lag === 0) return null
  const observation = estimateObservation(group, members, nowMs)
  return decideVerdict({ ...observation, group: { commitIntervalMs: 0, ...group }, members, nowMs })
}

/** The rules name a cause if they can, but a backlog that keeps ageing is a problem even if none applies. */
export function decideVerdict(observed: ObservedGroup): LagReason {
  const reason = reasonByRules(observed)
  const maySkip = observed.partitions.some(each => each.facts.commitMs < 0 && lagIn(each) > 0)
  // Most remedies start a consumer, which could then skip the records of a partition without a commit.
  return maySkip && reason.cause !== null ? { ...reason, next: `${reason.next} ${NO_COMMIT_WARNING}` } : reason
}

function reasonByRules(observed: ObservedGroup): LagReason {
  // A consumer that loses its membership also gets errors, so check the membership before the rejected requests.
  const overriding = unknownLagReason(observed) ?? membershipReason(observed)
  if (overriding !== null) return overriding
  const named = consumptionReason(observed)
  const isFinal = named.cause !== null || EXPECTED_AGEING.has(named.kind)
  const reason = isFinal ? named : (unexplainedAgeingReason(observed) ?? named)
  return rejectionReason(observed, reason) ?? reason
}

/** Replaces the verdict `otherwise`, whose advice may not work while requests are rejected, but keeps its evidence. */
function rejectionReason({ rejected, nowMs }: ObservedGroup, otherwise: LagReason): LagReason | null {
  if (!rejected) return null
  const { api, error, client, sinceMs } = rejected
  const { meaning, next } = explainError(error)
  const consumer = { clientId: client.clientId, ...(client.host !== null && { clientHost: client.host }) }
  const text = `The coordinator keeps rejecting the ${api} requests of ${consumerText(consumer)} with ${error}. ${meaning}`
  const consequence = otherwise.cause === null || otherwise.kind === 'ageing' ? null : otherwise
  return verdict('rejected', {
    text: `${text} ${consequence?.text ?? ''}`.trim(),
    next,
    isProblem: otherwise.cause !== null || nowMs - sinceMs >= PROBLEM_MS,
    topics: consequence?.topics ?? [],
    record: consequence?.record ?? null,
    consumers: [consumer]
  })
}

function consumptionReason(observed: ObservedGroup): LagReason {
  const { group } = observed
  if (group.lag === 0) return hiddenLagReason(observed) ?? UP_TO_DATE
  if (!(group.isActive ?? group.memberCount > 0)) return group.lag === null ? UNCOMMITTED : inactiveReason(observed)
  if (!NON_REBALANCING_STATES.has(group.group.stateName)) return REBALANCING
  const obstacle = stallReason(observed) ?? openTransactionReason(observed)
  if (obstacle !== null) return obstacle
  return group.partitions.length === 0 ? (delayedReason(observed) ?? UNCOMMITTED) : progressReason(observed)
}

function hiddenLagReason({ partitions }: ObservedGroup): LagReason | null {
  const hidden = partitions.find(hidesLag)
  if (hidden === undefined) return null
  return verdict('uncommitted', {
    text: `The group has no commit in ${partitionText(hidden.facts)} and does not fetch it, so records may wait there.`,
    next: 'If this lasts, check whether its consumer hangs or has paused the partition.',
    topics: [hidden.facts.topic],
    consumers: [hidden.owner]
  })
}

/**
 * The verdict of a group without consumers. If a consumer left while it retried a record, the group counts as stuck at
 * that record until the absence itself is a problem.
 */
function inactiveReason(observed: ObservedGroup): LagReason {
  const stopped = stoppedReason(observed)
  if (stopped.kind !== 'stopped' || stopped.cause !== null) return stopped
  const partitions = observed.partitions.filter(({ fetch }) => fetch?.state === 'retrying')
  return stallReason({ ...observed, partitions }) ?? stopped
}

function unknownLagReason({ partitions, unknownMs }: ObservedGroup): LagReason | null {
  if (unknownMs === null) return null
  const unknown = partitions.map(each => each.facts).filter(({ lag }) => lag === null)
  const first = unknown.find(({ endOffset }) => endOffset === null) ?? unknown[0]
  const others = unknown.length > 1 ? ` and ${unknown.length - 1} more` : ''
  return verdict('unknown', {
    text: `No leader reports the end offset of ${first === undefined ? 'a partition' : partitionText(first)}${others}.`,
    next: 'Check whether a broker is down.',
    isProblem: unknownMs >= PROBLEM_MS,
    topics: unknown.map(({ topic }) => topic)
  })
}
