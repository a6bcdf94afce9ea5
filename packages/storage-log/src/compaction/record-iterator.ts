// Finds the positions of the records, keys and values in a batch, for compaction.
import {
  CorruptCompressedData,
  DECOMPRESSED_BYTES_MAX,
  DecompressedTooLarge,
  decompress,
  HEADER_BYTES,
  readCodec
} from '@streambus/protocol/records'
import { RECORD_BYTES_MIN, VarintCursor } from '../segment/stored-batch.ts'
import type { BatchReader } from './batch-reader.ts'

/** Iterates over the records of a batch without an object per record. Its fields locate the current record. */
export class RecordIterator {
  /** The batch's decompressed records. The position fields refer to this buffer. */
  records: Buffer = Buffer.alloc(0)
  /** The current record, including its length prefix, is at [start, end). */
  start = 0
  end = 0
  /** The position of the offset delta, which follows the attributes byte and the timestamp delta. */
  offsetDeltaAt = 0
  timestampDelta = 0
  offsetDelta = 0
  keyAt = 0
  /** The key length, or −1 for a null key. */
  keyBytes = -1
  /** The value length, or −1 for a tombstone. */
  valueBytes = -1
  #remainingRecords = 0
  #reader: BatchReader | null = null
  #cursor = new VarintCursor(this.records)

  /** Starts iterating over the reader's current batch, whose header declares `count` records. Throws LogCorrupt. */
  begin(reader: BatchReader, count: number): void {
    this.#reader = reader
    this.records = count === 0 ? Buffer.alloc(0) : recordsOf(reader)
    if (count < 0 || count * RECORD_BYTES_MIN > this.records.length) {
      throw reader.corruptionError(`the batch cannot hold ${count} records`)
    }
    this.rewind(count)
  }

  /** Restarts the iteration over the same batch, which has `count` records. */
  rewind(count: number): void {
    this.#remainingRecords = count
    this.#cursor = new VarintCursor(this.records)
  }

  /** Advances to the next record, or returns false after the last. Throws LogCorrupt if a record is malformed. */
  next(): boolean {
    if (this.#remainingRecords === 0) return false
    this.#remainingRecords--
    const cursor = this.#cursor
    this.start = cursor.position
    const length = cursor.varint()
    this.end = cursor.position + length
    cursor.position++ // Skip the attributes byte.
    this.timestampDelta = cursor.varint()
    this.offsetDeltaAt = cursor.position
    this.offsetDelta = cursor.varint()
    this.keyBytes = cursor.varint()
    this.keyAt = cursor.position
    if (this.keyBytes > 0) cursor.position += this.keyBytes
    this.valueBytes = cursor.varint()
    const isInBounds =
      length >= 0 && this.end <= this.records.length && cursor.position + Math.max(this.valueBytes, 0) <= this.end
    if (!isInBounds || this.keyBytes < -1 || this.valueBytes < -1) {
      throw (this.#reader as BatchReader).corruptionError('the fields of a record do not lie within it')
    }
    cursor.position = this.end
    return true
  }
}

function recordsOf(reader: BatchReader): Buffer {
  const { bytes, at, batch } = reader
  const codec = readCodec(bytes, at)
  if (codec === undefined) throw reader.corruptionError('its compression codec is unknown')
  const storedBytes = bytes.subarray(at + HEADER_BYTES, at + batch.sizeBytes)
  if (codec === 'none') return storedBytes
  try {
    return decompress(codec, storedBytes, DECOMPRESSED_BYTES_MAX)
  } catch (error) {
    if (error instanceof CorruptCompressedData || error instanceof DecompressedTooLarge)
      throw reader.corruptionError(error.message)
    throw error
  }
}
