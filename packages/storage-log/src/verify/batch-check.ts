// Checks a stored batch for `verify-log`: its header, its transaction marker and its decompressed records.
import {
  ATTRIBUTES_AT,
  CODEC_BITS,
  CorruptCompressedData,
  codecName,
  DecompressedTooLarge,
  decompress,
  HEADER_BYTES,
  LENGTH_AT,
  MAGIC,
  NONE,
  readBaseTimestamp,
  readRecordCount
} from '@streambus/protocol/records'
import { readMarker } from '../producer/producer-replay.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import { RecordCheck } from './record-check.ts'
import type { AddIssue } from './report.ts'

/** The defined attribute bits: codec, timestamp type, transactional, control, delete horizon (KIP-534). */
const KNOWN_ATTRIBUTES = 0x7f

/** Checks that a header is valid and its batch fits in `remainingBytes`. Returns the problem, or null. */
export function frameProblem(batch: StoredBatch, remainingBytes: number): { at: number; message: string } | null {
  if (batch.magic !== MAGIC) {
    const legacyNote = batch.magic === 0 || batch.magic === 1 ? ', from before Kafka 0.11' : ''
    return { at: 16, message: `magic is ${batch.magic}${legacyNote}; only format ${MAGIC} can be read` }
  }
  if (batch.sizeBytes < HEADER_BYTES)
    return { at: LENGTH_AT, message: `a batch of ${batch.sizeBytes} bytes is not possible` }
  if (batch.sizeBytes > remainingBytes) {
    return { at: 0, message: `a batch of ${batch.sizeBytes} bytes, but only ${remainingBytes} remain` }
  }
  if (batch.baseOffset < 0 || !Number.isSafeInteger(batch.baseOffset)) {
    return { at: 0, message: `base offset ${batch.baseOffset} is outside 0 … 2^53 − 1` }
  }
  return batch.lastOffsetDelta < 0 ? { at: 23, message: `last offset delta is ${batch.lastOffsetDelta}` } : null
}

/** Checks the contents of batches with a valid CRC. A problem found here comes from the writer, not the disk. */
export class BatchCheck {
  readonly #decompressedBytesMax: number
  readonly #recordCheck = new RecordCheck()

  constructor(decompressedBytesMax: number) {
    this.#decompressedBytesMax = decompressedBytesMax
  }

  /** Checks `bytes`, the whole batch at file position `position`, and returns its record count. */
  run(bytes: Buffer, batch: StoredBatch, position: number, addIssue: AddIssue): number {
    const count = readRecordCount(bytes, 0)
    const problem = headerProblem(batch, count)
    if (problem !== null) {
      addIssue('damage', 'bad-header', position, `batch at offset ${batch.baseOffset}: ${problem}`)
      return Math.max(0, count)
    }
    const unknownBits = batch.attributes & ~KNOWN_ATTRIBUTES
    if (unknownBits !== 0) {
      const bits = `0x${(unknownBits & 0xffff).toString(16)}`
      const message = `batch at offset ${batch.baseOffset}: attribute bits ${bits} are undefined`
      addIssue('info', 'bad-header', position + ATTRIBUTES_AT, message)
    }
    const records = this.#decompressRecords(bytes, batch, position, addIssue)
    if (records === null) return count
    const maxTimestamp = batch.isLogAppendTime ? Number.POSITIVE_INFINITY : batch.maxTimestamp
    const { lastOffsetDelta } = batch
    this.#recordCheck.run(records, { count, lastOffsetDelta, baseTimestamp: readBaseTimestamp(bytes, 0), maxTimestamp })
    const recordProblem = this.#recordCheck.problem ?? markerProblem(bytes, batch)
    if (recordProblem !== null) {
      addIssue('damage', 'bad-records', position, `batch at offset ${batch.baseOffset}: ${recordProblem}`)
    }
    return count
  }

  #decompressRecords(bytes: Buffer, batch: StoredBatch, position: number, addIssue: AddIssue): Buffer | null {
    const codec = codecName(batch.attributes & CODEC_BITS)
    const compressedBytes = bytes.subarray(HEADER_BYTES)
    // Compaction may keep the header of a batch without records (KIP-98), with its codec bits still set.
    if (codec === undefined || compressedBytes.length === 0) return compressedBytes
    try {
      return decompress(codec, compressedBytes, this.#decompressedBytesMax)
    } catch (error) {
      const prefix = `batch at offset ${batch.baseOffset}: `
      if (error instanceof DecompressedTooLarge) addIssue('info', 'unchecked-records', position, prefix + error.message)
      else if (error instanceof CorruptCompressedData)
        addIssue('damage', 'bad-records', position, prefix + error.message)
      else throw error
      return null
    }
  }
}

function headerProblem(batch: StoredBatch, count: number): string | null {
  const { attributes, lastOffsetDelta, producerId, producerEpoch, baseSequence } = batch
  // Compaction may leave fewer records than offsets, never more.
  if (count < 0 || count > lastOffsetDelta + 1) return `${count} records in ${lastOffsetDelta + 1} offsets`
  if (codecName(attributes & CODEC_BITS) === undefined) return `codec ${attributes & CODEC_BITS} does not exist`
  if (producerId < NONE || !Number.isSafeInteger(producerId)) return `producer id ${producerId}`
  if (producerId >= 0 && producerEpoch < 0) return `producer ${producerId} with epoch ${producerEpoch}`
  // The group coordinator writes transactional offset commits without a sequence.
  if (producerId >= 0 && !batch.isControl && baseSequence < (batch.isTransactional ? NONE : 0))
    return `producer ${producerId} with sequence ${baseSequence}`
  if (batch.isTransactional && producerId < 0) return 'a transactional batch without a producer id'
  return batch.maxTimestamp < NONE || !Number.isSafeInteger(batch.maxTimestamp)
    ? `maximum timestamp ${batch.maxTimestamp}`
    : null
}

function markerProblem(bytes: Buffer, batch: StoredBatch): string | null {
  if (!batch.isControl || batch.producerId < 0 || readRecordCount(bytes, 0) === 0) return null
  return readMarker(bytes, HEADER_BYTES) === null ? 'a control record that neither commits nor aborts' : null
}
