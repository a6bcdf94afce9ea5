// Merges adjacent segments into one compacted `.cleaned` segment.
import { withFile } from '@streambus/base'
import { LogCorrupt } from '../errors.ts'
import { logFileName } from '../file-names.ts'
import { StoredBatch } from '../segment/stored-batch.ts'
import type { BatchFilter } from './batch-filter.ts'
import type { BatchReader } from './batch-reader.ts'
import { CleanedSegment, type CleanedSegmentOptions } from './cleaned-segment.ts'
import type { SegmentMetadata } from './plan.ts'
import { emptyBatch, rebuildBatch } from './rebuild-batch.ts'
import { dropCleaned, type Replacement, writeManifest } from './swap.ts'

export interface RewriteOptions extends Omit<CleanedSegmentOptions, 'baseOffset'> {
  readonly reader: BatchReader
  readonly filter: BatchFilter
}

/** A cleaned segment that waits for `swapIn`. It is plain data, because it is sent between threads. */
export interface CleanedGroup extends Replacement {
  readonly baseOffset: number
  readonly endOffset: number
  readonly sizeBytes: number
  readonly indexBytes: number
  readonly maxTimestampMs: number
  /** One past the last expired tombstone or marker that the round has removed up to and including this group, or 0. */
  readonly purgedOffset: number
}

/**
 * Compacts adjacent segments into one durable `.cleaned` segment, with its indexes and swap manifest. Returns null if
 * nothing would change, or 'skipped' if the result exceeds `bytesMax`; both cases leave no files behind. Groups must be
 * rewritten in offset order, all with the same filter. Throws LogCorrupt, DiskError, CompactionStopped.
 */
export function rewriteGroup(
  group: readonly SegmentMetadata[],
  options: RewriteOptions
): CleanedGroup | 'skipped' | null {
  const { disk, directory } = options
  const first = group[0] as SegmentMetadata
  const last = group.at(-1) as SegmentMetadata
  let isWritten = false
  try {
    const output = new CleanedSegment({ ...options, baseOffset: first.baseOffset })
    const isChanged = copySegments(group, output, options)
    const isUnchanged = !isChanged && group.length === 1
    if (isUnchanged || output.isTooLarge) {
      output.abandon()
      return isUnchanged ? null : 'skipped'
    }
    output.finish(last.endOffset)
    const replaced = group.map(segment => segment.baseOffset)
    writeManifest(disk, directory, replaced)
    isWritten = true
    const { sizeBytes, indexBytes, maxTimestampMs } = output
    const { baseOffset } = first
    const replacedBytes = group.map(segment => segment.sizeBytes)
    const metadata = { baseOffset, endOffset: last.endOffset, sizeBytes, indexBytes, maxTimestampMs }
    return { replaced, replacedBytes, ...metadata, purgedOffset: options.filter.purgedOffset }
  } finally {
    if (!isWritten) dropCleaned(disk, directory, first.baseOffset)
  }
}

/** Copies the kept records into `output`. Returns true if any batch was dropped or changed. */
function copySegments(group: readonly SegmentMetadata[], output: CleanedSegment, options: RewriteOptions): boolean {
  let isChanged = false
  try {
    for (const segment of group) {
      if (segment.sizeBytes === 0) continue
      const path = `${options.directory}/${logFileName(segment.baseOffset, 'log')}`
      withFile(options.disk, path, { readOnly: true }, file => {
        options.reader.begin(file, segment.sizeBytes)
        const { batch } = options.reader
        for (let position = 0, nextOffset = segment.baseOffset; options.reader.next(); position += batch.sizeBytes) {
          // Validate the offsets here: the CRC does not cover the base offset, and reads do not recheck the new
          // segment.
          if (batch.baseOffset < nextOffset || batch.lastOffset >= segment.endOffset) {
            const reason = `a batch cannot have offset ${batch.baseOffset} here`
            throw new LogCorrupt({ path, position, reason, quarantined: null })
          }
          nextOffset = batch.lastOffset + 1
          if (!copyBatch(output, options)) isChanged = true
        }
      })
    }
    return isChanged
  } catch (error) {
    output.abandon()
    throw error
  }
}

/** Returns true if the batch was copied unchanged. */
function copyBatch(output: CleanedSegment, { reader, filter }: RewriteOptions): boolean {
  const { bytes, at, batch } = reader
  const action = filter.chooseAction(reader)
  if (action === 'drop') return false
  if (action === 'copy') {
    output.append(bytes, at, at + batch.sizeBytes, batch)
    return true
  }
  const rebuiltBatch = action === 'empty' ? emptyBatch(reader) : rebuildBatch(reader, filter)
  const batchHeader = new StoredBatch()
  batchHeader.read(rebuiltBatch, 0)
  output.append(rebuiltBatch, 0, rebuiltBatch.length, batchHeader)
  return false
}
