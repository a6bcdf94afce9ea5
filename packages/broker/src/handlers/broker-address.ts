// Finds a broker's advertised address for the listener that the client connected to.
import type { BrokerInfo, Endpoint, MetadataImage } from '../metadata/image.ts'
import type { Session } from '../security/session.ts'

export interface LocalBroker {
  /** This broker's node id. */
  readonly nodeId: number
  readonly image: Pick<MetadataImage, 'brokers'>
}

/**
 * A single broker advertises the address of the client's session. In a cluster, all brokers must advertise the
 * registered addresses, because clients disconnect from a broker whose address seems to change.
 */
export function addressOf(
  broker: BrokerInfo,
  { listener, advertised }: Session,
  { nodeId, image }: LocalBroker
): Endpoint {
  const registered = broker.endpoints?.[listener] ?? broker
  if (broker.nodeId !== nodeId) return registered
  return image.brokers.size === 1 || registered.port <= 0 ? advertised : registered
}
