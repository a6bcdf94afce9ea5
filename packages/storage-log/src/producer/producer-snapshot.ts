// Reads and writes `.snapshot` files, which hold the state of idempotent and transactional producers.
import {
  crc32c,
  type Disk,
  directoryFsync,
  type FsyncWork,
  fileFsync,
  readWhole,
  replaceWhole,
  withFile
} from '@streambus/base'
import { BackgroundWriter } from '../background-writer.ts'
import { logFileName, PENDING_SUFFIX } from '../file-names.ts'
import { ProducerState } from './producer-state.ts'

const VERSION = 1
const HEADER_BYTES = 10
const ENTRIES_START = 6
const ENTRY_BYTES = 46

/**
 * File `<offset>.snapshot`: the producers as of all records below that offset, in Kafka's format, big-endian:
 * int16 version (1), uint32 CRC-32C of what follows, int32 count, then per entry int64 producer id, int16 epoch,
 * int32 last sequence, int64 last offset, int32 offset delta, int64 timestamp, int32 coordinator epoch,
 * int64 first offset of the open transaction (−1: none).
 *
 * Kafka writes one entry per producer and so forgets all but its last batch. We write one entry per kept batch, oldest
 * first: same format, Kafka's reader keeps the last one, and a retry of an older batch is still recognised.
 */
export function encodeSnapshot(state: ProducerState): Buffer {
  let count = 0
  for (const entry of state.values()) count += Math.max(1, entry.batchCount)
  const bytes = Buffer.alloc(HEADER_BYTES + count * ENTRY_BYTES)
  bytes.writeInt16BE(VERSION, 0)
  bytes.writeInt32BE(count, ENTRIES_START)
  let position = HEADER_BYTES
  for (const entry of state.values()) {
    const batchCount = entry.batchCount
    for (let batch = 0; batch < Math.max(1, batchCount); batch++) {
      const isEmpty = batchCount === 0
      const isLast = batch >= batchCount - 1
      position = bytes.writeBigInt64BE(BigInt(entry.producerId), position)
      position = bytes.writeInt16BE(entry.epoch, position)
      position = bytes.writeInt32BE(isEmpty ? -1 : entry.lastSequenceOf(batch), position)
      position = bytes.writeBigInt64BE(BigInt(isEmpty ? -1 : entry.lastOffsetOf(batch)), position)
      position = bytes.writeInt32BE(isEmpty ? 0 : entry.offsetDeltaOf(batch), position)
      position = bytes.writeBigInt64BE(BigInt(isLast ? entry.lastTimestampMs : entry.timestampOf(batch)), position)
      position = bytes.writeInt32BE(entry.coordinatorEpoch, position)
      position = bytes.writeBigInt64BE(BigInt(entry.txnFirstOffset), position)
    }
  }
  bytes.writeUInt32BE(crc32c(bytes.subarray(ENTRIES_START)), 2)
  return bytes
}

/** Decodes a snapshot into the empty `state`. Returns false and leaves it empty if the snapshot is invalid. */
export function decodeSnapshot(
  bytes: Buffer,
  state: ProducerState,
  options: { nowMs: number; expirationMs: number }
): boolean {
  if (bytes.length < HEADER_BYTES || bytes.readInt16BE(0) !== VERSION) return false
  if (bytes.readUInt32BE(2) !== crc32c(bytes.subarray(ENTRIES_START))) return false
  if (bytes.length !== HEADER_BYTES + bytes.readInt32BE(ENTRIES_START) * ENTRY_BYTES) return false
  for (let position = HEADER_BYTES; position < bytes.length; position += ENTRY_BYTES) {
    const timestampMs = Number(bytes.readBigInt64BE(position + 26))
    const entry = state.restore(Number(bytes.readBigInt64BE(position)), bytes.readInt16BE(position + 8), options.nowMs)
    const lastOffset = Number(bytes.readBigInt64BE(position + 14))
    if (lastOffset >= 0)
      entry.addBatch(bytes.readInt32BE(position + 10), lastOffset, bytes.readInt32BE(position + 22), timestampMs)
    entry.lastTimestampMs = timestampMs
    entry.coordinatorEpoch = bytes.readInt32BE(position + 34)
    entry.txnFirstOffset = Number(bytes.readBigInt64BE(position + 38))
    // A snapshot stores record timestamps, which may be far older than the write. So that a restored producer does not
    // expire at once, it gets at least half of the expiration time.
    entry.lastActiveMs = Math.min(options.nowMs, Math.max(timestampMs, options.nowMs - options.expirationMs / 2))
  }
  state.reopenTransactions()
  return true
}

/** A second snapshot is kept, so that a corrupt one only causes a longer replay and loses no state. */
const RETAINED_SNAPSHOTS = 2

export interface SnapshotRestore {
  /** The producer state after all records below `offset`. */
  readonly state: ProducerState
  readonly offset: number
}

/** The producer snapshots of one partition directory. Changes are durable when they return. Throws DiskError. */
export class SnapshotFiles {
  readonly #disk: Disk
  readonly #directory: string
  readonly #writer: BackgroundWriter
  #offsets: readonly number[]

  constructor(disk: Disk, directory: string, offsets: readonly number[]) {
    this.#disk = disk
    this.#directory = directory
    this.#writer = new BackgroundWriter(disk)
    this.#offsets = offsets
  }

  /** The offsets of the snapshots, newest first. */
  get offsets(): readonly number[] {
    return this.#offsets
  }

  /**
   * Writes a snapshot of the producer state below `offset`. Retains the two newest snapshots and the snapshot at
   * `activeBaseOffset`, so that the active segment can be replayed without reading older segments.
   */
  save(offset: number, producers: ProducerState, activeBaseOffset: number): void {
    this.settle()
    if (this.#offsets[0] === offset) return
    replaceWhole(this.#disk, this.#path(offset), encodeSnapshot(producers))
    this.#add(offset, activeBaseOffset)
  }

  /** The asynchronous form of `save`. `onDurable` is not called if a concurrent change cancels the snapshot. */
  *store(offset: number, producers: ProducerState, activeBaseOffset: number, onDurable: () => void): FsyncWork {
    if (this.#offsets[0] === offset) return onDurable()
    yield* this.#writer.replace(this.#path(offset), encodeSnapshot(producers), () => {
      this.#add(offset, activeBaseOffset)
      onDurable()
    })
  }

  /**
   * Writes the snapshot of a segment roll under a temporary name. The returned work makes it durable, always fsyncs the
   * directory, and may be repeated after a DiskError. No higher snapshot may be started before that work ends.
   */
  prepare(offset: number, producers: ProducerState, activeBaseOffset: number): () => FsyncWork {
    withFile(this.#disk, this.#path(offset) + PENDING_SUFFIX, { create: true }, file => {
      file.truncate(0)
      file.write([encodeSnapshot(producers)], 0)
    })
    return () => this.#commit(offset, activeBaseOffset)
  }

  *#commit(offset: number, activeBaseOffset: number): FsyncWork {
    const disk = this.#disk
    const temporaryPath = this.#path(offset) + PENDING_SUFFIX
    if (disk.exists(temporaryPath)) {
      yield fileFsync(disk, temporaryPath)
      disk.rename(temporaryPath, this.#path(offset))
    }
    yield directoryFsync(disk, this.#directory)
    this.#add(offset, activeBaseOffset)
  }

  /** Completes or cancels a `store` in flight. */
  settle(): void {
    this.#writer.settle()
  }

  #add(offset: number, activeBaseOffset: number): void {
    const allOffsets = [...new Set([offset, ...this.#offsets])].sort((a, b) => b - a)
    const retainedOffsets = allOffsets.filter(
      (snapshotOffset, i) => i < RETAINED_SNAPSHOTS || snapshotOffset === activeBaseOffset
    )
    for (const oldOffset of allOffsets)
      if (!retainedOffsets.includes(oldOffset)) this.#disk.unlink(this.#path(oldOffset))
    this.#offsets = retainedOffsets
  }

  /**
   * Durably deletes the snapshots above `endOffset`. They describe truncated records, but would look valid once the log
   * has grown past their offsets again.
   */
  dropAbove(endOffset: number): void {
    this.settle()
    const retainedOffsets = this.#offsets.filter(offset => offset <= endOffset)
    if (retainedOffsets.length === this.#offsets.length) return
    for (const offset of this.#offsets) if (offset > endOffset) this.#disk.unlink(this.#path(offset))
    this.#disk.syncDirectory(this.#directory)
    this.#offsets = retainedOffsets
  }

  /**
   * Loads the newest valid snapshot in [from, until], or an empty state at offset 0 if there is none. `from` is the
   * log's first offset on disk. An older snapshot is unusable, because the markers that end its open transactions may
   * have been deleted.
   */
  restore(range: { from: number; until: number }, expiry: { nowMs: number; expirationMs: number }): SnapshotRestore {
    for (const candidate of this.#offsets) {
      if (candidate > range.until || candidate < range.from) continue
      const state = new ProducerState()
      const bytes = readWhole(this.#disk, this.#path(candidate))
      if (decodeSnapshot(bytes, state, expiry)) return { state, offset: candidate }
    }
    return { state: new ProducerState(), offset: 0 }
  }

  #path(offset: number): string {
    return `${this.#directory}/${logFileName(offset, 'snapshot')}`
  }
}
