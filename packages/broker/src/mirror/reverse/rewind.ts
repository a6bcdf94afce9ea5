// Plans the rewind of a topic. Each replica applies it in replica/mirrored/rewinds.ts.
import type { MetadataRecord, TopicImage } from '../../metadata/records.ts'

/**
 * The records that start a new leader epoch in every partition, in which its log ends at most at `endOffsets`. A
 * partition without an end offset becomes empty. Neither compaction nor tiering may have passed these offsets.
 */
export function rewindRecords(topic: TopicImage, endOffsets: readonly number[]): MetadataRecord[] {
  const { id: topicId, partitions, rewinds = [] } = topic
  const rewind = partitions.map(each => ({ leaderEpoch: each.leaderEpoch + 1, offset: endOffsets[each.index] ?? 0 }))
  // Earlier rewinds stay, because a replica may have been offline since before them.
  return [{ type: 'topic-rewinds', topicId, rewinds: [...rewinds, rewind] }, ...newEpochRecords(topic)]
}

/** The records that start a new leader epoch in every partition, with the same leader. */
export function newEpochRecords({
  id: topicId,
  partitions
}: TopicImage): Extract<MetadataRecord, { type: 'partition' }>[] {
  return partitions.map(partition => {
    const { logStart } = partition
    const epochs = { leaderEpoch: partition.leaderEpoch + 1, partitionEpoch: partition.partitionEpoch + 1 }
    // A `logStart` names the leader epoch in which it applies. The leader may not have applied it yet, so it is carried
    // over to the new epoch.
    const isPending = logStart?.leaderEpoch === partition.leaderEpoch
    const pending = isPending && { logStart: { offset: logStart.offset, leaderEpoch: epochs.leaderEpoch } }
    return { type: 'partition', topicId, ...partition, ...epochs, ...pending }
  })
}
