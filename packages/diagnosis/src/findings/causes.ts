// The table of causes: how long each must last before it is reported, and through which resources it spreads.

/**
 * Something that one problem `impairs` and another `needs`, so that the first can explain the second. `disk-slow`
 * impairs a broker, for example, and `requests-slow` needs one. explanations.ts checks that it is the same broker.
 */
export type Resource =
  | 'quorum'
  /** Some leader or coordinator is missing. The findings that follow from that do not show which one. */
  | 'availability'
  /** Some stored records cannot be read or uploaded. */
  | 'records'
  | 'broker'
  /** The clients' path to a broker. */
  | 'listener'
  | 'connections'
  | 'topic'
  /** The topics that a group or a transaction writes, including that of its coordinator. */
  | 'writes'
  | 'transactions'
  | 'keys'
  | 'retention'
  /** The requests of a client. */
  | 'requests'
  /** A client's process, which may exit or replace its client after an error. */
  | 'process'

export interface CauseTraits {
  /** How long the problem must last before it is reported. Default: two consecutive rounds of the diagnosis. */
  readonly holdSeconds?: number
  /** The family of the cause in the alert rules. */
  readonly scope?: 'outage' | 'disk' | 'load'
  readonly impairs?: readonly Resource[]
  readonly needs?: readonly Resource[]
  /** It begins and ends apart from the other problems of its subject, and so is an incident of its own. */
  readonly standsAlone?: boolean
  /** It says what happened to a reader's records, such as a loss, and so does not replace the finding that says why. */
  readonly isOutcome?: boolean
}

const DISK = { scope: 'disk', impairs: ['broker'] } as const
const LOST = { scope: 'outage', impairs: ['broker', 'availability'], needs: ['quorum'] } as const
const ON_BROKERS = { needs: ['quorum', 'broker'] } as const
const REPLICAS = { ...ON_BROKERS, scope: 'outage' } as const
const STORE = { holdSeconds: 20, impairs: ['records'] } as const
const REFUSED = { impairs: ['requests', 'process'] } as const
const REJECTED = { impairs: ['process'] } as const
const MEMBERSHIP = { impairs: ['process'], needs: ['quorum', 'requests'] } as const
const CHURN = { needs: ['process'] } as const
const ABSENT = { needs: ['listener', 'topic', 'requests'] } as const
/** The hold time lets a client's finding, which takes longer to establish, appear first and explain the lag. */
const BEHIND = { holdSeconds: 8, needs: ['quorum', 'listener', 'topic', 'requests'] } as const
/** A reader's finding lists only lost or unreachable brokers, so a merely busy one does not explain a stall. */
const STALLED = { needs: [...BEHIND.needs, 'broker'] } as const
const UNCOMMITTED = { needs: [...STALLED.needs, 'writes'] } as const
const OUTCOME = { isOutcome: true } as const
const LOSS = { ...OUTCOME, needs: ['retention'] } as const
const ALONE = { standsAlone: true } as const

/**
 * The causes from upstream to downstream: a cause can explain only those below it, as `broker-down` explains
 * `under-replicated`. docs/DIAGNOSIS.md describes each.
 */
const TRAITS = {
  'quorum-lost': { holdSeconds: 10, scope: 'outage', impairs: ['quorum'], standsAlone: true },
  'disk-failed': DISK,
  'disk-full': DISK,
  'disk-slow': { ...DISK, holdSeconds: 20 },
  'memory-low': { holdSeconds: 30, scope: 'load' },
  // The rule counts past failures, so a second round would confirm nothing.
  'broker-restarting': { ...LOST, holdSeconds: 0 },
  'broker-down': { ...LOST, holdSeconds: 10 },
  'broker-overloaded': { holdSeconds: 20, scope: 'load', impairs: ['broker'] },
  'broker-unresponsive': { ...LOST, holdSeconds: 20 },
  'replica-corrupt': DISK,
  // Counts as a lost broker, because it may be the only sign of a broken link between two brokers.
  'replica-lagging': { ...LOST, holdSeconds: 20 },
  'broker-slow': { impairs: ['broker'], needs: ['quorum'] },
  'partitions-offline': { ...REPLICAS, holdSeconds: 20, impairs: ['availability', 'records', 'topic', 'writes'] },
  'under-min-isr': { ...REPLICAS, holdSeconds: 20, impairs: ['availability', 'writes'] },
  'coordinator-unavailable': { ...REPLICAS, holdSeconds: 30, impairs: ['availability'] },
  'under-replicated': { ...REPLICAS, holdSeconds: 30 },
  'reassignment-stalled': { ...ON_BROKERS, holdSeconds: 35 },
  'remote-store-unavailable': STORE,
  'tiered-records-unreadable': STORE,
  'backup-overdue': { needs: ['quorum', 'records'] },
  'topic-deleted': { impairs: ['topic', 'retention'] },
  'queue-jobs-evicted': { holdSeconds: 0, impairs: ['retention'] },

  'client-throttled': { impairs: ['requests'] },
  'authentication-failing': REFUSED,
  'wrong-protocol': REFUSED,
  'authorization-denied': REFUSED,
  'unknown-topic': { ...REJECTED, needs: ['retention'] },
  'transaction-timeout': {},
  'producer-fenced': REJECTED,
  'records-rejected': REJECTED,
  'duplicate-instance-id': {},
  'consumer-poll-timeout': MEMBERSHIP,
  'consumer-crash-loop': MEMBERSHIP,
  'rebalance-loop': MEMBERSHIP,
  // A consumer whose coordinator hung rejoins as a new member, and the rebalance waits for its old session to expire.
  'rebalance-stuck': { ...MEMBERSHIP, needs: [...MEMBERSHIP.needs, 'availability'] },
  'requests-rejected': { ...REFUSED, needs: ['process', 'retention'] },
  'requests-failing': { ...REFUSED, needs: [...ON_BROKERS.needs, 'availability', 'records', 'requests'] },
  'requests-slow': { impairs: ['requests'], needs: [...ON_BROKERS.needs, 'requests'] },
  'client-stalled': { impairs: ['process'], needs: ['process'] },
  'producer-id-churn': CHURN,
  'connection-churn': CHURN,
  'connection-leak': { impairs: ['connections'] },
  'connections-exhausted': { holdSeconds: 35, impairs: ['broker'], needs: ['connections'] },
  'listener-unreachable': { ...ON_BROKERS, impairs: ['listener', 'requests', 'topic'] },
  'probe-isolated': ON_BROKERS,

  'transaction-hanging': { impairs: ['transactions', 'topic'] },
  'transaction-open': { impairs: ['transactions'], needs: ['quorum', 'writes'] },
  'hot-key': { impairs: ['keys'] },
  'lag-unknown': { holdSeconds: 20, needs: ['quorum', 'availability'] },
  'consumer-stopped': { holdSeconds: 13, needs: [...ABSENT.needs, 'process'] },
  'partitions-unassigned': ABSENT,
  'consumer-blocked': { needs: [...ABSENT.needs, 'transactions'] },
  'consumer-stuck': STALLED,
  'consumer-not-fetching': UNCOMMITTED,
  'consumer-not-committing': UNCOMMITTED,
  'hot-partition': { ...BEHIND, needs: [...BEHIND.needs, 'keys'] },
  'consumer-unbalanced': { needs: BEHIND.needs },
  'consumer-slow': BEHIND,
  'queue-no-workers': ABSENT,
  'queue-jobs-failing': { holdSeconds: 30 },
  'queue-stalled': STALLED,
  'backlog-ageing': BEHIND,
  'records-lost': LOSS,
  'queue-jobs-deleted': { ...LOSS, holdSeconds: 0 },
  'records-skipped': OUTCOME,
  'queue-jobs-dead': OUTCOME,
  'retention-risk': OUTCOME,
  'queue-retention-risk': OUTCOME,

  'unclean-election': ALONE,
  'queue-retention-held': {},
  'disk-filling': { scope: 'disk' },
  'compaction-failing': {},
  'clock-skew': { ...ALONE, holdSeconds: 20 },
  'job-id-limit': ALONE,
  'access-not-enforced': ALONE,
  'metadata-version-unsafe': ALONE,
  'notification-failing': ALONE,
  'probe-denied': ALONE
} satisfies Record<string, CauseTraits>

/** A broker of a later release may report other causes. They stand alone. */
export type Cause = keyof typeof TRAITS

export const CAUSES = Object.keys(TRAITS) as readonly Cause[]

/** Shorter than the 5 s between two rounds, so that the second observation opens the finding. */
const DEFAULT_HOLD_SECONDS = 3
const BY_CAUSE = new Map<string, CauseTraits>(Object.entries(TRAITS))

export function traitsOf(cause: Cause): CauseTraits {
  return BY_CAUSE.get(cause) ?? ALONE
}

export function holdMsOf(cause: Cause): number {
  return 1000 * (traitsOf(cause).holdSeconds ?? DEFAULT_HOLD_SECONDS)
}

export const LOST_BROKER: readonly string[] = [
  'broker-restarting',
  'broker-down',
  'broker-unresponsive'
] satisfies Cause[]

/** The causes that a group gets while its coordinator does not respond. */
export const COORDINATOR_STALLS: readonly string[] = CAUSES.filter(cause => traitsOf(cause) === UNCOMMITTED)
