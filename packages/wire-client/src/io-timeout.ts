// A timeout for I/O that a blocked event loop cannot use up.
import type { Clock, Timer } from '@streambus/base'

const STEP_COUNT = 10
const STEP_MS_MAX = 60_000

/**
 * After the event loop was blocked, Node runs expired timers before it reads sockets, so a plain timer fires although
 * the response has arrived. This timeout runs in ten or more steps, and a step counts only its own length, however late
 * it ends. That leaves time for a large response or the rest of a handshake. Sockets are read after the last step.
 */
export class IoTimeout implements Timer {
  readonly #clock: Clock
  readonly #stepMs: number
  readonly #onTimeout: (() => void) | undefined
  /** The total length of the steps after the current one. */
  #laterStepsMs: number
  #stepEndMs = 0
  /** Null once the timeout is cancelled. */
  #timer: Timer | null = null

  constructor(clock: Clock, timeoutMs: number, onTimeout?: () => void) {
    this.#clock = clock
    this.#stepMs = Math.min(Math.ceil(timeoutMs / STEP_COUNT), STEP_MS_MAX)
    this.#onTimeout = onTimeout
    this.#laterStepsMs = timeoutMs
    this.#startStep()
  }

  get remainingMs(): number {
    return this.#laterStepsMs + Math.max(0, this.#stepEndMs - this.#clock.monotonicMs())
  }

  cancel(): void {
    this.#timer?.cancel()
    this.#timer = null
  }

  #startStep(): void {
    const stepMs = Math.min(this.#stepMs, this.#laterStepsMs)
    this.#laterStepsMs -= stepMs
    this.#stepEndMs = this.#clock.monotonicMs() + stepMs
    this.#timer = this.#clock.after(stepMs, () => (this.#laterStepsMs > 0 ? this.#startStep() : this.#fireAfterIo()))
  }

  #fireAfterIo(): void {
    const fire = (): void => {
      if (this.#timer !== null) this.#onTimeout?.()
    }
    if (this.#clock.nextTurn === undefined) this.#timer = this.#clock.after(0, fire)
    else this.#clock.nextTurn(fire)
  }
}
