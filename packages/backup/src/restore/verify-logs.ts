// Reads all logs of a saved cluster, and checks them as a restore would, without writing anything.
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
export async function verifyLogs(saved: SavedCluster, onBytes: OnBytes): Promise<string[]> {
  const damage: string[] = []
  const read = saved.open(saved.logs)
  for (const log of saved.logs) {
    const order = new BatchOrder(log)
    const countBefore = damage.length
    await read(log, {
      onBatches(batches) {
        const problem = order.problemIn(batches)
        if (problem !== null) damage.push(`${nameOfLog(log)}: ${problem}`)
        onBytes(batches.length)
      },
      onCorruption: ({ message }) => void damage.push(message)
    })
    if (damage.length === countBefore && Math.max(order.nextOffset, log.startOffset) !== log.endOffset)
      damage.push(`${nameOfLog(log)} does not end at offset ${log.endOffset}`)
    onBytes(0)
  }
  return damage
}

class BatchOrder {
  nextOffset = 0
  #epoch = -1
  readonly #epochMax: number

  constructor({ leaderEpoch }: SavedLog) {
    this.#epochMax = leaderEpoch
  }

  /** The first problem of these batches; null: they are valid and follow the earlier ones. */
  problemIn(batches: Buffer): string | null {
    let problem: string | null = null
    walkBatches(batches, (at, sizeBytes) => {
      problem = this.#follow(batches.subarray(at, at + sizeBytes))
      return problem === null
    })
    return problem
  }

  #follow(batch: Buffer): string | null {
    const [baseOffset, epoch] = [readBaseOffset(batch, 0), readLeaderEpoch(batch, 0)]
    if (computeCrc(batch, 0, batch.length) !== readCrc(batch, 0))
      return `the batch at offset ${baseOffset} has a CRC mismatch`
    if (baseOffset < this.nextOffset) return `the batch at offset ${baseOffset} follows offset ${this.nextOffset - 1}`
    if (epoch < this.#epoch || epoch > this.#epochMax)
      return `the batch at offset ${baseOffset} has leader epoch ${epoch}, which is out of order`
    this.nextOffset = readLastOffset(batch, 0) + 1
    this.#epoch = epoch
    return null
  }
}
