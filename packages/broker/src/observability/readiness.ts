// Decides whether the broker is ready for clients, for /ready and for the metric of the same meaning.
import type { BrokerView } from '../cluster-view/broker-view.ts'

/**
 * Readiness, for /ready and `streambus_ready`: the broker is running and can serve at least some clients. A broker that
 * rejects producers stays ready, because consumers need it, and so do the requests that free disk space.
 */
export function isReady(view: BrokerView, isServing: boolean): boolean {
  return isServing && view.status() === 'running'
}
