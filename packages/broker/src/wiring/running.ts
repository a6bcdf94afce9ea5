// What a broker consists of while it runs.
import type { LogDirectory } from '@streambus/storage-log'
import type { Coordinators } from '../coordinator/coordinators.ts'
import type { GroupTimelines } from '../coordinator/group/timeline.ts'
import type { ConfigCatalogue } from '../handlers/config-catalogue.ts'
import type { DiskWatch } from '../log-dirs/disk-watch.ts'
import type { ParkedFetches } from '../partition/parked-fetches.ts'
import type { PartitionSet } from '../partition/partition-set.ts'
import type { LiveCluster } from './cluster.ts'
import type { Upkeep } from './log-maintenance.ts'
import type { LiveMetadata } from './metadata.ts'

/** Everything that the start made and the stop has to take down, in this order. */
export interface Running extends LiveMetadata {
  readonly directories: readonly LogDirectory[]
  readonly configs: ConfigCatalogue
  readonly partitions: PartitionSet
  readonly diskWatch: DiskWatch
  readonly upkeep: Upkeep
  readonly parked: ParkedFetches
  readonly coordinators: Coordinators
  readonly timelines: GroupTimelines
  /** Null: this broker is alone. */
  readonly peers: LiveCluster | null
}
