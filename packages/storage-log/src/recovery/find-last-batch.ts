// Finds the last valid batch of a log that cannot be opened, so that a leader election can compare replicas.
import { type Disk, type DiskFile, withFile } from '@streambus/base'
import { CORRUPT_SUFFIX, parseLogFileName } from '../file-names.ts'
import { MAX_RELATIVE_OFFSET } from '../roll-policy.ts'
import { BatchScanner, SCAN_CHUNK_BYTES } from '../segment/batch-scanner.ts'
import { findValidBatch } from './bad-tail.ts'

export interface LastBatch {
  readonly leaderEpoch: number
  /** One past the batch's last offset. */
  readonly endOffset: number
}

/**
 * Returns the last batch with a valid CRC in `directory`, including quarantined segments, or null if there is none.
 * Skips corrupt bytes, changes nothing, and reads the last segment in full. Throws DiskError.
 */
export function findLastBatch(disk: Disk, directory: string): LastBatch | null {
  if (!disk.exists(directory)) return null
  const files = disk.list(directory).flatMap(({ name }) => {
    const parsedName = parseLogFileName(name.endsWith(CORRUPT_SUFFIX) ? name.slice(0, -CORRUPT_SUFFIX.length) : name)
    return parsedName?.kind === 'log' ? [{ name, baseOffset: parsedName.baseOffset }] : []
  })
  let lastBatch: LastBatch | null = null
  let lastBaseOffset = -1
  for (const { name, baseOffset } of files.sort((a, b) => b.baseOffset - a.baseOffset)) {
    if (baseOffset < lastBaseOffset) break
    const candidate = withFile(disk, `${directory}/${name}`, { readOnly: true }, file => lastBatchIn(file, baseOffset))
    if (candidate === null || candidate.endOffset <= (lastBatch?.endOffset ?? -1)) continue
    lastBatch = candidate
    lastBaseOffset = baseOffset
  }
  return lastBatch
}

/**
 * Finds a file's last valid batch. The CRC covers neither base offset nor leader epoch, so both may be corrupt. The
 * base offset is therefore derived from the preceding batch, if that is valid and no compaction gap has been seen. The
 * epoch is raised to at least the lower epoch of the two preceding batches.
 */
function lastBatchIn(file: DiskFile, baseOffset: number): LastBatch | null {
  const until = file.sizeBytes()
  let lastBatch: LastBatch | null = null
  let endOffset = baseOffset
  /** Where the previous batch ends according to its own header. */
  let claimedEnd = baseOffset
  let isCompacted = false
  let previousEpoch = -1
  let confirmedEpoch = -1
  for (let from = 0; from >= 0;) {
    const scanner = new BatchScanner(file, { from, until, chunkBytes: SCAN_CHUNK_BYTES })
    const { batch } = scanner
    let isAdjacent = from === 0
    while (scanner.next() === 'batch' && scanner.hasValidCrc()) {
      const isOffsetInRange = batch.baseOffset >= endOffset && batch.lastOffset - baseOffset <= MAX_RELATIVE_OFFSET
      // An offset jump is a compaction gap, not corruption, if the next batch continues from the higher offset.
      if (claimedEnd > endOffset && batch.baseOffset >= claimedEnd) isCompacted = true
      const isTrusted = isOffsetInRange && (isCompacted || !isAdjacent)
      endOffset = (isTrusted ? batch.baseOffset : endOffset) + batch.lastOffsetDelta + 1
      claimedEnd = batch.lastOffset + 1
      lastBatch = { leaderEpoch: Math.max(batch.leaderEpoch, confirmedEpoch), endOffset }
      confirmedEpoch = Math.min(batch.leaderEpoch, previousEpoch)
      previousEpoch = batch.leaderEpoch
      isAdjacent = true
    }
    from = findValidBatch(file, { from: scanner.position + 1, until }, endOffset)
  }
  return lastBatch
}
