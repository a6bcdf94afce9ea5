// Decides whether the broker is ready for clients, for /ready and for the metric of the same meaning.
import type { BrokerView } from '../cluster-view/broker-view.ts'

/**
 * Whether clients are sent here: not before the start is complete, not from the request to stop on, and not while none
 * could be served. A broker that refuses producers is needed by consumers, and by those who make room.
 */
export function isReady(view: BrokerView, isServing: boolean): boolean {
  return isServing && view.status() === 'running'
}
