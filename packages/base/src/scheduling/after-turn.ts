// Defers work to the end of the event loop turn: the clock's turn, or by default Node's.
import type { Clock } from '../clock.ts'
import { inNextTurn } from '../node/real-timers.ts'

/** Runs `run` after the I/O callbacks of this event loop turn, or when `clock` simulates that. */
export function afterTurn(clock: Pick<Clock, 'nextTurn'>, run: () => void): void {
  if (clock.nextTurn === undefined) inNextTurn(run)
  else clock.nextTurn(run)
}
