// Finds the first consumer-visible record at or after an offset, for measuring consumer lag.
import type { BatchScanner } from '../segment/batch-scanner.ts'
import type { Segment } from '../segment/segment.ts'
import type { SegmentList } from '../segment/segment-list.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import { firstRecordSince, type RecordTime } from './time-lookup.ts'
import { AbortedRanges, type AbortedTransaction } from './transaction-index.ts'

/** Limits the batch headers scanned per call to a few milliseconds of work. The next call resumes the scan. */
export const BATCHES_MAX = 1_000

/** The part of a segment list that lookups need. */
export type SegmentView = Pick<SegmentList, 'all' | 'count' | 'floorIndex' | 'use'>

/** The part of `Log` that a search needs. */
export interface SearchedLog {
  readonly logStartOffset: number
  lookUp<T>(find: (segments: SegmentView) => T): T
  abortedTransactions(fromOffset: number, untilOffset: number): AbortedTransaction[]
}

export interface UnreadSearch {
  readonly fromOffset: number
  /** The exclusive upper bound, which is the high watermark. Markers at or above it are ignored. */
  readonly untilOffset: number
  readonly lastStableOffset: number
  readonly batchesMax?: number
}

/** The result of a search. Pass it to the next search, which then skips the range already scanned. */
export interface Unread {
  /** The offset at which the search began. */
  readonly fromOffset: number
  /**
   * The offset of `record`, or where the search stopped. No record in [fromOffset, nextOffset) is visible to consumers.
   */
  readonly nextOffset: number
  readonly untilOffset: number
  /** The first visible record, or null if none was found before `nextOffset`. */
  readonly record: RecordTime | null
  /** False while the transaction of `record` may still be aborted. */
  readonly isDecided: boolean
  /** Whether the search encountered a marker or a transactional record. */
  readonly sawTransactions: boolean
  /** The segment that holds `record`, to detect that compaction has replaced it. */
  readonly segment: Segment | null
}

/**
 * Finds the first consumer-visible record in [fromOffset, untilOffset), skipping markers and aborted records. It costs
 * an index lookup and one batch read, or no read if `previousResult` is still valid. Throws LogCorrupt, DiskError,
 * SegmentOffline.
 */
export function findUnread(log: SearchedLog, search: UnreadSearch, previousResult: Unread | null = null): Unread {
  const cachedResult = previousResult !== null && coversStart(previousResult, search) ? previousResult : null
  const from = Math.max(search.fromOffset, cachedResult?.nextOffset ?? 0, log.logStartOffset)
  return log.lookUp(segments => {
    if (cachedResult !== null && isStillValid(cachedResult, search, { segments, logStartOffset: log.logStartOffset }))
      return cachedResult
    return new UnreadScan(log, segments, search).run(from)
  })
}

/** Whether the previous result applies: it covers the new start offset, and the high watermark has not fallen. */
function coversStart(previousResult: Unread, { fromOffset, untilOffset }: UnreadSearch): boolean {
  return (
    fromOffset >= previousResult.fromOffset &&
    fromOffset <= previousResult.nextOffset &&
    untilOffset >= previousResult.untilOffset
  )
}

function isStillValid(
  cachedResult: Unread,
  search: UnreadSearch,
  logState: { segments: SegmentView; logStartOffset: number }
): boolean {
  const { record, untilOffset } = cachedResult
  if (record === null) return cachedResult.nextOffset === search.untilOffset
  if (record.offset < logState.logStartOffset) return false
  if (logState.segments.all[logState.segments.floorIndex(record.offset)] !== cachedResult.segment) return false
  return cachedResult.isDecided || untilOffset === search.untilOffset
}

class UnreadScan {
  readonly #log: SearchedLog
  readonly #segments: SegmentView
  readonly #search: UnreadSearch
  #abortedRanges: AbortedRanges | null = null
  #batchesLeft: number
  #sawTransactions = false

  constructor(log: SearchedLog, segments: SegmentView, search: UnreadSearch) {
    this.#log = log
    this.#segments = segments
    this.#search = search
    this.#batchesLeft = search.batchesMax ?? BATCHES_MAX
  }

  run(from: number): Unread {
    const { untilOffset } = this.#search
    for (let i = this.#segments.floorIndex(from); from < untilOffset && i < this.#segments.count; i++) {
      if ((this.#segments.all[i] as Segment).baseOffset >= untilOffset) break
      const result = this.#scanSegment(this.#segments.use(i), from)
      if (result !== null) return result
    }
    return this.#notFoundBelow(untilOffset)
  }

  /** Searches one segment. Returns null if the search must continue in the next. */
  #scanSegment(segment: Segment, from: number): Unread | null {
    const { untilOffset, lastStableOffset, fromOffset } = this.#search
    const scanner = segment.scanBefore(from)
    while (segment.advance(scanner)) {
      const { batch } = scanner
      if (batch.lastOffset < from) continue
      if (batch.baseOffset >= untilOffset) return this.#notFoundBelow(untilOffset)
      if (this.#batchesLeft-- <= 0) return this.#notFoundBelow(Math.max(from, batch.baseOffset))
      const record = this.#isReadable(batch) ? firstRecordFrom(segment, scanner, from) : null
      if (record === null) continue
      if (record.offset >= untilOffset) return this.#notFoundBelow(untilOffset)
      const isDecided = !batch.isTransactional || batch.lastOffset < lastStableOffset
      const sawTransactions = this.#sawTransactions
      return { fromOffset, nextOffset: record.offset, untilOffset, record, isDecided, sawTransactions, segment }
    }
    return null
  }

  #isReadable(batch: StoredBatch): boolean {
    this.#sawTransactions ||= batch.isTransactional || batch.isControl
    if (batch.isControl || batch.recordCount === 0) return false
    if (!batch.isTransactional) return true
    const { untilOffset } = this.#search
    this.#abortedRanges ??= new AbortedRanges(this.#log.abortedTransactions(batch.baseOffset, untilOffset), untilOffset)
    return !this.#abortedRanges.has(batch)
  }

  #notFoundBelow(nextOffset: number): Unread {
    const { fromOffset, untilOffset } = this.#search
    const resumeOffset = Math.max(fromOffset, nextOffset)
    const sawTransactions = this.#sawTransactions
    return {
      fromOffset,
      nextOffset: resumeOffset,
      untilOffset,
      record: null,
      isDecided: true,
      sawTransactions,
      segment: null
    }
  }
}

function firstRecordFrom(segment: Segment, scanner: BatchScanner, fromOffset: number): RecordTime | null {
  return firstRecordSince(segment, scanner, { fromOffset, timestamp: Number.NEGATIVE_INFINITY })
}
