// Checks the leader epochs of batches before they are uploaded, because no CRC covers that field.
import { readBaseOffset, readLeaderEpoch, stampOffsetAndEpoch, walkBatches } from '@streambus/protocol/records'
import { LogCorrupt } from '@streambus/storage-log'
import type { Replica } from './replica.ts'

/**
 * Compares each batch with the log's leader epoch cache, whose file has a checksum. A sole replica cannot be repaired,
 * so it corrects the epoch in `batches`. Any other replica starts its repair and throws LogCorrupt.
 */
export function reconcileEpochs(replica: Replica, batches: Buffer, leaderEpoch: number): void {
  const { log } = replica
  walkBatches(batches, at => {
    const baseOffset = readBaseOffset(batches, at)
    // Crash recovery copies a corrupt epoch into the cache.
    const expected = Math.min(leaderEpoch, log.epochOf(Math.max(baseOffset, log.logStartOffset)))
    const found = readLeaderEpoch(batches, at)
    if (expected < 0 || found === expected) return
    if (!replica.isSoleReplica) {
      const reason = `the batch at offset ${baseOffset} has leader epoch ${found} instead of ${expected}`
      const error = new LogCorrupt({ path: log.directory, position: 0, reason, quarantined: null })
      replica.markCorrupt(error, log.logEndOffset)
      throw error
    }
    // The caller rejects a base offset that is out of range.
    if (baseOffset >= 0 && baseOffset < log.logEndOffset) stampOffsetAndEpoch(batches, at, baseOffset, expected)
  })
}
