// Deletes the records of mirrored partitions that their source has deleted.
import { DiskError, type DiskWork } from '@streambus/base'
import { runInLockstep } from '@streambus/base/scheduling'
import { changeRemoteLogs, type RemoteChange, remoteLogRecord } from '../../controller/remote-commands.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import type { MetadataRecord, TopicImage } from '../../metadata/records.ts'
import { needsTrim } from '../../replica/across-tiers.ts'
import { isTiered } from '../../replica/bounds/bounds.ts'
import { mirroredLogStart } from '../../replica/bounds/enforce.ts'
import { requiredLogStart } from '../../replica/bounds/limits.ts'
import type { Leadership } from '../../replica/leadership.ts'
import type { MirrorContext } from '../context.ts'
import { newEpochRecords } from '../reverse/rewind.ts'

/** The lowest log start among the replicas that can be elected. */
export function replicatedLogStart({ replica, followerLogStart }: Leadership): number {
  // The start of a remote log is in the metadata, so it applies to every replica.
  return Math.min(replica.clientLogStart, Math.max(followerLogStart, replica.remote?.startOffset ?? 0))
}

export function isDeletionPending(image: MetadataImage, leader: Leadership): boolean {
  return replicatedLogStart(leader) < mirroredLogStart(image, leader.replica, 0)
}

/**
 * The metadata records that make each leader delete up to its `requiredLogStart`. They accompany the deletion of the
 * mirror, after which `followLogStarts` no longer runs.
 */
export function logStartRecords(context: MirrorContext, topic: TopicImage): MetadataRecord[] {
  const { image } = context
  if (hasTieredPartition(context, topic)) return trimRecords(image, topic)
  return newEpochRecords(topic).flatMap(record => {
    const { index, leaderEpoch, logStart } = record
    const offset = requiredLogStart(image, topic, index)
    return offset > (logStart?.offset ?? 0) ? [{ ...record, logStart: { leaderEpoch, offset } }] : []
  })
}

/**
 * A new cut can require a trim, which raises the log start of a tiered partition. Adds those trims to the same metadata
 * batch as the cut, so that no backup has the cut without them.
 */
export function withTrims(context: MirrorContext, records: readonly MetadataRecord[]): MetadataRecord[] {
  const trims = records.flatMap(record => {
    if (record.type !== 'mirror-cut' || record.cut === null) return []
    const topic = context.image.topicById(record.topicId)
    return topic && hasTieredPartition(context, topic) ? trimRecords(context.image, { ...topic, cut: record.cut }) : []
  })
  return [...records, ...trims]
}

/** The records that apply `requiredLogStart` to a tiered topic, whose log starts are in the metadata. */
function trimRecords(image: MetadataImage, topic: TopicImage): MetadataRecord[] {
  const topicId = topic.id
  return topic.partitions.flatMap(({ index, leaderEpoch }) => {
    const offset = requiredLogStart(image, topic, index)
    if (offset <= (image.remote.logOf(topicId, index)?.startOffset ?? 0)) return []
    const record = remoteLogRecord(image, { kind: 'trim', topicId, index, leaderEpoch, offset })
    return typeof record === 'string' ? [] : [record]
  })
}

function hasTieredPartition({ image, settingsOf }: MirrorContext, topic: TopicImage): boolean {
  const settings = settingsOf(topic)
  return topic.partitions.some(({ index }) => isTiered(settings, image.remote.logOf(topic.id, index)))
}

/** Takes one step towards the source's log starts. The caller repeats it, so errors are ignored. */
export async function followLogStarts(
  { image, controller, clock }: MirrorContext,
  copies: Iterable<{ readonly leader: Leadership; readonly sourceStartOffset: number; readonly isActive: boolean }>
): Promise<void> {
  const trims: RemoteChange[] = []
  const deletions: DiskWork[] = []
  for (const { leader, sourceStartOffset, isActive } of copies) {
    const { replica, epoch: leaderEpoch } = leader
    const { topicId, index } = replica
    if (isActive) replica.recordSourceLogStart(sourceStartOffset)
    const offset = mirroredLogStart(image, replica, isActive ? sourceStartOffset : 0)
    if (offset <= replica.clientLogStart) continue
    // Each replica of a tiered partition follows the start of the remote log by itself.
    if (needsTrim(replica, offset)) trims.push({ kind: 'trim', topicId, index, leaderEpoch, offset })
    else deletions.push(deleteRecords(leader, offset))
  }
  if (deletions.length > 0) await runInLockstep(clock, deletions)
  if (trims.length > 0) await changeRemoteLogs(controller, trims)
}

function* deleteRecords(leader: Leadership, offset: number): DiskWork {
  try {
    if (leader.endedBy === null) yield* leader.replica.prepareLogStart(offset)
    if (leader.endedBy === null) leader.deleteRecordsBefore(offset)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
  }
}
