// Reports replication between brokers, and what the members of the quorum say, to the metrics.
import type { BrokerMetrics } from '@streambus/metrics'
import type { QuorumTrafficProbe, ReplicationProbe, ReplicationState } from '../replica/replication-probe.ts'

const GROUP = 'metadata'

/** Reports replication and Raft traffic. `state` is read before each scrape. */
export function bindReplication(metrics: BrokerMetrics, state: () => ReplicationState): ReplicationProbe {
  const { cells } = metrics
  metrics.beforeRender(() => showPeers(metrics, state()))
  return {
    replicated: latencyMs => cells.replicationLatency.observe(latencyMs / 1000),
    isrShrunk: () => cells.isrShrinks.add(1),
    isrExpanded: () => cells.isrExpands.add(1),
    isrUpdateFailed: () => cells.isrUpdateFailures.add(1),
    fetchFailed: (peer, error) => cells.replicaFetchFailures.child(String(peer), error).add(1),
    bytesIn(count, isMoving) {
      cells.replicationBytesIn.add(count)
      if (isMoving) cells.reassignmentBytesIn.add(count)
    },
    bytesOut(count, isMoving) {
      cells.replicationBytesOut.add(count)
      if (isMoving) cells.reassignmentBytesOut.add(count)
    },
    truncated: () => cells.logTruncations.add(1),
    scrub: {
      verified: byteCount => cells.scrubBytes.add(byteCount),
      progressed(share, overdueMs) {
        cells.scrubProgress.set(share)
        cells.scrubOverdue.set(overdueMs / 1000)
      }
    },
    quorum: bindTraffic(metrics)
  }
}

function bindTraffic({ cells }: BrokerMetrics): QuorumTrafficProbe {
  return {
    peerResponded: (peer, roundTripMs) =>
      cells.raftPeerRoundTrip.child(GROUP, String(peer)).observe(roundTripMs / 1000),
    peerSilent: peer => cells.raftHeartbeatFailures.child(GROUP, String(peer)).add(1),
    message: (type, direction) => cells.raftMessages.child(GROUP, type, direction).add(1)
  }
}

/** Rebuilds the per-peer gauges, so that a removed broker does not keep its last lag. */
function showPeers({ cells }: BrokerMetrics, { peers, members, reassigning }: ReplicationState): void {
  const { replicaMaxLagMessages, replicaMaxLagSeconds, raftPeerLag, raftPeerContact } = cells
  for (const family of [replicaMaxLagMessages, replicaMaxLagSeconds]) family.clear()
  for (const family of [raftPeerLag, raftPeerContact]) family.clear()
  for (const { peer, lagMessages, lagMs } of peers) {
    replicaMaxLagMessages.child(String(peer)).set(lagMessages)
    replicaMaxLagSeconds.child(String(peer)).set(lagMs / 1000)
  }
  for (const { peer, lagEntries, sinceContactMs } of members) {
    raftPeerLag.child(GROUP, String(peer)).set(lagEntries)
    if (sinceContactMs !== null) raftPeerContact.child(GROUP, String(peer)).set(sinceContactMs / 1000)
  }
  cells.reassigningPartitions.set(reassigning)
}
