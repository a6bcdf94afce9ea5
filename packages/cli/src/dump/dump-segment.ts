// Prints and checks a segment file (.log) batch by batch, for `dump-log`.

import type { DiskFile } from '@streambus/base'
import { formatTimestamp } from '@streambus/base/format'
import { nodeDisk } from '@streambus/base/node'
import {
  computeCrc,
  DELETE_HORIZON_BIT,
  forEachRecord,
  HEADER_BYTES,
  isControl,
  isTransactional,
  LENGTH_AT,
  MAGIC,
  MAGIC_AT,
  NONE,
  PREFIX_BYTES,
  readAttributes,
  readBaseOffset,
  readBaseSequence,
  readBaseTimestamp,
  readCodec,
  readCrc,
  readLastOffset,
  readLastOffsetDelta,
  readLeaderEpoch,
  readMagic,
  readMaxTimestamp,
  readProducerEpoch,
  readProducerId,
  readRecordCount,
  readTimestampType
} from '@streambus/protocol/records'
import { findValidBatch } from '@streambus/storage-log/verify'
import { jsonContents } from '../output/records.ts'
import type { DumpFile } from './find-files.ts'
import type { DumpReport } from './report.ts'

export interface SegmentOptions {
  readonly records: boolean
  readonly values: boolean
}

/** A larger length indicates corruption: no broker accepts such a batch. */
const BATCH_BYTES_MAX = 1024 * 1024 * 1024
const DECOMPRESSED_BYTES_MAX = 1024 * 1024 * 1024
/** Control record types by id. All but the first two occur only in metadata logs (KIP-595, KIP-630, KIP-853). */
const CONTROL_TYPES = [
  'abort',
  'commit',
  'leader-change',
  'snapshot-header',
  'snapshot-footer',
  'kraft-version',
  'voters'
]
const ZERO_CHECK_BYTES = 64 * 1024

/** Goes through a .log file batch by batch, holding one batch in memory at a time. */
export class SegmentDump {
  readonly #file: DumpFile
  readonly #report: DumpReport
  readonly #options: SegmentOptions
  #buffer: Buffer = Buffer.allocUnsafe(1024 * 1024)
  #batches = 0
  #records = 0
  #nextOffset: number

  constructor(file: DumpFile, report: DumpReport, options: SegmentOptions) {
    this.#file = file
    this.#report = report
    this.#options = options
    this.#nextOffset = file.baseOffset
  }

  async run(): Promise<void> {
    const { path } = this.#file
    const file = nodeDisk.open(path, { readOnly: true })
    try {
      const bytes = file.sizeBytes()
      this.#report.begin(path)
      let at = this.#file.tornPosition === null ? 0 : this.#skipToBatch(file, 0, bytes)
      while (at < bytes && !this.#report.isBroken) {
        const sizeBytes = this.#readBatch(file, at, bytes)
        if (sizeBytes > 0) this.#dumpBatch(at, sizeBytes)
        at = sizeBytes > 0 ? at + sizeBytes : this.#skipToBatch(file, at, bytes, 1)
        await this.#report.drained()
      }
      this.#report.end({ file: path, bytes, counts: { batches: this.#batches, records: this.#records } })
    } finally {
      file.close()
    }
  }

  /** Scans byte by byte for the next valid batch, and reports the skipped range. */
  #skipToBatch(file: DiskFile, from: number, fileBytes: number, atLeastBytes = 0): number {
    if (this.#isZeroToEnd(file, from, fileBytes)) return fileBytes
    const batchPosition = findValidBatch(file, { from: from + atLeastBytes, until: fileBytes }, 0)
    const endPosition = batchPosition < 0 ? fileBytes : batchPosition
    // Skipped bytes need not be corrupt: a file with the bytes that recovery truncated may start inside a batch.
    if (endPosition > from) this.#report.item('skipped', { position: from, bytes: endPosition - from })
    return endPosition
  }

  /** Reads the batch at position `at` into the buffer. Returns its size, or 0 if no valid batch starts there. */
  #readBatch(file: DiskFile, at: number, fileBytes: number): number {
    const remainingBytes = fileBytes - at
    const prefixBytes = Math.min(HEADER_BYTES, remainingBytes)
    file.read(this.#buffer.subarray(0, prefixBytes), at)
    if (isZero(this.#buffer.subarray(0, prefixBytes)) && this.#isZeroToEnd(file, at, fileBytes)) {
      this.#report.item('tail', { position: at, preallocatedBytes: remainingBytes })
      return 0
    }
    if (remainingBytes < HEADER_BYTES)
      return this.#reportInvalid(at, `${remainingBytes} bytes are too few for a batch header; possibly a torn write`)
    const magic = readMagic(this.#buffer, 0)
    if (magic !== MAGIC)
      return this.#reportInvalid(at, `magic at byte +${MAGIC_AT} is ${magic}; only record format ${MAGIC} is supported`)
    const sizeBytes = PREFIX_BYTES + this.#buffer.readInt32BE(LENGTH_AT)
    if (sizeBytes < HEADER_BYTES || sizeBytes > BATCH_BYTES_MAX)
      return this.#reportInvalid(at, `invalid batch size ${sizeBytes}`)
    if (sizeBytes > remainingBytes) {
      return this.#reportInvalid(
        at,
        `batch of ${sizeBytes} bytes, but only ${remainingBytes} remain; possibly a torn write`
      )
    }
    if (sizeBytes > this.#buffer.length) this.#buffer = Buffer.allocUnsafe(sizeBytes)
    file.read(this.#buffer.subarray(0, sizeBytes), at)
    return sizeBytes
  }

  #reportInvalid(at: number, message: string): 0 {
    this.#report.problem(at, message)
    return 0
  }

  #isZeroToEnd(file: DiskFile, from: number, fileBytes: number): boolean {
    const chunk = Buffer.allocUnsafe(ZERO_CHECK_BYTES)
    for (let at = from; at < fileBytes;) {
      const count = file.read(chunk, at)
      if (count === 0) break
      if (!isZero(chunk.subarray(0, count))) return false
      at += count
    }
    return true
  }

  #dumpBatch(position: number, sizeBytes: number): void {
    const batch = this.#buffer.subarray(0, sizeBytes)
    const isCrcValid = computeCrc(batch, 0, sizeBytes) === readCrc(batch, 0)
    this.#report.item('batch', batchFields(batch, position, isCrcValid))
    this.#batches++
    this.#records += readRecordCount(batch, 0)
    this.#check(batch, position, isCrcValid)
    if ((this.#options.records || isControl(batch, 0)) && isCrcValid) this.#dumpRecords(batch, position)
  }

  #check(batch: Buffer, position: number, isCrcValid: boolean): void {
    if (!isCrcValid) {
      this.#report.problem(
        position,
        `stored CRC is ${readCrc(batch, 0)}, computed CRC is ${computeCrc(batch, 0, batch.length)}`
      )
    }
    const baseOffset = readBaseOffset(batch, 0)
    if (baseOffset < this.#nextOffset) {
      this.#report.problem(
        position,
        `base offset ${baseOffset} is below ${this.#nextOffset}, where the previous batch ended`
      )
    }
    // Compaction may leave fewer records than offsets, never more.
    const count = readRecordCount(batch, 0)
    const offsets = readLastOffsetDelta(batch, 0) + 1
    if (count < 0 || count > offsets) this.#report.problem(position, `${count} records in ${offsets} offsets`)
    this.#nextOffset = readLastOffset(batch, 0) + 1
  }

  #dumpRecords(batch: Buffer, position: number): void {
    let count = 0
    try {
      forEachRecord(batch, { decompressedBytesMax: DECOMPRESSED_BYTES_MAX }, record => {
        count++
        this.#report.item('record', {
          offset: record.offset,
          time: formatTimestamp(record.timestamp),
          keyBytes: record.keyBytes,
          valueBytes: record.valueBytes,
          headerCount: record.headerCount,
          ...(isControl(batch, 0) ? controlRecordFields(record.key, record.value) : {}),
          ...(this.#options.values ? jsonContents(record) : {})
        })
        return !this.#report.isBroken
      })
    } catch (error) {
      this.#report.problem(position, (error as Error).message)
      return
    }
    const expectedCount = readRecordCount(batch, 0)
    if (count !== expectedCount && !this.#report.isBroken)
      this.#report.problem(position, `${count} records, but the header declares ${expectedCount}`)
  }
}

function batchFields(
  batch: Buffer,
  position: number,
  isCrcValid: boolean
): Record<string, string | number | boolean | null> {
  const producerId = readProducerId(batch, 0)
  const producer =
    producerId === NONE
      ? {}
      : { producerId, producerEpoch: readProducerEpoch(batch, 0), baseSequence: readBaseSequence(batch, 0) }
  return {
    baseOffset: readBaseOffset(batch, 0),
    lastOffset: readLastOffset(batch, 0),
    count: readRecordCount(batch, 0),
    position,
    size: batch.length,
    time: formatTimestamp(readMaxTimestamp(batch, 0)),
    timestampType: readTimestampType(batch, 0),
    compression: readCodec(batch, 0) ?? 'unknown',
    leaderEpoch: readLeaderEpoch(batch, 0),
    ...producer,
    ...(isTransactional(batch, 0) ? { isTransactional: true } : {}),
    ...(isControl(batch, 0) ? { isControl: true } : {}),
    // Set only by compaction: the time after which the batch's tombstones may be removed (KIP-534).
    ...((readAttributes(batch, 0) & DELETE_HORIZON_BIT) === 0
      ? {}
      : { deleteHorizon: formatTimestamp(readBaseTimestamp(batch, 0)) }),
    isValid: isCrcValid
  }
}

/** Key: int16 version, int16 type; value of an end-of-transaction marker: int16 version, int32 coordinator epoch. */
function controlRecordFields(key: Buffer | null, value: Buffer | null): Record<string, string | number> {
  if (key === null || key.length < 4) return { control: 'unknown' }
  const type = key.readInt16BE(2)
  const isMarker = type === 0 || type === 1
  return {
    control: CONTROL_TYPES[type] ?? `type ${type}`,
    ...(isMarker && value !== null && value.length >= 6 ? { coordinatorEpoch: value.readInt32BE(2) } : {})
  }
}

function isZero(bytes: Buffer): boolean {
  for (const byte of bytes) if (byte !== 0) return false
  return true
}
