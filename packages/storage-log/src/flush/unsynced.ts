// Tracks unflushed writes, and decides when `flush.messages` or `flush.ms` requires an fsync.
import type { LogConfig } from '../config.ts'

/** This much unsynced data triggers a background fsync, to shorten the blocking fsync at the next segment roll. */
const FLUSH_BEHIND_BYTES = 64 * 1024 * 1024

/** Counts the writes since the last fsync request, to enforce `flush.messages` and `flush.ms`. */
export class Unsynced {
  #records = 0
  #bytes = 0
  #sinceMs = -1

  /** Counts a write. Returns true if a limit now requires an fsync. */
  add(records: number, bytes: number, nowMs: number, config: LogConfig): boolean {
    if (this.#sinceMs < 0) this.#sinceMs = nowMs
    this.#records += records
    this.#bytes += bytes
    return this.#records >= config.flushMessages || this.#bytes >= FLUSH_BEHIND_BYTES || this.isDue(nowMs, config)
  }

  isDue(nowMs: number, config: LogConfig): boolean {
    return this.#sinceMs >= 0 && nowMs - this.#sinceMs >= config.flushMs
  }

  reset(): void {
    this.#records = 0
    this.#bytes = 0
    this.#sinceMs = -1
  }
}
