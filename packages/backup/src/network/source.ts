// What a cluster backup needs from the cluster.
import type { ExportMetadataResponse } from '@streambus/protocol'
import { type CoordinatorShard, nameOf, type PartitionLeader, RetriableCutError } from '../cut/protocol.ts'

export type ClusterMetadata = Pick<
  ExportMetadataResponse,
  'clusterId' | 'brokerIds' | 'standbyBrokerIds' | 'topics' | 'records'
>
export type TopicInfo = ClusterMetadata['topics'][number]

/** A partition and its leader. Requests for it fail once the leader epoch has changed. */
export type SourcePartition = PartitionLeader<TopicInfo>

/** The partition's end offset in the stored cut of a standby, or −1 if no cut limits it. */
export function cutOffsetOf({ topic, index }: SourcePartition): number {
  return topic.partitions[index]?.cutOffset ?? -1
}

/** Each leader of a standby applies a new cut at its own time, and a copy of the standby must not mix two cuts. */
export function requireStoredCut(partition: SourcePartition, startOffset: number, endOffset: number): void {
  const cutOffset = cutOffsetOf(partition)
  if (cutOffset >= 0 && endOffset !== Math.max(cutOffset, startOffset))
    throw new RetriableCutError(`${nameOf(partition)} does not end at the standby's stored cut`)
  if (startOffset < (partition.topic.partitions[partition.index]?.requiredStart ?? 0))
    throw new RetriableCutError(`${nameOf(partition)} has not deleted the records before the standby's stored cut yet`)
}

export interface Bounds {
  readonly logStartOffset: number
  /** Covers every record that was acknowledged before the request. */
  readonly highWatermark: number
}

export interface FetchPosition {
  readonly partition: SourcePartition
  readonly offset: number
  /** The leader epoch of the last fetched batch, or −1 if there is none. */
  readonly lastEpoch: number
}

export interface FetchResult extends Bounds {
  /** Null if the fetch position is no longer in the log, after retention or an unclean election. */
  readonly batches: Buffer | null
}

/** Results are in the order of the arguments. Methods reject with RetriableCutError for transient errors. */
export interface BackupSource {
  /** The result includes every metadata change that was committed before the call. */
  metadata(includeRecords: boolean): Promise<ClusterMetadata>
  /**
   * Makes the broker delay new transaction commits. Resolves with its loaded coordinators once the markers of earlier
   * commits are written.
   */
  hold(brokerId: number): Promise<readonly CoordinatorShard[]>
  /** Lets the broker commit transactions again. Rejects if the delay that `hold` started has already timed out. */
  release(brokerId: number): Promise<void>
  bounds(leaderId: number, partitions: readonly SourcePartition[]): Promise<readonly Bounds[]>
  fetch(leaderId: number, positions: readonly FetchPosition[]): Promise<readonly FetchResult[]>
}
