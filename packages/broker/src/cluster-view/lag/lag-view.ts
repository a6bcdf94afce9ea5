// The lag of a group and of its partitions, as metrics and the admin API show it. Null always means unknown.
import type { Group } from '../../coordinator/group/group.ts'
import type { GroupPartition } from '../../coordinator/group/offsets/offset-listener.ts'
import { type LagStatus, worstOf } from './burrow.ts'
import type { Trend } from './trend.ts'

/** Everything but the commit is null while the partition has no leader, or its leader does not respond. */
export interface PartitionLagView extends GroupPartition {
  readonly committedOffset: number
  readonly metadata: string
  readonly commitMs: number
  /** Also null for a deleted partition. */
  readonly logStartOffset: number | null
  readonly endOffset: number | null
  /** Records that a consumer would receive up to the high watermark; 0 for a deleted partition. */
  readonly lag: number | null
  /** Markers, aborted records and compaction gaps, which Kafka's tools count as lag. */
  readonly hiddenOffsets: number | null
  /** Records that were deleted before they were read; until the next commit. */
  readonly lostRecords: number | null
  /** `lostRecords` during the first day, plus the records that the group skipped in the last hour. */
  readonly newlyLostRecords: number | null
  readonly isAboveEnd: boolean
  /** Everything is read up to an open transaction, which `read_committed` consumers wait for. */
  readonly isHeldBack: boolean
  /** Age of the oldest unread record. */
  readonly lagSeconds: number | null
  /** Time until retention may delete that record. Infinity: never, or the group has ignored a loss for a day. */
  readonly headroomSeconds: number | null
  readonly status: LagStatus | null
}

/** The totals of several partitions. A total is unknown if it is unknown for any partition. */
export interface LagSum {
  readonly lag: number | null
  /** The lag of the partitions whose lag is known: a lower bound. */
  readonly knownLag: number
  readonly unknownPartitions: number
  readonly hiddenOffsets: number | null
  /** The highest lag in seconds of any partition. */
  readonly lagSeconds: number | null
  /** These three fields report a problem in one partition even while another partition is unknown. */
  readonly newlyLostRecords: number | null
  readonly headroomSeconds: number | null
  readonly status: LagStatus | null
}

export type GroupSummary = Pick<Group, 'groupId' | 'type' | 'stateName' | 'protocolName' | 'protocolTypeName'>

/** The offsets and members are one snapshot. The end offsets were read right after it. */
export interface GroupLagView extends LagSum {
  readonly group: GroupSummary
  readonly memberCount: number
  /** Null before there are two samples. */
  readonly trend: Trend | null
  readonly partitions: readonly PartitionLagView[]
}

export function sumOf(partitions: readonly PartitionLagView[]): LagSum {
  let [knownLag, unknownPartitions, hiddenOffsets, newlyLostRecords] = [0, 0, 0, 0]
  let lagSeconds: number | null = 0
  let headroomSeconds = Number.POSITIVE_INFINITY
  for (const each of partitions) {
    if (each.lag === null) unknownPartitions++
    knownLag += each.lag ?? 0
    hiddenOffsets += each.hiddenOffsets ?? 0
    newlyLostRecords += each.newlyLostRecords ?? 0
    lagSeconds = each.lagSeconds === null || lagSeconds === null ? null : Math.max(lagSeconds, each.lagSeconds)
    headroomSeconds = Math.min(headroomSeconds, each.headroomSeconds ?? Number.POSITIVE_INFINITY)
  }
  const status = worstOf(partitions.map(each => each.status ?? 'OK'))
  const isKnown = unknownPartitions === 0
  return {
    lag: isKnown ? knownLag : null,
    knownLag,
    unknownPartitions,
    hiddenOffsets: isKnown ? hiddenOffsets : null,
    newlyLostRecords: isKnown || newlyLostRecords > 0 ? newlyLostRecords : null,
    lagSeconds,
    headroomSeconds: isKnown || Number.isFinite(headroomSeconds) ? headroomSeconds : null,
    status: isKnown || status !== 'OK' ? status : null
  }
}
