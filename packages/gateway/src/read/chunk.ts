// The committed records of one read, decoded once for all readers.
import { isUtf8 } from 'node:buffer'
import {
  type BatchRecord,
  CorruptCompressedData,
  DecompressedTooLarge,
  isControl,
  MalformedRecords,
  readBaseOffset,
  readLastOffset,
  readRecords,
  uncommittedTransactionOf,
  walkBatches
} from '@streambus/protocol/records'
import type { Batches } from '../host.ts'
import { HttpError } from '../http-error.ts'
import { DECOMPRESSED_BATCH_BYTES_MAX } from '../limits.ts'
import { SharedBytes } from '../sender.ts'

/** A chunk ends with the batch that exceeds this size in memory. */
const CHUNK_BYTES = 1024 * 1024
/** The approximate size of a record's objects and JSON fields, besides its key and value. */
const RECORD_OVERHEAD_BYTES = 300
/** A shorter record is copied into each response, which is cheaper than writing it separately. */
const SHARED_LENGTH_MIN = 4096
const DECODE_ERRORS = [MalformedRecords, CorruptCompressedData, DecompressedTooLarge]
const NO_RECORDS: readonly ChunkRecord[] = []

export class ChunkRecord {
  readonly #partition: number
  readonly record: BatchRecord
  #json: string | SharedBytes | null = null

  constructor(partition: number, record: BatchRecord) {
    this.#partition = partition
    this.record = record
  }

  /** One line, because JSON escapes line breaks. A value therefore cannot forge an event. */
  get json(): string | SharedBytes {
    if (this.#json !== null) return this.#json
    const { offset, timestamp, key, value, headers } = this.record
    const json = JSON.stringify({
      partition: this.#partition,
      offset,
      timestamp,
      ...field('key', key),
      ...field('value', value),
      headers: headers.map(header => ({ key: header.key, ...field('value', header.value) }))
    })
    return (this.#json = json.length < SHARED_LENGTH_MIN ? json : new SharedBytes(json))
  }
}

/** Bytes that are not UTF-8 get another field, so that no reader mistakes base64 for text. */
function field(name: string, bytes: Buffer | null): Record<string, string | null> {
  if (bytes === null || isUtf8(bytes)) return { [name]: bytes?.toString() ?? null }
  return { [`${name}_base64`]: bytes.toString('base64') }
}

/** Covers the offsets from `fromOffset` up to `nextOffset`, including markers, aborted records and gaps. */
export class Chunk {
  readonly fromOffset: number
  nextOffset: number
  /** The size of its batches in the log. */
  readonly readBytes: number
  /** Its approximate size in memory. */
  bytes: number
  /** Whether a reader has taken records from it. */
  isUsed = false
  readonly #records: ChunkRecord[] = []
  #recordsByKey: Map<string | undefined, ChunkRecord[]> | null = null

  /** Throws HttpError if the batch at `fromOffset` cannot be decoded. */
  constructor(partition: number, fromOffset: number, read: Batches) {
    const batches = Buffer.from(read.batches.buffer, read.batches.byteOffset, read.batches.length)
    this.fromOffset = fromOffset
    this.nextOffset = read.nextOffset
    this.readBytes = batches.length
    this.bytes = batches.length
    walkBatches(batches, (at, sizeBytes) => {
      const batch = batches.subarray(at, at + sizeBytes)
      const baseOffset = readBaseOffset(batch, 0)
      if (isControl(batch, 0) || uncommittedTransactionOf(batch, read.uncommitted) !== undefined) return true
      const problem = this.bytes > CHUNK_BYTES && this.#records.length > 0 ? '' : this.#add(partition, batch)
      if (problem === null) return true
      this.nextOffset = baseOffset
      if (baseOffset > fromOffset) return false
      const offsets = `offsets ${baseOffset} to ${readLastOffset(batch, 0)} of partition ${partition}`
      throw new HttpError('unreadable', `the batch at ${offsets} cannot be read over HTTP: ${problem}`)
    })
  }

  /** The records with this key, as Latin-1 text of its bytes, or all records for null. */
  recordsOf(key: string | null): readonly ChunkRecord[] {
    if (key === null) return this.#records
    this.#recordsByKey ??= Map.groupBy(this.#records, ({ record }) => record.key?.toString('latin1'))
    return this.#recordsByKey.get(key) ?? NO_RECORDS
  }

  /** Returns why the batch cannot be decoded, or null. */
  #add(partition: number, batch: Buffer): string | null {
    try {
      for (const record of readRecords(batch, { decompressedBytesMax: DECOMPRESSED_BATCH_BYTES_MAX })) {
        this.bytes += RECORD_OVERHEAD_BYTES + 2 * ((record.key?.length ?? 0) + (record.value?.length ?? 0))
        for (const header of record.headers) this.bytes += 2 * (header.key.length + (header.value?.length ?? 0))
        if (record.offset >= this.fromOffset && record.offset < this.nextOffset)
          this.#records.push(new ChunkRecord(partition, record))
      }
      return null
    } catch (error) {
      if (!DECODE_ERRORS.some(kind => error instanceof kind)) throw error
      return (error as Error).message
    }
  }
}
