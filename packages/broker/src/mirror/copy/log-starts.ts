// Deletes the records of mirrored partitions that their source has deleted.
import { DiskError, type DiskWork } from '@streambus/base'
import { runInLockstep } from '@streambus/base/scheduling'
import { hasDeletionProtection } from '@streambus/protocol'
import { changeRemoteLogs, type RemoteChange } from '../../controller/remote-commands.ts'
import type { MetadataImage } from '../../metadata/image.ts'
import { needsTrim } from '../../replica/across-tiers.ts'
import type { Leadership } from '../../replica/leadership.ts'
import { partitionCut } from '../../replica/partition-cut.ts'
import type { Replica } from '../../replica/replica.ts'
import type { MirrorContext } from '../context.ts'

/** The offset up to which a partition follows its source's log start, or null if the operator has stopped deletions. */
export function deletionLimit(image: MetadataImage, { topicId, index, settings }: Replica): number | null {
  const topic = image.topicById(topicId)
  if (hasDeletionProtection(topic?.configs) || settings.isCleanupPaused) return null
  return partitionCut(topic ?? {}, index)?.startOffset ?? Number.POSITIVE_INFINITY
}

/**
 * The offset below which a standby must delete its records, even without contact to the source: the copy has skipped
 * later offsets, which may have had their tombstones or commit markers.
 */
export function requiredLogStart(image: MetadataImage, replica: Replica): number {
  const { topicId, index, highWatermark } = replica
  const topic = image.topicById(topicId)
  const limit = deletionLimit(image, replica)
  if (limit === null || partitionCut(topic ?? {}, index) === null) return 0
  const skippedOffset = image.mirrors.sourceLogs.get(topicId)?.get(index)?.missed?.untilOffset ?? 0
  // A checked promotion keeps the records beyond the stored cut.
  return Math.min(skippedOffset, highWatermark, topic?.mirror?.promotion?.isForced === false ? Infinity : limit)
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
    const followedOffset = Math.min(sourceStartOffset, replica.highWatermark, deletionLimit(image, replica) ?? 0)
    const offset = Math.max(isActive ? followedOffset : 0, requiredLogStart(image, replica))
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
