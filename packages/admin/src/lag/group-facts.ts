// The lag, members and events of a consumer group, as its coordinator reports them.
export interface PartitionLagFacts {
  readonly topic: string
  readonly partition: number
  readonly committedOffset: number
  /** Wall time of the last commit. */
  readonly commitMs: number
  readonly logStartOffset: number | null
  readonly endOffset: number | null
  /** Null, like the fields below: the partition's leader did not respond. */
  readonly lag: number | null
  readonly lostRecords: number | null
  readonly lagSeconds: number | null
  /** All is read up to a transaction that is open: readers of committed records wait for its end. */
  readonly isHeldBack: boolean
  /** Until retention may take the next record; Infinity: never, as things are. */
  readonly headroomSeconds: number | null
  readonly status: 'OK' | 'WARN' | 'STOP' | 'STALL' | 'REWIND' | null
}

export interface GroupFacts {
  readonly group: { readonly groupId: string; readonly stateName: string }
  readonly memberCount: number
  /** Null: unknown in at least one partition. */
  readonly lag: number | null
  readonly lagSeconds: number | null
  readonly trend: {
    readonly recordsPerSecond: number
    readonly direction: 'growing' | 'steady' | 'shrinking'
  } | null
  readonly partitions: readonly PartitionLagFacts[]
}

export interface MemberFacts {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
  /** By topic; null when the group is not one of consumers. */
  readonly owned: ReadonlyMap<string, readonly number[]> | null
}

/** An event in a group's timeline. */
export type GroupEvent = { readonly id: number; readonly timeMs: number } & (
  | {
      readonly kind: 'joined' | 'left' | 'expired' | 'fenced'
      readonly memberId: string
      readonly clientId: string
      readonly instanceId: string | null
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
  readonly description: {
    readonly type: string
    readonly protocol: string
    readonly members: readonly MemberFacts[]
  }
  /** Oldest first. */
  readonly events: readonly GroupEvent[]
}
