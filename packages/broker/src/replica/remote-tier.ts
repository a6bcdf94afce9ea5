// The interface through which a replica's clients read its remote segments.
import { type EpochEnd, SegmentOffline, type TimestampOffset } from '@streambus/storage-log'
import type { RemoteSegment } from '../metadata/remote-table.ts'
import type { FetchWatcher } from './fetch-watchers.ts'

/** The offsets of a partition that only the object store has. */
export interface RemoteRange {
  readonly topic: string
  readonly topicId: string
  readonly index: number
  /** The remote segments, which may extend beyond the range on both sides. */
  readonly segments: readonly RemoteSegment[]
  readonly startOffset: number
  readonly endOffset: number
}

export interface RemoteRead {
  readonly bytesMax: number
  /** Return one batch even if it is larger than `bytesMax`. */
  readonly minOneBatch: boolean
  /** The end of the readable offsets. On a lagging follower or a new leader, it can be inside the remote segments. */
  readonly untilOffset?: number
}

export interface RemoteBatches {
  /** Whole batches, exactly as uploaded. A view of the cache: do not change it, and copy it to keep it. */
  readonly batches: Buffer
  readonly nextOffset: number
  /** The aborted transactions that overlap the batches. */
  readonly aborted: readonly {
    readonly producerId: number
    readonly firstOffset: number
    readonly lastOffset: number
  }[]
}

/** Reads remote segments from the cache. On a cache miss, a method starts the download and throws RemoteMiss. */
export interface RemoteTier {
  /** Throws RemoteMiss unless `read` can be served from the cache. */
  prepare(range: RemoteRange): void
  /** The first batches of the range. */
  read(range: RemoteRange, limits: RemoteRead): RemoteBatches
  /** The first record with at least this timestamp. */
  findTimestamp(range: RemoteRange, timestamp: number): TimestampOffset | null
  /** The first record with the largest timestamp, if that is at least `timestampMin`. */
  findMaxTimestamp(range: RemoteRange, timestampMin: number): TimestampOffset | null
  /** The leader epoch at the start of the range. */
  epochAt(range: RemoteRange): number
  /** The end offset of `epoch`, or null if no later epoch begins in the range. */
  epochEnd(range: RemoteRange, epoch: number): EpochEnd | null
  /** The first record of the range that a consumer would receive. */
  findUnread(range: RemoteRange, withAborted: boolean): TimestampOffset | null
  /** The timestamp of a record at most one chunk (the unit of download) before the start of the range. */
  timestampNear(range: RemoteRange): number
  /** Counts the records in the range, and never throws. Offsets whose indexes are not loaded yet count as records. */
  countRecords(range: RemoteRange, withAborted: boolean): { readonly records: number; readonly isExact: boolean }
}

/** Remote data is not in the cache. `isUnreadable` recognizes it. */
export class RemoteMiss extends SegmentOffline {
  /** The error with which downloads keep failing, or null if the download is in flight. */
  readonly failure: Error | null
  readonly #watchers: Set<FetchWatcher> | null

  /** `watchers` is null if waiting cannot help. */
  constructor(failure: Error | null, watchers: Set<FetchWatcher> | null) {
    const cause = failure ?? new Error('the object store has not sent them yet')
    super('', cause)
    this.message = `remote records cannot be read: ${cause.message}`
    this.failure = failure
    this.#watchers = watchers
  }

  /** Wakes `watcher` once, when another attempt may have a different result. */
  notify(watcher: FetchWatcher): void {
    this.#watchers?.add(watcher)
  }
}

function throwNoStore(): never {
  throw new RemoteMiss(new Error('set remote.storage.url on this broker, as on the others'), null)
}

/** The tier of a broker without `remote.storage.url`. Reads fail, so that remote records are not silently skipped. */
export const NO_REMOTE_TIER: RemoteTier = {
  prepare: throwNoStore,
  read: throwNoStore,
  findTimestamp: throwNoStore,
  findMaxTimestamp: throwNoStore,
  epochAt: throwNoStore,
  epochEnd: throwNoStore,
  findUnread: throwNoStore,
  timestampNear: throwNoStore,
  countRecords: ({ startOffset, endOffset }) => ({ records: endOffset - startOffset, isExact: false })
}
