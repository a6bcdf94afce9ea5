// Divides the time of the event loop among connections, so that a busy one does not delay the others.
import type { Clock } from '@streambus/base'
import { afterTurn } from '@streambus/base/scheduling'

/**
 * A time slice is how long one connection may process requests per event loop turn. It is `SHARED_MS` divided among the
 * waiting connections, within these bounds.
 */
const SLICE_MS_MAX = 4
const SLICE_MS_MIN = 0.1
const SHARED_MS = 8

/** A connection that has used its time slice resumes in the next event loop turn, after the sockets are polled. */
export class ConnectionScheduler {
  readonly #clock: Pick<Clock, 'nextTurn'>
  #waitingCount = 0

  constructor(clock: Pick<Clock, 'nextTurn'> = {}) {
    this.#clock = clock
  }

  /** The current time slice, which shrinks as more connections wait. */
  get sliceMs(): number {
    return Math.max(SLICE_MS_MIN, Math.min(SLICE_MS_MAX, SHARED_MS / (this.#waitingCount + 1)))
  }

  /** Runs `resume` in the next turn. */
  next(resume: () => void): void {
    this.#waitingCount++
    afterTurn(this.#clock, () => {
      this.#waitingCount--
      resume()
    })
  }
}
