// Splits a saved log into the payloads of AppendBatches requests, without copying.
import { readBaseOffset, readLastOffset, walkBatches } from '@streambus/protocol/records'
import { fillerFor } from '@streambus/storage-log'
import { CorruptBackupError } from '../errors.ts'
import { bytesBelow, type SourceLog } from './source.ts'

/** A request fits in one of the broker's pooled buffers, and takes its event loop a few milliseconds. */
const SLICE_BYTES = 4_000_000
/** The leader limits the offsets that one request may span. */
const SLICE_OFFSETS = 2 ** 31

export interface Slice {
  /** The end offset of the previous slice. */
  readonly expectedOffset: number
  readonly batches: Buffer
}

/** Yields what a log that ends at `fromOffset` lacks. Throws CorruptBackupError. */
export async function* slicesOf(log: SourceLog, fromOffset: number): AsyncGenerator<Slice, void> {
  let offset = fromOffset
  function* fillUntil(endOffset: number): Generator<Slice, void> {
    while (offset < endOffset) {
      const batches = fillerFor(offset, endOffset, 0)
      yield { expectedOffset: offset, batches }
      offset = readLastOffset(batches, 0) + 1
    }
  }
  if (log.startOffset === log.endOffset) yield* fillUntil(log.endOffset)
  if (offset >= log.endOffset) return
  for await (const bytes of log.read(Math.max(offset, log.startOffset))) {
    let rest = bytes.subarray(bytesBelow(bytes, Math.max(offset, log.startOffset)))
    while (rest.length > 0) {
      const { sizeBytes, endOffset } = firstSliceOf(rest)
      if (sizeBytes === 0 || endOffset > log.endOffset)
        throw new CorruptBackupError(`an invalid batch follows offset ${offset}`)
      yield* fillUntil(readBaseOffset(rest, 0))
      yield { expectedOffset: offset, batches: rest.subarray(0, sizeBytes) }
      offset = endOffset
      rest = rest.subarray(sizeBytes)
    }
  }
  if (offset < log.endOffset)
    throw new CorruptBackupError(`the saved log ends at offset ${offset}, not ${log.endOffset}`)
}

function firstSliceOf(batches: Buffer): { readonly sizeBytes: number; readonly endOffset: number } {
  const slice = { sizeBytes: 0, endOffset: -1 }
  walkBatches(batches, (position, sizeBytes) => {
    const endOffset = readLastOffset(batches, position) + 1
    const isTooLarge = position + sizeBytes > SLICE_BYTES || endOffset - readBaseOffset(batches, 0) > SLICE_OFFSETS
    if (position > 0 && isTooLarge) return false
    slice.sizeBytes += sizeBytes
    slice.endOffset = endOffset
    return true
  })
  return slice
}
