// The index at the end of a segment object, and its encoding.
//
// Version 1: the topic id (16 bytes), then big-endian doubles, then a CRC-32C of all of that. The doubles are the
// version, the partition index, the base offset and the three row counts, followed by the rows of chunks, epochs and
// aborted transactions, with the fields in the order of the lists below.
import { crc32c } from '@streambus/base'
import type { PartitionId } from './keys.ts'
import { StoreError } from './object-store.ts'

/** A range of whole batches in a remote segment: the unit that readers download, verify and cache. */
export interface SegmentChunk {
  /** The previous chunk's `endOffset`, or the segment's base offset. */
  readonly baseOffset: number
  readonly endOffset: number
  readonly position: number
  readonly sizeBytes: number
  /** The chunk's CRC-32C. Unlike the batches' CRCs, it also covers their base offsets and leader epochs. */
  readonly crc: number
  /** The largest record timestamp, or −1 if no record has one. */
  readonly maxTimestampMs: number
  /** The base timestamp of the first batch. */
  readonly firstTimestampMs: number
  /** The number of records, excluding transaction markers. */
  readonly records: number
  /** The part of `records` that belongs to aborted transactions. */
  readonly abortedRecords: number
}

export interface EpochStart {
  readonly epoch: number
  /** Where the epoch starts: at the previous batch's end offset, so an offset gap belongs to the later epoch. */
  readonly startOffset: number
}

export interface AbortedRange {
  readonly producerId: number
  readonly firstOffset: number
  /** The offset of the abort marker, which may be in a later segment. */
  readonly lastOffset: number
}

export interface SegmentIndex {
  readonly chunks: readonly SegmentChunk[]
  readonly epochs: readonly EpochStart[]
  /** The aborted transactions that overlap the segment. */
  readonly aborted: readonly AbortedRange[]
}

/** A remote segment's offsets and sizes, as recorded in the cluster metadata. */
export interface SegmentExtent {
  readonly baseOffset: number
  /** The exclusive end of the valid offsets. The object may contain later batches. */
  readonly endOffset: number
  /** The total size of the batches, which is also the byte position of the index in the object. */
  readonly sizeBytes: number
  readonly indexBytes: number
}

const VERSION = 1
const ID_BYTES = 16
const CRC_BYTES = 4
const NUMBER_BYTES = 8
const HEADER_FIELDS = ['version', 'index', 'baseOffset', 'chunks', 'epochs', 'aborted'] as const
const CHUNK_FIELDS = [
  'baseOffset',
  'endOffset',
  'position',
  'sizeBytes',
  'crc',
  'maxTimestampMs',
  'firstTimestampMs',
  'records',
  'abortedRecords'
] as const
const EPOCH_FIELDS = ['epoch', 'startOffset'] as const
const ABORTED_FIELDS = ['producerId', 'firstOffset', 'lastOffset'] as const

export function encodeSegmentIndex(partition: PartitionId, baseOffset: number, index: SegmentIndex): Buffer {
  const { chunks, epochs, aborted } = index
  const counts = { chunks: chunks.length, epochs: epochs.length, aborted: aborted.length }
  const bytes = Buffer.alloc(sizeOf(counts))
  idOf(partition).copy(bytes)
  let position = ID_BYTES
  const write = <Field extends string>(fields: readonly Field[], rows: readonly Record<Field, number>[]): void => {
    for (const row of rows) for (const field of fields) position = bytes.writeDoubleBE(row[field], position)
  }
  write(HEADER_FIELDS, [{ version: VERSION, index: partition.index, baseOffset, ...counts }])
  write(CHUNK_FIELDS, chunks)
  write(EPOCH_FIELDS, epochs)
  write(ABORTED_FIELDS, aborted)
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, position)), position)
  return bytes
}

/** Decodes an index. Throws a `corrupt` StoreError if it is invalid or belongs to another segment. */
export function parseSegmentIndex(bytes: Buffer, partition: PartitionId, segment: SegmentExtent): SegmentIndex {
  const corruptError = (problem: string): StoreError => corruptSegment(segment, `its index ${problem}`)
  const crcAt = bytes.length - CRC_BYTES
  if (bytes.length < sizeOf({ chunks: 0, epochs: 0, aborted: 0 })) throw corruptError('is truncated')
  if (bytes.readUInt32BE(crcAt) !== crc32c(bytes.subarray(0, crcAt))) throw corruptError('has a CRC mismatch')
  let position = ID_BYTES
  const readRow = <Field extends string>(fields: readonly Field[]): Record<Field, number> => {
    const row = {} as Record<Field, number>
    for (const field of fields) {
      row[field] = bytes.readDoubleBE(position)
      if (!Number.isInteger(row[field])) throw corruptError(`has an invalid ${field}`)
      position += NUMBER_BYTES
    }
    return row
  }
  const header = readRow(HEADER_FIELDS)
  if (header.version !== VERSION) throw corruptError(`has version ${header.version}, which needs a newer release`)
  const isSamePartition = idOf(partition).equals(bytes.subarray(0, ID_BYTES)) && header.index === partition.index
  if (!isSamePartition || header.baseOffset !== segment.baseOffset) throw corruptError('belongs to another segment')
  const hasValidCounts =
    header.chunks > 0 && header.epochs > 0 && header.aborted >= 0 && sizeOf(header) === bytes.length
  if (!hasValidCounts) throw corruptError('has wrong row counts')
  const chunks = Array.from({ length: header.chunks }, () => readRow(CHUNK_FIELDS))
  if (!coversSegment(chunks, segment)) throw corruptError('does not match the offsets and size in the metadata')
  return {
    chunks,
    epochs: Array.from({ length: header.epochs }, () => readRow(EPOCH_FIELDS)),
    aborted: Array.from({ length: header.aborted }, () => readRow(ABORTED_FIELDS))
  }
}

/** Verifies downloaded `bytes` against their index entry. Throws a `corrupt` StoreError on a mismatch. */
export function checkChunk(bytes: Uint8Array, chunk: SegmentChunk, segment: SegmentExtent): void {
  if (bytes.length === chunk.sizeBytes && crc32c(bytes) === chunk.crc) return
  throw corruptSegment(segment, `CRC mismatch in offsets ${chunk.baseOffset} to ${chunk.endOffset - 1}`)
}

export function corruptSegment({ baseOffset }: SegmentExtent, problem: string): StoreError {
  return new StoreError('corrupt', `the remote segment at offset ${baseOffset} is corrupt: ${problem}`)
}

function coversSegment(chunks: readonly SegmentChunk[], segment: SegmentExtent): boolean {
  let offset = segment.baseOffset
  let position = 0
  for (const chunk of chunks) {
    const isContiguous = chunk.baseOffset === offset && chunk.position === position
    if (!isContiguous || chunk.endOffset <= offset || chunk.sizeBytes <= 0) return false
    offset = chunk.endOffset
    position += chunk.sizeBytes
  }
  return position === segment.sizeBytes && offset >= segment.endOffset
}

function sizeOf({ chunks, epochs, aborted }: Record<keyof SegmentIndex, number>): number {
  const numbers =
    HEADER_FIELDS.length + chunks * CHUNK_FIELDS.length + epochs * EPOCH_FIELDS.length + aborted * ABORTED_FIELDS.length
  return ID_BYTES + numbers * NUMBER_BYTES + CRC_BYTES
}

function idOf({ topicId }: PartitionId): Buffer {
  return Buffer.alloc(ID_BYTES, Buffer.from(topicId, 'base64url'))
}
