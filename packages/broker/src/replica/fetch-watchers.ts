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

/** Fetch requests that wait for data, so that a broker can respond to them immediately at shutdown. */
export class DelayedFetches {
  readonly #completionCallbacks = new Set<() => void>()

  get count(): number {
    return this.#completionCallbacks.size
  }

  add(complete: () => void): void {
    this.#completionCallbacks.add(complete)
  }

  delete(complete: () => void): void {
    this.#completionCallbacks.delete(complete)
  }

  /** Completes every delayed fetch with the data that is available. */
  releaseAll(): void {
    for (const complete of this.#completionCallbacks) complete()
  }
}
