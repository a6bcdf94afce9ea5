// Repeats an operation at a steady rate.
import { pause } from '../../../../tools/drill/scenario.ts'

/** Calls `work` about `perSecond` times a second until the signal is aborted. The calls never overlap. */
export async function repeatAtRate(
  signal: AbortSignal,
  perSecond: number,
  work: () => Promise<unknown>
): Promise<void> {
  while (!signal.aborted) {
    const beganMs = performance.now()
    await work()
    await pause(Math.max(0, 1000 / perSecond - (performance.now() - beganMs)), signal)
  }
}
