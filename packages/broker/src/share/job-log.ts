// Reads the records of a share partition from the leader's log, through a cache that all share partitions use.
import {
  BatchRefused,
  IndexedBatch,
  isControl,
  isTransactional,
  MalformedRecords,
  readBaseOffset,
  readLastOffset,
  readProducerId,
  walkBatches
} from '@streambus/protocol/records'
import { LogCorrupt } from '@streambus/storage-log'
import type { Replica } from '../partition/replica.ts'
import { firstWhere } from './sorted.ts'

const READ_BYTES = 64 * 1024
const CACHE_BYTES_MAX = 16 * 1024 * 1024
const WINDOWS_PER_LOG_MAX = 16

/** The batches of one read. */
interface Window {
  readonly fromOffset: number
  readonly nextOffset: number
  readonly batches: readonly Buffer[]
  readonly indexed: Map<Buffer, IndexedBatch>
  /** The windows of its log. */
  readonly siblings: Set<Window>
  bytes: number
}

/** Workers take a batch in many small parts, and each part would otherwise read and decompress all of it. */
export class WindowCache {
  readonly #windows = new Set<Window>()
  #bytes = 0

  /** Adds or enlarges a window, and evicts the oldest others. */
  charge(window: Window, bytes: number): void {
    this.#windows.add(window)
    window.siblings.add(window)
    window.bytes += bytes
    this.#bytes += bytes
    for (const oldest of this.#windows) {
      if (this.#bytes <= CACHE_BYTES_MAX) return
      if (oldest !== window) this.evict(oldest)
    }
  }

  evict(window: Window): void {
    this.#windows.delete(window)
    window.siblings.delete(window)
    this.#bytes -= window.bytes
  }
}

/** A record's place in its batch. */
export interface RecordPlace {
  readonly batch: IndexedBatch
  readonly position: number
}

/** What the log has from an offset on. */
export interface Stretch {
  /** The first record; null: no job is below `nextOffset`. */
  readonly first: RecordPlace | null
  /** The end of its batch, or of what has no jobs. */
  readonly nextOffset: number
}

/** Methods throw what `isUnreadable` recognizes. */
export class JobLog {
  readonly #replica: Replica
  readonly #cache: WindowCache
  readonly #windows = new Set<Window>()
  #latest: Window | null = null

  constructor(replica: Replica, cache: WindowCache) {
    this.#replica = replica
    this.#cache = cache
  }

  /** Null: retention or compaction has removed the record. */
  find(offset: number): RecordPlace | null {
    if (offset < this.#replica.sharedLogStart) return null
    const { first } = this.from(offset, false)
    return first !== null && first.batch.offsets[first.position] === offset ? first : null
  }

  /** `offset` must be in the log. Markers are not jobs. */
  from(offset: number, skipsAborted: boolean): Stretch {
    const window = this.#windowAt(offset)
    const { batches } = window
    const bytes = batches[firstWhere(batches.length, at => readLastOffset(batches[at] as Buffer, 0) >= offset)]
    if (bytes === undefined) return { first: null, nextOffset: window.nextOffset }
    // The batch behind a compaction gap may not be committed yet.
    if (readBaseOffset(bytes, 0) > offset) return { first: null, nextOffset: readBaseOffset(bytes, 0) }
    const nextOffset = readLastOffset(bytes, 0) + 1
    if (isControl(bytes, 0) || (skipsAborted && this.#isAborted(bytes, offset))) return { first: null, nextOffset }
    const batch = window.indexed.get(bytes) ?? this.#index(bytes, window)
    const { offsets } = batch
    const position = firstWhere(offsets.length, at => (offsets[at] as number) >= offset)
    return { first: position === offsets.length ? null : { batch, position }, nextOffset }
  }

  clear(): void {
    for (const window of this.#windows) this.#cache.evict(window)
    this.#latest = null
  }

  #isAborted(batch: Buffer, offset: number): boolean {
    if (!isTransactional(batch, 0)) return false
    const producerId = readProducerId(batch, 0)
    return this.#replica.log
      .abortedTransactions(offset, offset + 1)
      .some(each => each.producerId === producerId && each.firstOffset <= offset && offset <= each.lastOffset)
  }

  #windowAt(offset: number): Window {
    const has = (window: Window): boolean => window.fromOffset <= offset && offset < window.nextOffset
    const latest = this.#latest
    if (latest !== null && has(latest) && this.#windows.has(latest)) return latest
    this.#latest = [...this.#windows].find(has) ?? this.#read(offset)
    return this.#latest
  }

  /** Reads up to the log end: a new leader's high watermark can be below jobs that its predecessor has listed. */
  #read(fromOffset: number): Window {
    const untilOffset = this.#replica.log.logEndOffset
    const read = this.#replica.read({ fromOffset, untilOffset, bytesMax: READ_BYTES, minOneBatch: true })
    const { nextOffset } = read
    const buffer = Buffer.from(read.buffer ?? [])
    read.release()
    const batches: Buffer[] = []
    walkBatches(buffer, (at, sizeBytes) => void batches.push(buffer.subarray(at, at + sizeBytes)))
    const [oldest] = this.#windows
    if (oldest !== undefined && this.#windows.size >= WINDOWS_PER_LOG_MAX) this.#cache.evict(oldest)
    const window = { fromOffset, nextOffset, batches, indexed: new Map(), siblings: this.#windows, bytes: 0 }
    this.#cache.charge(window, buffer.length)
    return window
  }

  #index(bytes: Buffer, window: Window): IndexedBatch {
    try {
      const batch = new IndexedBatch(bytes)
      window.indexed.set(bytes, batch)
      this.#cache.charge(window, batch.extraBytes)
      return batch
    } catch (error) {
      if (!(error instanceof MalformedRecords || error instanceof BatchRefused)) throw error
      this.#cache.evict(window)
      throw this.#corrupt(error, readLastOffset(bytes, 0) + 1)
    }
  }

  #corrupt({ message }: Error, endOffset: number): LogCorrupt {
    const replica = this.#replica
    const error = new LogCorrupt({
      path: replica.log.directory,
      position: 0,
      reason: `the batch that ends before offset ${endOffset} is invalid: ${message}`,
      quarantined: null,
      way: `Unless another replica has it, accept the loss by deleting the records before offset ${endOffset}`
    })
    if (!replica.isAlone) replica.damaged(error, replica.log.logEndOffset)
    return error
  }
}
