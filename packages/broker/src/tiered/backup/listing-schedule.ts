// Spaces the listings of a prefix so that they cost about two requests a minute, however many objects it has.
import type { Clock } from '@streambus/base'

/** A request returns 1,000 keys. */
const MS_PER_OBJECT = 30

export class ListingSchedule {
  readonly #clock: Clock
  #dueMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock) {
    this.#clock = clock
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#dueMs
  }

  listed(objectCount: number): void {
    this.#dueMs = this.#clock.monotonicMs() + objectCount * MS_PER_OBJECT
  }
}
