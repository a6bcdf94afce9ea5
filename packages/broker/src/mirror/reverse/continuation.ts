// Decides how each topic of the old primary continues as a copy, and builds the records for that.
import { mark } from '@streambus/base'
import type { ReverseMirrorResponse } from '@streambus/protocol'
import { isControl, walkBatches } from '@streambus/protocol/records'
import type { ApiError } from '../../controller/command-queue.ts'
import type { MetadataRecord, TopicImage } from '../../metadata/records.ts'
import { TRANSACTIONS_TOPIC } from '../../metadata/topic-names.ts'
import { unwrap } from '../../partition-access/partition-access.ts'
import { discardedPath } from '../../replica/partition-files.ts'
import { initialCut } from '../../rpc/mirror/cut-shapes.ts'
import type { MirrorContext, MirroredTopic } from '../context.ts'
import { savedTopicName, savedTopicRecords } from '../link/saved-topic.ts'
import { newEpochRecords, rewindRecords } from './rewind.ts'
import { epochBefore, type StandbyTopic } from './standby-topics.ts'

/** How many bytes of a partition's extra (uncopied) records are searched for a marker. Beyond that, one is assumed. */
const SEARCHED_BYTES_MAX = 16 * 2 ** 20

export type TopicChange = ReverseMirrorResponse['changes'][number]

export interface Comparison {
  readonly standby: StandbyTopic
  /** The high watermarks of the old primary. */
  readonly endOffsets: readonly number[]
  /** Why no truncation gives the logs that the standby had at its promotion, or null. */
  readonly mismatch: string | null
  /** The partitions of a tiered topic whose extra records may end a transaction, which a truncation would reopen. */
  readonly reopening?: readonly number[]
}

/** Compares a topic with the standby's topic of the same name. Rejects with DataAccessError. */
export async function compare(context: MirrorContext, topic: TopicImage, standby: StandbyTopic): Promise<Comparison> {
  const differs = (mismatch: string): Comparison => ({ standby, endOffsets: [], mismatch })
  if (standby.sourceTopicId !== topic.id) return differs("the new primary's topic is not a copy of it")
  if (standby.partitions.length !== topic.partitions.length) return differs('it has partitions that were not copied')
  const request = { topic: topic.name, partitions: [...topic.partitions.keys()], timestamp: null }
  const offsets = await context.data.reader.offsets(request)
  const mismatches = standby.partitions.map(async ({ endOffset, sourceEpoch, retainedOffset }, index) => {
    const { logStartOffset, highWatermark } = unwrap(offsets[index])
    if (highWatermark < endOffset) return `partition ${index} has lost records that were copied`
    if (logStartOffset > endOffset) return `partition ${index} starts beyond the copied records`
    if (retainedOffset >= 0 && logStartOffset > retainedOffset)
      return `partition ${index} has deleted records that the new primary retains`
    // Compaction may have removed copied records in favor of extra ones, and a truncation would then lose both. Assume
    // that it has, because each replica compacts by itself, and an offline one cannot report how far it got.
    if (highWatermark > endOffset && context.settingsOf(topic).isCompacted)
      return 'compaction may have replaced copied records with later ones'
    if (logStartOffset === endOffset || (sourceEpoch < 0 && !standby.isForced)) return null
    // Logs with the same leader epoch at an offset are equal up to it.
    const isEqual = sourceEpoch >= 0 && sourceEpoch === (await epochBefore(context, topic, index, endOffset))
    return isEqual ? null : `partition ${index} may have diverged from its copy`
  })
  const mismatch = (await Promise.all(mismatches)).find(each => each !== null) ?? null
  const endOffsets = offsets.map(each => unwrap(each).highWatermark)
  const uploads = topic.configs.get('remote.storage.enable') === 'true'
  const hasTransactions = context.image.topicByName(TRANSACTIONS_TOPIC) !== undefined
  const reopening: number[] = []
  for (const [partition, { endOffset }] of mismatch === null ? standby.partitions.entries() : []) {
    const isTiered = uploads || context.image.remote.logOf(topic.id, partition) !== undefined
    const extra = { topic: topic.name, partition, fromOffset: endOffset, untilOffset: endOffsets[partition] ?? 0 }
    if (isTiered && hasTransactions && (await mayHaveMarker(context, extra))) reopening.push(partition)
  }
  return { standby, mismatch, endOffsets, reopening }
}

async function mayHaveMarker(
  { data }: MirrorContext,
  { fromOffset, untilOffset, ...name }: { topic: string; partition: number; fromOffset: number; untilOffset: number }
): Promise<boolean> {
  for (let offset = fromOffset, bytes = 0; offset < untilOffset;) {
    const { batches, nextOffset } = await data.reader.read({ ...name, fromOffset: offset, isReadCommitted: false })
    const buffer = Buffer.from(batches.buffer, batches.byteOffset, batches.length)
    let hasMarker = false
    walkBatches(buffer, start => void (hasMarker ||= isControl(buffer, start)))
    bytes += batches.length
    if (hasMarker || bytes > SEARCHED_BYTES_MAX || nextOffset <= offset) return true
    offset = nextOffset
  }
  return false
}

/** How the topic's extra records are saved. Null if it has none. */
export function changeOf({ image }: MirrorContext, topic: TopicImage, comparison: Comparison): TopicChange | null {
  const { name, id } = topic
  const saved = topic.partitions.flatMap(({ index: partition, leaderEpoch, isr: brokers }) => {
    const fromOffset = comparison.standby.partitions[partition]?.endOffset ?? 0
    const untilOffset = comparison.endOffsets[partition] ?? 0
    const directory = discardedPath(`${name}-${partition}`, id, leaderEpoch + 1, fromOffset)
    return fromOffset < untilOffset ? [{ partition, fromOffset, untilOffset, brokers, directory }] : []
  })
  const remoteEndOf = (partition: number): number => image.remote.logOf(id, partition)?.endOffset ?? 0
  let reason = comparison.mismatch
  if (saved.some(each => remoteEndOf(each.partition) > each.fromOffset))
    reason ??= 'records that were not copied are in tiered storage'
  // A truncation restores the producer state from local files, so it would forget a transaction that is only remote.
  if (comparison.reopening?.some(partition => remoteEndOf(partition) > 0) === true)
    reason ??= 'a transaction that ends after the copied records may be in tiered storage'
  if (reason !== null) return { topic: name, outcome: 'renamed', reason, savedTopic: savedTopicName(topic), saved: [] }
  if (saved.length === 0) return null
  return { topic: name, outcome: 'rewound', reason: 'it has records that were not copied', savedTopic: null, saved }
}

/** The records that make a demoted topic a copy of the new primary's topic, or that free its name for a new copy. */
export function continuationRecords(
  context: MirrorContext,
  topic: MirroredTopic,
  { topicId: sourceTopicId, promotedMs, partitions, groups: standbyGroups }: StandbyTopic,
  change: TopicChange | null
): MetadataRecord[] | ApiError {
  if (change?.savedTopic != null) {
    mark("an old primary's topic is renamed and copied again")
    return savedTopicRecords(context, topic)
  }
  const { id: topicId } = topic
  const endOffsets = partitions.map(({ endOffset }) => endOffset)
  const groups = standbyGroups.map(({ groupId, isShareGroup, offsets }) => {
    return { groupId, isShareGroup, offsets: offsets.map(each => ({ ...each, topicId })) }
  })
  const retentionMs = context.settingsOf(topic).log.deleteRetentionMs
  return [
    ...(change === null ? newEpochRecords(topic) : rewindRecords(topic, endOffsets)),
    { type: 'mirror-topic', topicId, mirror: { ...topic.mirror, sourceTopicId, state: 'mirroring' } },
    { type: 'mirror-cut', topicId, cut: { ...initialCut(endOffsets), groups } },
    ...partitions.map(({ endOffset, leaderEpoch }, index): MetadataRecord => {
      // With this epoch, the first fetch detects if the new primary has lost the end of the common records.
      const epochs = leaderEpoch < 0 ? [] : [{ epoch: leaderEpoch, offset: endOffset - 1, localEpoch: 0 }]
      const source = { epochs, safePoints: [{ offset: endOffset, atMs: promotedMs, retentionMs }] }
      return { type: 'mirror-partition', topicId, index, source }
    })
  ]
}
