// A test clock that advances at every reading, for tests of work that is split over turns of the event loop.
import type { Clock, Timer } from '@streambus/base'

/** Each reading advances the time by 0.5 ms, so that a 5 ms slice fits few steps. The test runs the turns. */
export class BusyClock implements Clock {
  busyMs = 0
  readonly #wall: Clock
  readonly #waiting = new Set<() => void>()

  constructor(wall: Clock) {
    this.#wall = wall
  }

  /** The number of callbacks that wait for the next turn. */
  get waitingCount(): number {
    return this.#waiting.size
  }

  monotonicMs(): number {
    return (this.busyMs += 0.5)
  }

  wallMs(): number {
    return this.#wall.wallMs()
  }

  after(_delayMs: number, run: () => void): Timer {
    this.#waiting.add(run)
    return { cancel: () => void this.#waiting.delete(run) }
  }

  turn(): void {
    const due = [...this.#waiting]
    this.#waiting.clear()
    for (const run of due) run()
  }

  turns(): void {
    while (this.#waiting.size > 0) this.turn()
  }
}
