// Serves reads below the local log start from the cache of remote segments. A search by timestamp or leader epoch
// downloads only what the metadata and indexes cannot rule out.
import {
  forEachRecord,
  isControl,
  readBaseOffset,
  readLastOffset,
  readLeaderEpoch,
  readMaxTimestamp,
  walkBatches
} from '@streambus/protocol/records'
import type { EpochEnd, TimestampOffset } from '@streambus/storage-log'
import { abortedBatches, type SegmentChunk } from '@streambus/tiered-storage'
import { type RemoteSegment, segmentIndexAt } from '../metadata/remote-table.ts'
import {
  type RemoteBatches,
  RemoteMiss,
  type RemoteRange,
  type RemoteRead,
  type RemoteTier
} from '../replica/remote-tier.ts'
import { ReadAhead } from './read-ahead.ts'
import { RemoteCounts } from './remote-counts.ts'
import { chunksOf, type OpenSegment, SegmentCache, type SegmentCacheOptions, segmentsOf } from './segment-cache.ts'

type BatchTest = (batches: Buffer, at: number) => boolean

export class RemoteReader implements RemoteTier {
  readonly #cache: SegmentCache
  readonly #readAhead: ReadAhead
  readonly #counts: RemoteCounts

  constructor(options: SegmentCacheOptions) {
    this.#cache = new SegmentCache(options)
    this.#readAhead = new ReadAhead(this.#cache, options.clock)
    this.#counts = new RemoteCounts(this.#cache)
  }

  /** The size of the cache, including indexes and downloads in flight. */
  get cachedBytes(): number {
    return this.#cache.sizeBytes
  }

  prepare(range: RemoteRange): void {
    const { open, chunk } = this.#locate(range)
    this.#cache.bytesFrom(open, chunk)
  }

  /** Returns batches from a single cached download, so that nothing is copied. */
  read(range: RemoteRange, limits: RemoteRead): RemoteBatches {
    const { startOffset } = range
    const { open, chunk } = this.#locate(range)
    const bytes = this.#cache.bytesFrom(open, chunk)
    let start = 0
    let end = 0
    let nextOffset = startOffset
    let isFull = false
    walkBatches(bytes, (at, sizeBytes) => {
      if (readBaseOffset(bytes, at) >= open.endOffset) return false
      const lastOffset = readLastOffset(bytes, at)
      if (lastOffset < startOffset) start = at + sizeBytes
      else {
        isFull = at + sizeBytes - start > limits.bytesMax && (at > start || !limits.minOneBatch)
        isFull ||= readBaseOffset(bytes, at) >= (limits.untilOffset ?? open.endOffset)
        if (isFull) return false
        nextOffset = lastOffset + 1
      }
      end = at + sizeBytes
      return true
    })
    if (!isFull) this.#cache.release(open, chunk)
    const batches = bytes.subarray(start, end)
    if (batches.length > 0) this.#readAhead.recordRead(range, nextOffset, batches.length)
    else if (!isFull) {
      // The segment's remaining offsets have no batches, so skip to its end.
      nextOffset = open.endOffset
      if (nextOffset < range.endOffset) return this.read({ ...range, startOffset: nextOffset }, limits)
    }
    const aborted = open.aborted.filter(each => each.lastOffset >= startOffset && each.firstOffset < nextOffset)
    return { batches, nextOffset, aborted }
  }

  findTimestamp(range: RemoteRange, timestamp: number): TimestampOffset | null {
    const mayMatch: BatchTest = (batches, at) => readMaxTimestamp(batches, at) >= timestamp
    for (const segment of segmentsOf(range)) {
      if (segment.maxTimestampMs < timestamp) continue
      const openSegment = this.#cache.open(range, segment)
      for (const chunk of chunksOf(openSegment)) {
        if (chunk.maxTimestampMs < timestamp) continue
        const match = this.#findRecord(openSegment, chunk, mayMatch, record => record.timestamp >= timestamp)
        if (match !== null) return match
      }
    }
    return null
  }

  /** Reads the batches, because the max timestamp of a segment or chunk may belong to a record outside the range. */
  findMaxTimestamp(range: RemoteRange, timestampMin: number): TimestampOffset | null {
    let max = timestampMin - 1
    const candidates = [...segmentsOf(range)].filter(segment => segment.maxTimestampMs > max)
    for (const segment of newestFirst(candidates)) {
      if (segment.maxTimestampMs <= max) break
      const openSegment = this.#cache.open(range, segment)
      for (const chunk of newestFirst(chunksOf(openSegment))) {
        if (chunk.maxTimestampMs <= max) break
        if (chunk.baseOffset >= range.startOffset && chunk.endOffset <= openSegment.endOffset)
          max = chunk.maxTimestampMs
        else {
          const updateMax = ({ timestamp }: TimestampOffset): boolean => {
            max = Math.max(max, timestamp)
            return false
          }
          this.#findRecord(openSegment, chunk, (batches, at) => readMaxTimestamp(batches, at) > max, updateMax)
        }
      }
    }
    return max < timestampMin ? null : this.findTimestamp(range, max)
  }

  findUnread(range: RemoteRange, withAborted: boolean): TimestampOffset | null {
    for (const segment of segmentsOf(range)) {
      const openSegment = this.#cache.open(range, segment)
      const isAborted = abortedBatches(withAborted ? [] : openSegment.aborted)
      const isVisible: BatchTest = (batches, at) => !isControl(batches, at) && !isAborted(batches, at)
      for (const chunk of chunksOf(openSegment)) {
        if (chunk.records === (withAborted ? 0 : chunk.abortedRecords)) continue
        const record = this.#findRecord(openSegment, chunk, isVisible, () => true)
        if (record !== null) return record
      }
    }
    return null
  }

  epochAt(range: RemoteRange): number {
    const offset = range.startOffset
    const segment = range.segments[segmentIndexAt(range.segments, offset)] as RemoteSegment
    if (segment.lastEpoch === 0) return 0
    return this.#cache.open(range, segment).epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1
  }

  epochEnd(range: RemoteRange, epoch: number): EpochEnd | null {
    const { segments } = range
    let low = 0
    for (let high = segments.length; low < high;) {
      const middle = (low + high) >>> 1
      if ((segments[middle] as RemoteSegment).lastEpoch <= epoch) low = middle + 1
      else high = middle
    }
    let previousEpoch = segments[low - 1]?.lastEpoch ?? epoch
    const fromOffset = Math.max(range.startOffset, segments[low]?.baseOffset ?? range.endOffset)
    for (const segment of segmentsOf({ ...range, startOffset: fromOffset })) {
      const openSegment = this.#cache.open(range, segment)
      for (const each of openSegment.epochs.filter(({ startOffset }) => startOffset < openSegment.endOffset)) {
        if (each.epoch > epoch)
          return { epoch: previousEpoch, endOffset: Math.max(each.startOffset, range.startOffset) }
        previousEpoch = each.epoch
      }
    }
    return null
  }

  timestampNear(range: RemoteRange): number {
    return this.#locate(range).chunk.firstTimestampMs
  }

  countRecords(range: RemoteRange, withAborted: boolean): ReturnType<RemoteTier['countRecords']> {
    return this.#counts.count(range, withAborted)
  }

  stop(): void {
    this.#cache.stop()
  }

  #locate(range: RemoteRange): { readonly open: OpenSegment; readonly chunk: SegmentChunk } {
    const { segments, startOffset } = range
    const open = this.#cache.open(range, segments[segmentIndexAt(segments, startOffset)] as RemoteSegment)
    return { open, chunk: open.chunks.find(({ endOffset }) => endOffset > startOffset) as SegmentChunk }
  }

  /** The chunk's first record inside the range that satisfies `matches`, in a batch that satisfies `mayMatch`. */
  #findRecord(
    segment: OpenSegment,
    chunk: SegmentChunk,
    mayMatch: BatchTest,
    matches: (record: TimestampOffset) => boolean
  ): TimestampOffset | null {
    const { startOffset } = segment.range
    const cachedBytes = this.#cache.bytesFrom(segment, chunk)
    const batches = cachedBytes.subarray(0, chunk.sizeBytes)
    let match: TimestampOffset | null = null
    walkBatches(batches, (at, sizeBytes) => {
      if (readBaseOffset(batches, at) >= segment.endOffset) return false
      if (readLastOffset(batches, at) < startOffset || !mayMatch(batches, at)) return true
      const leaderEpoch = readLeaderEpoch(batches, at)
      visitRecords(batches.subarray(at, at + sizeBytes), ({ offset, timestamp }) => {
        const record = { offset, timestamp, leaderEpoch }
        if (offset >= startOffset && offset < segment.endOffset && matches(record)) match = record
        return match === null
      })
      return match === null
    })
    // Mark the chunk for eviction only after a match: a search that waits for another download restarts and rereads it.
    if (match !== null && cachedBytes.length === batches.length) this.#cache.release(segment, chunk)
    return match
  }
}

/** A batch with a valid CRC can still have records that cannot be decoded. */
function visitRecords(batch: Buffer, visit: Parameters<typeof forEachRecord>[2]): void {
  try {
    forEachRecord(batch, {}, visit)
  } catch (cause) {
    const message = `the batch at offset ${readBaseOffset(batch, 0)} is invalid: ${(cause as Error).message}`
    throw new RemoteMiss(new Error(message, { cause }), null)
  }
}

function newestFirst<T extends { readonly maxTimestampMs: number }>(items: T[]): T[] {
  return items.sort((a, b) => b.maxTimestampMs - a.maxTimestampMs)
}
