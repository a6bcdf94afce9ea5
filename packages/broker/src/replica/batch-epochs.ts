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
  walkBatches(batches, position => {
    const baseOffset = readBaseOffset(batches, position)
    // Cap the cached epoch, because crash recovery may have copied a corrupt batch's epoch into the cache.
    const expectedEpoch = Math.min(leaderEpoch, log.epochOf(Math.max(baseOffset, log.logStartOffset)))
    const batchEpoch = readLeaderEpoch(batches, position)
    if (expectedEpoch < 0 || batchEpoch === expectedEpoch) return
    if (!replica.isSoleReplica) {
      const reason = `the batch at offset ${baseOffset} has leader epoch ${batchEpoch} instead of ${expectedEpoch}`
      const error = new LogCorrupt({ path: log.directory, position: 0, reason, quarantined: null })
      replica.markCorrupt(error, log.logEndOffset)
      throw error
    }
    // The caller rejects a base offset that is out of range.
    if (baseOffset >= 0 && baseOffset < log.logEndOffset)
      stampOffsetAndEpoch(batches, position, baseOffset, expectedEpoch)
  })
}
