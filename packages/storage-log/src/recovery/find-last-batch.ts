// Finds how far a log reached that cannot be opened, so that an election can compare it with other replicas.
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
 * The highest batch with a valid CRC in the segments and quarantined segments of `directory`; corrupt bytes are
 * skipped. Null: there is none. Changes nothing, and reads the last segment in full. Throws DiskError.
 */
export function findLastBatch(disk: Disk, directory: string): LastBatch | null {
  if (!disk.exists(directory)) return null
  const files = disk.list(directory).flatMap(({ name }) => {
    const parsed = parseLogFileName(name.endsWith(CORRUPT_SUFFIX) ? name.slice(0, -CORRUPT_SUFFIX.length) : name)
    return parsed?.kind === 'log' ? [{ name, baseOffset: parsed.baseOffset }] : []
  })
  let last: LastBatch | null = null
  let lastBaseOffset = -1
  for (const { name, baseOffset } of files.sort((a, b) => b.baseOffset - a.baseOffset)) {
    if (baseOffset < lastBaseOffset) break
    const found = withFile(disk, `${directory}/${name}`, { readOnly: true }, file => lastBatchIn(file, baseOffset))
    if (found === null || found.endOffset <= (last?.endOffset ?? -1)) continue
    last = found
    lastBaseOffset = baseOffset
  }
  return last
}

/**
 * The CRC covers neither base offset nor leader epoch. So a batch directly after a valid one is counted from that one's
 * end, unless the file has shown a gap before, as only compacted segments do; and the epoch is at least the one that
 * the two batches before agree on.
 */
function lastBatchIn(file: DiskFile, baseOffset: number): LastBatch | null {
  const until = file.sizeBytes()
  let last: LastBatch | null = null
  let endOffset = baseOffset
  /** Where the previous batch ends according to its own header. */
  let claimedEnd = baseOffset
  let isCompacted = false
  let previousEpoch = -1
  let confirmedEpoch = -1
  for (let from = 0; from >= 0; ) {
    const scanner = new BatchScanner(file, { from, until, chunkBytes: SCAN_CHUNK_BYTES })
    const { batch } = scanner
    let isAdjacent = from === 0
    while (scanner.next() === 'batch' && scanner.hasValidCrc()) {
      const isPossible = batch.baseOffset >= endOffset && batch.lastOffset - baseOffset <= MAX_RELATIVE_OFFSET
      // A jump is real if the next batch continues above it.
      if (claimedEnd > endOffset && batch.baseOffset >= claimedEnd) isCompacted = true
      const isTrusted = isPossible && (isCompacted || !isAdjacent)
      endOffset = (isTrusted ? batch.baseOffset : endOffset) + batch.lastOffsetDelta + 1
      claimedEnd = batch.lastOffset + 1
      last = { leaderEpoch: Math.max(batch.leaderEpoch, confirmedEpoch), endOffset }
      confirmedEpoch = Math.min(batch.leaderEpoch, previousEpoch)
      previousEpoch = batch.leaderEpoch
      isAdjacent = true
    }
    from = findValidBatch(file, { from: scanner.position + 1, until }, endOffset)
  }
  return last
}
