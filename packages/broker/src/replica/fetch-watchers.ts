// The delayed consumer fetches that wait for records: those of one partition, and those of the whole broker.

/** Notified when the high watermark or the log start has moved, or when the leadership has ended. */
export interface FetchWatcher {
  wake(): void
}

/**
 * The watchers of one partition. Sessionless fetches add and remove a watcher every few milliseconds, and each time a
 * Set becomes empty, V8 allocates a hash table that only a major GC frees. So the first watcher, usually the only one,
 * is stored in a field instead of the Set.
 */
export class FetchWatchers {
  #firstWatcher: FetchWatcher | null = null
  #otherWatchers: Set<FetchWatcher> | null = null

  get size(): number {
    return (this.#firstWatcher === null ? 0 : 1) + (this.#otherWatchers?.size ?? 0)
  }

  add(watcher: FetchWatcher): void {
    if (watcher === this.#firstWatcher || this.#otherWatchers?.has(watcher) === true) return
    if (this.#firstWatcher === null) this.#firstWatcher = watcher
    else (this.#otherWatchers ??= new Set()).add(watcher)
  }

  delete(watcher: FetchWatcher): void {
    if (watcher === this.#firstWatcher) this.#firstWatcher = null
    else if (this.#otherWatchers?.delete(watcher) === true && this.#otherWatchers.size === 0) this.#otherWatchers = null
  }

  wakeAll(): void {
    this.#firstWatcher?.wake()
    if (this.#otherWatchers !== null) for (const watcher of this.#otherWatchers) watcher.wake()
  }
}

/** A fetch request's place in `DelayedFetches`. */
export interface DelayedFetchEntry {
  readonly complete: () => void
  index: number
}

/**
 * Fetch requests that wait for data, so that a broker can respond to them immediately at shutdown. They are in an array
 * for the same reason as above: a Set would keep allocating hash tables in the old generation.
 */
export class DelayedFetches {
  readonly #entries: DelayedFetchEntry[] = []

  get count(): number {
    return this.#entries.length
  }

  add(complete: () => void): DelayedFetchEntry {
    const entry = { complete, index: this.#entries.length }
    this.#entries.push(entry)
    return entry
  }

  /** Moves the last entry into the gap. */
  delete(entry: DelayedFetchEntry | null): void {
    if (entry === null || this.#entries[entry.index] !== entry) return
    const last = this.#entries.pop() as DelayedFetchEntry
    if (last === entry) return
    last.index = entry.index
    this.#entries[entry.index] = last
  }

  /** Completes every delayed fetch with the data that is available. */
  releaseAll(): void {
    for (const entry of this.#entries.slice()) if (this.#entries[entry.index] === entry) entry.complete()
  }
}
