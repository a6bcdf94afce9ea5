// Detects pauses of this process, during which missed heartbeats must not count against other brokers.
import type { Clock } from '../clock.ts'

/** A longer gap between two ticks is a pause. */
const PAUSE_MS_MIN = 500

/**
 * Detects that this process was suspended or starved of CPU. Afterwards Node runs timers before it reads sockets, so
 * all peers would appear to have missed their heartbeats.
 */
export class PauseDetector {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  #lastTickMs: number
  #sinceMs: number

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
    this.#sinceMs = this.#lastTickMs = clock.monotonicMs()
  }

  /** Called several times a second. */
  tick(): void {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - this.#lastTickMs > PAUSE_MS_MIN) this.#sinceMs = nowMs
    this.#lastTickMs = nowMs
  }

  get sinceMs(): number {
    return this.#sinceMs
  }
}
