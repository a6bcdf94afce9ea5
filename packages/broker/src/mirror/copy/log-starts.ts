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

/** Takes one step towards the source's log starts. The caller repeats it, so errors are ignored. */
export async function followLogStarts(
  { image, controller, clock }: MirrorContext,
  copies: readonly { readonly leader: Leadership; readonly sourceStartOffset: number }[]
): Promise<void> {
  const trims: RemoteChange[] = []
  const deletions: DiskWork[] = []
  for (const { leader, sourceStartOffset } of copies) {
    const { replica, epoch: leaderEpoch } = leader
    const { topicId, index } = replica
    const offset = Math.min(sourceStartOffset, replica.highWatermark, deletionLimit(image, replica) ?? 0)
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
