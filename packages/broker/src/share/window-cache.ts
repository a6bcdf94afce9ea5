// The recently read batches of all share partitions, within one memory limit.
import type { IndexedBatch } from '@streambus/protocol/records'
import type { RemoteBatches } from '../replica/remote-tier.ts'

const CACHE_BYTES_MAX = 16 * 1024 * 1024

/** The batches of one read. */
export interface Window {
  readonly fromOffset: number
  readonly nextOffset: number
  readonly batches: readonly Buffer[]
  /** The last stable offset at the time of the read. */
  readonly decidedOffset: number
  /** The aborted transactions at the time of the read, because compaction later removes their index entries. */
  readonly aborted: RemoteBatches['aborted']
  readonly indexed: Map<Buffer, IndexedBatch>
  /** All cached windows of the same reader. */
  readonly siblings: Set<Window>
  bytes: number
}

/**
 * Caches the reads of all share partitions within one memory limit. Members acquire a batch in many small parts, and
 * each part would otherwise read and decompress all of it.
 */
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
