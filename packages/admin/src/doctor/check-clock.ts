// `doctor` check: clock skew between the broker and this machine.
import { formatDuration, formatSeconds, toolsFor } from '@streambus/base/format'
import { THRESHOLDS } from '@streambus/diagnosis'
import { gauge } from '../monitoring/metrics.ts'
import { about, type CheckResult, type CheckRow, failed, ok, skipped, warning } from './check-result.ts'
import type { DoctorFacts, HealthFacts } from './facts.ts'

const CHECK = 'clock'
const SKEW_MS = THRESHOLDS.clockSkewMs
/** The resolution of the broker's timestamp. */
const RESOLUTION_MS = 1_000
const CLOCK_STEPS_METRIC = 'streambus_retention_clock_steps_total'
const SYNCHRONIZE_REMEDY = `synchronize both clocks (${toolsFor('timeSync')})`

/** Checks clock skew, and reports wall-clock jumps that the broker has detected. */
export function checkClock({ admin }: DoctorFacts): CheckRow[] {
  const health = admin?.health.value
  if (!health) return [skipped(CHECK, 'requires the admin port; see the check "admin port"')]
  return [...about([SKEW_MS.cause], [checkSkew(health)]), ...checkSteps(admin)]
}

/**
 * The minimum skew in milliseconds, positive if the broker is ahead. Skew within the request's duration and the
 * timestamp's resolution counts as 0. Null if the timestamp is invalid.
 */
export function clockSkewMs({ timestamp, sentMs, receivedMs }: HealthFacts): number | null {
  const brokerTimeMs = Date.parse(timestamp)
  if (Number.isNaN(brokerTimeMs)) return null
  const minSkewMs = brokerTimeMs - receivedMs
  const maxSkewMs = brokerTimeMs + RESOLUTION_MS - sentMs
  if (minSkewMs > 0) return minSkewMs
  return maxSkewMs < 0 ? maxSkewMs : 0
}

function checkSkew(health: HealthFacts): CheckResult {
  const skewMs = clockSkewMs(health)
  if (skewMs === null) return skipped(CHECK, `the broker's timestamp is invalid: '${health.timestamp}'`)
  const absoluteSkewMs = Math.abs(skewMs)
  if (absoluteSkewMs < SKEW_MS.warning)
    return ok(CHECK, `clock skew between the broker and this machine is below ${formatSeconds(SKEW_MS.warning)}`)
  const message = `the broker's clock is ${formatSeconds(absoluteSkewMs)} ${skewMs > 0 ? 'ahead of' : 'behind'} this machine's (expected within ${formatSeconds(SKEW_MS.warning)})`
  return (absoluteSkewMs > SKEW_MS.critical ? failed : warning)(
    CHECK,
    `${message}: retention and timestamps depend on it`,
    SYNCHRONIZE_REMEDY
  )
}

function checkSteps(admin: DoctorFacts['admin']): CheckResult[] {
  const metrics = admin?.metrics.value?.after
  if (!metrics) return []
  const findings: CheckResult[] = []
  const behindSeconds = gauge(metrics, 'streambus_retention_clock_behind_seconds') ?? 0
  const steps = gauge(metrics, CLOCK_STEPS_METRIC, ({ direction }) => direction !== 'off') ?? 0
  const hadDowntime = (gauge(metrics, CLOCK_STEPS_METRIC, ({ direction }) => direction === 'off') ?? 0) > 0
  if (behindSeconds > 0 && hadDowntime && steps === 0) {
    const downtimeText = `by its clock, the broker was down for ${formatDuration(behindSeconds * 1000)}`
    findings.push(ok(CHECK, `${downtimeText}: retention accepts the new time after log.retention.clock.patience.ms`))
  } else if (behindSeconds > 0) {
    const skewText = formatSeconds(behindSeconds * 1000)
    const message =
      steps > 0
        ? `the broker's clock jumped ahead by ${skewText}; retention ignores the jump until it persists`
        : `the broker's clock is ${skewText} ahead of the other brokers'; retention uses their time`
    const remedy = 'correct it before log.retention.clock.patience.ms expires, or records will be deleted early'
    findings.push(warning(CHECK, message, steps > 0 ? remedy : SYNCHRONIZE_REMEDY))
  }
  if (steps > 0)
    findings.push(warning(CHECK, `the broker's clock stepped ${steps} times since startup`, SYNCHRONIZE_REMEDY))
  const rejectedBatches = gauge(metrics, 'streambus_invalid_records_total', ({ reason }) => reason === 'timestamp') ?? 0
  if (rejectedBatches > 0) {
    const message = `${rejectedBatches} batches were rejected since startup for invalid timestamps (log.message.timestamp.*.max.ms)`
    findings.push(
      warning(CHECK, message, "check the producers' clocks: their timestamps are in the future or too far in the past")
    )
  }
  return findings
}
