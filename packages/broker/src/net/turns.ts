// Divides the time of the event loop among connections, so that a busy one does not delay the others.
import type { Clock } from '@streambus/base'
import { afterTurn } from '@streambus/base/scheduling'

/** What one connection may do before others have their turn; and all that wait, together, as long as it can be had. */
const SLICE_MS_MAX = 4
const SLICE_MS_MIN = 0.1
const SHARED_MS = 8

/**
 * The turns of the event loop as connections share them. Whoever has worked for its slice goes on in the next turn,
 * after the sockets have been asked for what came meanwhile.
 */
export class Turns {
  readonly #clock: Pick<Clock, 'nextTurn'>
  #waitingCount = 0

  constructor(clock: Pick<Clock, 'nextTurn'> = {}) {
    this.#clock = clock
  }

  /** How long a connection may work at a time, in ms: less when many have more to do. */
  get sliceMs(): number {
    return Math.max(SLICE_MS_MIN, Math.min(SLICE_MS_MAX, SHARED_MS / (this.#waitingCount + 1)))
  }

  /** Runs `goOn` in the next turn. */
  next(goOn: () => void): void {
    this.#waitingCount++
    afterTurn(this.#clock, () => {
      this.#waitingCount--
      goOn()
    })
  }
}
