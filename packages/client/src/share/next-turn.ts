// Defers a call until the event loop has handled pending I/O.
import { type Clock, microtask } from '@streambus/base'

/** A clock without `nextTurn` gets a microtask, so that a test with a manual clock needs no real timer. */
export function nextTurn(clock: Clock, run: () => void): void {
  if (clock.nextTurn === undefined) microtask(run)
  else clock.nextTurn(run)
}
