// What a cluster backup needs from the cluster.
import type { ExportMetadataResponse } from '@streambus/protocol'

export type ClusterMetadata = Pick<ExportMetadataResponse, 'clusterId' | 'brokerIds' | 'topics' | 'records'>
export type TopicInfo = ClusterMetadata['topics'][number]

/** A partition and its leader. Requests fail if the leader epoch is another one. */
export interface LedPartition {
  readonly topic: TopicInfo
  readonly index: number
  readonly leaderId: number
  readonly leaderEpoch: number
}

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

export interface Shard {
  readonly partitionIndex: number
  readonly leaderEpoch: number
}

/** Results are in the order of the arguments. Methods reject with TryAgain for what may pass, such as a failover. */
export interface BackupSource {
  /** Has everything that was committed before the call. */
  metadata(includeRecords: boolean): Promise<ClusterMetadata>
  /** Resolves, with the broker's loaded transaction shards, when none of its commits has only some of its markers. */
  hold(brokerId: number): Promise<readonly Shard[]>
  /** Rejects if the hold did not last until now. */
  release(brokerId: number): Promise<void>
  bounds(leaderId: number, partitions: readonly LedPartition[]): Promise<readonly Bounds[]>
  fetch(leaderId: number, positions: readonly FetchPosition[]): Promise<readonly Fetched[]>
}

/** This attempt at a cut has failed. What was copied stays valid. */
export class TryAgain extends Error {
  override readonly name = 'TryAgain'
}

export function nameOf({ topic, index }: Pick<LedPartition, 'topic' | 'index'>): string {
  return `${topic.name}-${index}`
}
