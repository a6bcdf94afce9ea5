// Keeps compaction and retention from removing records that a leader still has to upload for the continuous backup.

import type { Replica } from '../../replica/replica.ts'
import type { ReplicaPin } from '../../replica/replica-state.ts'

/**
 * How long a backup attempt protects records from retention and compaction. Retries of a failed attempt do not extend
 * the protection from retention.
 */
export const PIN_MS = 120_000

export class BackupPin implements ReplicaPin {
  readonly #attemptId: string
  readonly #replica: Replica
  readonly #retainedOffset: number
  readonly #highWatermark: number
  readonly #lastStableOffset: number
  readonly #expiryMs: number
  readonly #retainUntilMs: number
  readonly #keepTombstonesUntilMs: number

  /** Protects the records from `keptOffset` to the current high watermark from retention and compaction. */
  constructor(attemptId: string, replica: Replica, keptOffset: number) {
    const { pin: previous, clock } = replica
    this.#attemptId = attemptId
    this.#replica = replica
    this.#retainedOffset = keptOffset
    this.#highWatermark = replica.clientHighWatermark
    this.#lastStableOffset = replica.lastStableOffset
    this.#expiryMs = clock.monotonicMs() + PIN_MS
    const isBehind = previous instanceof BackupPin && keptOffset < previous.#highWatermark
    this.#retainUntilMs = isBehind ? previous.#retainUntilMs : this.#expiryMs
    // Keep tombstones while the upload makes any progress: they are small, and purging them would restart the upload.
    const isStuck = isBehind && keptOffset <= previous.#retainedOffset
    this.#keepTombstonesUntilMs = isStuck ? previous.#keepTombstonesUntilMs : this.#expiryMs
  }

  /**
   * Whether this backup attempt still protects the log, so that compaction has not replaced a record with one beyond
   * the backup's end offset.
   */
  static isActive({ pin }: Replica, attemptId: string): boolean {
    return pin instanceof BackupPin && pin.#attemptId === attemptId && pin.#isBefore(pin.#expiryMs)
  }

  /** The first offset that retention must keep. DeleteRecords overrides it, so that it frees disk space at once. */
  get keptOffset(): number {
    return this.#isBefore(this.#retainUntilMs)
      ? Math.max(this.#retainedOffset, this.#replica.log.logStartOffset)
      : Infinity
  }

  get purgeLimit(): number {
    return this.#isBefore(this.#keepTombstonesUntilMs) ? this.#retainedOffset : Infinity
  }

  get highWatermark(): number {
    return this.#isBefore(this.#expiryMs) ? this.#highWatermark : Infinity
  }

  get lastStableOffset(): number {
    return this.#isBefore(this.#expiryMs) ? this.#lastStableOffset : Infinity
  }

  #isBefore(ms: number): boolean {
    return this.#replica.clock.monotonicMs() < ms
  }
}
