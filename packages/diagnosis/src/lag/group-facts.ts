// The lag, members and events of a consumer group, as its coordinator reports them.
import type { ExceptionRange, TopicFates } from '../fates.ts'
import type { LagReason } from './verdict.ts'

/** Records that retention deleted soon after their arrival, because their timestamps were older than `retention.ms`. */
export interface EarlyExpiry {
  /** The highest timestamp of the records. */
  readonly timestampMs: number
  /** The time between the arrival of the last record and its deletion. */
  readonly keptMs: number
}

/** A group's lag in one partition. A null value means that the partition's leader did not respond. */
export interface PartitionLagFacts {
  readonly topic: string
  readonly partition: number
  readonly committedOffset: number
  /** Wall time of the last commit. */
  readonly commitMs: number
  /** Null if the leader did not respond, or the partition was deleted. */
  readonly logStartOffset: number | null
  readonly endOffset: number | null
  /** Records that a consumer would receive up to the high watermark; 0 for a deleted partition. */
  readonly lag: number | null
  /** Records that were deleted before the group read them. They are reported until the next commit. */
  readonly lostRecords: number | null
  /** The recent losses: `lostRecords` for one day, plus the deleted records that commits skipped in the last hour. */
  readonly newlyLostRecords?: number | null
  /** Set if the partition's latest deletion was an early expiry. */
  readonly earlyExpiry?: EarlyExpiry | undefined
  /** The age of the oldest unread record. */
  readonly lagSeconds: number | null
  /** The group has consumed up to the last stable offset, and waits for an open transaction to end. */
  readonly isHeldBack: boolean
  /**
   * Time until retention may delete the oldest unread record. Infinity if it never will, or if the committed offset has
   * already been below the log start offset for a day.
   */
  readonly headroomSeconds: number | null
  readonly status: 'OK' | 'WARN' | 'STOP' | 'STALL' | 'REWIND' | null
}

/** A coordinator of an earlier release omits the optional fields. */
export interface GroupFacts {
  readonly group: { readonly groupId: string; readonly stateName: string }
  readonly memberCount: number
  /** The total lag; null if it is unknown. */
  readonly lag: number | null
  readonly lagSeconds: number | null
  readonly trend: {
    readonly recordsPerSecond: number
    readonly direction: 'growing' | 'steady' | 'shrinking'
  } | null
  /** The partitions with a committed offset, except those in `unsubscribed`. */
  readonly partitions: readonly PartitionLagFacts[]
  /** The partitions without a commit. Their `committedOffset` is where the consumer began to fetch, or −1. */
  readonly uncommitted?: readonly PartitionLagFacts[]
  /** The offsets of topics that the group has left. They count in no total. */
  readonly unsubscribed?: readonly Pick<PartitionLagFacts, 'topic' | 'partition' | 'committedOffset' | 'commitMs'>[]
  /** Whether the group has members, or consumes without them. */
  readonly isActive?: boolean
  /** The usual time between two commits of a partition; null before the second commit. */
  readonly commitIntervalMs?: number | null
  /** False if no records were deleted, or if the consumer probably processed them between two commits. */
  readonly hasLostRecords?: boolean
  /** Whether there is evidence that the group works. */
  readonly isHealthy?: boolean
  /** The coordinator's verdict. Read it with `reasonOf`. */
  readonly reason?: LagReason
  readonly fates?: readonly TopicFates[] | undefined
}

export interface MemberFacts {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
  /** The assigned partitions by topic; null if the group does not use the consumer protocol. */
  readonly owned: ReadonlyMap<string, readonly number[]> | null
}

/** An event in a group's timeline. */
export type GroupEvent = { readonly id: number; readonly timeMs: number } & (
  | {
      readonly kind: 'joined' | 'left' | 'expired' | 'fenced'
      readonly memberId: string
      readonly clientId: string
      readonly instanceId: string | null
      /** Set if the member has expired because it sent no heartbeat for this long. */
      readonly sessionTimeoutMs?: number
      /** Of a member that has left. Most clients send their max.poll.interval.ms. */
      readonly rebalanceTimeoutMs?: number
    }
  | { readonly kind: 'rebalance-started'; readonly generation: number; readonly reason: string }
  | {
      readonly kind: 'rebalance-ended'
      readonly generation: number
      readonly reason: string
      readonly durationMs: number
    }
)

export interface GroupDetails {
  readonly lag: GroupFacts
  readonly exceptions?: readonly ExceptionRange[] | undefined
  readonly description: {
    readonly type: string
    readonly protocol: string
    readonly members: readonly MemberFacts[]
  }
  /** Oldest first. */
  readonly events: readonly GroupEvent[]
}
