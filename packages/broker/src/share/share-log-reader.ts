// Reads the records of a share partition from the leader's log, through a cache that all share partitions use.
import { firstWhere, ownBytes, reportGarbage, type Timer } from '@streambus/base'
import {
  type BatchRecord,
  computeCrc,
  IndexedBatch,
  InvalidRecordError,
  isControl,
  isTransactional,
  MalformedRecords,
  readBaseOffset,
  readCrc,
  readLastOffset,
  readLastOffsetDelta,
  readProducerId,
  readRecords,
  walkBatches
} from '@streambus/protocol/records'
import { LogCorrupt } from '@streambus/storage-log'
import { localOffset, readRemote } from '../replica/across-tiers.ts'
import type { RemoteBatches } from '../replica/remote-tier.ts'
import { deletionRemedy, type Replica } from '../replica/replica.ts'

const READ_LIMITS = { bytesMax: 64 * 1024, minOneBatch: true }
const WINDOWS_PER_LOG_MAX = 16
/** A window that alone exceeds the cache's limit is evicted after this long without a read. */
const OVERSIZED_IDLE_MS = 5000

type WindowRead = Pick<ReadWindow, 'batches' | 'nextOffset' | 'aborted' | 'bytes'>

/** A record's position in its batch. */
export interface RecordLocation {
  readonly batch: IndexedBatch
  readonly position: number
}

/** The result of searching the log from an offset. */
export interface LogSearchResult {
  /** The first deliverable record; null if there is none below `nextOffset`. */
  readonly first: RecordLocation | null
  /** The offset after that record's batch, or after the skipped range. */
  readonly nextOffset: number
}

/** Methods throw log read errors (see `isUnreadable`). */
export class ShareLogReader {
  /** The total bytes read and decompressed, by which callers limit their work. */
  bytesRead = 0
  readonly #replica: Replica
  readonly #cache: WindowCache
  readonly #windows = new Set<ReadWindow>()
  #latestWindow: ReadWindow | null = null

  constructor(replica: Replica, cache: WindowCache) {
    this.#replica = replica
    this.#cache = cache
  }

  /** Locates the record at `offset`. Returns null if retention or compaction has removed it. */
  find(offset: number, skipsAborted = false): RecordLocation | null {
    if (offset < this.#replica.clientLogStart) return null
    const { first } = this.from(offset, skipsAborted)
    return first !== null && first.batch.offsets[first.position] === offset ? first : null
  }

  /** Reads the record that `find` locates. */
  recordAt(offset: number, skipsAborted: boolean): BatchRecord | null {
    const location = this.find(offset, skipsAborted)
    return location && (readRecords(location.batch.select([location.position]))[0] as BatchRecord)
  }

  /** Finds the first record at or after `offset`, which must be in the log. Skips control batches. */
  from(offset: number, skipsAborted: boolean): LogSearchResult {
    const window = this.#windowAt(offset, skipsAborted)
    const { batches } = window
    const bytes = batches[firstWhere(batches.length, index => readLastOffset(batches[index] as Buffer, 0) >= offset)]
    if (bytes === undefined) return { first: null, nextOffset: window.nextOffset }
    // Only skip the compaction gap, without returning the batch after it, because that batch may not be committed yet.
    if (readBaseOffset(bytes, 0) > offset) return { first: null, nextOffset: readBaseOffset(bytes, 0) }
    const nextOffset = readLastOffset(bytes, 0) + 1
    if (isControl(bytes, 0) || (skipsAborted && isAborted(bytes, window))) return { first: null, nextOffset }
    const batch = window.indexedBatches.get(bytes) ?? this.#index(bytes, window)
    if (window.bytes > CACHE_BYTES_MAX) this.#evictWhenIdle(window)
    const { offsets } = batch
    const position = firstWhere(offsets.length, index => (offsets[index] as number) >= offset)
    return { first: position === offsets.length ? null : { batch, position }, nextOffset }
  }

  clear(): void {
    for (const window of this.#windows) this.#cache.evict(window)
    this.#latestWindow = null
  }

  #windowAt(offset: number, mustBeStable: boolean): ReadWindow {
    const coversOffset = ({ fromOffset, nextOffset, lastStableOffset }: ReadWindow): boolean =>
      fromOffset <= offset && offset < nextOffset && (!mustBeStable || offset < lastStableOffset)
    const latestWindow = this.#latestWindow
    if (latestWindow !== null && coversOffset(latestWindow) && this.#windows.has(latestWindow)) return latestWindow
    this.#latestWindow = [...this.#windows].find(coversOffset) ?? this.#read(offset)
    return this.#latestWindow
  }

  #read(fromOffset: number): ReadWindow {
    const lastStableOffset = this.#replica.lastStableOffset
    const { bytes, ...read } = this.#readRemote(fromOffset) ?? this.#readLocal(localOffset(this.#replica, fromOffset))
    this.bytesRead += bytes
    const [oldest] = this.#windows
    if (oldest !== undefined && this.#windows.size >= WINDOWS_PER_LOG_MAX) this.#cache.evict(oldest)
    const window = {
      fromOffset,
      lastStableOffset,
      ...read,
      indexedBatches: new Map(),
      siblings: this.#windows,
      bytes: 0,
      idleTimer: null
    }
    this.#cache.charge(window, bytes)
    return window
  }

  #readRemote(fromOffset: number): WindowRead | null {
    const read = readRemote(this.#replica, fromOffset, READ_LIMITS)
    if (read === null) return null
    const allBatches = splitBatches(ownBytes(read.batches))
    // Remote data is validated too: with replication factor 1, a corrupt batch is uploaded unchanged.
    const batches = this.#validBatches(allBatches, fromOffset)
    const nextOffset =
      batches.length < allBatches.length ? readLastOffset(batches.at(-1) as Buffer, 0) + 1 : read.nextOffset
    return { ...read, batches, nextOffset, bytes: read.batches.length }
  }

  /**
   * Reads up to the log end, because the previous leader may have delivered records that are still above this leader's
   * high watermark.
   */
  #readLocal(fromOffset: number): WindowRead {
    const { log } = this.#replica
    const read = this.#replica.read({ fromOffset, untilOffset: log.logEndOffset, ...READ_LIMITS })
    const buffer = ownBytes(read.buffer ?? Buffer.alloc(0))
    read.release()
    const batches = this.#validBatches(splitBatches(buffer), fromOffset)
    const first = batches[0]
    const last = batches.at(-1)
    const gapEnd = first === undefined ? log.logEndOffset : readBaseOffset(first, 0)
    if (gapEnd > fromOffset) this.#checkGap(fromOffset, gapEnd)
    const nextOffset = last === undefined ? Math.max(fromOffset, gapEnd) : readLastOffset(last, 0) + 1
    const hasTransactions = batches.some(batch => isTransactional(batch, 0))
    const aborted = hasTransactions ? log.abortedTransactions(fromOffset, nextOffset) : []
    return { batches, nextOffset, aborted, bytes: buffer.length }
  }

  /** A read skips a batch whose base offset is too low, and that looks like a compaction gap or a lost range. */
  #checkGap(fromOffset: number, untilOffset: number): void {
    try {
      this.#replica.log.checkOrder(fromOffset)
    } catch (error) {
      if (!(error instanceof LogCorrupt)) throw error
      throw this.#corruptionError('its offsets overlap the previous batch', untilOffset)
    }
  }

  /**
   * Returns the batches before the first corrupt batch, whose wrong flag or offset could skip records permanently. The
   * CRC does not cover the base offset, so offsets are checked against the read offset, the next batch and the log end.
   */
  #validBatches(batches: Buffer[], fromOffset: number): Buffer[] {
    const [first] = batches
    if (first !== undefined && readLastOffset(first, 0) < fromOffset)
      throw this.#corruptionError('its base offset is too low', fromOffset + readLastOffsetDelta(first, 0) + 1)
    const { logEndOffset } = this.#replica.log
    for (const [index, batch] of batches.entries()) {
      const next = batches[index + 1]
      const limit = next === undefined ? logEndOffset : Math.min(logEndOffset, readBaseOffset(next, 0))
      const endOffset = readLastOffset(batch, 0) + 1
      const isIntact = readCrc(batch, 0) === computeCrc(batch, 0, batch.length)
      if (isIntact && endOffset <= limit) continue
      if (index > 0) return batches.slice(0, index)
      throw this.#corruptionError(
        isIntact ? 'its offsets overlap the next batch' : 'CRC mismatch',
        Math.min(endOffset, limit)
      )
    }
    // If the last batch follows an offset gap, leave it to the next read, which can check it against its successor.
    const [previous, last] = batches.slice(-2)
    const followsGap = last !== undefined && readBaseOffset(last, 0) > readLastOffset(previous as Buffer, 0) + 1
    return followsGap ? batches.slice(0, -1) : batches
  }

  #index(bytes: Buffer, window: ReadWindow): IndexedBatch {
    try {
      const batch = new IndexedBatch(bytes)
      window.indexedBatches.set(bytes, batch)
      this.#cache.charge(window, batch.extraBytes)
      this.bytesRead += batch.extraBytes
      return batch
    } catch (error) {
      if (!(error instanceof MalformedRecords || error instanceof InvalidRecordError)) throw error
      this.#cache.evict(window)
      throw this.#corruptionError(error.message, readLastOffset(bytes, 0) + 1)
    }
  }

  #evictWhenIdle(window: ReadWindow): void {
    window.idleTimer?.cancel()
    window.idleTimer = this.#replica.clock.after(OVERSIZED_IDLE_MS, () => this.#cache.evict(window))
  }

  #corruptionError(problem: string, endOffset: number): LogCorrupt {
    const replica = this.#replica
    const error = new LogCorrupt({
      path: replica.log.directory,
      position: 0,
      reason: `the batch that ends before offset ${endOffset} is invalid: ${problem}`,
      quarantined: null,
      way: `Unless another replica has it, ${deletionRemedy(endOffset)}`
    })
    // Request a resync from another replica only for local data, because a resync cannot repair a remote segment.
    if (!replica.isSoleReplica && endOffset > replica.log.logStartOffset)
      replica.markCorrupt(error, replica.log.logEndOffset)
    return error
  }
}

function splitBatches(buffer: Buffer): Buffer[] {
  const batches: Buffer[] = []
  walkBatches(buffer, (at, sizeBytes) => void batches.push(buffer.subarray(at, at + sizeBytes)))
  return batches
}

function isAborted(batch: Buffer, { aborted }: ReadWindow): boolean {
  if (!isTransactional(batch, 0)) return false
  const producerId = readProducerId(batch, 0)
  const offset = readLastOffset(batch, 0)
  return aborted.some(each => each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset)
}

const CACHE_BYTES_MAX = 16 * 1024 * 1024

/** A window: the cached batches of one log read. */
export interface ReadWindow {
  readonly fromOffset: number
  readonly nextOffset: number
  readonly batches: readonly Buffer[]
  /** The last stable offset at the time of the read. */
  readonly lastStableOffset: number
  /** The aborted transactions at the time of the read, because compaction later removes their index entries. */
  readonly aborted: RemoteBatches['aborted']
  readonly indexedBatches: Map<Buffer, IndexedBatch>
  /** All cached windows of the same reader. */
  readonly siblings: Set<ReadWindow>
  bytes: number
  idleTimer: Timer | null
}

/**
 * Caches the reads of all share partitions within one memory limit. Members acquire a batch in many small parts, and
 * each part would otherwise read and decompress all of it.
 */
export class WindowCache {
  readonly #windows = new Set<ReadWindow>()
  #bytes = 0

  /** Adds a window or increases its size, then evicts the oldest other windows while the cache is over its limit. */
  charge(window: ReadWindow, bytes: number): void {
    this.#windows.add(window)
    window.siblings.add(window)
    window.bytes += bytes
    this.#bytes += bytes
    for (const oldest of this.#windows) {
      if (this.#bytes <= CACHE_BYTES_MAX) return
      if (oldest !== window) this.evict(oldest)
    }
  }

  evict(window: ReadWindow): void {
    this.#windows.delete(window)
    window.siblings.delete(window)
    this.#bytes -= window.bytes
    window.idleTimer?.cancel()
    // The reader may still refer to the window as its latest.
    window.indexedBatches.clear()
    if (window.bytes > CACHE_BYTES_MAX) reportGarbage(window.bytes)
  }
}
