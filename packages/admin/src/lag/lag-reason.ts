// Explains why a consumer group lags, and what to do next.
import type { GroupFacts, MemberFacts, PartitionLagFacts } from './group-facts.ts'

export type ReasonKind =
  | 'unknown'
  | 'stopped'
  | 'waiting'
  | 'restarting'
  | 'rebalancing'
  | 'stuck'
  | 'silent'
  | 'neglected'
  | 'rewound'
  | 'hot'
  | 'unbalanced'
  | 'catching-up'
  | 'slow'
  | 'lasting'
  | 'steady'

export interface LagReason {
  readonly kind: ReasonKind
  /** A short form of the reason, for a table cell. */
  readonly label: string
  readonly text: string
  /** The recommended action; empty if none is needed. */
  readonly next: string
  /** The group's next unread record, if it may be the cause. */
  readonly record: { readonly topic: string; readonly partition: number; readonly offset: number } | null
}

type KnownPartition = PartitionLagFacts & { readonly lag: number }
type KnownGroup = Omit<GroupFacts, 'partitions'> & {
  readonly lag: number
  readonly partitions: readonly KnownPartition[]
}

/** A partition or member with this fraction of the group's lag is reported as the cause of the lag. */
const DOMINANT_LAG_SHARE = 0.8
/** A group counts as lagging at this time lag or more. */
export const BEHIND_SECONDS = 10
/** A consumer that has committed anything within this time is active. */
const ACTIVE_MS = 60_000
/** The states of a group that is not rebalancing. */
export const NON_REBALANCING_STATES: ReadonlySet<string> = new Set(['Stable', 'Empty', 'Dead'])

/** Returns the likely reason for a group's lag, or null if it has no lag. */
export function explainLag(group: GroupFacts, members: readonly MemberFacts[], nowMs: number): LagReason | null {
  if (!hasKnownLag(group)) return unknownLagReason(group)
  if (group.lag === 0) return null
  if (group.memberCount === 0) {
    const commitAge = durationText(nowMs - group.partitions.reduce((last, { commitMs }) => Math.max(last, commitMs), 0))
    const laggingPartitions = group.partitions
      .filter(({ lag }) => lag !== 0)
      .toSorted((a, b) => b.commitMs - a.commitMs)
    return reason('stopped', 'no consumer', {
      text: `No consumer is connected. The last commit was ${commitAge} ago.`,
      next: 'Start its consumers, or delete the group if it is unused. If they stop again, they may be failing on the next record.',
      at: laggingPartitions[0]
    })
  }
  if (!NON_REBALANCING_STATES.has(group.group.stateName)) {
    return reason('rebalancing', 'rebalancing', {
      text: 'The group is rebalancing, and some partitions are not consumed meanwhile.',
      next: 'If this lasts or repeats, the timeline shows which member keeps joining and leaving.'
    })
  }
  return (
    openTransactionReason(group.partitions) ??
    commitStatusReason(group, members, nowMs) ??
    keepingUpReason(group) ??
    skewReason(group, members) ??
    trendReason(group, members)
  )
}

function hasKnownLag(group: GroupFacts): group is GroupFacts & KnownGroup {
  return group.lag !== null
}

function unknownLagReason({ partitions }: GroupFacts): LagReason {
  const [firstPartition, ...others] = partitions.filter(({ lag }) => lag === null)
  const partitionText = firstPartition === undefined ? 'a partition' : nameOf(firstPartition)
  return reason('unknown', 'lag unknown', {
    text: `No leader reports the end offset of ${partitionText}${others.length === 0 ? '' : ` and ${others.length} more`}.`,
    next: 'Check the Cluster page for a broker that is down.'
  })
}

/** Returns a reason if every lagging partition is blocked by an open transaction. */
function openTransactionReason(partitions: readonly KnownPartition[]): LagReason | null {
  const laggingPartitions = partitions.filter(({ lag }) => lag > 0).toSorted((a, b) => b.lag - a.lag)
  const firstPartition = laggingPartitions[0]
  if (firstPartition === undefined || !laggingPartitions.every(({ isHeldBack }) => isHeldBack)) return null
  return reason('waiting', 'open transaction', {
    text: `The group has read everything up to an open transaction in ${nameOf(firstPartition)}.`,
    next: 'Find the transaction under Transactions, and abort it if its producer is gone.'
  })
}

function commitStatusReason(
  { partitions }: KnownGroup,
  members: readonly MemberFacts[],
  nowMs: number
): LagReason | null {
  const mostLaggingWithStatus = (status: string): PartitionLagFacts | undefined =>
    partitions.filter(each => each.status === status).toSorted((a, b) => b.lag - a.lag)[0]
  const stalledPartition = mostLaggingWithStatus('STALL')
  if (stalledPartition !== undefined) {
    return reason('stuck', 'stuck at a record', {
      text: `Partition ${stalledPartition.partition} of ${stalledPartition.topic} stays at offset ${stalledPartition.committedOffset}: its consumer keeps committing that offset.`,
      next: 'Inspect that record: the consumer probably cannot process it.',
      at: stalledPartition
    })
  }
  const stoppedPartition = mostLaggingWithStatus('STOP')
  if (stoppedPartition !== undefined && isOwnerActive(stoppedPartition, { partitions, members, nowMs })) {
    return reason('neglected', 'one partition waits', {
      text: `The consumer commits other partitions, but has not committed ${nameOf(stoppedPartition)} for ${durationText(nowMs - stoppedPartition.commitMs)}.`,
      next: 'Add consumers if it is overloaded. Otherwise it may be failing on the next record: inspect that record.',
      at: stoppedPartition
    })
  }
  if (stoppedPartition !== undefined) {
    return reason('silent', 'commits nothing', {
      text: `A consumer is connected, but has not committed ${nameOf(stoppedPartition)} for ${durationText(nowMs - stoppedPartition.commitMs)}.`,
      next: 'The consumer hangs or fails on the next record. Check its log and that record.',
      at: stoppedPartition
    })
  }
  const rewoundPartition = mostLaggingWithStatus('REWIND')
  if (rewoundPartition === undefined) return null
  return reason('rewound', 'rewound', {
    text: `The group committed an earlier offset of ${nameOf(rewoundPartition)} and is reading those records again.`,
    next: 'This is expected after an offset reset. Otherwise two consumers may be committing the same partition.'
  })
}

/** Whether the consumer of a partition has recently committed any of its partitions. */
function isOwnerActive(
  { topic, partition }: PartitionLagFacts,
  group: {
    readonly partitions: readonly PartitionLagFacts[]
    readonly members: readonly MemberFacts[]
    readonly nowMs: number
  }
): boolean {
  const owner = group.members.find(({ owned }) => owned?.get(topic)?.includes(partition))
  const isOwned = (candidate: PartitionLagFacts): boolean =>
    owner?.owned?.get(candidate.topic)?.includes(candidate.partition) ?? true
  return group.partitions.some(each => isOwned(each) && group.nowMs - each.commitMs < ACTIVE_MS)
}

/** Reports that the group keeps up if its time lag is below `BEHIND_SECONDS`. */
function keepingUpReason({ lagSeconds }: KnownGroup): LagReason | null {
  if (lagSeconds === null || lagSeconds >= BEHIND_SECONDS) return null
  return reason('steady', 'keeps up', { text: 'The group consumes as fast as records arrive.', next: '' })
}

/** Returns a reason if one partition or one member has nearly all of the lag. */
function skewReason({ lag, partitions }: KnownGroup, members: readonly MemberFacts[]): LagReason | null {
  if (partitions.length < 2) return null
  const share = (part: number): string => `${Math.floor((part / lag) * 100)} %`
  const hotPartition = partitions.toSorted((a, b) => b.lag - a.lag)[0]
  if (hotPartition !== undefined && hotPartition.lag >= lag * DOMINANT_LAG_SHARE) {
    return reason('hot', 'one hot partition', {
      text: `Partition ${hotPartition.partition} of ${hotPartition.topic} has ${share(hotPartition.lag)} of the lag.`,
      next: 'Many records may share one key. More consumers do not help; better distributed keys do.',
      at: hotPartition
    })
  }
  if (members.length < 2) return null
  const lagOf = ({ owned }: MemberFacts): number =>
    partitions.reduce((sum, each) => sum + (owned?.get(each.topic)?.includes(each.partition) ? each.lag : 0), 0)
  const [slowestMember] = members.map(member => ({ ...member, lag: lagOf(member) })).sort((a, b) => b.lag - a.lag)
  if (slowestMember === undefined || slowestMember.lag < lag * DOMINANT_LAG_SHARE) return null
  return reason('unbalanced', 'one slow member', {
    text: `The partitions of one member, ${slowestMember.clientId} at ${slowestMember.clientHost.replace(/^\//, '')}, have ${share(slowestMember.lag)} of the lag.`,
    next: 'Check that consumer: its host may be slow, or it has more load than the others.'
  })
}

function trendReason({ lag, trend, memberCount, partitions }: KnownGroup, members: readonly MemberFacts[]): LagReason {
  const rate = Math.abs(trend?.recordsPerSecond ?? 0)
  if (trend?.direction === 'shrinking') {
    return reason('catching-up', 'catching up', {
      text: `The group is catching up and will be done in about ${durationText((lag / rate) * 1000)}.`,
      next: ''
    })
  }
  // `partitions` omits those without a committed offset, so also count the partitions assigned to members.
  const assignedPartitions = members.flatMap(member => [...(member.owned ?? new Map()).values()].flat())
  const partitionCount = Math.max(partitions.length, assignedPartitions.length)
  const remedy =
    memberCount < partitionCount
      ? `Start more consumers: the group has ${memberCount} for ${partitionCount} partitions.`
      : 'Make the consumers faster, or add partitions: each partition already has a consumer.'
  if (trend?.direction === 'growing') {
    return reason('slow', 'too slow', {
      text: `The lag grows by ${rate < 10 ? rate.toFixed(1) : Math.round(rate)} records per second.`,
      next: remedy
    })
  }
  return reason('lasting', 'not catching up', {
    text: 'The group consumes only as fast as records arrive, so its lag stays.',
    next: remedy
  })
}

function reason(
  kind: ReasonKind,
  label: string,
  { text, next, at }: { readonly text: string; readonly next: string; readonly at?: PartitionLagFacts | undefined }
): LagReason {
  const record = at === undefined ? null : { topic: at.topic, partition: at.partition, offset: at.committedOffset }
  return { kind, label, text, next, record }
}

function nameOf({ topic, partition }: PartitionLagFacts): string {
  return `partition ${partition} of ${topic}`
}

/** Formats a duration with one unit: '40 s', '12 min', '3 h', '5 days'. */
export function durationText(ms: number): string {
  const seconds = Math.max(0, ms / 1000)
  if (seconds < 90) return `${Math.round(seconds)} s`
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`
  return `${Math.round(seconds / 86_400)} days`
}
