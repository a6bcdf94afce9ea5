// Keeps compaction and retention from removing records that a leader still has to upload for the continuous backup.

import type { Hold } from '../../replica/bounds/bounds.ts'
import type { Replica } from '../../replica/replica.ts'

/**
 * How long a backup attempt protects records from retention and compaction. Retries of a failed attempt do not extend
 * the protection from retention.
 */
export const HOLD_MS = 120_000

export class BackupHold implements Hold {
  readonly #attemptId: string
  readonly #replica: Replica
  readonly #retainedOffset: number
  readonly #highWatermark: number
  readonly #lastStableOffset: number
  readonly #expiryMs: number
  readonly #retainUntilMs: number
  readonly #keepTombstonesUntilMs: number

  /** Protects the records from `keptOffset` to the current high watermark from retention and compaction. */
  static set(attemptId: string, replica: Replica, keptOffset: number): void {
    replica.setHold('backup', new BackupHold(attemptId, replica, keptOffset))
  }

  private constructor(attemptId: string, replica: Replica, keptOffset: number) {
    const { holds, clock } = replica
    const previous = holds['backup']
    this.#attemptId = attemptId
    this.#replica = replica
    this.#retainedOffset = keptOffset
    this.#highWatermark = replica.clientHighWatermark
    this.#lastStableOffset = replica.lastStableOffset
    this.#expiryMs = clock.monotonicMs() + HOLD_MS
    // An attempt that has not uploaded what the previous one protected keeps the previous deadline. Otherwise an outage
    // of the object store would stop retention until the disk is full.
    const isBehind = previous instanceof BackupHold && keptOffset < previous.#highWatermark
    this.#retainUntilMs = isBehind ? previous.#retainUntilMs : this.#expiryMs
    // Keep tombstones while the upload makes any progress: they are small, and purging them would restart the upload.
    const isStuck = isBehind && keptOffset <= previous.#retainedOffset
    this.#keepTombstonesUntilMs = isStuck ? previous.#keepTombstonesUntilMs : this.#expiryMs
  }

  /**
   * Whether this backup attempt still protects the log, so that compaction has not replaced a record with one beyond
   * the backup's end offset.
   */
  static isActive({ holds }: Replica, attemptId: string): boolean {
    const hold = holds['backup']
    return hold instanceof BackupHold && hold.#attemptId === attemptId && hold.#isBefore(hold.#expiryMs)
  }

  /** The first offset that retention must keep. DeleteRecords overrides it, so that it frees disk space at once. */
  get localDeleteEnd(): number {
    return this.#isBefore(this.#retainUntilMs)
      ? Math.max(this.#retainedOffset, this.#replica.log.logStartOffset)
      : Infinity
  }

  get purgeEnd(): number {
    return this.#isBefore(this.#keepTombstonesUntilMs) ? this.#retainedOffset : Infinity
  }

  get decidedEnd(): number {
    return this.#isBefore(this.#expiryMs) ? this.#highWatermark : Infinity
  }

  get compactEnd(): number {
    return this.#isBefore(this.#expiryMs) ? this.#lastStableOffset : Infinity
  }

  #isBefore(ms: number): boolean {
    return this.#replica.clock.monotonicMs() < ms
  }
}
