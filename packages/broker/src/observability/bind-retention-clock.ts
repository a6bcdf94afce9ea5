// Reports jumps of the system clock that affect retention to the metrics and the log.
import type { BrokerMetrics } from '@streambus/metrics'
import type { ClockStep, RetentionClockProbe } from '../replica/retention-clock.ts'
import type { Log } from './log.ts'

const MESSAGES: Readonly<Record<ClockStep, string>> = {
  forward: 'the wall clock jumped forward: retention ignores the jump until it has persisted; check the system clock',
  backward: 'the wall clock jumped backward: retention keeps records longer; check the system clock',
  off: 'the wall clock is far ahead of the last shutdown: retention ignores the gap until the new time has persisted'
}

export function bindRetentionClock({ cells }: BrokerMetrics, log: Log): RetentionClockProbe {
  const steps = {
    forward: cells.retentionClockSteps.child('forward'),
    backward: cells.retentionClockSteps.child('backward'),
    off: cells.retentionClockSteps.child('off')
  }
  return {
    stepped(direction, wallMs, expectedMs) {
      steps[direction].add(1)
      const fields = { event: 'clock_stepped', direction, wall: isoTime(wallMs), expected: isoTime(expectedMs) }
      log[direction === 'off' ? 'info' : 'warn'](MESSAGES[direction], fields)
    },
    believed: wallMs =>
      log.info('retention follows the wall clock again', { event: 'clock_believed', wall: isoTime(wallMs) }),
    behind: behindMs => cells.retentionClockBehind.set(behindMs / 1000)
  }
}

/** Never throws, even if the wall clock is outside the range of Date. */
function isoTime(ms: number): string {
  return Math.abs(ms) <= 8.64e15 ? new Date(ms).toISOString() : String(ms)
}
