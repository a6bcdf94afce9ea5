// What the simulation of a cluster uses of the inside of the broker and the CLI. Modules that brokers load on demand
// are loaded here: an event must not wait for a file.
// oxlint-disable import/no-unassigned-import -- they are only preloaded
import '../../../packages/broker/src/wiring/remote.ts'
import '@streambus/schema-registry'

export { type ClusterBootstrapOptions, findCluster } from '../../../packages/broker/src/cluster/cluster-bootstrap.ts'
export { ControllerApis } from '../../../packages/broker/src/cluster/controller-apis.ts'
export { TcpLeaderLink } from '../../../packages/broker/src/cluster/leader-links.ts'
export { NetworkPeers } from '../../../packages/broker/src/cluster/network-peers.ts'
export { parseNodeIdRequest } from '../../../packages/broker/src/cluster/node-ids.ts'
export type { LocalMetadata } from '../../../packages/broker/src/cluster/peers.ts'
export type {
  IsrChange,
  PartitionName,
  Reassignment
} from '../../../packages/broker/src/controller/cluster-commands.ts'
export type { ControllerEvent } from '../../../packages/broker/src/controller/controller-probe.ts'
export type { LogReport } from '../../../packages/broker/src/inter-broker/log-report.ts'
export { LATEST_VERSION, metadataLevelOf } from '../../../packages/broker/src/inter-broker/table.ts'
export type { MetadataRecord } from '../../../packages/broker/src/metadata/records.ts'
export { RecordCodec } from '../../../packages/broker/src/metadata/records.ts'
export { RemoteTable } from '../../../packages/broker/src/metadata/remote-table.ts'
export { localOffset } from '../../../packages/broker/src/partition/across-tiers.ts'
export type { CommitWaiter } from '../../../packages/broker/src/partition/commit-queue.ts'
export { NO_REMOTE_TIER } from '../../../packages/broker/src/partition/remote-tier.ts'
export type { Replica } from '../../../packages/broker/src/partition/replica.ts'
export type {
  FollowedPartition,
  FollowStep,
  LeaderResponse
} from '../../../packages/broker/src/replication/following.ts'
export { remoteViewOf } from '../../../packages/broker/src/view/remote-view.ts'
export { ConsoleLogs } from '../../../packages/broker/src/wiring/console-logs.ts'
export { commitOffsets, committedOffsets } from '../../../packages/broker/src/wiring/console-offsets.ts'
export { abortTransaction } from '../../../packages/broker/src/wiring/console-transactions.ts'
export type { Running } from '../../../packages/broker/src/wiring/running.ts'
export { savedCut } from '../../../packages/cli/src/backup/bucket/saved-cut.ts'
export { planOf, restoreBrokers } from '../../../packages/cli/src/backup/cluster/restore-brokers.ts'
export { verifyLogs } from '../../../packages/cli/src/backup/cluster/verify-logs.ts'
export { clusterElect } from '../../../packages/cli/src/commands/cluster-elect.ts'
export { clusterLeave } from '../../../packages/cli/src/commands/cluster-leave.ts'
export { KafkaStore } from '../../../packages/cli/src/redrive/kafka-store.ts'
export { Sink } from '../../../packages/cli/src/sink.ts'
