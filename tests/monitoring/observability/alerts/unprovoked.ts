// Lists the alerts that no test makes fire, each with the reason.
import type { AlertRule } from '../../../../tools/promql/index.ts'

const NO_ACT = 'no act does this to a cluster yet'

/** Alerts that no act makes fire, each with the reason. promtool's unit tests show that they would. */
const REASONS: Readonly<Record<string, string>> = {
  RequestHandlerFailed: 'only a fault in the broker does that',
  DiagnosisStale: 'only a bug stops the diagnosis on all brokers',
  IncidentRecovering: NO_ACT,
  IncidentWorsened: NO_ACT,
  MetadataErrors: 'the broker ends at such an error',
  MetadataLagHigh: 'a single broker has applied its metadata in the same moment',
  MetadataVersionUnsafe: 'it needs a cluster that an earlier release has created',
  PreferredLeaderImbalance: 'brokers lead again what they should as soon as they have caught up',
  BalancingStuck: NO_ACT,
  ConsumerLagUnknown: NO_ACT,
  QueueBacklogUnknown: NO_ACT,
  RemoteStoreUnavailable: NO_ACT,
  RemoteUploadLagHigh: NO_ACT,
  BackupStale: NO_ACT,
  RemoteObjectCorrupt: NO_ACT,
  MirrorTopicFailed: NO_ACT,
  MirrorLateWrite: NO_ACT,
  MirrorRecordsMissed: NO_ACT,
  MirrorProblem: NO_ACT,
  MirrorLagHigh: NO_ACT,
  MirrorPaused: NO_ACT,
  IsrFlapping: NO_ACT,
  UncleanLeaderElection: NO_ACT,
  ReplicaLagHigh: NO_ACT,
  ReplicaFetchFailing: NO_ACT,
  RaftLeaderChurn: NO_ACT,
  RaftApplyBacklog: 'a single broker has applied its metadata in the same moment',
  RaftProposalsFailing: 'a single broker that cannot write its metadata ends',
  InsecureConnections: 'the shipped policy allows them',
  LongRunningTransaction: 'a coordinator that works aborts it in time',
  SchemaRegistryErrors: 'the registry fails only when its topic does, and then the broker has alerts of its own',
  Watchdog: 'fires always'
}

/** Why no act provokes this alert, or null if one must. */
export function whyUnprovoked({ alert }: AlertRule): string | null {
  return REASONS[alert] ?? null
}
