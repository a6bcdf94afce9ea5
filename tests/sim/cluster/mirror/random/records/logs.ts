// Reads a leader's log without a request, so that a check sees one moment and costs no simulated events.
import { isUnreadable } from '@streambus/storage-log'
import type { PartitionRef } from '../../../../../faults/safety/session.ts'
import type { Replica } from '../../../parts.ts'
import { batchesIn } from '../../../remote/stored-cuts.ts'
import type { SimCluster } from '../../../sim-cluster.ts'

/** The running leader of the partition with this topic name and index. */
export function leaderOf(cluster: SimCluster, { topic: { name }, index }: PartitionRef): Replica | undefined {
  const topic = cluster.image.topicByName(name)
  const { leader = -1, leaderEpoch } = topic?.partitions[index] ?? {}
  const leadership = cluster.machines.get(leader)?.running?.partitions.leaderById(topic?.id ?? '', index, leaderEpoch)
  return typeof leadership === 'object' ? leadership.replica : undefined
}

/** The batches of the local log, or null if it is corrupt. */
export function batchesOf({ log }: Replica): Buffer[] | null {
  const batches: Buffer[] = []
  try {
    for (let fromOffset = log.logStartOffset; fromOffset < log.logEndOffset;) {
      const read = log.read({ fromOffset, untilOffset: log.logEndOffset, bytesMax: 1 << 16, minOneBatch: true })
      if (read.buffer === null) break
      batches.push(...batchesIn(Buffer.from(read.buffer)))
      fromOffset = read.nextOffset
      read.release()
    }
  } catch (error) {
    if (isUnreadable(error)) return null
    throw error
  }
  return batches
}
