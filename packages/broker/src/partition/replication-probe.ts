// Interface through which replication and the traffic of the metadata quorum report to the metrics.

/** Reports the messages between quorum members. */
export interface QuorumTrafficProbe {
  /** A follower responded to this leader's heartbeat. */
  peerAnswered(peer: number, roundTripMs: number): void
  /** A follower had not responded when the next heartbeat was sent. */
  peerSilent(peer: number): void
  message(type: string, direction: 'in' | 'out'): void
}

/** What replication reports: of partitions led here, and of those that follow another broker. */
export interface ReplicationProbe {
  /** Leader append → the fetch position of a replica has passed the batch. */
  replicated(latencyMs: number): void
  isrShrunk(): void
  isrExpanded(): void
  /** The controller did not take over a change of in-sync replicas. */
  isrUpdateFailed(): void
  /** A fetch from the leader on broker `peer` failed. */
  fetchFailed(peer: number, error: string): void
  /** `isMoving`: for a replica that is not in the set its partition had before it is reassigned. */
  bytesIn(count: number, isMoving: boolean): void
  bytesOut(count: number, isMoving: boolean): void
  /** The log of a follower was cut back to where it agrees with its leader. */
  truncated(): void
  readonly quorum: QuorumTrafficProbe
}

/** Another broker, at one moment. */
export interface PeerState {
  readonly peer: number
  /** By how much its slowest replica of a partition led here is behind. */
  readonly lagMessages: number
  readonly lagMs: number
}

/** Another member of the quorum, as its leader knows it. */
export interface MemberState {
  readonly peer: number
  readonly lagEntries: number
  /** Null: nothing was heard of it since this broker has started. */
  readonly sinceContactMs: number | null
}

export interface ReplicationState {
  readonly peers: readonly PeerState[]
  /** Empty unless this broker leads the metadata. */
  readonly members: readonly MemberState[]
  /** Partitions led here whose replicas are being moved. */
  readonly reassigning: number
}

const nothing = (): void => {}
export const SILENT_REPLICATION_PROBE: ReplicationProbe = {
  replicated: nothing,
  isrShrunk: nothing,
  isrExpanded: nothing,
  isrUpdateFailed: nothing,
  fetchFailed: nothing,
  bytesIn: nothing,
  bytesOut: nothing,
  truncated: nothing,
  quorum: {
    peerAnswered: nothing,
    peerSilent: nothing,
    message: nothing
  }
}
