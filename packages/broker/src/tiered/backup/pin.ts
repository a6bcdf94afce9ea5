// Keeps compaction and retention from removing records that a leader still has to upload for the continuous backup.

import type { Replica } from '../../replica/replica.ts'
import type { ReplicaPin } from '../../replica/replica-state.ts'

/** A pin expires after this time. Retention is delayed for no longer, however many attempts fail in a row. */
export const PIN_MS = 120_000

export class Pin implements ReplicaPin {
  readonly #attemptId: string
  readonly #replica: Replica
  readonly #keptOffset: number
  readonly #highWatermark: number
  readonly #lastStableOffset: number
  readonly #untilMs: number
  readonly #keptUntilMs: number
  readonly #unpurgedUntilMs: number

  /** Pins the records from `keptOffset` to the current high watermark. */
  constructor(attemptId: string, replica: Replica, keptOffset: number) {
    const { pin: previous, clock } = replica
    this.#attemptId = attemptId
    this.#replica = replica
    this.#keptOffset = keptOffset
    this.#highWatermark = replica.highWatermark
    this.#lastStableOffset = replica.lastStableOffset
    this.#untilMs = clock.monotonicMs() + PIN_MS
    const isBehind = previous instanceof Pin && keptOffset < previous.#highWatermark
    this.#keptUntilMs = isBehind ? previous.#keptUntilMs : this.#untilMs
    // A purge would restart the upload of a large log, and tombstones take little space: any progress counts.
    const isStuck = isBehind && keptOffset <= previous.#keptOffset
    this.#unpurgedUntilMs = isStuck ? previous.#unpurgedUntilMs : this.#untilMs
  }

  /** Whether compaction has used no record beyond the end that this attempt has read. */
  static holds({ pin }: Replica, attemptId: string): boolean {
    return pin instanceof Pin && pin.#attemptId === attemptId && pin.#isBefore(pin.#untilMs)
  }

  /** The first offset that retention must keep. DeleteRecords overrides it, so that it frees disk space at once. */
  get keptOffset(): number {
    return this.#isBefore(this.#keptUntilMs) ? Math.max(this.#keptOffset, this.#replica.log.logStartOffset) : Infinity
  }

  get purgeLimit(): number {
    return this.#isBefore(this.#unpurgedUntilMs) ? this.#keptOffset : Infinity
  }

  get highWatermark(): number {
    return this.#isBefore(this.#untilMs) ? this.#highWatermark : Infinity
  }

  get lastStableOffset(): number {
    return this.#isBefore(this.#untilMs) ? this.#lastStableOffset : Infinity
  }

  #isBefore(ms: number): boolean {
    return this.#replica.clock.monotonicMs() < ms
  }
}
