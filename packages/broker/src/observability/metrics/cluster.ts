// Metrics of the controller, the metadata quorum, replication and under-replicated partitions.
import type { BrokerMetrics } from '@streambus/metrics'
import type { LogReporter } from '@streambus/storage-log'
import type { BrokerView } from '../../cluster-view/broker-view.ts'
import type { BalanceStatus } from '../../controller/balance/status.ts'
import type { ControllerEvent, ControllerReporter, ElectionType } from '../../controller/controller-reporter.ts'
import type { QuorumReporter } from '../../controller/quorum/metadata-quorum.ts'
import type {
  QuorumTrafficReporter,
  ReplicationReporter,
  ReplicationState
} from '../../replica/replication-reporter.ts'
import type { Log } from '../logs/log.ts'
import { seriesByLabel } from '../telemetry.ts'

/** The `group` label: the metadata quorum is the only Raft group. */
const RAFT_GROUP = 'metadata'
const RAFT_STATES = ['leader', 'follower', 'candidate', 'observer', 'unattached'] as const
const BALANCE_STATES: readonly BalanceStatus['state'][] = ['balanced', 'moving', 'waiting', 'paused']

const ELECTION_TYPES: readonly ElectionType[] = ['clean', 'unclean', 'preferred', 'controlled_shutdown', 'full_disk']

const CONTROLLER_EVENTS: readonly ControllerEvent[] = [
  'register',
  'assign_directories',
  'create_topics',
  'delete_topic',
  'create_partitions',
  'alter_configs',
  'allocate_producer_ids',
  'alter_acls',
  'change_broker',
  'alter_in_sync',
  'elect_leaders',
  'reassign',
  'alter_scram_users',
  'alter_quotas',
  'raise_version',
  'recover_leaders',
  'change_remote_logs',
  'change_remote_store',
  'change_mirror'
]

/** Reports controller events, and updates the gauges of the metadata quorum before each scrape. */
export function bindMetadata(metrics: BrokerMetrics, view: Pick<BrokerView, 'cluster' | 'quorum'>): ControllerReporter {
  const { cells } = metrics
  const commitLatency = cells.raftCommit.child(RAFT_GROUP)
  const applyLatency = cells.raftApply.child(RAFT_GROUP)
  const proposals = seriesByLabel(['committed', 'failed'], result => cells.raftProposals.child(RAFT_GROUP, result))
  for (const type of ELECTION_TYPES) cells.leaderElections.child(type)
  metrics.beforeRender(() => collectQuorum(metrics, view))
  const events = seriesByLabel(CONTROLLER_EVENTS, event => ({
    queue: cells.controllerEventQueue.child(event),
    processing: cells.controllerEventProcessing.child(event)
  }))
  return {
    queued: () => cells.controllerQueueSize.add(1),
    began(event, queuedMs) {
      cells.controllerQueueSize.add(-1)
      events[event].queue.observe(queuedMs / 1000)
    },
    ended: (event, durationMs) => events[event].processing.observe(durationMs / 1000),
    committed(durationMs) {
      commitLatency.observe(durationMs / 1000)
      proposals.committed.add(1)
    },
    applied: durationMs => applyLatency.observe(durationMs / 1000),
    failed(isDeposed) {
      if (!isDeposed) cells.metadataErrors.add(1)
      proposals.failed.add(1)
    },
    elected(type, leaderlessMs) {
      cells.leaderElections.child(type).add(1)
      if (leaderlessMs !== null) cells.leaderElectionDuration.observe(leaderlessMs / 1000)
    }
  }
}

/** Reports the elections and snapshots of the metadata quorum. */
export function bindQuorum({ cells }: BrokerMetrics, log: Log): QuorumReporter {
  const elections = cells.raftElections.child(RAFT_GROUP, 'won')
  for (const op of ['write', 'send', 'load']) cells.raftSnapshots.child(RAFT_GROUP, op)
  return {
    elected: () => elections.add(1),
    electionLost: result => cells.raftElections.child(RAFT_GROUP, result).add(1),
    leaderChanged(leaderlessMs, { nodeId, term }) {
      cells.raftLeaderChanges.child(RAFT_GROUP).add(1)
      cells.raftElectionDuration.child(RAFT_GROUP).observe(leaderlessMs / 1000)
      const fields = { event: 'controller_elected', node_id: nodeId, term, leaderless_ms: Math.round(leaderlessMs) }
      log.info(`broker ${nodeId} was elected as the active controller`, fields)
    },
    quorumLost(leaderlessMs) {
      const message =
        'no active controller: this broker cannot reach a majority of the voters, so failover and metadata changes have stopped; restart the failed brokers or repair the network'
      log.error(message, { event: 'quorum_lost', leaderless_ms: Math.round(leaderlessMs) })
    },
    quorumRestored(leaderlessMs) {
      const fields = { event: 'quorum_restored', leaderless_ms: Math.round(leaderlessMs) }
      log.info('the metadata quorum has an active controller again', fields)
    },
    snapshot(op, durationMs, bytes) {
      cells.raftSnapshots.child(RAFT_GROUP, op).add(1)
      cells.raftSnapshotDuration.child(RAFT_GROUP, op).observe(durationMs / 1000)
      cells.raftSnapshotSize.child(RAFT_GROUP, op).set(bytes)
    },
    snapshotFailed(error) {
      const message = 'not enough disk space for a metadata snapshot: the metadata log grows until space is freed'
      log.error(message, { event: 'metadata_snapshot_failed', err: error })
    }
  }
}

/** Wraps the metadata log's event callbacks, so that its appends and fsyncs also update the Raft metrics. */
export function bindMetadataLog({ cells }: BrokerMetrics, reporter: LogReporter): LogReporter {
  const appendLatency = cells.raftAppend.child(RAFT_GROUP)
  const fsyncLatency = cells.raftFsync.child(RAFT_GROUP)
  return {
    ...reporter,
    appended(records, bytes, durationMs) {
      reporter.appended(records, bytes, durationMs)
      appendLatency.observe(durationMs / 1000)
    },
    flushed(durationMs, trigger) {
      reporter.flushed(durationMs, trigger)
      fsyncLatency.observe(durationMs / 1000)
    }
  }
}

function collectQuorum({ cells }: BrokerMetrics, view: Pick<BrokerView, 'cluster' | 'quorum'>): void {
  const { brokers, controllerId, commitIndex } = view.cluster()
  const { state, voters, votersReachable, lastIndex, appliedIndex, entries, sizeBytes, pending, lagMs } = view.quorum()
  const fencedCount = brokers.filter(({ isFenced }) => isFenced).length
  cells.brokers.child('active').set(brokers.length - fencedCount)
  cells.brokers.child('fenced').set(fencedCount)
  cells.metadataOffset.set(appliedIndex)
  cells.metadataLagRecords.set(Math.max(0, commitIndex - appliedIndex))
  cells.metadataLagSeconds.set(lagMs / 1000)
  for (const raftState of RAFT_STATES) cells.raftState.child(RAFT_GROUP, raftState).set(raftState === state ? 1 : 0)
  cells.raftLeaderId.child(RAFT_GROUP).set(controllerId)
  cells.raftVoters.child(RAFT_GROUP).set(voters)
  cells.raftVotersReachable.child(RAFT_GROUP).set(votersReachable)
  cells.raftLastIndex.child(RAFT_GROUP).set(lastIndex)
  cells.raftAppliedIndex.child(RAFT_GROUP).set(appliedIndex)
  cells.raftUncommitted.child(RAFT_GROUP).set(Math.max(0, lastIndex - commitIndex))
  cells.raftUnapplied.child(RAFT_GROUP).set(Math.max(0, commitIndex - appliedIndex))
  cells.raftLogEntries.child(RAFT_GROUP).set(entries)
  cells.raftLogSize.child(RAFT_GROUP).set(sizeBytes)
  cells.raftProposalsPending.child(RAFT_GROUP).set(pending)
}

/** Reports replication and Raft traffic. `state` is read before each scrape. */
export function bindReplication(metrics: BrokerMetrics, state: () => ReplicationState): ReplicationReporter {
  const { cells } = metrics
  metrics.beforeRender(() => collectPeers(metrics, state()))
  return {
    replicated: latencyMs => cells.replicationLatency.observe(latencyMs / 1000),
    isrShrunk: () => cells.isrShrinks.add(1),
    isrExpanded: () => cells.isrExpands.add(1),
    isrUpdateFailed: () => cells.isrUpdateFailures.add(1),
    fetchFailed: (peer, error) => cells.replicaFetchFailures.child(String(peer), error).add(1),
    bytesIn(count, isReassigning) {
      cells.replicationBytesIn.add(count)
      if (isReassigning) cells.reassignmentBytesIn.add(count)
    },
    bytesOut(count, isReassigning) {
      cells.replicationBytesOut.add(count)
      if (isReassigning) cells.reassignmentBytesOut.add(count)
    },
    truncated: () => cells.logTruncations.add(1),
    scrub: {
      verified: byteCount => cells.scrubBytes.add(byteCount),
      progressed(share, overdueMs) {
        cells.scrubProgress.set(share)
        cells.scrubOverdue.set(overdueMs / 1000)
      }
    },
    quorum: bindRaftTraffic(metrics)
  }
}

function bindRaftTraffic({ cells }: BrokerMetrics): QuorumTrafficReporter {
  return {
    peerResponded: (peer, roundTripMs) =>
      cells.raftPeerRoundTrip.child(RAFT_GROUP, String(peer)).observe(roundTripMs / 1000),
    peerSilent: peer => cells.raftHeartbeatFailures.child(RAFT_GROUP, String(peer)).add(1),
    message: (type, direction) => cells.raftMessages.child(RAFT_GROUP, type, direction).add(1)
  }
}

/** Rebuilds the per-peer gauges, so that a removed broker does not keep its last lag. */
function collectPeers({ cells }: BrokerMetrics, { peers, members, reassigning }: ReplicationState): void {
  const { replicaMaxLagMessages, replicaMaxLagSeconds, replicaPushStreams, raftPeerLag, raftPeerContact } = cells
  for (const family of [replicaMaxLagMessages, replicaMaxLagSeconds, replicaPushStreams]) family.clear()
  for (const family of [raftPeerLag, raftPeerContact]) family.clear()
  for (const { peer, lagMessages, lagMs, pushStreams } of peers) {
    replicaPushStreams.child(String(peer)).set(pushStreams)
    replicaMaxLagMessages.child(String(peer)).set(lagMessages)
    replicaMaxLagSeconds.child(String(peer)).set(lagMs / 1000)
  }
  for (const { peer, lagEntries, sinceContactMs } of members) {
    raftPeerLag.child(RAFT_GROUP, String(peer)).set(lagEntries)
    if (sinceContactMs !== null) raftPeerContact.child(RAFT_GROUP, String(peer)).set(sinceContactMs / 1000)
  }
  cells.reassigningPartitions.set(reassigning)
}

export function bindBalance(metrics: BrokerMetrics, readStatus: () => BalanceStatus | null): void {
  const { balanceState, balanceRemaining } = metrics.cells
  metrics.beforeRender(() => {
    const status = readStatus()
    for (const state of BALANCE_STATES) balanceState.child(state).set(state === status?.state ? 1 : 0)
    balanceRemaining.set(status?.movesLeft ?? status?.runningMoves ?? 0)
  })
}

export function bindReplicas(metrics: BrokerMetrics, view: Pick<BrokerView, 'replicas' | 'offlinePartitions'>): void {
  const { cells } = metrics
  metrics.beforeRender(() => {
    const { led, offline, corrupt, underReplicated, underMinIsr, atMinIsr, preferred, preferredLed } = view.replicas()
    cells.leaderPartitions.set(led)
    cells.offlinePartitions.set(offline)
    cells.underReplicated.set(underReplicated)
    cells.underMinIsr.set(underMinIsr)
    cells.atMinIsr.set(atMinIsr)
    cells.offlineReplicas.set(view.offlinePartitions().length + corrupt)
    cells.preferredLeaderImbalance.set(preferred === 0 ? 0 : 1 - preferredLed / preferred)
  })
}
