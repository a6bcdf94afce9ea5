// The subsystems that exist while the broker has its log directories open.

import type { LogDirectory } from '@streambus/storage-log'
import type { Peers } from '../../cluster/peers.ts'
import type { ClusterView } from '../../cluster-view/cluster-view.ts'
import type { GroupQueues } from '../../cluster-view/queues/group-queues.ts'
import type { Coordinators } from '../../coordinator/coordinators.ts'
import type { GroupTimelines } from '../../coordinator/group/timeline.ts'
import type { ConfigCatalogue } from '../../handlers/config-catalogue.ts'
import type { FetchSessions } from '../../handlers/fetch/fetch-sessions.ts'
import type { LocalConnector } from '../../net/pipeline/local-connection.ts'
import type { ReplicaSizeReader } from '../../partition-access/replica-sizes.ts'
import type { DiskWatch } from '../../replica/log-dirs/disk-watch.ts'
import type { LogChecks } from '../../replica/log-dirs/recovery/log-checks.ts'
import type { ParkedFetches } from '../../replica/parked-fetches.ts'
import type { PartitionSet } from '../../replica/replica-manager.ts'
import type { ReplicaMover } from '../../replica/replica-mover.ts'
import type { SharePartitions } from '../../share/share-partitions.ts'
import type { DataAccess } from './data-access.ts'
import type { Lag } from './lag.ts'
import type { LogMaintenance } from './log-maintenance.ts'
import type { MetadataParts } from './metadata.ts'
import type { RemoteStorage } from './remote.ts'

export interface Running extends MetadataParts {
  readonly directories: readonly LogDirectory[]
  readonly configs: ConfigCatalogue
  readonly logChecks: LogChecks
  readonly partitions: PartitionSet
  readonly mover: ReplicaMover
  readonly diskWatch: DiskWatch
  readonly maintenance: LogMaintenance
  readonly parked: ParkedFetches
  readonly fetchSessions: FetchSessions
  /** For Kafka requests that originate in this process. */
  readonly connector: LocalConnector
  readonly coordinators: Coordinators
  readonly shares: SharePartitions
  readonly queues: GroupQueues
  readonly lag: Lag
  readonly clusterView: ClusterView
  readonly timelines: GroupTimelines
  readonly replicaSizes: ReplicaSizeReader
  readonly peers: Peers
  readonly data: DataAccess
  /** Null without `remote.storage.url`. */
  readonly remote: RemoteStorage | null
}
