// Runs all health checks in parallel, each with a time limit, and combines their results.

import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'

/**
 * 'warning': no request is rejected yet. 'degraded': some requests fail, and a restart would not help. 'error': this
 * broker cannot do its job.
 */
export type CheckState = 'ok' | 'warning' | 'degraded' | 'error'

/** The states, from best to worst. */
export const CHECK_STATES: readonly CheckState[] = ['ok', 'warning', 'degraded', 'error']

export interface CheckResult {
  readonly state: CheckState
  /** Empty if the state is `ok`. */
  readonly message: string
  /** The problem prevents the broker from serving any client. Default: false. */
  readonly isOutage?: boolean
}

/** The three checks that `GET /health` shows; every check is part of one of them. */
export type CheckGroup = 'broker' | 'storage' | 'cluster'

export interface HealthCheck {
  readonly name: string
  readonly partOf: CheckGroup
  run(): CheckResult | Promise<CheckResult>
}

interface TimedResult extends CheckResult {
  readonly durationMs: number
}

export interface CheckReport extends TimedResult {
  readonly name: string
  readonly partOf: CheckGroup
}

export interface HealthReport {
  /** No check is in error. */
  readonly isHealthy: boolean
  /** The broker can serve at least some clients, possibly only consumers. */
  readonly isServing: boolean
  /** The results, in the order in which the checks were given. */
  readonly checks: readonly CheckReport[]
}

export interface HealthOptions {
  readonly checks: readonly HealthCheck[]
  readonly clock: Clock
  /** The timeout of one check. The default is below 3 s, a common timeout of readiness probes. */
  readonly timeLimitMs?: () => number
  readonly onReport?: (report: CheckReport) => void
}

const TIME_LIMIT_MS = 2_000

/**
 * Runs all checks concurrently, each with a timeout; concurrent callers share one run. A check that has timed out is
 * reported as an error at once, and is not started again until it has finished.
 */
export class Health {
  readonly #options: HealthOptions
  /** The start times of the checks that have timed out and are still running. */
  readonly #timedOutChecks = new Map<HealthCheck, number>()
  #currentRun: Promise<HealthReport> | null = null

  constructor(options: HealthOptions) {
    this.#options = options
  }

  run(): Promise<HealthReport> {
    this.#currentRun ??= this.#run().finally(() => {
      this.#currentRun = null
    })
    return this.#currentRun
  }

  async #run(): Promise<HealthReport> {
    const checks = await Promise.all(this.#options.checks.map(check => this.#report(check)))
    const isHealthy = checks.every(({ state }) => state !== 'error')
    return { isHealthy, isServing: checks.every(({ isOutage = false }) => !isOutage), checks }
  }

  async #report(check: HealthCheck): Promise<CheckReport> {
    const { onReport } = this.#options
    const startedMs = this.#timedOutChecks.get(check)
    const result = startedMs === undefined ? await this.#runWithTimeout(check) : this.#timeoutResult(startedMs)
    const { name, partOf } = check
    const report: CheckReport = { ...result, name, partOf }
    onReport?.(report)
    return report
  }

  #runWithTimeout(check: HealthCheck): Promise<TimedResult> {
    const { clock, timeLimitMs } = this.#options
    const startedMs = clock.monotonicMs()
    const result = runTimed(check, clock)
    void result.then(() => this.#timedOutChecks.delete(check))
    return waitAtMost(clock, timeLimitMs?.() ?? TIME_LIMIT_MS, result, () => {
      this.#timedOutChecks.set(check, startedMs)
      return this.#timeoutResult(startedMs)
    })
  }

  #timeoutResult(startedMs: number): TimedResult {
    const durationMs = this.#options.clock.monotonicMs() - startedMs
    return { state: 'error', message: `no result after ${Math.round(durationMs)} ms`, durationMs }
  }
}

/** The worse of two states. */
export function worseState(a: CheckState, b: CheckState): CheckState {
  return CHECK_STATES.indexOf(a) >= CHECK_STATES.indexOf(b) ? a : b
}

/** Runs one check and measures its duration, excluding the wait for other checks. Never rejects. */
async function runTimed(check: HealthCheck, clock: Clock): Promise<TimedResult> {
  const startedMs = clock.monotonicMs()
  const withDuration = (result: CheckResult): TimedResult => ({
    ...result,
    durationMs: clock.monotonicMs() - startedMs
  })
  try {
    const outcome = check.run()
    return outcome instanceof Promise ? await outcome.then(withDuration) : withDuration(outcome)
  } catch (error) {
    return withDuration({ state: 'error', message: `check failed: ${String(error)}` })
  }
}
