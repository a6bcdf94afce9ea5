// Limits how many log files are open at once by closing the least recently used ones.
import type { TailCache } from './tail-cache.ts'

/** A file that can be closed and reopened transparently. `OpenFiles` owns the LRU links `newer` and `older`. */
export interface OpenFile {
  newer: OpenFile | null
  older: OpenFile | null
  /**
   * Closes the handle if that is safe, and returns whether it did. A handle with unsynced writes stays open, because
   * closing it could lose a write-back error. Such a file requests an fsync, so that it can be evicted next time.
   */
  tryEvict(): boolean
}

/** The maximum number of least recently used files that one eviction tries to close. */
const CANDIDATES_MAX = 16

/**
 * The open files of all logs of a broker, least recently used first, so that many partitions do not exhaust the
 * descriptors. Files that cannot be closed yet may exceed the limit.
 */
export class OpenFiles {
  readonly max: number
  /** The cache of recent writes that these files share, if any. */
  readonly tailCache: TailCache | null
  #count = 0
  #newest: OpenFile | null = null
  #oldest: OpenFile | null = null

  /** `max` is the number of files that may be open at once, and must be at least 1. */
  constructor(max: number, tailCache: TailCache | null = null) {
    this.max = max
    this.tailCache = tailCache
  }

  get count(): number {
    return this.#count
  }

  opened(file: OpenFile): void {
    this.#link(file)
    this.#count++
    if (this.#count > this.max) this.#evict(file, this.max)
  }

  used(file: OpenFile): void {
    if (this.#newest === file) return
    this.#unlink(file)
    this.#link(file)
  }

  closed(file: OpenFile): void {
    this.#unlink(file)
    this.#count--
  }

  /** Evicts a file because the process has run out of descriptors. Returns true if one was closed. */
  makeRoom(): boolean {
    const initialCount = this.#count
    this.#evict(null, initialCount - 1)
    return this.#count < initialCount
  }

  #evict(openedFile: OpenFile | null, max: number): void {
    let candidate = this.#oldest
    for (let attempts = 0; attempts < CANDIDATES_MAX && this.#count > max; attempts++) {
      if (candidate === null || candidate === openedFile) return
      const next: OpenFile | null = candidate.newer
      candidate.tryEvict()
      candidate = next
    }
  }

  #link(file: OpenFile): void {
    file.older = this.#newest
    file.newer = null
    if (this.#newest !== null) this.#newest.newer = file
    this.#newest = file
    this.#oldest ??= file
  }

  #unlink(file: OpenFile): void {
    if (file.newer === null) this.#newest = file.older
    else file.newer.older = file.older
    if (file.older === null) this.#oldest = file.newer
    else file.older.newer = file.newer
    file.newer = null
    file.older = null
  }
}
