// Counts the consumer-visible records from an offset on, reading each batch only once.
import type { Segment } from '../segment/segment.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import { BATCHES_MAX, type SearchedLog, type SegmentView, type UnreadSearch } from './record-after.ts'
import { AbortedRanges } from './transaction-index.ts'

/**
 * Limits the batches scanned above the last stable offset. Their counts are not final, and are redone as the log grows.
 */
const UNSTABLE_BATCHES_MAX = 1_000
/** The maximum number of `CountedRun` objects cached per segment. The least recently used one is evicted. */
const RUNS_MAX = 16

export type CountSearch = UnreadSearch

export interface RecordCount {
  /** An upper bound of the count: each offset that was not scanned counts as one record. */
  readonly records: number
  /** False if the scan reached its batch limit. The next call resumes it. */
  readonly isDone: boolean
}

/**
 * Counts a log's consumer-visible records from an offset on, which excludes markers and aborted records. Records of
 * open transactions count, because they may still commit. Counts are cached per segment for all callers, so each batch
 * header is read once.
 */
export class RecordCounts {
  readonly #cache = new CountCache()

  /** Records in [fromOffset, untilOffset). Throws LogCorrupt, DiskError, SegmentOffline. */
  count(log: SearchedLog, search: CountSearch): RecordCount {
    const count = log.lookUp(segments => new CountScan(this.#cache, log, segments, search).run())
    if (count.isDone) this.#cache.dropAborted()
    return count
  }
}

class CountCache {
  readonly #runs = new WeakMap<Segment, CountedRun[]>()
  /**
   * Record counts above the last stable offset (LSO), by start offset. Cleared when the LSO or `untilOffset` changes.
   */
  readonly #unstableCounts = new Map<number, number>()
  #untilOffset = -1
  #lastStableOffset = -1
  #useCount = 0
  #abortedCache: { readonly fromOffset: number; readonly untilOffset: number; readonly ranges: AbortedRanges } | null =
    null

  runsOf(segment: Segment): CountedRun[] {
    let runs = this.#runs.get(segment)
    if (runs === undefined) this.#runs.set(segment, (runs = []))
    return runs
  }

  markUsed(run: CountedRun): void {
    run.lastUse = ++this.#useCount
  }

  /** The aborted transactions in a range below the last stable offset. They are cached for the next call. */
  abortedBetween(log: SearchedLog, fromOffset: number, untilOffset: number): AbortedRanges {
    const cachedRanges = this.#abortedCache
    if (cachedRanges !== null && fromOffset >= cachedRanges.fromOffset && untilOffset <= cachedRanges.untilOffset)
      return cachedRanges.ranges
    const ranges = new AbortedRanges(log.abortedTransactions(fromOffset, untilOffset), Number.POSITIVE_INFINITY)
    this.#abortedCache = { fromOffset, untilOffset, ranges }
    return ranges
  }

  /** Frees the cached aborted transactions once the count is complete. */
  dropAborted(): void {
    this.#abortedCache = null
  }

  unstableCountsFor({ untilOffset, lastStableOffset }: CountSearch): Map<number, number> {
    const hasSameBounds = untilOffset === this.#untilOffset && lastStableOffset === this.#lastStableOffset
    if (!hasSameBounds) this.#unstableCounts.clear()
    this.#untilOffset = untilOffset
    this.#lastStableOffset = lastStableOffset
    return this.#unstableCounts
  }
}

interface SegmentCount {
  readonly records: number
  /**
   * Why counting stopped: at the segment's end (`decided`), the last stable offset (`open`) or the batch limit
   * (`later`).
   */
  readonly end: 'decided' | 'open' | 'later'
  /** File position of the next batch. */
  readonly position: number
  readonly endOffset: number
}

class CountScan {
  readonly #cache: CountCache
  readonly #log: SearchedLog
  readonly #segments: SegmentView
  readonly #search: CountSearch
  #batchesLeft: number

  constructor(cache: CountCache, log: SearchedLog, segments: SegmentView, search: CountSearch) {
    this.#cache = cache
    this.#log = log
    this.#segments = segments
    this.#search = search
    this.#batchesLeft = search.batchesMax ?? BATCHES_MAX
  }

  run(): RecordCount {
    const { fromOffset, untilOffset } = this.#search
    let records = 0
    let from = fromOffset
    for (let i = this.#segments.floorIndex(from); from < untilOffset && i < this.#segments.count; i++) {
      const segment = this.#segments.use(i)
      if (segment.baseOffset >= untilOffset) break
      const segmentCount = this.#countInSegment(i, Math.max(from, segment.baseOffset))
      records += segmentCount.records
      from = Math.max(from, segmentCount.endOffset)
      if (from >= untilOffset) break
      if (segmentCount.end === 'open')
        return { records: records + this.#countUnstable(i, segmentCount.position, from), isDone: true }
      if (segmentCount.end === 'later') return { records: records + untilOffset - from, isDone: false }
    }
    return { records, isDone: true }
  }

  /** Counts the records below the last stable offset in the segment at `index`, starting at `offset`. */
  #countInSegment(index: number, offset: number): SegmentCount {
    const segment = this.#segments.use(index)
    const emptyCount = { records: 0, end: 'decided', position: segment.sizeBytes, endOffset: offset } as const
    if (segment.endOffset >= 0 && offset >= segment.endOffset) return emptyCount
    const runs = this.#cache.runsOf(segment)
    const run = runs.find(candidate => candidate.has(offset)) ?? this.#beginRun(segment, runs, offset)
    if (run === null) return emptyCount
    this.#cache.markUsed(run)
    let end = this.#extendRun(index, runs, run)
    while (end === 'joined') end = this.#extendRun(index, runs, run)
    // The cached range may extend past this search, if an earlier caller had a higher `untilOffset`.
    const recordsBelowEnd = this.#recordsBefore(segment, run, this.#search.untilOffset)
    const records = recordsBelowEnd - this.#recordsBefore(segment, run, offset)
    return { records, end, position: run.position, endOffset: run.endOffset }
  }

  /** Starts a `CountedRun` at `offset`. Returns null if the segment has no batch at or after that offset. */
  #beginRun(segment: Segment, runs: CountedRun[], offset: number): CountedRun | null {
    const position = offset <= segment.baseOffset ? 0 : segment.positionOf(offset)
    if (position < 0 || position >= segment.sizeBytes) return null
    const scanner = segment.scanNear(position)
    if (!segment.advance(scanner)) return null
    const run = new CountedRun(Math.min(offset, scanner.batch.baseOffset), position)
    if (runs.length >= RUNS_MAX) {
      const oldest = runs.reduce((oldestSoFar, candidate) =>
        candidate.lastUse < oldestSoFar.lastUse ? candidate : oldestSoFar
      )
      runs.splice(runs.indexOf(oldest), 1)
    }
    const nextRunIndex = runs.findIndex(candidate => candidate.startPosition >= position)
    runs.splice(nextRunIndex < 0 ? runs.length : nextRunIndex, 0, run)
    return run
  }

  /** Extends a run of counted batches up to the last stable offset, or up to the next run, which is then merged. */
  #extendRun(index: number, runs: CountedRun[], run: CountedRun): SegmentCount['end'] | 'joined' {
    const segment = this.#segments.use(index)
    const { lastStableOffset } = this.#search
    const nextRun = runs[runs.indexOf(run) + 1]
    if (nextRun !== undefined && run.position >= nextRun.startPosition) {
      run.join(nextRun)
      runs.splice(runs.indexOf(nextRun), 1)
      return 'joined'
    }
    if (run.undecidedOffset >= lastStableOffset) return 'open'
    if (run.position >= segment.sizeBytes) return 'decided'
    const untilOffset = Math.min(lastStableOffset, this.#segments.all[index + 1]?.baseOffset ?? lastStableOffset)
    const countVisibleRecords = this.#visibleRecordCounter(untilOffset)
    const scanner = segment.scanNear(run.position)
    const { batch } = scanner
    while (segment.advance(scanner)) {
      if (nextRun !== undefined && scanner.position >= nextRun.startPosition) return this.#extendRun(index, runs, run)
      if (batch.lastOffset >= lastStableOffset) {
        run.undecidedOffset = batch.lastOffset
        return 'open'
      }
      if (this.#batchesLeft-- <= 0) return 'later'
      run.add(batch, countVisibleRecords(batch))
    }
    return 'decided'
  }

  /** Counts the consumer-visible records of a `CountedRun` that precede `offset`. */
  #recordsBefore(segment: Segment, run: CountedRun, offset: number): number {
    if (offset >= run.endOffset) return run.records
    const cachedCount = run.countsByOffset.get(offset)
    if (cachedCount !== undefined) return cachedCount
    const indexEntry = offset <= run.fromOffset ? null : run.indexEntryBefore(offset)
    if (indexEntry === null) return 0
    let { records } = indexEntry
    const countVisibleRecords = this.#visibleRecordCounter(offset)
    const scanner = segment.scanNear(indexEntry.position)
    const { batch } = scanner
    while (segment.advance(scanner) && batch.baseOffset < offset) {
      const count = countVisibleRecords(batch)
      records += count - Math.min(count, Math.max(0, batch.lastOffset + 1 - offset))
    }
    run.cacheCount(offset, records)
    return records
  }

  /** Counts the records above the last stable offset, starting at byte `position` of the segment with index `first`. */
  #countUnstable(first: number, position: number, fromOffset: number): number {
    const { untilOffset } = this.#search
    const cachedCounts = this.#cache.unstableCountsFor(this.#search)
    const cachedCount = cachedCounts.get(fromOffset)
    if (cachedCount !== undefined) return cachedCount
    const countVisibleRecords = createRecordCounter(
      offset => new AbortedRanges(this.#log.abortedTransactions(offset, untilOffset), untilOffset)
    )
    let records = 0
    let batchesLeft = UNSTABLE_BATCHES_MAX
    let from = fromOffset
    for (let i = first; from < untilOffset && batchesLeft >= 0 && i < this.#segments.count; i++) {
      const segment = this.#segments.use(i)
      const scanner = segment.scanNear(i === first ? position : 0)
      const { batch } = scanner
      while (segment.advance(scanner) && batch.baseOffset < untilOffset) {
        if (batchesLeft-- <= 0) break
        const endOffset = Math.min(batch.lastOffset + 1, untilOffset)
        records += Math.min(countVisibleRecords(batch), Math.max(0, endOffset - Math.max(batch.baseOffset, from)))
        from = Math.max(from, endOffset)
      }
    }
    if (batchesLeft < 0) records += untilOffset - from
    cachedCounts.set(fromOffset, records)
    return records
  }

  /** Returns a function that counts a batch's visible records. `untilOffset` is at most the last stable offset. */
  #visibleRecordCounter(untilOffset: number): (batch: StoredBatch) => number {
    return createRecordCounter(from => this.#cache.abortedBetween(this.#log, from, untilOffset))
  }
}

/** Returns a function that counts a batch's visible records. It calls `abortedFrom` lazily, at most once. */
function createRecordCounter(abortedFrom: (offset: number) => AbortedRanges): (batch: StoredBatch) => number {
  let abortedRanges: AbortedRanges | null = null
  return batch => {
    if (batch.isControl) return 0
    if (!batch.isTransactional) return batch.recordCount
    abortedRanges ??= abortedFrom(batch.baseOffset)
    return abortedRanges.has(batch) ? 0 : batch.recordCount
  }
}

/** The number of batches between two sparse index entries, which bounds the headers that a lookup scans. */
const INDEX_INTERVAL_BATCHES = 128
/** The maximum number of offsets whose record count is cached. */
const CACHED_OFFSETS_MAX = 1_000

/** A sparse index entry: `records` is the count before the batch at `position`. */
interface IndexEntry {
  readonly offset: number
  readonly position: number
  readonly records: number
}

/** Consecutive batches below the last stable offset, whose count of consumer-visible records is therefore final. */
class CountedRun {
  readonly startPosition: number
  /** The run covers the offsets [fromOffset, endOffset). */
  readonly fromOffset: number
  endOffset: number
  /** The file position of the next batch. */
  position: number
  records = 0
  /** Last offset of the next batch, if its transaction was open when it was examined; else −1. */
  undecidedOffset = -1
  /** The value of the cache's use counter when this run was last used, for LRU eviction. */
  lastUse = 0
  /** Caches the number of records before each requested offset. */
  readonly countsByOffset = new Map<number, number>()
  #sparseIndex: IndexEntry[] = []
  #batchesSinceEntry = INDEX_INTERVAL_BATCHES

  constructor(fromOffset: number, position: number) {
    this.startPosition = position
    this.position = position
    this.fromOffset = fromOffset
    this.endOffset = fromOffset
  }

  has(offset: number): boolean {
    return offset >= this.fromOffset && offset <= this.endOffset
  }

  /** Adds the next batch, which has `records` consumer-visible records. */
  add({ baseOffset, lastOffset, sizeBytes }: StoredBatch, records: number): void {
    if (this.#batchesSinceEntry >= INDEX_INTERVAL_BATCHES) {
      this.#sparseIndex.push({ offset: baseOffset, position: this.position, records: this.records })
      this.#batchesSinceEntry = 0
    }
    this.#batchesSinceEntry++
    this.records += records
    this.position += sizeBytes
    this.endOffset = lastOffset + 1
  }

  /** Merges the run that begins where this one ends. */
  join(nextRun: CountedRun): void {
    for (const { offset, position, records } of nextRun.#sparseIndex) {
      this.#sparseIndex.push({ offset, position, records: this.records + records })
    }
    this.#batchesSinceEntry = nextRun.#batchesSinceEntry
    this.records += nextRun.records
    this.position = nextRun.position
    this.endOffset = Math.max(this.endOffset, nextRun.endOffset)
    this.undecidedOffset = nextRun.undecidedOffset
  }

  /** The last sparse index entry at or before `offset`, or null if the first batch starts after it. */
  indexEntryBefore(offset: number): IndexEntry | null {
    let low = 0
    let high = this.#sparseIndex.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#sparseIndex[middle] as IndexEntry).offset <= offset) low = middle + 1
      else high = middle
    }
    return this.#sparseIndex[low - 1] ?? null
  }

  cacheCount(offset: number, records: number): void {
    if (this.countsByOffset.size >= CACHED_OFFSETS_MAX) this.countsByOffset.clear()
    this.countsByOffset.set(offset, records)
  }
}
