// What a cluster backup needs from the cluster.
import type { ExportMetadataResponse } from '@streambus/protocol'
import type { CoordinatorShard, PartitionLeader } from '../cut-protocol.ts'

export type ClusterMetadata = Pick<ExportMetadataResponse, 'clusterId' | 'brokerIds' | 'topics' | 'records'>
export type TopicInfo = ClusterMetadata['topics'][number]

/** A partition and its leader. Requests fail if the leader epoch is another one. */
export type LedPartition = PartitionLeader<TopicInfo>

export interface Bounds {
  readonly logStartOffset: number
  /** Covers every record that was acknowledged before the request. */
  readonly highWatermark: number
}

export interface FetchPosition {
  readonly partition: LedPartition
  readonly offset: number
  /** Leader epoch of the batch before; −1: there is none. */
  readonly lastEpoch: number
}

export interface Fetched extends Bounds {
  /** Null: the log does not continue at that position, after retention or an unclean election. */
  readonly batches: Buffer | null
}

/** Results are in the order of the arguments. Methods reject with TryAgain for what may pass, such as a failover. */
export interface BackupSource {
  /** Has everything that was committed before the call. */
  metadata(includeRecords: boolean): Promise<ClusterMetadata>
  /** Resolves, with the broker's loaded transaction shards, when none of its commits has only some of its markers. */
  hold(brokerId: number): Promise<readonly CoordinatorShard[]>
  /** Rejects if the hold did not last until now. */
  release(brokerId: number): Promise<void>
  bounds(leaderId: number, partitions: readonly LedPartition[]): Promise<readonly Bounds[]>
  fetch(leaderId: number, positions: readonly FetchPosition[]): Promise<readonly Fetched[]>
}
