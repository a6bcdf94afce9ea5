// Applies a topic's rewinds to one replica: saves the records that they have made void, and truncates the log.
import { type Disk, DiskError, mark } from '@streambus/base'
import { isUnreadable } from '@streambus/storage-log'
import type { TopicImage } from '../../metadata/image.ts'
import type { Rewind } from '../../rpc/mirror/rewind-shapes.ts'
import { DiscardedRecords } from '../discarded-records.ts'
import type { Replica } from '../replica.ts'

type PartitionRewind = Rewind[number]

export interface RewindHost {
  readonly nodeId: number
  readonly disk: Disk
  /** Called when a replica has saved its void records, from `fromOffset` on, in `directory`. */
  readonly onRewound?: (replica: Replica, fromOffset: number, directory: string) => void
}

export interface RewindableReplica {
  readonly replica: Replica
  /** The leader epoch of the last metadata that was applied to the replica. Undefined while it is being opened. */
  appliedEpoch?: number
}

/** The rewind with the lowest offset among those that began a leader epoch after `epoch`. */
function rewindAfter({ rewinds = [] }: TopicImage, index: number, epoch: number): PartitionRewind | undefined {
  return rewinds
    .flatMap(rewind => rewind[index] ?? [])
    .filter(({ leaderEpoch }) => leaderEpoch > epoch)
    .sort((a, b) => a.offset - b.offset)[0]
}

/** The rewind that the replica must apply before it leads, follows or reports its log for an election. */
export function pendingRewind(hosted: RewindableReplica, topic: TopicImage, nodeId: number): PartitionRewind | null {
  if (topic.rewinds === undefined) return null
  const { log, index } = hosted.replica
  const isEmpty = log.logStartOffset === log.logEndOffset
  const lastEpoch = isEmpty ? log.latestEpoch : log.epochOf(log.logEndOffset - 1)
  const rewind = rewindAfter(topic, index, Math.max(lastEpoch, hosted.appliedEpoch ?? -1))
  if (rewind === undefined || log.logEndOffset <= rewind.offset) return null
  if (!isEmpty || hosted.appliedEpoch !== undefined) return rewind
  // An empty log on disk does not show when it was written. If retention has emptied it after the rewind, lowering its
  // end would reuse offsets once it is elected.
  const { isr = [], eligible = [] } = topic.partitions[index] ?? {}
  return [...isr, ...eligible].includes(nodeId) ? null : rewind
}

/** Rewinds a replica that has no role. Yields between the steps of the copy. Throws DiskError or LogCorrupt. */
export function* rewindSteps(replica: Replica, rewind: PartitionRewind, host: RewindHost): Generator<void, void> {
  mark('a replica applies a rewind')
  const fromOffset = Math.max(rewind.offset, replica.log.logStartOffset)
  if (fromOffset < replica.log.logEndOffset) {
    const copy = new DiscardedRecords(host.disk, replica, fromOffset, rewind.leaderEpoch)
    try {
      while (!copy.step()) {
        yield
        if (replica.isClosed) return
      }
    } catch (error) {
      // A corrupt log is saved only up to the corruption, because no retry would get further.
      if (error instanceof DiskError || !isUnreadable(error)) throw error
    }
    host.onRewound?.(replica, fromOffset, copy.path)
  }
  // Deleted records may still be in the first segment, and a truncation would make them readable again.
  if (rewind.offset < replica.log.logStartOffset) replica.truncateFullyAndStartAt(rewind.offset)
  else replica.truncateTo(rewind.offset)
  replica.recordReplicatedOffset(Math.min(replica.replicatedOffset, rewind.offset))
}
