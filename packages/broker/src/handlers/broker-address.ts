// Finds a broker's advertised address for the listener that the client connected to.
import type { BrokerInfo, Endpoint, MetadataImage } from '../metadata/image.ts'
import type { Session } from '../security/session.ts'

export interface Teller {
  /** This broker's node id. */
  readonly nodeId: number
  readonly image: Pick<MetadataImage, 'brokers'>
}

/**
 * A broker that is alone knows best how this client has reached it. Several must all tell the same of each: clients
 * drop their connection to a broker whose address seems to change.
 */
export function addressOf(broker: BrokerInfo, { listener, advertised }: Session, { nodeId, image }: Teller): Endpoint {
  const registered = broker.endpoints?.[listener] ?? broker
  if (broker.nodeId !== nodeId) return registered
  return image.brokers.size === 1 || registered.port <= 0 ? advertised : registered
}
