// Decides which batches and records compaction keeps, by Kafka's rules, and counts them.
import { skippedMs, type TimeSkips } from '@streambus/base'
import { DELETE_HORIZON_BIT, HEADER_BYTES, readBaseTimestamp, readRecordCount } from '@streambus/protocol/records'
import type { ProducerEntry } from '../producer/producer-entry.ts'
import { readMarker } from '../producer/producer-replay.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import type { BatchReader } from './batch-reader.ts'
import type { KeyMap } from './key-map.ts'
import { RecordIterator } from './record-iterator.ts'
import type { TransactionTracker } from './transactions.ts'

/** In 71,000 years. Timestamps are stored relative to the delete horizon, and a later one would round them. */
const HORIZON_MS_MAX = 2 ** 51

/** The last write of an active producer. Compaction keeps that batch, because sequence validation depends on it. */
export interface LastRecord {
  readonly producerId: number
  readonly producerEpoch: number
  /** The last offset of the producer's data, or −1 if its current epoch has only a transaction marker. */
  readonly lastDataOffset: number
}

/** Extracts each producer's last write from the producer state. */
export function lastRecordsOf(
  producers: Iterable<Pick<ProducerEntry, 'producerId' | 'epoch' | 'batchCount' | 'lastOffsetOf'>>
): LastRecord[] {
  return Array.from(producers, entry => ({
    producerId: entry.producerId,
    producerEpoch: entry.epoch,
    lastDataOffset: entry.batchCount === 0 ? -1 : entry.lastOffsetOf(entry.batchCount - 1)
  }))
}

export interface FilterRules {
  readonly map: KeyMap
  /** The key map covers the offsets below this one. */
  readonly endOffset: number
  /** The end of the cleanable range. Its last batch is kept, even if empty, so that its last offset is not lost. */
  readonly upToOffset: number
  readonly nowMs: number
  readonly skips?: TimeSkips
  readonly deleteRetentionMs: number
  /** Tombstones and markers at or above this offset are kept, however old they are, and get no delete horizon. */
  readonly purgeLimit: number
  /** See `CompactionInput.compactedOffset`. */
  readonly compactedOffset: number
  readonly lastRecordOf: (producerId: number) => LastRecord | undefined
  readonly transactions: TransactionTracker
  readonly stats: CompactionStats
}

/**
 * What happens to a batch: it is dropped, copied, reduced to its header (`empty`), or rebuilt from the kept records.
 */
export type BatchAction = 'drop' | 'copy' | 'empty' | 'rebuild'

/**
 * Whether a delete horizon (−1 if none) has passed. Tests can fast-forward the clock (`skips`). Only the time skipped
 * after the horizon was set, which was at `horizonMs - deleteRetentionMs`, is added to `nowMs`.
 */
export function hasHorizonPassed(
  horizonMs: number,
  { nowMs, skips, deleteRetentionMs }: Pick<FilterRules, 'nowMs' | 'skips' | 'deleteRetentionMs'>
): boolean {
  return horizonMs >= 0 && horizonMs <= nowMs + skippedMs(skips, horizonMs - deleteRetentionMs)
}

/** Decides which batches and records are kept, by Kafka's rules. It must see the batches in offset order. */
export class BatchFilter {
  /** The records of the batch last passed to `chooseAction`. */
  readonly record = new RecordIterator()
  /** Holds 1 for each kept record. Only the first `recordCount` elements are valid. */
  retainFlags = new Uint8Array(1024)
  recordCount = 0
  retainedCount = 0
  /** Largest timestamp of the kept records of a batch with CreateTime. */
  maxTimestamp = -1
  /** The delete horizon to set on the batch, or −1 if none. */
  newHorizonMs = -1
  /** Whether the batch's delete horizon is replaced: by `newHorizonMs`, or by none. */
  isHorizonChanged = false
  /** The timestamp of the first kept record. */
  firstTimestamp = -1
  /** One past the last tombstone or marker that has expired and was removed so far, or 0 if there is none. */
  purgedOffset = 0
  readonly #rules: FilterRules
  #hasTombstone = false
  #isPurging = true

  constructor(rules: FilterRules) {
    this.#rules = rules
  }

  /**
   * Keeps all further tombstones and markers, and gives them no delete horizon, because records that they refer to may
   * remain in an earlier segment.
   */
  stopPurging(): void {
    this.#isPurging = false
  }

  /** Chooses the action for the reader's current batch. Throws LogCorrupt. */
  chooseAction(reader: BatchReader): BatchAction {
    const { batch, bytes, at } = reader
    const { nowMs, stats, transactions } = this.#rules
    this.recordCount = readRecordCount(bytes, at)
    const hasHorizon = (batch.attributes & DELETE_HORIZON_BIT) !== 0
    const isHorizonCopied = hasHorizon && batch.lastOffset >= this.#rules.compactedOffset
    const horizonMs = hasHorizon && !isHorizonCopied ? readBaseTimestamp(bytes, at) : -1
    const isExpired = hasHorizonPassed(horizonMs, this.#rules)
    const { isControl } = batch
    // Call the tracker before any early return, because it must see every transactional batch.
    const isDiscardable = isControl
      ? transactions.isMarkerWithoutData(batch, readMarker(bytes.subarray(at, at + batch.sizeBytes), HEADER_BYTES))
      : transactions.isAborted(batch)
    stats.recordsRead += this.recordCount
    if (isDiscardable && (!isControl || (isExpired && this.#tryPurge(batch.lastOffset)))) {
      if (isControl) stats.markersDropped += this.recordCount
      else stats.abortedDropped += this.recordCount
      return this.#actionWhenEmpty(reader)
    }
    this.#select(reader, isExpired)
    stats.recordsKept += this.retainedCount
    if (this.retainedCount === 0) return this.#actionWhenEmpty(reader)
    const needsHorizon = this.#hasTombstone || (isDiscardable && isControl)
    // Unlike in Kafka, a tombstone gets its delete horizon only once a round's key map covers it.
    const lacksHorizon = this.#isPurging && needsHorizon && horizonMs < 0 && batch.lastOffset < this.#rules.endOffset
    // Set no delete horizon at or above the purge limit: a lagging replica may still serve the deleted value, and its
    // consumers must find the tombstone here after a failover.
    const isHorizonDue = lacksHorizon && batch.lastOffset < this.#rules.purgeLimit
    this.newHorizonMs = isHorizonDue ? Math.min(nowMs + this.#rules.deleteRetentionMs, HORIZON_MS_MAX) : -1
    this.isHorizonChanged = isHorizonDue || isHorizonCopied
    const retainUntilMs = needsHorizon ? Math.max(horizonMs, this.newHorizonMs, lacksHorizon ? nowMs : -1) : -1
    if (retainUntilMs >= 0 && (stats.nextHorizonMs < 0 || retainUntilMs < stats.nextHorizonMs))
      stats.nextHorizonMs = retainUntilMs
    return this.retainedCount === this.recordCount && !this.isHorizonChanged ? 'copy' : 'rebuild'
  }

  #actionWhenEmpty({ batch }: BatchReader): BatchAction {
    if (!this.#isRetainedWhenEmpty(batch)) return 'drop'
    return this.recordCount === 0 ? 'copy' : 'empty'
  }

  #isRetainedWhenEmpty(batch: StoredBatch): boolean {
    if (batch.lastOffset + 1 === this.#rules.upToOffset) return true
    const lastRecord = batch.producerId < 0 ? undefined : this.#rules.lastRecordOf(batch.producerId)
    if (lastRecord === undefined) return false
    if (lastRecord.lastDataOffset >= 0) return batch.lastOffset === lastRecord.lastDataOffset
    // Keep the marker that began the producer's epoch, because it fences older epochs.
    return batch.isControl && batch.producerEpoch === lastRecord.producerEpoch
  }

  #select(reader: BatchReader, isExpired: boolean): void {
    const { batch, bytes, at } = reader
    const { record } = this
    record.begin(reader, this.recordCount)
    if (this.retainFlags.length < this.recordCount) this.retainFlags = new Uint8Array(this.recordCount * 2)
    const baseTimestamp = readBaseTimestamp(bytes, at)
    this.retainedCount = 0
    this.maxTimestamp = -1
    this.#hasTombstone = false
    for (let i = 0; record.next(); i++) {
      const isRetained = batch.isControl || this.#isRetained(batch.baseOffset + record.offsetDelta, isExpired)
      this.retainFlags[i] = isRetained ? 1 : 0
      if (!isRetained) continue
      if (this.retainedCount++ === 0) this.firstTimestamp = baseTimestamp + record.timestampDelta
      if (record.valueBytes < 0) this.#hasTombstone = true
      this.maxTimestamp = Math.max(this.maxTimestamp, baseTimestamp + record.timestampDelta)
    }
  }

  #isRetained(offset: number, isExpired: boolean): boolean {
    const { map, endOffset, stats } = this.#rules
    if (offset >= endOffset) return true
    const { record } = this
    if (record.keyBytes < 0) {
      stats.keylessDropped++
      return false
    }
    if (offset < map.get(record.records, record.keyAt, record.keyAt + record.keyBytes)) return false
    if (record.valueBytes >= 0 || !isExpired || !this.#tryPurge(offset)) return true
    stats.tombstonesDropped++
    return false
  }

  /** Returns true, and advances `purgedOffset`, if the expired tombstone or marker at `offset` may be removed. */
  #tryPurge(offset: number): boolean {
    if (!this.#isPurging || offset >= this.#rules.purgeLimit) return false
    this.purgedOffset = offset + 1
    return true
  }
}

/** The statistics of one compaction round. They are plain data, because they are sent between threads. */
export interface CompactionStats {
  /** The bytes read to build the key map. */
  mapBytesRead: number
  keys: number
  /** Whether the round ended early because the key map was full, so that another round is due. */
  isMapFull: boolean
  /** The bytes read while rewriting segments. */
  bytesRead: number
  bytesWritten: number
  /** The number of segments left uncompacted for lack of disk space. The record counts include their records. */
  segmentsSkipped: number
  recordsRead: number
  recordsKept: number
  /** Dropped records that had no key, and so could never be superseded. */
  keylessDropped: number
  tombstonesDropped: number
  abortedDropped: number
  /** The number of commit and abort markers removed. */
  markersDropped: number
  /** The earliest delete horizon of the tombstones and markers that were kept, or −1 if there is none. */
  nextHorizonMs: number
  durationMs: number
}

export function newStats(): CompactionStats {
  return {
    mapBytesRead: 0,
    keys: 0,
    isMapFull: false,
    bytesRead: 0,
    bytesWritten: 0,
    segmentsSkipped: 0,
    recordsRead: 0,
    recordsKept: 0,
    keylessDropped: 0,
    tombstonesDropped: 0,
    abortedDropped: 0,
    markersDropped: 0,
    nextHorizonMs: -1,
    durationMs: 0
  }
}
