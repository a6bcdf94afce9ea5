// Decides which retried errors are worth reporting: a routine failover is not, but an outage is.
import type { Clock } from '@streambus/base'
import { WireError } from '@streambus/wire-client'
import { explain } from './explain.ts'
import { isTransient } from './queue-client.ts'

/** Errors that continue for this long are an outage. A pause this long ends it. */
const OUTAGE_MS = 5000
const REPEAT_MS = 30_000

export function outageReporter(clock: Clock, report: (error: Error) => void): (error: unknown) => void {
  let firstMs = 0
  let lastMs = Number.NEGATIVE_INFINITY
  let reportedMs = Number.NEGATIVE_INFINITY
  return error => {
    if (!isTransient(error)) return report(explain(error))
    const nowMs = clock.monotonicMs()
    if (nowMs - lastMs > OUTAGE_MS) firstMs = nowMs
    lastMs = nowMs
    const isTimeout = error instanceof WireError && error.failure.endsWith('timeout')
    if ((!isTimeout && nowMs - firstMs < OUTAGE_MS) || nowMs - reportedMs < REPEAT_MS) return
    reportedMs = nowMs
    report(explain(error))
  }
}
