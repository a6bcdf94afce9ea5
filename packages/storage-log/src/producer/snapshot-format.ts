// Encodes and decodes `.snapshot` files, which hold the state of idempotent and transactional producers.
import { crc32c, type Disk, DiskError, fileFsync, fsyncOf, scaledBytes, shiftCrc32c, withFile } from '@streambus/base'
import type { SteppedWrite } from '../background-writer.ts'
import { isDiskFull } from '../errors.ts'
import { unpackPage } from './idle-producers.ts'
import { ProducerEntry } from './producer-entry.ts'
import type { ProducerState } from './producer-state.ts'

const VERSION = 1
const HEADER_BYTES = 10
const CRC_AT = 2
const COUNT_AT = 6
// The fields of an entry, which begins with the producer id.
const EPOCH_AT = 8
const SEQUENCE_AT = 10
const OFFSET_AT = 14
const DELTA_AT = 22
const TIMESTAMP_AT = 26
const COORDINATOR_EPOCH_AT = 34
const TRANSACTION_AT = 38
export const ENTRY_BYTES = 46
/** A record timestamp that is this close to the time of the write stands in for that time. */
const TIMESTAMP_TOLERANCE_MS = 1_000
const SMALL_SNAPSHOT_BYTES_MAX = 2 * 1024 * 1024
/** How many bytes of idle producers are encoded in one turn of the event loop. A write waits for several such turns. */
const STEP_BYTES = 256 * 1024

/**
 * File `<offset>.snapshot`: the producers as of all records below that offset, in Kafka's format, big-endian:
 * int16 version (1), uint32 CRC-32C of what follows, int32 count, then per entry int64 producer id, int16 epoch,
 * int32 last sequence, int64 last offset, int32 offset delta, int64 timestamp, int32 coordinator epoch,
 * int64 first offset of the open transaction (−1: none).
 *
 * Kafka writes one entry per producer, and its reader keeps the last one. We write one entry per cached batch, oldest
 * first, so that a retry of an older batch is still recognized. If the producer's last timestamp is not the time of its
 * last write, which decides its expiry, an entry without a batch comes first and has that time. The file's first
 * producer always has such an entry, which tells that the other timestamps are write times.
 */
export function encodeSnapshot(state: ProducerState): Buffer {
  const parts = Array.from(partsOf(state)())
  const header = new SnapshotHeader()
  for (const part of parts) header.add(part)
  return Buffer.concat([header.encode(), ...parts])
}

export function isSnapshotLarge(state: ProducerState): boolean {
  return state.size * ENTRY_BYTES > scaledBytes(SMALL_SNAPSHOT_BYTES_MAX)
}

/**
 * The snapshot of `state` as it is now. A large one is encoded and written in steps. They are separated by fsyncs,
 * which frees the event loop and keeps the disk from being flooded.
 */
export function snapshotContents(disk: Disk, state: ProducerState): Buffer | SteppedWrite {
  if (!isSnapshotLarge(state)) return encodeSnapshot(state)
  const parts = partsOf(state)
  return function* (path) {
    const header = new SnapshotHeader()
    try {
      for (const part of parts()) {
        withFile(disk, path, {}, file => file.write([part], header.fileBytes))
        header.add(part)
        // A caller that blocks needs only its own last fsync.
        yield fsyncOf({ sync: done => fileFsync(disk, path).start(done), syncNow() {} })
      }
    } catch (error) {
      // The next attempt starts again, and the other logs need the space meanwhile.
      if (error instanceof DiskError && isDiskFull(error)) withFile(disk, path, {}, file => file.truncate(0))
      throw error
    }
    withFile(disk, path, {}, file => file.write([header.encode()], 0))
  }
}

/** Captures the state. The result encodes its entries part by part, as often as it is called. */
function partsOf(state: ProducerState): () => Generator<Buffer, void> {
  const pages = state.idle.pages()
  const recentEntries = encodeEntries([...state.recent()], pages.length === 0)
  return function* () {
    const encodedPages: Buffer[] = []
    let bytes = 0
    for (const page of pages) {
      encodedPages.push(encodeEntries(unpackPage(page), page === pages[0]))
      bytes += page.byteLength
      if (bytes < scaledBytes(STEP_BYTES)) continue
      bytes = 0
      yield Buffer.concat(encodedPages.splice(0))
    }
    yield Buffer.concat([...encodedPages, recentEntries])
  }
}

/** Computes the header from the encoded entries. */
class SnapshotHeader {
  static readonly #ZERO_COUNT_CRC = crc32c(Buffer.alloc(HEADER_BYTES - COUNT_AT))
  fileBytes = HEADER_BYTES
  /** The CRC begins with the count, which is known last. This is the CRC with a count of 0. */
  #crc = SnapshotHeader.#ZERO_COUNT_CRC

  add(entries: Buffer): void {
    this.#crc = crc32c(entries, this.#crc)
    this.fileBytes += entries.length
  }

  encode(): Buffer {
    const bytes = Buffer.alloc(HEADER_BYTES)
    const entryBytes = this.fileBytes - HEADER_BYTES
    bytes.writeInt16BE(VERSION, 0)
    bytes.writeInt32BE(entryBytes / ENTRY_BYTES, COUNT_AT)
    const difference = crc32c(bytes.subarray(COUNT_AT)) ^ SnapshotHeader.#ZERO_COUNT_CRC
    bytes.writeInt32BE(this.#crc ^ shiftCrc32c(difference, entryBytes), CRC_AT)
    return bytes
  }
}

function encodeEntries(producers: readonly ProducerEntry[], beginsFile: boolean): Buffer {
  const needsWriteTime = (producer: ProducerEntry): boolean =>
    (beginsFile && producer === producers[0]) ||
    Math.abs(producer.lastActiveMs - producer.lastTimestampMs) > TIMESTAMP_TOLERANCE_MS
  let count = 0
  for (const producer of producers) count += Math.max(1, producer.batchCount) + Number(needsWriteTime(producer))
  const bytes = Buffer.allocUnsafe(count * ENTRY_BYTES)
  const view = viewOf(bytes)
  let at = 0
  const write = (producer: ProducerEntry, batch: number, timestampMs: number): void => {
    setInt64(view, at, producer.producerId)
    view.setInt16(at + EPOCH_AT, producer.epoch)
    view.setInt32(at + SEQUENCE_AT, batch < 0 ? -1 : producer.lastSequenceOf(batch))
    setInt64(view, at + OFFSET_AT, batch < 0 ? -1 : producer.lastOffsetOf(batch))
    view.setInt32(at + DELTA_AT, batch < 0 ? 0 : producer.offsetDeltaOf(batch))
    setInt64(view, at + TIMESTAMP_AT, timestampMs)
    view.setInt32(at + COORDINATOR_EPOCH_AT, producer.coordinatorEpoch)
    setInt64(view, at + TRANSACTION_AT, producer.txnFirstOffset)
    at += ENTRY_BYTES
  }
  for (const producer of producers) {
    const lastBatch = producer.batchCount - 1
    if (needsWriteTime(producer)) write(producer, -1, Math.floor(producer.lastActiveMs))
    for (let batch = 0; batch < lastBatch; batch++) write(producer, batch, producer.timestampOf(batch))
    write(producer, lastBatch, producer.lastTimestampMs)
  }
  return bytes
}

export interface SnapshotTimes {
  readonly nowMs: number
  /** When the file was written. It is the write time of all producers if the snapshot has none, as up to 0.3.0. */
  readonly fileMs: number
}

/** Decodes a snapshot into the empty `state`. Returns false and leaves it empty if the snapshot is invalid. */
export function decodeSnapshot(bytes: Buffer, state: ProducerState, times: SnapshotTimes): boolean {
  if (bytes.length < HEADER_BYTES || bytes.readInt16BE(0) !== VERSION) return false
  if (bytes.readUInt32BE(CRC_AT) !== crc32c(bytes.subarray(COUNT_AT))) return false
  if (bytes.length !== HEADER_BYTES + bytes.readInt32BE(COUNT_AT) * ENTRY_BYTES) return false
  state.restore(decodeEntries(viewOf(bytes.subarray(HEADER_BYTES)), times))
  return true
}

function* decodeEntries(view: DataView, { nowMs, fileMs }: SnapshotTimes): Generator<ProducerEntry, void> {
  const continues = (at: number): boolean =>
    at < view.byteLength && getInt64(view, at) === getInt64(view, at - ENTRY_BYTES)
  const hasWriteTimes = continues(ENTRY_BYTES) && getInt64(view, OFFSET_AT) < 0
  for (let at = 0; at < view.byteLength;) {
    const entry = new ProducerEntry(getInt64(view, at), view.getInt16(at + EPOCH_AT), fileMs)
    const firstAt = at
    do {
      const lastOffset = getInt64(view, at + OFFSET_AT)
      entry.lastTimestampMs = getInt64(view, at + TIMESTAMP_AT)
      if (lastOffset >= 0)
        entry.addBatch(view.getInt32(at + SEQUENCE_AT), lastOffset, view.getInt32(at + DELTA_AT), entry.lastTimestampMs)
      entry.coordinatorEpoch = view.getInt32(at + COORDINATOR_EPOCH_AT)
      entry.txnFirstOffset = getInt64(view, at + TRANSACTION_AT)
      at += ENTRY_BYTES
    } while (continues(at))
    const hasOwnTime = getInt64(view, firstAt + OFFSET_AT) < 0
    const writeTimeMs = hasOwnTime ? getInt64(view, firstAt + TIMESTAMP_AT) : entry.lastTimestampMs
    entry.lastActiveMs = Math.min(nowMs, hasWriteTimes ? writeTimeMs : fileMs)
    yield entry
  }
}

/** V8 compiles a DataView's methods inline. Those of Buffer take several times as long. */
function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
}

function getInt64(view: DataView, at: number): number {
  return view.getInt32(at) * 2 ** 32 + view.getUint32(at + 4)
}

function setInt64(view: DataView, at: number, value: number): void {
  // Rounding may have raised a timestamp to 2⁶³.
  view.setInt32(at, Math.min(Math.floor(value / 2 ** 32), 2 ** 31 - 1))
  view.setUint32(at + 4, value >>> 0)
}
