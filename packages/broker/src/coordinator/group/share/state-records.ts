// Builds the records that store the state of a share partition.
import type { GroupRecord, SharePageRecord, ShareProgressRecord } from '@streambus/protocol/group-records'
import type { TopicImage } from '../../../metadata/image.ts'
import type { SharePage, SharePartitionId } from '../../../rpc/share-state.ts'
import { Tombstones } from '../offsets/tombstones.ts'
import type { ShareGroup } from './share-group.ts'
import type { SharePartitionState, ShareStateStore } from './state-store.ts'

export function progressRecord(state: SharePartitionState): ShareProgressRecord {
  const { groupId, topicId, partition, ownerId, sequence, progress } = state
  const { startOffset, nextOffset, unfinishedCount, leaderEpoch } = progress
  const value = { ownerId, sequence, startOffset, nextOffset, unfinishedCount, leaderEpoch }
  return { kind: 'share-progress', groupId, topicId, partition, value }
}

/** Initializes or resets a share partition: it has no owner and no in-flight records. */
export function startRecord(id: SharePartitionId, offset: number): ShareProgressRecord {
  const progress = { startOffset: offset, nextOffset: offset, unfinishedCount: 0, leaderEpoch: -1 }
  return progressRecord({ ...id, progress, ownerId: null, sequence: 0 })
}

export function progressTombstone({ groupId, topicId, partition }: SharePartitionId): ShareProgressRecord {
  return { kind: 'share-progress', groupId, topicId, partition, value: null }
}

export function pageRecord(id: SharePartitionId, { slot, bytes }: SharePage): SharePageRecord {
  const { groupId, topicId, partition } = id
  const value = bytes && { bytes: Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength) }
  return { kind: 'share-page', groupId, topicId, partition, slot, value }
}

/** The first tombstones that fit in one batch. */
export function firstBatch(all: Iterable<ShareProgressRecord | SharePageRecord>): {
  readonly records: readonly GroupRecord[]
  readonly isCut: boolean
} {
  const tombstones = new Tombstones()
  const { records } = tombstones
  for (const record of all) if (!tombstones.addRecord(record, record.topicId)) return { records, isCut: true }
  return { records, isCut: false }
}

/**
 * Initializes the partitions of `topic` for which the group has no state. Those created while the group subscribed to
 * the topic start at 0, or their first records would be skipped (KAFKA-20742).
 */
export function missingStarts(store: ShareStateStore, group: ShareGroup, topic: TopicImage): ShareProgressRecord[] {
  const { groupId } = group
  const known = store.topicsOf(groupId).get(topic.id)
  const missing = [...topic.partitions.keys()].filter(partition => known?.has(partition) !== true)
  if (missing.length === 0) return []
  const offset = known !== undefined || group.isSubscribedTo(topic.name) ? 0 : -1
  return missing.map(partition => startRecord({ groupId, topicId: topic.id, partition }, offset))
}
