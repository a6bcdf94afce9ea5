// The delayed consumer fetches that wait for records: those of one partition, and those of the whole broker.

/** Notified when the high watermark or the log start has moved, or when the leadership has ended. */
export interface FetchWatcher {
  wake(): void
}

/**
 * A sessionless fetch watches all its partitions for a few milliseconds. V8 gives a Set a new table whenever it becomes
 * empty, and keeps those tables until a major GC, so the usual single watcher stays out of the Set.
 */
export class FetchWatchers {
  #first: FetchWatcher | null = null
  #others: Set<FetchWatcher> | null = null

  get size(): number {
    return (this.#first === null ? 0 : 1) + (this.#others?.size ?? 0)
  }

  add(watcher: FetchWatcher): void {
    if (watcher === this.#first || this.#others?.has(watcher) === true) return
    if (this.#first === null) this.#first = watcher
    else (this.#others ??= new Set()).add(watcher)
  }

  delete(watcher: FetchWatcher): void {
    if (watcher === this.#first) this.#first = null
    else if (this.#others?.delete(watcher) === true && this.#others.size === 0) this.#others = null
  }

  wakeAll(): void {
    this.#first?.wake()
    if (this.#others !== null) for (const watcher of this.#others) watcher.wake()
  }
}

/** Fetch requests that wait for data, so that a broker can respond to them immediately at shutdown. */
export class DelayedFetches {
  readonly #finishers = new Set<() => void>()

  get count(): number {
    return this.#finishers.size
  }

  add(finish: () => void): void {
    this.#finishers.add(finish)
  }

  delete(finish: () => void): void {
    this.#finishers.delete(finish)
  }

  /** Completes every delayed fetch with the data that is available. */
  releaseAll(): void {
    for (const finish of this.#finishers) finish()
  }
}
