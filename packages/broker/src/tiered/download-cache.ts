// A cache of object store downloads. Its size limit also counts the downloads in flight.

import { assert, type Clock, type Timer } from '@streambus/base'
import { backoffMs } from '@streambus/base/scheduling'
import type { FetchWatcher } from '../replica/fetch-watchers.ts'
import { RemoteMiss } from '../replica/remote-tier.ts'

const DOWNLOADS_MAX = 32
/**
 * Limits concurrent read-ahead downloads, so that some object store connections and half of the cache stay free for
 * waiting readers.
 */
const READ_AHEAD_DOWNLOADS_MAX = 24
export const READ_AHEAD_FRACTION = 0.5
/** A download that a reader waits for is not evicted for this long, or readers could evict each other forever. */
const EVICTION_GRACE_MS = 5_000
/** The first read shortens the protection from eviction to this time. */
const READ_EVICTION_GRACE_MS = 1_000
/** A queued download expires this long after its last request. */
const QUEUED_MS_MAX = 10_000
/** Read-ahead data unused for this long may be evicted. An active reader marks all of its data as used on each read. */
const ABANDONED_MS = 1_000
const IDLE_MS_MAX = 30_000
const BACKOFF_MS_MIN = 100
const BACKOFF_MS_MAX = 5_000
/** Readers see an error only after this many failures in a row. */
const FAILURES_BEFORE_ERROR = 2
/** How often to check whether a queued download can start, or a backoff has ended. */
const POLL_MS = 50

export interface Download<T> {
  /** The cache keys of the download. */
  readonly ids: readonly string[]
  readonly sizeBytes: number
  load(): Promise<T>
}

export interface DownloadCacheOptions {
  readonly clock: Clock
  /** The cache size limit. A download that exceeds it is admitted only into an empty cache. */
  readonly bytesMax: number
  readonly bytesPerSecond: () => number
}

interface Entry<T> {
  download: Download<T>
  readonly watchers: Set<FetchWatcher>
  /** The downloaded data; null until the download completes. */
  value: T | null
  /** A reader had a cache miss on this entry, and has not read it yet. */
  isAwaited: boolean
  usedMs: number
  /** When the protection from eviction ends. After a failure, when the retry backoff ends. */
  untilMs: number
  failures: number
  /** The cache-miss error. It is reused, or a fetch of thousands of partitions would capture a stack trace for each. */
  miss: RemoteMiss | null
  /** The failure callback of a read-ahead download, which is not retried. Null for other downloads. */
  readonly onFailed: (() => void) | null
}

export class DownloadCache<T extends object> {
  /** The total size of the loading and loaded entries. */
  sizeBytes = 0
  readonly #options: DownloadCacheOptions
  readonly #byId = new Map<string, Entry<T>>()
  // Each entry is in one of these sets, the oldest first.
  readonly #queuedEntries = new Set<Entry<T>>()
  readonly #loadingEntries = new Set<Entry<T>>()
  readonly #unreadEntries = new Set<Entry<T>>()
  readonly #releasedEntries = new Set<Entry<T>>()
  readonly #backoffEntries = new Set<Entry<T>>()
  /** Failed entries whose backoff has ended. The next read queues them again. */
  readonly #failedEntries = new Set<Entry<T>>()
  #releasedBytes = 0
  #throttledUntilMs = Number.NEGATIVE_INFINITY
  #timer: Timer | null = null
  #timerMs = Number.POSITIVE_INFINITY
  #lastSweepMs = Number.NEGATIVE_INFINITY
  #isStopped = false

  constructor(options: DownloadCacheOptions) {
    this.#options = options
  }

  /** Throws RemoteMiss unless the value is cached; the download then continues whether or not the reader waits. */
  get(id: string, downloadOf: () => Download<T>): T {
    if (this.#isStopped) throw new RemoteMiss(new Error('the broker is stopping'), null)
    const existingEntry = this.#byId.get(id)
    const entry = existingEntry ?? this.#add(downloadOf(), null)
    this.#touch(entry)
    if (entry.value !== null) {
      if (entry.isAwaited) entry.untilMs = Math.min(entry.untilMs, entry.usedMs + READ_EVICTION_GRACE_MS)
      entry.isAwaited = false
      return entry.value
    }
    entry.isAwaited = true
    if (existingEntry === undefined || this.#failedEntries.delete(entry)) {
      // Rebuild the request: since the last attempt, a segment restored from a backup may have been copied to another
      // store.
      if (existingEntry !== undefined) entry.download = downloadOf()
      this.#queuedEntries.add(entry)
      this.#startQueued()
    }
    entry.miss ??= new RemoteMiss(null, entry.watchers)
    throw entry.miss
  }

  /** Whether `id` has a download in any state. Keeps it from expiring. */
  has(id: string): boolean {
    const entry = this.#byId.get(id)
    if (entry !== undefined) entry.usedMs = this.#options.clock.monotonicMs()
    return entry !== undefined
  }

  /** Marks an entry as read, so that it is among the first to be evicted. */
  release(id: string): void {
    const entry = this.#byId.get(id)
    if (entry === undefined || !this.#unreadEntries.has(entry)) return
    this.#release(entry)
    if (this.#queuedEntries.size > 0) this.#startQueued()
  }

  /** Starts a read-ahead download. Returns false if the cache is busy, or would have to evict unread data. */
  readAhead(download: Download<T>, onFailed: () => void): boolean {
    const isBusy =
      this.#queuedEntries.size > 0 || this.#loadingEntries.size >= READ_AHEAD_DOWNLOADS_MAX || this.#isThrottled
    if (this.#isStopped || isBusy || !this.#fitsReadAhead(download.sizeBytes)) return false
    if (!this.#evictFor(download.sizeBytes)) return false
    void this.#load(this.#add(download, onFailed))
    return true
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const entry of new Set(this.#byId.values())) this.#remove(entry)
  }

  get #isThrottled(): boolean {
    return this.#options.clock.monotonicMs() < this.#throttledUntilMs
  }

  #add(download: Download<T>, onFailed: (() => void) | null): Entry<T> {
    const usedMs = this.#options.clock.monotonicMs()
    const state = { value: null, isAwaited: false, usedMs, untilMs: 0, failures: 0, miss: null }
    const entry = { download, watchers: new Set<FetchWatcher>(), onFailed, ...state }
    for (const id of download.ids) this.#byId.set(id, entry)
    return entry
  }

  #release(entry: Entry<T>): void {
    this.#unreadEntries.delete(entry)
    this.#releasedEntries.add(entry)
    this.#releasedBytes += entry.download.sizeBytes
  }

  /** Whether a read-ahead download fits. If necessary, releases the read-ahead data of readers that have stopped. */
  #fitsReadAhead(sizeBytes: number): boolean {
    const { bytesMax, clock } = this.#options
    const fits = (): boolean => this.sizeBytes - this.#releasedBytes + sizeBytes <= bytesMax * READ_AHEAD_FRACTION
    const nowMs = clock.monotonicMs()
    for (const entry of this.#unreadEntries) {
      if (fits()) return true
      if (entry.untilMs <= nowMs && nowMs - entry.usedMs > ABANDONED_MS) this.#release(entry)
    }
    return fits()
  }

  #touch(entry: Entry<T>): void {
    entry.usedMs = this.#options.clock.monotonicMs()
    if (this.#releasedEntries.delete(entry)) this.#releasedEntries.add(entry)
    else if (this.#unreadEntries.delete(entry)) this.#unreadEntries.add(entry)
  }

  #remove(entry: Entry<T>): void {
    const { ids, sizeBytes } = entry.download
    for (const id of ids) this.#byId.delete(id)
    const wasReleased = this.#releasedEntries.delete(entry)
    if (wasReleased) this.#releasedBytes -= sizeBytes
    if (wasReleased || this.#unreadEntries.delete(entry) || this.#loadingEntries.delete(entry))
      this.sizeBytes -= sizeBytes
    for (const set of [this.#queuedEntries, this.#backoffEntries, this.#failedEntries]) set.delete(entry)
    wakeWatchers(entry)
  }

  #evictFor(sizeBytes: number): boolean {
    const { bytesMax, clock } = this.#options
    const fits = (): boolean => this.sizeBytes === 0 || this.sizeBytes + sizeBytes <= bytesMax
    for (const entry of this.#releasedEntries) {
      if (fits()) return true
      this.#remove(entry)
    }
    const nowMs = clock.monotonicMs()
    for (const entry of this.#unreadEntries) {
      if (fits()) return true
      if (entry.untilMs <= nowMs) this.#remove(entry)
    }
    return fits()
  }

  #startQueued(): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const entry of this.#queuedEntries) {
      if (this.#loadingEntries.size >= DOWNLOADS_MAX || this.#isThrottled) break
      if (nowMs - entry.usedMs > QUEUED_MS_MAX) this.#remove(entry)
      else if (this.#evictFor(entry.download.sizeBytes)) void this.#load(entry)
      else break
    }
    this.#scheduleTick()
  }

  async #load(entry: Entry<T>): Promise<void> {
    const { clock, bytesPerSecond } = this.#options
    const { download } = entry
    assert(entry.value === null && !this.#loadingEntries.has(entry), 'a download counts once towards the cache size')
    this.#queuedEntries.delete(entry)
    this.#loadingEntries.add(entry)
    this.sizeBytes += download.sizeBytes
    // The rate limit allows a burst of up to one second of unused quota.
    const fromMs = Math.max(this.#throttledUntilMs, clock.monotonicMs() - 1000)
    this.#throttledUntilMs = fromMs + (download.sizeBytes / bytesPerSecond()) * 1000
    try {
      entry.value = await download.load()
    } catch (error) {
      if (++entry.failures >= FAILURES_BEFORE_ERROR) entry.miss = new RemoteMiss(error as Error, entry.watchers)
    }
    if (!this.#loadingEntries.delete(entry)) return
    if (entry.value === null) this.#fail(entry)
    else {
      entry.usedMs = clock.monotonicMs()
      entry.untilMs = entry.isAwaited ? entry.usedMs + EVICTION_GRACE_MS : 0
      this.#unreadEntries.add(entry)
    }
    wakeWatchers(entry)
    this.#startQueued()
  }

  #fail(entry: Entry<T>): void {
    this.sizeBytes -= entry.download.sizeBytes
    if (entry.onFailed !== null) {
      // Do not retry a read-ahead: readers fall back to single chunks, so a corrupt chunk does not fail its neighbors.
      this.#remove(entry)
      return entry.onFailed()
    }
    const delayMs = backoffMs(entry.failures - 1, BACKOFF_MS_MAX, BACKOFF_MS_MIN)
    entry.untilMs = this.#options.clock.monotonicMs() + delayMs
    this.#backoffEntries.add(entry)
  }

  #scheduleTick(): void {
    if (this.#byId.size === 0 || this.#isStopped) return
    const { clock } = this.#options
    const delayMs = this.#queuedEntries.size + this.#backoffEntries.size > 0 ? POLL_MS : QUEUED_MS_MAX
    const dueMs = clock.monotonicMs() + delayMs
    if (dueMs >= this.#timerMs) return
    this.#timer?.cancel()
    this.#timerMs = dueMs
    this.#timer = clock.after(delayMs, () => this.#tick())
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs()
    this.#timerMs = Number.POSITIVE_INFINITY
    for (const entry of this.#backoffEntries) {
      if (entry.untilMs > nowMs) continue
      this.#backoffEntries.delete(entry)
      this.#failedEntries.add(entry)
      wakeWatchers(entry)
    }
    if (nowMs - this.#lastSweepMs >= QUEUED_MS_MAX) {
      this.#lastSweepMs = nowMs
      for (const set of [this.#releasedEntries, this.#unreadEntries, this.#failedEntries])
        for (const entry of set) if (nowMs - entry.usedMs > IDLE_MS_MAX) this.#remove(entry)
    }
    this.#startQueued()
  }
}

/** Wakes the watchers in a microtask, because they call back into the cache. */
function wakeWatchers({ watchers }: Pick<Entry<unknown>, 'watchers'>): void {
  for (const watcher of watchers) void Promise.resolve().then(() => watcher.wake())
  watchers.clear()
}
