// A cache of downloads, whose size limit includes those in flight.
import type { Clock, Timer } from '@streambus/base'
import type { FetchWatcher } from '../replica/fetch-watchers.ts'
import { RemoteMiss } from '../replica/remote-tier.ts'

const DOWNLOADS_MAX = 32
/** Read-ahead leaves the other connections, and half of the cache, to readers that wait. */
const AHEAD_DOWNLOADS_MAX = 24
export const AHEAD_SHARE = 0.5
/** An awaited download is not evicted for this long, or readers could evict each other's data forever. */
const HOLD_MS = 5_000
/** The first read shortens the protection from eviction to this time. */
const USED_HOLD_MS = 1_000
/** A queued download expires this long after its last request. */
const QUEUED_MS_MAX = 10_000
/** Each read refreshes the reader's whole window, so older data belongs to a reader that has stopped or is slow. */
const ABANDONED_MS = 1_000
const IDLE_MS_MAX = 30_000
const BACKOFF_MS_MIN = 100
const BACKOFF_MS_MAX = 5_000
/** Readers see an error only after this many failures in a row. */
const FAILURES_REPORTED = 2
/** How often a blocked queue and backoffs are checked. */
const POLL_MS = 50

export interface Download<T> {
  /** The cache keys of the download. */
  readonly ids: readonly string[]
  readonly sizeBytes: number
  load(): Promise<T>
}

export interface DownloadCacheOptions {
  readonly clock: Clock
  /** A larger download is admitted only into an empty cache. */
  readonly bytesMax: number
  readonly bytesPerSecond: () => number
}

interface Entry<T> {
  download: Download<T>
  readonly watchers: Set<FetchWatcher>
  /** Null until the download completes. */
  value: T | null
  /** A reader had a cache miss on this entry, and has not read it yet. */
  isAwaited: boolean
  usedMs: number
  /** When the protection from eviction ends or, after a failure, the backoff. */
  untilMs: number
  failures: number
  /** Reused, because a fetch of thousands of cold partitions would otherwise capture a stack trace for each. */
  miss: RemoteMiss | null
  /** Only for read-ahead, which is not retried. */
  readonly onFailed: (() => void) | null
}

export class DownloadCache<T extends object> {
  /** The total size of the loading and loaded entries. */
  sizeBytes = 0
  readonly #options: DownloadCacheOptions
  readonly #byId = new Map<string, Entry<T>>()
  // Each entry is in one of these sets, the oldest first.
  readonly #queued = new Set<Entry<T>>()
  readonly #loading = new Set<Entry<T>>()
  readonly #unread = new Set<Entry<T>>()
  readonly #released = new Set<Entry<T>>()
  readonly #backingOff = new Set<Entry<T>>()
  /** Failed entries whose backoff has ended. The next read queues them again. */
  readonly #failed = new Set<Entry<T>>()
  #releasedBytes = 0
  #throttledUntilMs = Number.NEGATIVE_INFINITY
  #timer: Timer | null = null
  #timerMs = Number.POSITIVE_INFINITY
  #sweptMs = Number.NEGATIVE_INFINITY
  #isStopped = false

  constructor(options: DownloadCacheOptions) {
    this.#options = options
  }

  /** Throws RemoteMiss unless the value is cached; the download then continues whether or not the reader waits. */
  get(id: string, downloadOf: () => Download<T>): T {
    if (this.#isStopped) throw new RemoteMiss(new Error('the broker is stopping'), null)
    const known = this.#byId.get(id)
    const entry = known ?? this.#add(downloadOf(), null)
    this.#touch(entry)
    if (entry.value !== null) {
      if (entry.isAwaited) entry.untilMs = Math.min(entry.untilMs, entry.usedMs + USED_HOLD_MS)
      entry.isAwaited = false
      return entry.value
    }
    entry.isAwaited = true
    if (known === undefined || this.#failed.delete(entry)) {
      // A restored segment may have been copied to another store since the last attempt.
      if (known !== undefined) entry.download = downloadOf()
      this.#queued.add(entry)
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
    if (entry === undefined || !this.#unread.has(entry)) return
    this.#release(entry)
    if (this.#queued.size > 0) this.#startQueued()
  }

  /** Starts a read-ahead download. Returns false if the cache is busy, or would have to evict unread data. */
  readAhead(download: Download<T>, onFailed: () => void): boolean {
    const isBusy = this.#queued.size > 0 || this.#loading.size >= AHEAD_DOWNLOADS_MAX || this.#isThrottled
    if (this.#isStopped || isBusy || !this.#fitsAhead(download.sizeBytes)) return false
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
    this.#unread.delete(entry)
    this.#released.add(entry)
    this.#releasedBytes += entry.download.sizeBytes
  }

  /** Whether a read-ahead download fits. If necessary, releases the read-ahead data of readers that have stopped. */
  #fitsAhead(sizeBytes: number): boolean {
    const { bytesMax, clock } = this.#options
    const fits = (): boolean => this.sizeBytes - this.#releasedBytes + sizeBytes <= bytesMax * AHEAD_SHARE
    const nowMs = clock.monotonicMs()
    for (const entry of this.#unread) {
      if (fits()) return true
      if (entry.untilMs <= nowMs && nowMs - entry.usedMs > ABANDONED_MS) this.#release(entry)
    }
    return fits()
  }

  #touch(entry: Entry<T>): void {
    entry.usedMs = this.#options.clock.monotonicMs()
    if (this.#released.delete(entry)) this.#released.add(entry)
    else if (this.#unread.delete(entry)) this.#unread.add(entry)
  }

  #remove(entry: Entry<T>): void {
    const { ids, sizeBytes } = entry.download
    for (const id of ids) this.#byId.delete(id)
    const wasReleased = this.#released.delete(entry)
    if (wasReleased) this.#releasedBytes -= sizeBytes
    if (wasReleased || this.#unread.delete(entry) || this.#loading.delete(entry)) this.sizeBytes -= sizeBytes
    for (const set of [this.#queued, this.#backingOff, this.#failed]) set.delete(entry)
    wake(entry)
  }

  #evictFor(sizeBytes: number): boolean {
    const { bytesMax, clock } = this.#options
    const fits = (): boolean => this.sizeBytes === 0 || this.sizeBytes + sizeBytes <= bytesMax
    for (const entry of this.#released) {
      if (fits()) return true
      this.#remove(entry)
    }
    const nowMs = clock.monotonicMs()
    for (const entry of this.#unread) {
      if (fits()) return true
      if (entry.untilMs <= nowMs) this.#remove(entry)
    }
    return fits()
  }

  #startQueued(): void {
    const nowMs = this.#options.clock.monotonicMs()
    for (const entry of this.#queued) {
      if (this.#loading.size >= DOWNLOADS_MAX || this.#isThrottled) break
      if (nowMs - entry.usedMs > QUEUED_MS_MAX) this.#remove(entry)
      else if (this.#evictFor(entry.download.sizeBytes)) void this.#load(entry)
      else break
    }
    this.#scheduleTick()
  }

  async #load(entry: Entry<T>): Promise<void> {
    const { clock, bytesPerSecond } = this.#options
    const { download } = entry
    this.#queued.delete(entry)
    this.#loading.add(entry)
    this.sizeBytes += download.sizeBytes
    // Up to a second of unused quota is kept.
    const fromMs = Math.max(this.#throttledUntilMs, clock.monotonicMs() - 1000)
    this.#throttledUntilMs = fromMs + (download.sizeBytes / bytesPerSecond()) * 1000
    try {
      entry.value = await download.load()
    } catch (error) {
      if (++entry.failures >= FAILURES_REPORTED) entry.miss = new RemoteMiss(error as Error, entry.watchers)
    }
    if (!this.#loading.delete(entry)) return
    if (entry.value === null) this.#fail(entry)
    else {
      entry.usedMs = clock.monotonicMs()
      entry.untilMs = entry.isAwaited ? entry.usedMs + HOLD_MS : 0
      this.#unread.add(entry)
    }
    wake(entry)
    this.#startQueued()
  }

  #fail(entry: Entry<T>): void {
    this.sizeBytes -= entry.download.sizeBytes
    if (entry.onFailed !== null) {
      // Readers then request single chunks, so one corrupt chunk does not withhold its neighbors.
      this.#remove(entry)
      return entry.onFailed()
    }
    const backoffMs = Math.min(BACKOFF_MS_MIN * 2 ** (entry.failures - 1), BACKOFF_MS_MAX)
    entry.untilMs = this.#options.clock.monotonicMs() + backoffMs
    this.#backingOff.add(entry)
  }

  #scheduleTick(): void {
    if (this.#byId.size === 0 || this.#isStopped) return
    const { clock } = this.#options
    const delayMs = this.#queued.size + this.#backingOff.size > 0 ? POLL_MS : QUEUED_MS_MAX
    const dueMs = clock.monotonicMs() + delayMs
    if (dueMs >= this.#timerMs) return
    this.#timer?.cancel()
    this.#timerMs = dueMs
    this.#timer = clock.after(delayMs, () => this.#tick())
  }

  #tick(): void {
    const nowMs = this.#options.clock.monotonicMs()
    this.#timerMs = Number.POSITIVE_INFINITY
    for (const entry of this.#backingOff) {
      if (entry.untilMs > nowMs) continue
      this.#backingOff.delete(entry)
      this.#failed.add(entry)
      wake(entry)
    }
    if (nowMs - this.#sweptMs >= QUEUED_MS_MAX) {
      this.#sweptMs = nowMs
      for (const set of [this.#released, this.#unread, this.#failed])
        for (const entry of set) if (nowMs - entry.usedMs > IDLE_MS_MAX) this.#remove(entry)
    }
    this.#startQueued()
  }
}

/** In a microtask, because watchers call back into the cache. */
function wake({ watchers }: Pick<Entry<unknown>, 'watchers'>): void {
  for (const watcher of watchers) void Promise.resolve().then(() => watcher.wake())
  watchers.clear()
}
