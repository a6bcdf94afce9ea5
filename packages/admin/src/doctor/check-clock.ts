// `doctor` check: clock skew between the broker and this machine.
import { formatDuration, formatSeconds } from '../format.ts'
import { gauge } from '../monitoring/metrics.ts'
import type { DoctorFacts, HealthFacts } from './facts.ts'
import { type Finding, failed, ok, skipped, warning } from './finding.ts'

const CHECK = 'clock'
const WARN_MS = 1_000
const FAIL_MS = 60_000
/** The resolution of the broker's timestamp. */
const RESOLUTION_MS = 1_000
const STEPS = 'streambus_retention_clock_steps_total'
const SYNCHRONIZE = 'synchronize both clocks (chrony, systemd-timesyncd)'

/** Checks clock skew, and clock steps that the broker has detected. */
export function checkClock({ admin }: DoctorFacts): Finding[] {
  const health = admin?.health.value
  if (!health) return [skipped(CHECK, 'requires the admin port, which is unavailable')]
  return [checkSkew(health), ...checkSteps(admin)]
}

/**
 * The minimum skew in milliseconds, positive if the broker is ahead. Skew within the request's duration and the
 * timestamp's resolution counts as 0. Null if the timestamp is invalid.
 */
export function clockSkewMs({ timestamp, sentMs, receivedMs }: HealthFacts): number | null {
  const from = Date.parse(timestamp)
  if (Number.isNaN(from)) return null
  const least = from - receivedMs
  const most = from + RESOLUTION_MS - sentMs
  if (least > 0) return least
  return most < 0 ? most : 0
}

function checkSkew(health: HealthFacts): Finding {
  const offset = clockSkewMs(health)
  if (offset === null) return skipped(CHECK, `the broker's timestamp is invalid: '${health.timestamp}'`)
  const size = Math.abs(offset)
  if (size <= WARN_MS)
    return ok(CHECK, `clock skew between the broker and this machine is below ${formatSeconds(WARN_MS)}`)
  const found = `the broker's clock is ${formatSeconds(size)} ${offset > 0 ? 'ahead of' : 'behind'} this machine's (expected within ${formatSeconds(WARN_MS)})`
  return (size > FAIL_MS ? failed : warning)(CHECK, `${found}: retention and timestamps depend on it`, SYNCHRONIZE)
}

function checkSteps(admin: DoctorFacts['admin']): Finding[] {
  const now = admin?.metrics.value?.after
  if (!now) return []
  const found: Finding[] = []
  const behind = gauge(now, 'streambus_retention_clock_behind_seconds') ?? 0
  const steps = gauge(now, STEPS, ({ direction }) => direction !== 'off') ?? 0
  const wasOff = (gauge(now, STEPS, ({ direction }) => direction === 'off') ?? 0) > 0
  if (behind > 0 && wasOff && steps === 0) {
    const passed = `by its clock, the broker was down for ${formatDuration(behind * 1000)}`
    found.push(ok(CHECK, `${passed}: retention accepts the new time after log.retention.clock.patience.ms`))
  } else if (behind > 0) {
    const ahead = formatSeconds(behind * 1000)
    const what =
      steps > 0
        ? `the broker's clock jumped ahead by ${ahead}; retention ignores the jump until it persists`
        : `the broker's clock is ${ahead} ahead of the other brokers'; retention uses their time`
    const wayOut = 'correct it before log.retention.clock.patience.ms expires, or records will be deleted early'
    found.push(warning(CHECK, what, steps > 0 ? wayOut : SYNCHRONIZE))
  }
  if (steps > 0) found.push(warning(CHECK, `the broker's clock stepped ${steps} times since startup`, SYNCHRONIZE))
  const rejected = gauge(now, 'streambus_invalid_records_total', ({ reason }) => reason === 'timestamp') ?? 0
  if (rejected > 0) {
    const what = `${rejected} batches were rejected since startup for invalid timestamps (log.message.timestamp.*.max.ms)`
    found.push(
      warning(CHECK, what, "check the producers' clocks: their timestamps are in the future or too far in the past")
    )
  }
  return found
}
