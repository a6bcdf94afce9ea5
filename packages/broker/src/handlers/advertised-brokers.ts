// Selects the brokers and addresses that are advertised to clients.
import type { Clock } from '@streambus/base'
import type { Commands } from '../controller/controller.ts'
import type { BrokerInfo, Endpoint, MetadataImage, RegisteredBroker } from '../metadata/image.ts'
import type { Session } from '../security/session.ts'

/**
 * How long a fenced broker stays advertised. librdkafka drops a broker that is missing from the metadata, and a
 * partition that is still failing over from that broker then waits for up to a second.
 */
const FENCED_GRACE_MS = 10_000
/**
 * The admin tools of these clients request only the broker list, and then contact every broker. A fenced broker would
 * make them fail, or wait for a minute.
 */
const ADMIN_CLIENTS: ReadonlySet<string> = new Set(['apache-kafka-java', 'streambus'])

export class AdvertisedBrokers {
  readonly #image: Pick<MetadataImage, 'brokers'>
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** When each broker was fenced, or null while it is live. Omits brokers that this process has never seen live. */
  readonly #fencedAtMs = new Map<number, number | null>()

  constructor(controller: Pick<Commands, 'image' | 'onImage'>, clock: Pick<Clock, 'monotonicMs'>) {
    this.#image = controller.image
    this.#clock = clock
    controller.onImage(() => {
      this.#trackFencing()
      return null
    })
    this.#trackFencing()
  }

  /** The live brokers and, for most requests, the recently fenced ones. `isBrokersOnly`: no topic is requested. */
  listFor({ software }: Pick<Session, 'software'>, isBrokersOnly: boolean): readonly RegisteredBroker[] {
    const brokers = this.#list()
    return isBrokersOnly && ADMIN_CLIENTS.has(software?.name ?? '')
      ? brokers.filter(({ isFenced }) => !isFenced)
      : brokers
  }

  #list(): readonly RegisteredBroker[] {
    const nowMs = this.#clock.monotonicMs()
    return Array.from(this.#image.brokers.values()).filter(({ nodeId, isFenced }) => {
      const fencedAtMs = this.#fencedAtMs.get(nodeId)
      if (!isFenced) return true
      // Null here means that the broker was just fenced: the image is updated before `#trackFencing` runs.
      return fencedAtMs === null || (fencedAtMs !== undefined && nowMs - fencedAtMs < FENCED_GRACE_MS)
    })
  }

  #trackFencing(): void {
    for (const { nodeId, isFenced } of this.#image.brokers.values()) {
      if (!isFenced) this.#fencedAtMs.set(nodeId, null)
      else if (this.#fencedAtMs.get(nodeId) === null) this.#fencedAtMs.set(nodeId, this.#clock.monotonicMs())
    }
  }
}

export interface LocalBroker {
  /** This broker's node id. */
  readonly nodeId: number
  readonly image: Pick<MetadataImage, 'brokers'>
}

/**
 * A standalone broker advertises the address chosen for the client's connection. In a cluster, all brokers must
 * advertise the registered addresses, because clients disconnect from a broker whose address seems to change.
 */
export function addressOf(
  broker: BrokerInfo,
  { listener, advertised }: Session,
  { nodeId, image }: LocalBroker
): Endpoint {
  const registeredEndpoint = broker.endpoints?.[listener] ?? broker
  if (broker.nodeId !== nodeId) return registeredEndpoint
  return image.brokers.size === 1 || registeredEndpoint.port <= 0 ? advertised : registeredEndpoint
}
