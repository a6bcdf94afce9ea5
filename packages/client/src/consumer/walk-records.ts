// Iterates over the records in fetched batches, verifying each batch's CRC.
import {
  CorruptCompressedData,
  computeCrc,
  DecompressedTooLarge,
  forEachRecord,
  isControl,
  MalformedRecords,
  type RecordView,
  readBaseOffset,
  readCrc,
  readLastOffset,
  walkBatches
} from '@streambus/protocol/records'

/** Guards against decompression bombs. */
const DECOMPRESSED_BYTES_MAX = 512 * 1024 * 1024

const DECODE_ERRORS = [MalformedRecords, CorruptCompressedData, DecompressedTooLarge]

/** An unreadable batch. All records before it were visited. */
export class CorruptBatchError extends Error {
  override readonly name = 'CorruptBatchError'
  readonly offset: number
  /** The first offset after the batch. */
  readonly next: number

  constructor(reason: string, { offset, next }: { readonly offset: number; readonly next: number }) {
    super(reason)
    this.offset = offset
    this.next = next
  }
}

/**
 * Calls `visit` for each record until it returns false, skipping control batches. Throws CorruptBatchError on a CRC
 * mismatch, like the Java consumer.
 */
export function walkRecords(batches: Buffer, visit: (record: RecordView) => boolean): void {
  walkBatches(batches, (at, sizeBytes) => {
    const batch = batches.subarray(at, at + sizeBytes)
    if (computeCrc(batch, 0, sizeBytes) !== readCrc(batch, 0)) throw corruptBatchError(batches, at, 'CRC mismatch')
    if (isControl(batches, at)) return true
    let shouldContinue = true
    try {
      forEachRecord(batch, { decompressedBytesMax: DECOMPRESSED_BYTES_MAX }, record => {
        shouldContinue = visit(record)
        return shouldContinue
      })
    } catch (error) {
      const isUnreadable = DECODE_ERRORS.some(kind => error instanceof kind)
      throw isUnreadable ? corruptBatchError(batches, at, (error as Error).message) : error
    }
    return shouldContinue
  })
}

/** Takes the offset to resume at from the next batch, if any, because the corrupt batch's header may be wrong too. */
function corruptBatchError(batches: Buffer, at: number, reason: string): CorruptBatchError {
  const offset = readBaseOffset(batches, at)
  let next = Math.max(readLastOffset(batches, at), offset) + 1
  let index = 0
  walkBatches(batches.subarray(at), nextAt => {
    if (index === 1) next = readBaseOffset(batches, at + nextAt)
    return index++ === 0
  })
  return new CorruptBatchError(reason, { offset, next })
}
