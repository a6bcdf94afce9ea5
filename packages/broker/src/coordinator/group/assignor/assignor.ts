// Interface of partition assignors, which decide which group member gets which partitions.
/** Topic id → partition numbers, ascending. Topics without partitions are left out. */
export type MemberAssignment = ReadonlyMap<string, readonly number[]>

/** A member's subscription, with topic names and regexes resolved to topic ids. */
export interface MemberSubscription {
  readonly instanceId: string | null
  readonly rackId: string | null
  /** Members with equal subscriptions may share one set, which makes comparison faster. */
  readonly subscribedTopicIds: ReadonlySet<string>
}

export interface MemberSpec extends MemberSubscription {
  /** The member's current target assignment, which a sticky assignor tries to keep. */
  readonly owned: MemberAssignment
}

/** Partition counts by topic id; undefined for an unknown topic. A Map satisfies this interface. */
export interface PartitionCounts {
  get(topicId: string): number | undefined
}

export interface AssignmentSpec {
  /** Each member's subscription and current assignment, by member id. */
  readonly members: ReadonlyMap<string, MemberSpec>
  readonly partitionCounts: PartitionCounts
}

/**
 * Assigns each partition of a subscribed topic to exactly one subscriber. It is a pure function that does not depend on
 * map order. Consumers select it by `name`, in `group.remote.assignor`.
 */
export interface PartitionAssignor {
  readonly name: string
  /** Returns an entry for every member, even if its assignment is empty. */
  assign(spec: AssignmentSpec): ReadonlyMap<string, MemberAssignment>
}

/** Orders member, topic and instance ids as Java compares strings. */
export function byId(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0
}
