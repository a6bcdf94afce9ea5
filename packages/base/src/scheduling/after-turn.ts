// Defers work to the end of the current event loop turn, which an injected clock may simulate.
import type { Clock } from '../clock.ts'
import { inNextTurn } from '../node/real-timers.ts'

/** Runs `run` after the I/O callbacks of this event loop turn, or when `clock` simulates that. */
export function afterTurn(clock: Pick<Clock, 'nextTurn'>, run: () => void): void {
  if (clock.nextTurn === undefined) inNextTurn(run)
  else clock.nextTurn(run)
}
