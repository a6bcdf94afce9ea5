// The real clock, random source and system information of this machine.
import type { Clock } from '../clock.ts'
import { after, monotonicMs, wallMs } from './real-timers.ts'

const DELAY_MS_MAX = 2 ** 31 - 1

export const nodeClock: Clock = {
  monotonicMs,
  wallMs,
  after: (delayMs, run) => after(Math.min(Math.max(delayMs, 0), DELAY_MS_MAX), run)
}
