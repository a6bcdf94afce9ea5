// A second copy of the leader epochs of a compacted log, whose batches no longer show where each epoch began.
import type { Disk } from '@streambus/base'
import { readCheckpoint, writeCheckpoint } from './directory/checkpoints.ts'
import { COMPACTED_EPOCHS_FILE } from './file-names.ts'

export interface EpochStart {
  readonly leaderEpoch: number
  readonly baseOffset: number
}

/** Returns no epochs if the file is missing or corrupt. Same format as `leader-epoch-checkpoint`. Throws DiskError. */
export function readCompactedEpochs(disk: Disk, directory: string): EpochStart[] {
  const { rows } = readCheckpoint(disk, `${directory}/${COMPACTED_EPOCHS_FILE}`, 2)
  return rows.map(([epoch, offset]) => ({ leaderEpoch: Number(epoch), baseOffset: Number(offset) }))
}

/**
 * Call before compaction removes batches. Writes only after a leader change. Durable when it returns. Throws DiskError.
 */
export function saveCompactedEpochs(disk: Disk, directory: string, epochs: readonly EpochStart[]): void {
  const rows = epochs.map(rowOf)
  if (readCompactedEpochs(disk, directory).map(rowOf).join() === rows.join()) return
  writeCheckpoint(disk, `${directory}/${COMPACTED_EPOCHS_FILE}`, rows)
}

/** Call before the log is truncated to `endOffset`. Durable when it returns. Throws DiskError. */
export function truncateCompactedEpochs(disk: Disk, directory: string, endOffset: number): void {
  const saved = readCompactedEpochs(disk, directory)
  const kept = saved.filter(({ baseOffset }) => baseOffset < endOffset)
  if (kept.length < saved.length) saveCompactedEpochs(disk, directory, kept)
}

function rowOf({ leaderEpoch, baseOffset }: EpochStart): string {
  return `${leaderEpoch} ${baseOffset}`
}
