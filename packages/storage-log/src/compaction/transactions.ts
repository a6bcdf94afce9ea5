// Finds aborted transactions in a log, and transaction markers that are no longer needed, for compaction.
import { type Disk, type DiskFile, withFile } from '@streambus/base'
import { HEADER_BYTES } from '@streambus/protocol/records'
import { LogCorrupt } from '../errors.ts'
import { logFileName } from '../file-names.ts'
import { type EndMarker, readMarker } from '../producer/producer-replay.ts'
import { BatchScanner, SCAN_CHUNK_BYTES } from '../segment/batch-scanner.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import { type CompactionHooks, throttleOrStop } from './batch-reader.ts'
import type { SegmentMetadata } from './plan.ts'

export interface AbortedRange {
  readonly producerId: number
  /** The first offset of the transaction's data that is still in the log. */
  readonly firstOffset: number
  /** Offset of the abort marker. */
  readonly lastOffset: number
}

/** The read limit for a control batch. A normal transaction marker has 78 bytes. */
const MARKER_BYTES_MAX = 1024
/**
 * Limits the in-memory list of aborted transactions to about 60 MB. Past the limit, the compaction round ends at the
 * next segment boundary, but it always includes one dirty segment so that compaction makes progress.
 */
const ABORTED_TRANSACTIONS_MAX = 1 << 20

export interface TransactionScanOptions {
  readonly disk: Disk
  readonly directory: string
  /** All segments, including the active one, because a transaction's marker may be beyond the cleanable range. */
  readonly segments: readonly SegmentMetadata[]
  readonly firstDirtyOffset: number
  readonly upToOffset: number
  /** Only markers below this offset count, because they are durable and cannot be truncated. */
  readonly decidedOffset: number
  readonly hooks: CompactionHooks
}

/**
 * Finds the aborted transactions with data below `upToOffset`, sorted by first offset. It reads batch headers and
 * markers instead of trusting an index: an aborted record mistaken for a committed one would delete a valid value.
 *
 * If a transaction in the range is undecided, the returned `upToOffset` is lowered to its segment's base offset. Throws
 * LogCorrupt, DiskError, CompactionStopped.
 */
export function findAborted(options: TransactionScanOptions): { aborted: AbortedRange[]; upToOffset: number } {
  const scan = new TransactionScan(options.upToOffset, options.decidedOffset)
  for (const segment of options.segments) {
    if (segment.baseOffset >= scan.upToOffset && scan.isSettled) break
    const isOverLimit = scan.aborted.length >= ABORTED_TRANSACTIONS_MAX && segment.baseOffset > options.firstDirtyOffset
    if (isOverLimit && segment.baseOffset < scan.upToOffset) scan.upToOffset = segment.baseOffset
    if (segment.sizeBytes > 0 && !scanFile(options, segment, scan)) break
  }
  const undecidedOffset = scan.firstUndecided
  const undecidedSegment = options.segments.find(segment => segment.endOffset > undecidedOffset)
  scan.aborted.sort((a, b) => a.firstOffset - b.firstOffset)
  return {
    aborted: scan.aborted,
    upToOffset: Math.min(scan.upToOffset, undecidedSegment?.baseOffset ?? Number.MAX_SAFE_INTEGER)
  }
}

class TransactionScan {
  readonly aborted: AbortedRange[] = []
  upToOffset: number
  readonly decidedOffset: number
  /** The first offset of each open transaction, by producer id. */
  readonly #openTransactions = new Map<number, number>()

  constructor(upToOffset: number, decidedOffset: number) {
    this.upToOffset = upToOffset
    this.decidedOffset = decidedOffset
  }

  get isSettled(): boolean {
    return this.#openTransactions.size === 0
  }

  get firstUndecided(): number {
    let first = Number.MAX_SAFE_INTEGER
    for (const offset of this.#openTransactions.values()) first = Math.min(first, offset)
    return first
  }

  data(batch: StoredBatch): void {
    const isNew = batch.baseOffset < this.upToOffset && !this.#openTransactions.has(batch.producerId)
    if (isNew) this.#openTransactions.set(batch.producerId, batch.baseOffset)
  }

  marker(batch: StoredBatch, marker: EndMarker | null): void {
    const { producerId, lastOffset } = batch
    const firstOffset = this.#openTransactions.get(producerId)
    if (marker === null || firstOffset === undefined) return
    this.#openTransactions.delete(producerId)
    if (marker.isAbort) this.aborted.push({ producerId, firstOffset, lastOffset })
  }
}

/** Scans one segment. Returns false once the scan has reached `decidedOffset`. */
function scanFile(options: TransactionScanOptions, segment: SegmentMetadata, scan: TransactionScan): boolean {
  const path = `${options.directory}/${logFileName(segment.baseOffset, 'log')}`
  return withFile(options.disk, path, { readOnly: true }, file => {
    const scanner = new BatchScanner(file, { from: 0, until: segment.sizeBytes, chunkBytes: SCAN_CHUNK_BYTES })
    const { batch } = scanner
    let throttledPosition = 0
    for (let step = scanner.next(); step !== 'end'; step = scanner.next()) {
      const { position } = scanner
      if (position - throttledPosition >= SCAN_CHUNK_BYTES) {
        throttleOrStop(options.hooks, position - throttledPosition)
        throttledPosition = position
      }
      if (step === 'bad') {
        throw new LogCorrupt({ path, position, reason: 'the bytes are not a record batch', quarantined: null })
      }
      if (batch.baseOffset >= scan.decidedOffset) return false
      if (batch.producerId < 0 || !batch.isTransactional) continue
      if (batch.isControl) scan.marker(batch, storedMarker(file, position, batch.sizeBytes))
      else scan.data(batch)
    }
    return true
  })
}

function storedMarker(file: DiskFile, position: number, sizeBytes: number): EndMarker | null {
  const bytes = Buffer.alloc(Math.min(sizeBytes, MARKER_BYTES_MAX))
  file.read(bytes, position)
  return readMarker(bytes, HEADER_BYTES)
}

/**
 * Follows the log's batches in order, to identify aborted data and the markers whose transaction has no data left
 * (KIP-98, KIP-534).
 */
export class TransactionTracker {
  readonly #abortedRanges: readonly AbortedRange[]
  #nextAbortedIndex = 0
  /** The ids of the producers whose current transaction will end with an abort marker. */
  readonly #ongoing = new Set<number>()
  readonly #producersWithData = new Set<number>()

  /** `abortedRanges` must be sorted by first offset, as `findAborted` returns it. */
  constructor(abortedRanges: readonly AbortedRange[]) {
    this.#abortedRanges = abortedRanges
  }

  /** Whether the data batch belongs to an aborted transaction. */
  isAborted(batch: StoredBatch): boolean {
    if (!batch.isTransactional) return false
    this.#consumeAbortedUpTo(batch)
    this.#producersWithData.add(batch.producerId)
    return this.#ongoing.has(batch.producerId)
  }

  /** Whether the marker's transaction has no data left in the log. */
  isMarkerWithoutData(batch: StoredBatch, marker: EndMarker | null): boolean {
    if (marker === null) return false
    this.#ongoing.delete(batch.producerId)
    return !this.#producersWithData.delete(batch.producerId)
  }

  #consumeAbortedUpTo(batch: StoredBatch): void {
    for (; this.#nextAbortedIndex < this.#abortedRanges.length; this.#nextAbortedIndex++) {
      const transaction = this.#abortedRanges[this.#nextAbortedIndex] as AbortedRange
      if (transaction.firstOffset > batch.baseOffset) return
      // Skip transactions that ended before the first batch of this pass.
      if (transaction.lastOffset >= batch.baseOffset) this.#ongoing.add(transaction.producerId)
    }
  }
}
