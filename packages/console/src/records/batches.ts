// Visits the records in the batches of one read, with the state of their transactions.
import {
  CorruptCompressedData,
  DecompressedTooLarge,
  forEachRecord,
  isControl,
  MalformedRecords,
  type RecordView,
  readBaseOffset,
  readCodec,
  readLastOffset,
  uncommittedTransactionOf,
  walkBatches
} from '@streambus/protocol/records'
import { canMatch, type Visibility } from './query.ts'
import type { TransactionStatus } from './record-json.ts'
import type { Batches, UncommittedTransaction } from './record-store.ts'

const DECOMPRESSED_BYTES_MAX = 64 * 1024 * 1024
const DECODE_ERRORS = [MalformedRecords, CorruptCompressedData, DecompressedTooLarge]

export interface Visit {
  readonly fromOffset: number
  readonly untilOffset: number
  /** Batches without this text are skipped. */
  readonly find: string
  readonly kind: Visibility
  /** Returns false to stop after this record. The record's bytes are valid only during the call. */
  readonly onRecord: (record: RecordView, status: TransactionStatus | null) => boolean
  /** Called for a batch that cannot be decoded. The scan continues with the next batch unless this throws. */
  readonly onUndecodable: (problem: string) => void
}

/** Returns the next offset to read, at most `untilOffset`, or an error message if the read made no progress. */
export function visitBatches(read: Batches, visit: Visit): number | string {
  const { fromOffset, untilOffset, find, kind } = visit
  if (read.nextOffset <= fromOffset) return `its leader has no committed record at offset ${fromOffset}`
  const buffer = Buffer.from(read.batches.buffer, read.batches.byteOffset, read.batches.length)
  // Retention may have moved the log start offset into the middle of a batch. Skip the records below it.
  const firstOffset = Math.max(fromOffset, read.logStartOffset)
  let stoppedAt: number | null = null
  walkBatches(buffer, (position, sizeBytes) => {
    const batch = buffer.subarray(position, position + sizeBytes)
    if (readBaseOffset(batch, 0) >= untilOffset) return false
    if (!canMatch(batch, readCodec(batch, 0) !== 'none', find)) return true
    const status = transactionStatusOf(batch, read.uncommitted)
    if (!isVisible(status, kind)) return true
    decode(batch, visit.onUndecodable, record => {
      if (record.offset < firstOffset) return true
      if (record.offset >= untilOffset) return false
      if (!visit.onRecord(record, status)) stoppedAt = record.offset + 1
      return stoppedAt === null
    })
    return stoppedAt === null
  })
  return stoppedAt ?? Math.min(untilOffset, read.nextOffset)
}

/** The transaction status of all records in a batch. Null if they are committed or not transactional. */
function transactionStatusOf(batch: Buffer, uncommitted: readonly UncommittedTransaction[]): TransactionStatus | null {
  if (isControl(batch, 0)) return 'marker'
  const transaction = uncommittedTransactionOf(batch, uncommitted)
  if (transaction === undefined) return null
  return transaction.abortedAt === null ? 'open' : 'aborted'
}

function isVisible(status: TransactionStatus | null, kind: Visibility): boolean {
  if (status === null) return true
  return status === 'marker' ? kind === 'markers' : kind !== 'committed'
}

function decode(batch: Buffer, onUndecodable: Visit['onUndecodable'], visit: (record: RecordView) => boolean): void {
  try {
    forEachRecord(batch, { decompressedBytesMax: DECOMPRESSED_BYTES_MAX }, visit)
  } catch (error) {
    if (!DECODE_ERRORS.some(kind => error instanceof kind)) throw error
    const offsets = `${readBaseOffset(batch, 0)} to ${readLastOffset(batch, 0)}`
    onUndecodable(`the batch at offsets ${offsets} cannot be decoded (${(error as Error).message})`)
  }
}
