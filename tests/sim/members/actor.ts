// The interface that simulated group members of both protocols implement.
import type { BrokerClient } from '../broker-client.ts'
import type { Random } from '../kit/random.ts'
import type { Timeline } from '../kit/timeline.ts'
import type { Topics } from '../topics.ts'
import type { Trace } from '../trace.ts'

/** A member's own view of its state, which may differ from the coordinator's. */
export interface MemberView {
  /** The generation (classic protocol) or member epoch. It is −1 or 0 outside a group. */
  readonly epoch: number
  readonly memberId: string
  /** Whether the member has received its assignment and is consuming it. */
  readonly isSettled: boolean
  /** The partitions that the member owns now, and may commit offsets for. */
  readonly partitions: readonly string[]
  /** The subscribed topics. */
  readonly topics: readonly string[]
}

/**
 * A client process that is a group member of either protocol. Once started, it acts by itself; the methods inject
 * events. It uses only the simulated network, random generator and timeline.
 */
export interface MemberActor {
  readonly name: string
  readonly groupId: string
  /** The `group.instance.id` of a static member. Null for a dynamic member. */
  readonly instanceId: string | null
  /** False once the member has crashed, left, or received a fatal error. */
  readonly isAlive: boolean
  readonly belief: MemberView
  start(): void
  /** Exits without leaving the group. Requests already sent stay in flight. */
  crash(): void
  /** Leaves the group and exits, possibly after a delay. */
  leave(): void
  /** Pauses the process, as a long GC does. It then resumes with its old state. */
  stall(forMs: number): void
  /** Stops the application from polling, while the client keeps running. */
  pausePolling?(forMs: number): void
  /** Changes the subscription. */
  resubscribe?(): void
}

export interface MemberEnvironment {
  readonly timeline: Timeline
  readonly network: BrokerClient
  readonly random: Random
  readonly trace: Trace
}

/** The probability (0 to 1) of each optional behavior of a KIP-848 member. */
export interface BehaviorChances {
  readonly oldVersion: number
  readonly regex: number
  readonly slowRevoke: number
  readonly hungRevoke: number
}

export interface MemberOptions {
  readonly name: string
  readonly groupId: string
  readonly instanceId: string | null
  readonly topics: Topics
  /** The topic that classic members subscribe to. */
  readonly topic: string
  /** Whether classic members keep their partitions while they rejoin (KIP-429). */
  readonly isCooperative: boolean
  readonly sessionTimeoutMs: number
  readonly rebalanceTimeoutMs: number
  /** Returns the current probabilities. */
  readonly habits: () => BehaviorChances
}
