// Runs one compaction round on one log. Its input and result are serializable, so it can run in a worker thread.
import { assert, type Clock, type Disk, type TimeSkips } from '@streambus/base'
import { HEADER_BYTES, readRecordCount } from '@streambus/protocol/records'
import { logFileName } from '../file-names.ts'
import { IdleProducers } from '../producer/idle-producers.ts'
import { readMarker } from '../producer/producer-replay.ts'
import { BatchFilter, type CompactionStats, type LastRecord, lastRecordsOf, newStats } from './batch-filter.ts'
import { BatchReader, type CompactionHooks, CompactionStopped, NO_HOOKS } from './batch-reader.ts'
import type { HashSeed } from './key-hash.ts'
import { KeyMap } from './key-map.ts'
import { type CompactionConfig, groupSegments, type SegmentMetadata } from './plan.ts'
import { RecordIterator } from './record-iterator.ts'
import { type CleanedGroup, rewriteGroup } from './rewrite.ts'
import { dropCleaned } from './swap.ts'
import { type AbortedRange, findAborted, TransactionTracker } from './transactions.ts'

/** One cleaning round of one log. Plain data, so that it can be handed to a worker thread. */
export interface CompactionInput {
  /** The partition's own directory. */
  readonly directory: string
  /** All segments, ascending; the last one is active. */
  readonly segments: readonly SegmentMetadata[]
  /** The dirty range to compact, from `planCompaction`. */
  readonly firstDirtyOffset: number
  readonly upToOffset: number
  /** The lower of the high watermark and the durable end offset. Markers below it cannot be truncated. */
  readonly decidedOffset: number
  readonly config: Pick<
    CompactionConfig,
    'deleteRetentionMs' | 'segmentBytes' | 'indexBytesMax' | 'indexIntervalBytes' | 'maxMessageBytes'
  >
  readonly nowMs: number
  readonly skips?: TimeSkips
  /**
   * Tombstones and markers from this offset on are kept, because another replica may still need them. Default: no
   * limit.
   */
  readonly purgeLimit?: number
  /**
   * The offset up to which this log has completed a round. A delete horizon beyond it came with the batch from another
   * log, and is discarded: this log may still serve the records that the tombstone or marker refers to. Default: every
   * delete horizon is valid.
   */
  readonly compactedOffset?: number
  /** The disk space that the round may use. If set, segments are not merged, and those that do not fit are skipped. */
  readonly spareBytes?: number | undefined
  /** The key map's size [log.cleaner.dedupe.buffer.size / log.cleaner.threads]: 24 bytes per key, load factor 0.9. */
  readonly keyMapBytes: number
  /** A random seed, which must be new for every round. */
  readonly hashSeed: HashSeed
  /** Size of one read and of one write [half of log.cleaner.io.buffer.size / log.cleaner.threads]. Default 512 KiB. */
  readonly ioBytes?: number
  /** The last write of each active producer; see `lastRecordsOf`. */
  readonly lastRecords: readonly LastRecord[]
  /** Further producers, as the pages of `IdleProducers`. */
  readonly idleProducers?: readonly DataView[]
}

export interface CompactionResult {
  /**
   * `stopped` means that `shouldStop` cancelled the round. Cleaned segments already passed to `onGroup` may still
   * replace the old segments; all other cleaned files are deleted.
   */
  readonly outcome: 'done' | 'stopped'
  /** The cleaned segments to pass to `swapIn`, in order. Excludes those passed to `onGroup`. */
  readonly groups: readonly CleanedGroup[]
  /** The new first dirty offset. It applies only after `swapIn` has installed all of the round's cleaned segments. */
  readonly endOffset: number
  readonly stats: CompactionStats
}

export interface CompactionHost {
  readonly disk: Disk
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly hooks?: CompactionHooks
  /**
   * Receives each cleaned segment as soon as it is durable, so that compaction needs extra disk space for one segment
   * instead of the whole log. The caller must pass them to `swapIn` in order; the round does not wait for that.
   */
  readonly onGroup?: (group: CleanedGroup) => void
}

/** The first dirty batch has more distinct keys than the key map can hold. The log is unchanged. */
export class KeyMapTooSmall extends Error {
  override readonly name = 'KeyMapTooSmall'

  constructor(directory: string, offset: number, map: KeyMap) {
    super(
      `${directory} cannot be compacted: the batch at offset ${offset} alone has more than the ${map.capacity} ` +
        `keys that fit into ${map.bytes} bytes. Raise log.cleaner.dedupe.buffer.size`
    )
  }
}

const IO_BYTES_DEFAULT = 512 * 1024
/** The largest possible batch: the maximum request size, because max.message.bytes may have changed since an append. */
const BATCH_BYTES_MAX = 100 * 1024 * 1024

/**
 * Runs one compaction round synchronously. It reads the log up to `upToOffset` and only writes cleaned segments next to
 * the old ones. It needs memory for the key map, two I/O buffers, one decompressed (at most 64 MiB) and rebuilt batch,
 * and 60 bytes per aborted transaction. Throws KeyMapTooSmall, LogCorrupt (a corrupt batch is never rewritten) or
 * DiskError, after deleting the cleaned files that were not passed to `onGroup`.
 */
export function compactLog(input: CompactionInput, host: CompactionHost): CompactionResult {
  const stats = newStats()
  const startMs = host.clock.monotonicMs()
  const groups: CleanedGroup[] = []
  const onGroup = host.onGroup ?? (group => void groups.push(group))
  let isDone = false
  try {
    const endOffset = new Round(input, host, stats).run(onGroup)
    isDone = true
    return { outcome: 'done', groups, endOffset, stats }
  } catch (error) {
    if (!(error instanceof CompactionStopped)) throw error
    return { outcome: 'stopped', groups: [], endOffset: input.firstDirtyOffset, stats }
  } finally {
    if (!isDone) for (const { baseOffset } of groups) dropCleaned(host.disk, input.directory, baseOffset)
    stats.durationMs = host.clock.monotonicMs() - startMs
  }
}

class Round {
  readonly #input: CompactionInput
  readonly #host: CompactionHost
  readonly #hooks: CompactionHooks
  readonly #stats: CompactionStats
  readonly #reader: BatchReader

  constructor(input: CompactionInput, host: CompactionHost, stats: CompactionStats) {
    this.#input = input
    this.#host = host
    this.#stats = stats
    this.#hooks = host.hooks ?? NO_HOOKS
    this.#reader = new BatchReader({
      chunkBytes: input.ioBytes ?? IO_BYTES_DEFAULT,
      batchBytesMax: Math.max(BATCH_BYTES_MAX, input.config.maxMessageBytes),
      hooks: this.#hooks
    })
  }

  /** Returns the new first dirty offset. */
  run(onGroup: (group: CleanedGroup) => void): number {
    const input = this.#input
    const { firstDirtyOffset } = input
    if (input.upToOffset <= firstDirtyOffset) return firstDirtyOffset
    assert(input.upToOffset <= (input.segments.at(-1)?.baseOffset ?? 0), 'the active segment is never cleaned')
    const { disk } = this.#host
    const { aborted, upToOffset } = findAborted({ ...input, disk, hooks: this.#hooks })
    if (upToOffset <= firstDirtyOffset) return firstDirtyOffset
    const map = new KeyMap(input.keyMapBytes, input.hashSeed)
    try {
      const transactions = new TransactionTracker(aborted)
      const endOffset = buildKeyMap({ ...input, disk, upToOffset, map, reader: this.#reader, transactions })
      if (endOffset === firstDirtyOffset) throw new KeyMapTooSmall(input.directory, firstDirtyOffset, map)
      this.#stats.mapBytesRead = this.#reader.bytesRead
      this.#stats.keys = map.size
      this.#stats.isMapFull = endOffset < upToOffset
      this.#rewrite({ map, endOffset, upToOffset, aborted }, onGroup)
      // A skipped segment still has superseded records, so the dirty section must stay dirty.
      return this.#stats.segmentsSkipped > 0 ? firstDirtyOffset : endOffset
    } finally {
      map.release()
    }
  }

  #rewrite(
    range: { map: KeyMap; endOffset: number; upToOffset: number; aborted: readonly AbortedRange[] },
    onGroup: (group: CleanedGroup) => void
  ): void {
    const { segments, config, directory, nowMs, lastRecords, purgeLimit = Number.POSITIVE_INFINITY } = this.#input
    const recent = new Map(lastRecords.map(lastRecord => [lastRecord.producerId, lastRecord]))
    const idle = new IdleProducers(this.#input.idleProducers)
    const lastRecordOf = (producerId: number): LastRecord | undefined => {
      const idleEntry = idle.get(producerId)
      return idleEntry === undefined ? recent.get(producerId) : lastRecordsOf([idleEntry])[0]
    }
    const filter = new BatchFilter({
      ...range,
      transactions: new TransactionTracker(range.aborted),
      nowMs,
      skips: this.#input.skips,
      purgeLimit,
      compactedOffset: this.#input.compactedOffset ?? Number.POSITIVE_INFINITY,
      deleteRetentionMs: config.deleteRetentionMs,
      lastRecordOf,
      stats: this.#stats
    })
    const options = {
      disk: this.#host.disk,
      directory,
      indexIntervalBytes: config.indexIntervalBytes,
      reader: this.#reader,
      filter,
      buffer: Buffer.allocUnsafe(this.#input.ioBytes ?? IO_BYTES_DEFAULT),
      hooks: this.#hooks
    }
    const cleanableSegments = segments.filter(segment => segment.baseOffset < range.endOffset)
    const { spareBytes } = this.#input
    const budget = new SpaceBudget(spareBytes ?? Number.POSITIVE_INFINITY, range.aborted)
    const groups =
      spareBytes === undefined ? groupSegments(cleanableSegments, config) : cleanableSegments.map(segment => [segment])
    for (const group of groups) {
      const last = group.at(-1) as SegmentMetadata
      const cleanedGroup = rewriteGroup(group, { ...options, bytesMax: budget.bytesFor(last) })
      this.#stats.bytesRead = this.#reader.bytesRead - this.#stats.mapBytesRead
      if (cleanedGroup === 'skipped') {
        this.#stats.segmentsSkipped++
        budget.skippedEndOffset = last.endOffset
        filter.stopPurging()
      } else if (cleanedGroup !== null) {
        this.#stats.bytesWritten += cleanedGroup.sizeBytes
        budget.spend(cleanedGroup)
        onGroup(cleanedGroup)
      }
    }
  }
}

interface BuildMapOptions extends CompactionInput {
  readonly disk: Disk
  readonly map: KeyMap
  readonly reader: BatchReader
  readonly transactions: TransactionTracker
}

/**
 * Adds the keys of dirty, non-aborted records to the map. Returns the offset below which the map has every key:
 * `upToOffset`, or the end of the last batch that fit completely. Keys of a partly added batch may stay in the map,
 * because they do supersede older records. Throws LogCorrupt, DiskError, CompactionStopped.
 */
function buildKeyMap(options: BuildMapOptions): number {
  const { reader, firstDirtyOffset } = options
  let endOffset = firstDirtyOffset
  for (const segment of options.segments) {
    if (segment.endOffset <= firstDirtyOffset || segment.baseOffset >= options.upToOffset) continue
    if (segment.sizeBytes > 0) {
      const file = options.disk.open(`${options.directory}/${logFileName(segment.baseOffset, 'log')}`, {
        readOnly: true
      })
      try {
        reader.begin(file, segment.sizeBytes)
        while (reader.next()) {
          if (!addBatch(options)) return endOffset
          endOffset = Math.max(endOffset, reader.batch.lastOffset + 1)
        }
      } finally {
        file.close()
      }
    }
    // Advance to the segment's end offset, because an earlier compaction may have removed its last batches.
    endOffset = Math.max(endOffset, segment.endOffset)
  }
  return endOffset
}

/** Returns false if the map is full. */
function addBatch({ reader, transactions, map, firstDirtyOffset }: BuildMapOptions): boolean {
  const { batch, bytes, at } = reader
  if (batch.isControl) {
    transactions.isMarkerWithoutData(batch, readMarker(bytes.subarray(at, at + batch.sizeBytes), HEADER_BYTES))
    return true
  }
  if (transactions.isAborted(batch) || batch.lastOffset < firstDirtyOffset) return true
  const record = new RecordIterator()
  record.begin(reader, readRecordCount(bytes, at))
  while (record.next()) {
    if (record.keyBytes < 0) continue
    const offset = batch.baseOffset + record.offsetDelta
    if (!map.put(record.records, record.keyAt, record.keyAt + record.keyBytes, offset)) return false
  }
  return true
}

/** Allows one extra filesystem block for each of a cleaned segment's four files and its manifest. */
const FILE_OVERHEAD_BYTES = 5 * 4096

/**
 * Limits what a compaction round writes on a nearly full disk; segments that do not fit are skipped. The space of
 * replaced segments is not added back, because the round does not wait for their deletion.
 */
class SpaceBudget {
  /** The end offset of the last skipped segment, or −1 if none was skipped. */
  skippedEndOffset = -1
  #remainingBytes: number
  readonly #abortedRanges: readonly AbortedRange[]

  constructor(spareBytes: number, abortedRanges: readonly AbortedRange[]) {
    this.#remainingBytes = spareBytes
    this.#abortedRanges = abortedRanges
  }

  /**
   * The maximum size of the cleaned segment and its indexes, or a negative number if it must not be rewritten. Cleaning
   * empties the transaction index, so a segment is not rewritten if it has the abort marker for records that may remain
   * in a skipped segment.
   */
  bytesFor({ baseOffset, endOffset }: SegmentMetadata): number {
    const abortsSkipped = ({ firstOffset, lastOffset }: AbortedRange): boolean =>
      firstOffset < this.skippedEndOffset && lastOffset >= baseOffset && lastOffset < endOffset
    return this.skippedEndOffset >= 0 && this.#abortedRanges.some(abortsSkipped)
      ? -1
      : this.#remainingBytes - FILE_OVERHEAD_BYTES
  }

  spend({ sizeBytes, indexBytes }: CleanedGroup): void {
    this.#remainingBytes -= sizeBytes + 2 * indexBytes + FILE_OVERHEAD_BYTES
  }
}
