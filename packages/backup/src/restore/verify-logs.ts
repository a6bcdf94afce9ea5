// Reads all logs of a cluster backup or restore point and checks them as a restore would, but writes nothing.
import {
  computeCrc,
  readBaseOffset,
  readCrc,
  readLastOffset,
  readLeaderEpoch,
  walkBatches
} from '@streambus/protocol/records'
import type { OnBytes } from '../host.ts'
import { nameOfLog, type SavedCluster, type SavedLog } from './saved-cluster.ts'

/** Resolves with a message for each missing or corrupt offset range. */
export async function verifyLogs(backup: SavedCluster, onBytes: OnBytes): Promise<string[]> {
  const problems: string[] = []
  const read = backup.open(backup.logs)
  for (const log of backup.logs) {
    const position = { nextOffset: 0, epoch: -1 }
    const countBefore = problems.length
    await read(log, {
      onBatches(batches) {
        walkBatches(batches, (batchStart, sizeBytes) => {
          const problem = checkBatch(batches.subarray(batchStart, batchStart + sizeBytes), position, log)
          if (problem !== null)
            problems.push(`${nameOfLog(log)}: the batch at offset ${readBaseOffset(batches, batchStart)} ${problem}`)
          return problem === null
        })
        onBytes(batches.length)
      },
      onCorruption: ({ message }) => void problems.push(message)
    })
    if (problems.length === countBefore && Math.max(position.nextOffset, log.startOffset) !== log.endOffset)
      problems.push(`${nameOfLog(log)} does not end at offset ${log.endOffset}`)
    onBytes(0)
  }
  return problems
}

/** Checks that a batch is valid and follows `position`, which it then advances. Returns the problem, or null. */
function checkBatch(batch: Buffer, position: { nextOffset: number; epoch: number }, log: SavedLog): string | null {
  const baseOffset = readBaseOffset(batch, 0)
  const epoch = readLeaderEpoch(batch, 0)
  if (computeCrc(batch, 0, batch.length) !== readCrc(batch, 0)) return 'has a CRC mismatch'
  if (baseOffset < position.nextOffset) return `follows offset ${position.nextOffset - 1}`
  if (epoch < position.epoch || epoch > log.leaderEpoch) return `has leader epoch ${epoch}, which is out of order`
  position.nextOffset = readLastOffset(batch, 0) + 1
  position.epoch = epoch
  return null
}
