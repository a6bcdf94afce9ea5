// Notices that this broker hears no more of those who agree on the metadata, while they may go on without it.
import type { Clock } from '@streambus/base'
import type { Awake } from '../replication/awake.ts'

/** What the others need to notice, and to agree on who leads instead. */
const ELECTED_MS = 300

export interface QuorumLossOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly awake: Pick<Awake, 'sinceMs'>
  /** So long a broker may be silent before others lead in its place. */
  readonly silentMsMax: () => number
  /**
   * Monotonic time of the last word from whoever leads the metadata, which may be this broker; null: nobody does.
   */
  readonly lastWordMs: () => number | null
  /** Another member may be there. False: the processes of all have ended, and this broker is all that is left. */
  readonly mayHaveOthers: () => boolean
  /** Its clients should look for the others. */
  readonly onCutOff: () => void
}

export class QuorumLossDetector {
  readonly #options: QuorumLossOptions
  #lastWordMs: number
  /** How long the silence has to last for the next time. Clients that find nobody else come back. */
  #nextMs = 0

  constructor(options: QuorumLossOptions) {
    this.#options = options
    this.#lastWordMs = options.clock.monotonicMs()
  }

  /** To be called often. */
  look(): void {
    const { clock, awake, silentMsMax, lastWordMs, mayHaveOthers, onCutOff } = this.#options
    const nowMs = clock.monotonicMs()
    this.#lastWordMs = Math.max(this.#lastWordMs, lastWordMs() ?? 0, awake.sinceMs)
    const silentMs = nowMs - this.#lastWordMs
    if (silentMs <= silentMsMax() || !mayHaveOthers()) {
      this.#nextMs = silentMsMax()
      return
    }
    // Only then others lead in its place.
    if (silentMs < this.#nextMs + ELECTED_MS) return
    this.#nextMs = silentMs * 2
    onCutOff()
  }
}
