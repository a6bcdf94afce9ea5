// Limits the memory of unsent responses by closing the connection whose client has not read for the longest time.

/** The bytes that a response may always buffer, however many connections there are. */
export const RESPONSE_BYTES_MIN = 64 * 1024
/** A response may buffer at most the free memory divided by this. */
const FREE_MEMORY_DIVISOR = 16
/** A connection whose client has read data within this time is not evicted. */
const EVICTION_GRACE_MS = 1_000

export interface Evictable {
  /** Closes the connection and releases its memory synchronously. */
  evict(): void
}

/**
 * Counts the bytes of unsent responses across all connections. A response already exists when it is counted, so it
 * cannot be denied. Above the limit, the connection that has been blocked longest is closed.
 */
export class ResponseMemoryLimit {
  readonly bytesMax: number
  /** The connections with unsent data and the time of their last progress, oldest first. */
  readonly #blockedSinceMs = new Map<Evictable, number>()
  #usedBytes = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  get usedBytes(): number {
    return this.#usedBytes
  }

  get isExceeded(): boolean {
    return this.#usedBytes > this.bytesMax
  }

  /** The bytes that the next response may buffer. */
  get shareBytes(): number {
    return Math.max(RESPONSE_BYTES_MIN, (this.bytesMax - this.#usedBytes) / FREE_MEMORY_DIVISOR)
  }

  take(bytes: number): void {
    this.#usedBytes += bytes
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes
  }

  /**
   * Records that a write on the connection `holder` began or completed at `nowMs` and left unsent data. Closes blocked
   * connections if the memory limit is exceeded.
   */
  markBlocked(holder: Evictable, nowMs: number): void {
    this.#blockedSinceMs.delete(holder)
    this.#blockedSinceMs.set(holder, nowMs)
    this.evictBlocked(nowMs)
  }

  /** Closes blocked connections while the memory limit is exceeded. */
  evictBlocked(nowMs: number): void {
    for (const [connection, sinceMs] of this.#blockedSinceMs) {
      if (!this.isExceeded || nowMs - sinceMs < EVICTION_GRACE_MS) return
      connection.evict()
    }
  }

  /** Records that `holder` has sent everything or has closed. */
  markUnblocked(holder: Evictable): void {
    this.#blockedSinceMs.delete(holder)
  }
}
