// Creates logs of any size that take little disk space, because their segments are sparse files.
import fs from 'node:fs'
import path from 'node:path'
import { crc32c } from '@streambus/base'
import { LOG_CONFIG_DEFAULTS, logFileName, withChecksumLine } from '@streambus/storage-log'
import { buildBatch, stampBaseOffset } from '../batch.ts'

// All batches have the same length, so the index files are computed by the log's own rule: one entry for the first
// batch after more than an index interval, with increasing timestamps. The epoch checkpoint and an empty producer
// snapshot are those of a cleanly closed log. Segment files have their full size, but contain only the batches that
// will be read. A lookup scans from one index entry at most to the next, so that interval is written for each target
// record, including the next entry's batch. Each segment's last interval is written too, because loading an index scans
// it. A lookup that reads elsewhere finds zeros and fails. Holes read like cached pages, so the benchmark measures CPU
// time, system calls and copying, but not seeks.

const INTERVAL_BYTES = LOG_CONFIG_DEFAULTS.indexIntervalBytes
const RECORDS = 4
const RECORD_BYTES = 240
const FIRST_TIMESTAMP_MS = 1_700_000_000_000
const CRC_AT = 17
const CHECKED_AT = 21
const BASE_TIMESTAMP_AT = 27

export interface SparseSize {
  /** The log size, which is rounded down to whole segments (at least one) of whole batches. */
  readonly logBytes: number
  readonly segmentBytes: number
}

/** A record that was written and can be looked up. */
export interface SparseRecord {
  readonly offset: number
  /** All records of a batch share a timestamp, and consecutive batches are 1 ms apart. */
  readonly timestampMs: number
  /** First offset of its batch. */
  readonly baseOffset: number
}

export class SparseLog {
  readonly directory: string
  readonly segmentCount: number
  readonly batchesPerSegment: number
  readonly #batch = buildBatch({ recordBytes: RECORD_BYTES, recordCount: RECORDS }, 1)
  /** The number of batches per index entry. */
  readonly #batchesPerEntry: number
  /** Only one segment file is open at a time. */
  #openFile: { readonly segment: number; readonly fd: number } | null = null

  /** Creates the files below `directory`, which must not exist. */
  constructor(directory: string, size: SparseSize) {
    this.directory = directory
    this.#batchesPerEntry = Math.floor(INTERVAL_BYTES / this.#batch.length) + 1
    this.batchesPerSegment = Math.floor(size.segmentBytes / this.#batch.length)
    this.segmentCount = Math.max(1, Math.floor(size.logBytes / size.segmentBytes))
    fs.mkdirSync(directory, { recursive: true })
    for (let segment = 0; segment < this.segmentCount; segment++) this.#writeSegment(segment)
    fs.writeFileSync(path.join(directory, 'leader-epoch-checkpoint'), withChecksumLine('0\n1\n0 0\n'))
    fs.writeFileSync(path.join(directory, logFileName(this.endOffset, 'snapshot')), emptySnapshot())
  }

  get endOffset(): number {
    return this.segmentCount * this.batchesPerSegment * RECORDS
  }

  get sizeBytes(): number {
    return this.segmentCount * this.batchesPerSegment * this.#batch.length
  }

  /** Writes the batches needed to look up one record. `share` is its relative position in the segment, 0 to 1. */
  place(segment: number, share: number): SparseRecord {
    const inSegment = Math.min(this.batchesPerSegment - 1, Math.floor(share * this.batchesPerSegment))
    const first = inSegment - (inSegment % this.#batchesPerEntry)
    // Also writes the two previous intervals, because a timestamp lookup starts at the second-last earlier entry.
    this.#writeBatches(segment, Math.max(0, first - 2 * this.#batchesPerEntry), first + this.#batchesPerEntry + 1)
    const batch = segment * this.batchesPerSegment + inSegment
    const baseOffset = batch * RECORDS
    return { offset: baseOffset + 1, baseOffset, timestampMs: FIRST_TIMESTAMP_MS + batch }
  }

  /** Adds an empty active segment at the end of the log. */
  addEmptySegment(): void {
    fs.closeSync(fs.openSync(path.join(this.directory, logFileName(this.endOffset, 'log')), 'w'))
  }

  /** Must be called after the last call of `place`. */
  close(): void {
    if (this.#openFile !== null) fs.closeSync(this.#openFile.fd)
    this.#openFile = null
  }

  #writeSegment(segment: number): void {
    const count = this.batchesPerSegment
    fs.ftruncateSync(this.#fileOf(segment), count * this.#batch.length)
    const entries = Math.floor((count - 1) / this.#batchesPerEntry)
    const offsets = Buffer.alloc(entries * 8)
    const times = Buffer.alloc((entries + 1) * 12)
    const firstTimestampMs = FIRST_TIMESTAMP_MS + segment * count
    for (let entry = 0; entry < entries; entry++) {
      const batch = (entry + 1) * this.#batchesPerEntry
      offsets.writeInt32BE(batch * RECORDS + RECORDS - 1, entry * 8)
      offsets.writeInt32BE(batch * this.#batch.length, entry * 8 + 4)
      writeInt64(times, entry * 12, firstTimestampMs + batch)
      times.writeInt32BE(batch * RECORDS + RECORDS - 1, entry * 12 + 8)
    }
    // The time index of a closed segment ends with an entry for its maximum timestamp.
    const isLastNew = (count - 1) % this.#batchesPerEntry !== 0
    writeInt64(times, entries * 12, firstTimestampMs + count - 1)
    times.writeInt32BE(count * RECORDS - 1, entries * 12 + 8)
    const baseOffset = segment * count * RECORDS
    const name = (kind: 'index' | 'timeindex' | 'txnindex'): string =>
      path.join(this.directory, logFileName(baseOffset, kind))
    fs.writeFileSync(name('index'), offsets)
    fs.writeFileSync(name('timeindex'), isLastNew ? times : times.subarray(0, entries * 12))
    fs.writeFileSync(name('txnindex'), txnIndexFooter(baseOffset + count * RECORDS, firstTimestampMs + count - 1))
    this.#writeBatches(segment, 0, 1)
    this.#writeBatches(segment, entries * this.#batchesPerEntry, count)
  }

  #writeBatches(segment: number, from: number, until: number): void {
    const batch = this.#batch
    for (let at = from; at < Math.min(until, this.batchesPerSegment); at++) {
      const number = segment * this.batchesPerSegment + at
      stampBaseOffset(batch, number * RECORDS)
      batch.writeInt32BE(0, 12) // leader epoch
      for (const field of [BASE_TIMESTAMP_AT, BASE_TIMESTAMP_AT + 8])
        batch.writeBigInt64BE(BigInt(FIRST_TIMESTAMP_MS + number), field)
      batch.writeUInt32BE(crc32c(batch.subarray(CHECKED_AT)), CRC_AT)
      fs.writeSync(this.#fileOf(segment), batch, 0, batch.length, at * batch.length)
    }
  }

  #fileOf(segment: number): number {
    if (this.#openFile?.segment === segment) return this.#openFile.fd
    this.close()
    const name = logFileName(segment * this.batchesPerSegment * RECORDS, 'log')
    const { O_RDWR, O_CREAT } = fs.constants
    const fd = fs.openSync(path.join(this.directory, name), O_RDWR | O_CREAT)
    this.#openFile = { segment, fd }
    return fd
  }
}

/** Writes an int64 below 2^53. Avoids BigInt, because a large log needs tens of millions of these writes. */
function writeInt64(bytes: Buffer, at: number, timestampMs: number): void {
  bytes.writeUInt32BE(Math.floor(timestampMs / 2 ** 32), at)
  bytes.writeUInt32BE(timestampMs % 2 ** 32, at + 4)
}

/** The end of a `.txnindex` without aborted transactions: end offset, maximum timestamp, its offset, count, CRC. */
function txnIndexFooter(endOffset: number, maxTimestampMs: number): Buffer {
  const bytes = Buffer.alloc(32)
  writeInt64(bytes, 0, endOffset)
  writeInt64(bytes, 8, maxTimestampMs)
  writeInt64(bytes, 16, endOffset - 1)
  bytes.writeUInt32BE(crc32c(bytes.subarray(0, 28)), 28)
  return bytes
}

/** Encodes a producer snapshot: version 1, the CRC of the remaining bytes, and no entries. */
function emptySnapshot(): Buffer {
  const bytes = Buffer.alloc(10)
  bytes.writeInt16BE(1, 0)
  bytes.writeUInt32BE(crc32c(bytes.subarray(6)), 2)
  return bytes
}
