// The Cluster dashboard: brokers, controller, metadata quorum and replication.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import { type Expr, gauge, max, promql, quantile, rate, sum, total } from '../expr.ts'
import { collapsed, section } from '../layout.ts'
import { stat, stateTimeline, table, timeseries } from '../panels.ts'
import { mapping } from '../thresholds.ts'
import { brokerStatus, STATUS } from './shared.ts'

const ROLES = ['unattached', 'observer', 'candidate', 'follower', 'leader'] as const
const ROLE_COLORS = ['red', 'purple', 'orange', 'blue', 'green'] as const
const ROLE = mapping(
  Object.fromEntries(ROLES.map((role, index) => [index + 1, [role, ROLE_COLORS[index] ?? 'text'] as const]))
)

/** Encodes the current role as a number for the state timeline. */
function roleNumber(): Expr<'instance'> {
  const like = max(gauge(m.raftState), ['instance'])
  const numbered = ROLES.map((state, index) => `${gauge(m.raftState, { state }).text} * ${index + 1}`)
  return { ...like, text: `max by (instance) (${numbered.join(' or ')})` }
}

const started = max(gauge(m.startTimestamp), ['instance'])

const now = section(null, [
  stat('Brokers', { queries: [{ expr: total(m.clusterSize) }], unit: 'none', limits: { bad: 1, isFloor: true } }),
  stat('Active Controllers', {
    description: 'Must be 1.',
    queries: [{ expr: sum(gauge(m.activeController)) }],
    unit: 'none',
    limits: { bad: 1, isFloor: true }
  }),
  stat('Term', { queries: [{ expr: max(gauge(m.raftTerm)) }], unit: 'none', limits: 'plain' }),
  stat('Under-Replicated', { queries: [{ expr: total(m.underReplicated) }], unit: 'none', limits: { warn: 1 } }),
  stat('Under Min ISR', {
    description: 'These partitions reject writes with acks=all.',
    queries: [{ expr: total(m.underMinIsr) }],
    unit: 'none',
    limits: { bad: 1 }
  }),
  stat('At Min ISR', { queries: [{ expr: total(m.atMinIsr) }], unit: 'none', limits: { warn: 1 } }),
  stat('Offline Replicas', { queries: [{ expr: total(m.offlineReplicas) }], unit: 'none', limits: { bad: 1 } }),
  stat('Metadata Lag', {
    description: 'Metadata records that the slowest broker has not applied.',
    queries: [{ expr: max(gauge(m.metadataLagRecords)) }],
    unit: 'none',
    limits: { warn: 100 }
  })
])

const brokers = section('Brokers', [
  stateTimeline('Broker Status', {
    queries: [{ expr: brokerStatus }],
    unit: 'none',
    mappings: [STATUS],
    height: 5
  }),
  stateTimeline('Quorum Role', {
    description: 'Expect one leader. Long-lived candidates mean that no majority is reachable.',
    queries: [{ expr: roleNumber() }],
    unit: 'none',
    mappings: [ROLE],
    height: 5
  }),
  table('Brokers', {
    queries: [
      { expr: max(gauge(m.brokerInfo), ['instance', 'broker_id', 'rack', 'roles']) },
      { expr: max(gauge(m.buildInfo), ['instance', 'version', 'revision', 'node_version', 'environment']) },
      { expr: promql(started)`${started} * 1000` },
      { expr: max(gauge(m.ready), ['instance']) },
      { expr: sum(gauge(m.leaderPartitions), ['instance']) }
    ],
    unit: 'none',
    columns: {
      instance: 'Broker',
      broker_id: 'Id',
      roles: 'Roles',
      rack: 'Rack',
      version: 'Version',
      revision: 'Revision',
      node_version: 'Node',
      environment: 'Environment',
      'Value #C': 'Started',
      'Value #D': 'Ready',
      'Value #E': 'Leader partitions'
    },
    overrides: [
      {
        matcher: { id: 'byName', options: 'Started' },
        // In milliseconds, as Grafana's dates are.
        properties: [{ id: 'unit', value: 'dateTimeAsIso' }]
      },
      {
        matcher: { id: 'byName', options: 'Ready' },
        properties: [{ id: 'mappings', value: [mapping({ 0: ['no', 'red'], 1: ['yes', 'green'] })] }]
      }
    ],
    width: 16,
    height: 7
  }),
  timeseries('Brokers by State', {
    queries: [{ expr: total(m.brokers, { by: ['state'] }) }],
    unit: 'none',
    stack: true,
    width: 8,
    height: 7
  }),
  timeseries('Broker State', {
    description: '1 for the current state. The last state before a gap is the one in which the broker exited.',
    queries: [{ expr: max(gauge(m.brokerState), ['instance', 'state']) }],
    unit: 'none',
    max: 1,
    height: 6
  }),
  timeseries('Health Checks', {
    description: '1 ok, 0.5 degraded, 0 failing.',
    queries: [{ expr: sum(gauge(m.healthCheckStatus), ['instance', 'check']) }],
    unit: 'none',
    max: 1,
    height: 6
  }),
  timeseries('Findings', {
    description: 'Incidents and their consequences. The console and streambus doctor show the evidence.',
    queries: [
      { expr: max(gauge(m.finding), ['cause', 'subject']), legend: '{{cause}} {{subject}}' },
      { expr: max(gauge(m.findingConsequence), ['cause']), legend: 'consequence: {{cause}}' }
    ],
    unit: 'none',
    max: 1,
    height: 6
  }),
  timeseries('Diagnosis Age', {
    queries: [{ expr: max(gauge(m.diagnosisAge), ['instance']) }],
    unit: 's',
    height: 6
  }),
  timeseries('Readiness', {
    queries: [
      { expr: max(gauge(m.ready), ['instance']), legend: 'ready {{instance}}' },
      { expr: max(gauge(m.shutdownInProgress), ['instance']), legend: 'stopping {{instance}}' }
    ],
    unit: 'none',
    max: 1,
    height: 6
  })
])

const replication = section('Replication', [
  timeseries('ISR Changes', {
    description: 'Shrinks without expansions mean that a follower is slow or down.',
    queries: [
      { expr: sum(rate(m.isrShrinks)), legend: 'shrinks' },
      { expr: sum(rate(m.isrExpands)), legend: 'expansions' },
      { expr: sum(rate(m.isrUpdateFailures)), legend: 'failed updates' }
    ],
    unit: 'cps',
    width: 6
  }),
  timeseries('Leader Elections', {
    description: 'An unclean election may lose acknowledged records.',
    queries: [{ expr: sum(rate(m.leaderElections), ['type']) }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Replica Lag', {
    queries: [{ expr: max(gauge(m.replicaMaxLagMessages), ['peer']), legend: 'broker {{peer}}' }],
    width: 6
  }),
  timeseries('Replica Lag in Seconds', {
    queries: [{ expr: max(gauge(m.replicaMaxLagSeconds), ['peer']), legend: 'broker {{peer}}' }],
    width: 6
  }),
  timeseries('Replication Traffic', {
    queries: [
      { expr: sum(rate(m.replicationBytesIn)), legend: 'in' },
      { expr: sum(rate(m.replicationBytesOut)), legend: 'out' },
      { expr: sum(rate(m.reassignmentBytesIn)), legend: 'reassignment in' },
      { expr: sum(rate(m.reassignmentBytesOut)), legend: 'reassignment out' }
    ],
    width: 6
  }),
  timeseries('Replication Latency', {
    description: 'Time from the append on the leader until a follower has the batch.',
    queries: [
      { expr: quantile(0.5, m.replicationLatency), legend: 'p50' },
      { expr: quantile(0.99, m.replicationLatency), legend: 'p99' }
    ],
    noValue: 'no replicas',
    width: 6
  }),
  timeseries('Replica Fetch Failures', {
    queries: [{ expr: sum(rate(m.replicaFetchFailures), ['peer', 'error']), legend: 'from broker {{peer}} {{error}}' }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Leaders by Broker', {
    queries: [
      { expr: sum(gauge(m.leaderPartitions), ['instance']) },
      { expr: sum(gauge(m.reassigningPartitions), ['instance']), legend: 'reassigning {{instance}}' }
    ],
    unit: 'none',
    width: 6
  }),
  timeseries('Pushed Partitions', {
    description: 'Followers fetch the other partitions, such as those with large batches or no writes.',
    queries: [{ expr: sum(gauge(m.replicaPushStreams), ['peer']), legend: 'to broker {{peer}}' }],
    width: 8
  }),
  timeseries('Balancing State', {
    queries: [{ expr: max(gauge(m.balanceState), ['state']) }],
    unit: 'none',
    width: 8
  }),
  timeseries('Remaining Balancing Reassignments', {
    queries: [{ expr: max(gauge(m.balanceRemaining)), legend: 'remaining' }],
    unit: 'none',
    width: 8
  }),
  timeseries('Leader Election Duration', {
    description: 'Time that partitions spent without a leader.',
    queries: [{ expr: quantile(0.99, m.leaderElectionDuration), legend: 'p99' }],
    noValue: 'no election',
    width: 12,
    height: 6
  }),
  timeseries('Log Truncations', {
    description:
      'Followers truncate where their log diverges from the leader. After an unclean election this can remove acknowledged records.',
    queries: [{ expr: sum(rate(m.logTruncations), ['instance']), legend: '{{instance}}' }],
    unit: 'cps',
    width: 12,
    height: 6
  }),
  timeseries('Scrub Progress', {
    description: 'The scrubber verifies the checksums of all replicated logs once per log.scrub.interval.ms.',
    queries: [{ expr: max(gauge(m.scrubProgress), ['instance']), legend: '{{instance}}' }],
    unit: 'percentunit',
    max: 1,
    width: 8,
    height: 6
  }),
  timeseries('Scrub Rate', {
    queries: [{ expr: sum(rate(m.scrubBytes), ['instance']), legend: '{{instance}}' }],
    width: 8,
    height: 6
  }),
  timeseries('Scrub Overdue', {
    description:
      'Above zero, the disk is too slow for log.scrub.interval.ms, and corruption stays undetected for longer.',
    queries: [{ expr: max(gauge(m.scrubOverdue), ['instance']), legend: '{{instance}}' }],
    width: 8,
    height: 6
  })
])

const quorum = section('Metadata quorum', [
  timeseries('Raft Indexes', {
    description: 'A gap between the lines shows entries that are not yet committed or applied.',
    queries: [
      { expr: max(gauge(m.raftLastIndex), ['instance']), legend: 'last {{instance}}' },
      { expr: max(gauge(m.raftCommitIndex), ['instance']), legend: 'committed {{instance}}' },
      { expr: max(gauge(m.raftAppliedIndex), ['instance']), legend: 'applied {{instance}}' }
    ],
    unit: 'none',
    min: 'auto',
    width: 6
  }),
  timeseries('Pending Entries', {
    queries: [
      { expr: max(gauge(m.raftUncommitted)), legend: 'not committed' },
      { expr: max(gauge(m.raftUnapplied)), legend: 'not applied' },
      { expr: max(gauge(m.raftProposalsPending)), legend: 'proposals' }
    ],
    unit: 'none',
    width: 6
  }),
  timeseries('P99 by Stage', {
    description: 'Latency of each stage of a metadata change.',
    queries: [
      { expr: quantile(0.99, m.raftAppend), legend: 'append' },
      { expr: quantile(0.99, m.raftFsync), legend: 'fsync' },
      { expr: quantile(0.99, m.raftCommit), legend: 'commit' },
      { expr: quantile(0.99, m.raftApply), legend: 'apply' }
    ],
    noValue: 'no change',
    width: 6
  }),
  timeseries('Proposals', {
    queries: [
      { expr: sum(rate(m.raftProposals), ['result']) },
      { expr: sum(rate(m.metadataErrors)), legend: 'controller errors' }
    ],
    unit: 'cps',
    width: 6
  }),
  timeseries('Elections', {
    queries: [
      { expr: sum(rate(m.raftElections), ['result']), legend: 'elections {{result}}' },
      // Every broker counts the same changes.
      { expr: max(rate(m.raftLeaderChanges)), legend: 'leader changed' }
    ],
    unit: 'cps',
    width: 6
  }),
  timeseries('Voters', {
    queries: [
      { expr: max(gauge(m.raftVoters)), legend: 'voters' },
      { expr: max(gauge(m.raftVotersReachable)), legend: 'reachable' }
    ],
    unit: 'none',
    width: 6
  }),
  timeseries('Voter Lag', {
    queries: [{ expr: max(gauge(m.raftPeerLag), ['peer']), legend: 'broker {{peer}}' }],
    unit: 'none',
    width: 6
  }),
  timeseries('Time Since Last Contact', {
    queries: [{ expr: max(gauge(m.raftPeerContact), ['peer']), legend: 'broker {{peer}}' }],
    width: 6
  }),
  timeseries('Controller Election Duration', {
    queries: [{ expr: quantile(0.99, m.raftElectionDuration), legend: 'p99' }],
    noValue: 'no election',
    width: 6
  }),
  timeseries('Voter Round-Trip Time', {
    description: 'P99, by voter.',
    queries: [{ expr: quantile(0.99, m.raftPeerRoundTrip, { by: ['peer'] }), legend: 'broker {{peer}}' }],
    noValue: 'no voters',
    width: 6
  }),
  timeseries('Heartbeat Failures', {
    description: 'Requests from the quorum leader that got no response.',
    queries: [{ expr: sum(rate(m.raftHeartbeatFailures), ['peer']), legend: 'broker {{peer}}' }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Raft Messages', {
    queries: [{ expr: sum(rate(m.raftMessages), ['type', 'direction']), legend: '{{type}} {{direction}}' }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Snapshots', {
    description: 'Metadata snapshots written, sent to a voter, or loaded.',
    queries: [{ expr: sum(rate(m.raftSnapshots), ['op']) }],
    unit: 'cps',
    width: 8,
    height: 6
  }),
  timeseries('P99 Snapshot Duration', {
    queries: [{ expr: quantile(0.99, m.raftSnapshotDuration, { by: ['op'] }) }],
    noValue: 'none',
    width: 8,
    height: 6
  }),
  timeseries('Snapshot Size', {
    queries: [{ expr: max(gauge(m.raftSnapshotSize), ['op']) }],
    width: 8,
    height: 6
  })
])

const controller = collapsed('Controller', [
  timeseries('Controller Queue Size', {
    description: 'The controller executes one command at a time.',
    queries: [{ expr: sum(gauge(m.controllerQueueSize), ['instance']) }],
    unit: 'none',
    width: 6
  }),
  timeseries('P95 Queue Time', {
    queries: [{ expr: quantile(0.95, m.controllerEventQueue, { by: ['event'] }) }],
    noValue: 'no command',
    width: 6
  }),
  timeseries('P95 Processing Time', {
    description: 'Time until a command is committed and applied.',
    queries: [{ expr: quantile(0.95, m.controllerEventProcessing, { by: ['event'] }) }],
    noValue: 'no command',
    width: 6
  }),
  timeseries('Pending Deletion', {
    description: 'Files of deleted topics that are not removed yet.',
    queries: [
      { expr: sum(gauge(m.topicsPendingDeletion)), legend: 'topics' },
      { expr: sum(gauge(m.replicasPendingDeletion)), legend: 'replicas' }
    ],
    unit: 'none',
    width: 6
  })
])

const details = collapsed('Metadata details', [
  timeseries('Quorum Leader ID by Broker', {
    queries: [{ expr: max(gauge(m.raftLeaderId), ['instance']) }],
    unit: 'none',
    min: 'auto',
    width: 6
  }),
  timeseries('Controller', {
    queries: [{ expr: max(gauge(m.activeController), ['instance']) }],
    unit: 'none',
    max: 1,
    width: 6
  }),
  timeseries('Applied Metadata Offset', {
    queries: [{ expr: max(gauge(m.metadataOffset), ['instance']) }],
    unit: 'none',
    min: 'auto',
    width: 6
  }),
  timeseries('Metadata Lag in Seconds', {
    queries: [{ expr: max(gauge(m.metadataLagSeconds), ['instance']) }],
    width: 24,
    height: 5
  }),
  timeseries('Metadata Log', { queries: [{ expr: max(gauge(m.raftLogSize), ['instance']) }], width: 3 }),
  timeseries('Entries', { queries: [{ expr: max(gauge(m.raftLogEntries), ['instance']) }], unit: 'none', width: 3 }),
  timeseries('Preferred Leader Imbalance', {
    queries: [{ expr: max(gauge(m.preferredLeaderImbalance), ['instance']) }],
    unit: 'percentunit',
    max: 1,
    width: 6
  })
])

export const cluster: Board = {
  uid: 'streambus-cluster',
  description: 'Brokers, replication, the controller and the metadata quorum.',
  variables: [],
  sections: [now, brokers, replication, quorum, controller, details]
}
