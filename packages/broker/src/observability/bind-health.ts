// Shows the results of the health checks as metrics, and runs the checks before each scrape.
import type { BrokerMetrics } from '@streambus/metrics'
import type { BrokerView } from '../cluster-view/broker-view.ts'
import { isReady } from './readiness.ts'

const STATE_NUMBERS = { ok: 1, warning: 0.5, degraded: 0.5, error: 0 } as const

/** The result of one run of one health check. */
export interface CheckOutcome {
  readonly name: string
  readonly state: keyof typeof STATE_NUMBERS
  readonly durationMs: number
}

export interface HealthBinding {
  readonly onReport: (outcome: CheckOutcome) => void
  /** Runs the checks before each scrape, so that their metrics are current. */
  runBeforeScrapes(run: () => Promise<{ readonly isServing: boolean }>): void
}

export function bindHealth(metrics: BrokerMetrics, view: BrokerView): HealthBinding {
  const { healthCheckStatus, healthCheckDuration, ready } = metrics.cells
  let isServing = false
  metrics.beforeRender(() => ready.set(isReady(view, isServing) ? 1 : 0))
  return {
    onReport({ name, state, durationMs }) {
      healthCheckStatus.child(name).set(STATE_NUMBERS[state])
      healthCheckDuration.child(name).observe(durationMs / 1000)
    },
    runBeforeScrapes(run) {
      metrics.beforeCollect(async () => {
        isServing = (await run()).isServing
      })
    }
  }
}
