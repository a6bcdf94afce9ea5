// Interface through which replication and the traffic of the metadata quorum report to the metrics.

/** Reports the messages between quorum members. */
export interface QuorumTrafficReporter {
  /** A follower responded to this leader's heartbeat. */
  peerResponded(peer: number, roundTripMs: number): void
  /** A follower had not responded when the next heartbeat was sent. */
  peerSilent(peer: number): void
  message(type: string, direction: 'in' | 'out'): void
}

/** Reports the background verification of this broker's replicas. */
export interface ScrubReporter {
  verified(byteCount: number): void
  /** Reports the completed fraction of the pass (0 to 1), and the time by which it exceeds `log.scrub.interval.ms`. */
  progressed(share: number, overdueMs: number): void
}

/** Reports the replication of both leaders and followers on this broker. */
export interface ReplicationReporter {
  /** The time from the leader's append until a follower's fetch offset passed the batch. */
  replicated(latencyMs: number): void
  isrShrunk(): void
  isrExpanded(): void
  /** An AlterPartition request failed or was rejected. */
  isrUpdateFailed(): void
  /** A fetch from the leader on broker `peer` failed. */
  fetchFailed(peer: number, error: string): void
  /** `isAdding`: the traffic is for a replica that a reassignment is adding. */
  bytesIn(count: number, isAdding: boolean): void
  bytesOut(count: number, isAdding: boolean): void
  /** A follower truncated its log to the point where it diverged from the leader's. */
  truncated(): void
  readonly scrub: ScrubReporter
  readonly quorum: QuorumTrafficReporter
}

/** The replication lag of a follower broker. */
export interface PeerState {
  readonly peer: number
  /** The lag of the follower's slowest replica among the partitions that this broker leads. */
  readonly lagMessages: number
  readonly lagMs: number
  /** The number of partitions whose batches this broker pushes to the follower. */
  readonly pushStreams: number
}

/** Another quorum member, as the leader sees it. */
export interface MemberState {
  readonly peer: number
  readonly lagEntries: number
  /** The time since the last contact, or null if there was none since this broker started. */
  readonly sinceContactMs: number | null
}

export interface ReplicationState {
  readonly peers: readonly PeerState[]
  /** Empty unless this broker is the quorum leader. */
  readonly members: readonly MemberState[]
  /** Partitions that this broker leads and that are being reassigned. */
  readonly reassigning: number
}
