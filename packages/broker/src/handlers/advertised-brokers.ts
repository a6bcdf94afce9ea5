// Selects the brokers that are advertised to clients.
import type { Clock } from '@streambus/base'
import type { Commands } from '../controller/controller.ts'
import type { MetadataImage, RegisteredBroker } from '../metadata/image.ts'
import type { Session } from '../security/session.ts'

/**
 * librdkafka drops a broker that it is not told of any more; a partition that is just moving from there to its new
 * leader then waits for up to a second. By then it has moved.
 */
const TOLD_MS = 10_000
/**
 * Their tools ask for brokers alone, and then each broker for what it has. One that is gone would make them fail, or
 * wait for a minute.
 */
const ASK_EACH: ReadonlySet<string> = new Set(['apache-kafka-java', 'streambus'])

export class ToldBrokers {
  readonly #image: Pick<MetadataImage, 'brokers'>
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** For each broker seen live since this one started: when it went down, or null while it is live. */
  readonly #wentMs = new Map<number, number | null>()

  constructor(controller: Pick<Commands, 'image' | 'onImage'>, clock: Pick<Clock, 'monotonicMs'>) {
    this.#image = controller.image
    this.#clock = clock
    controller.onImage(() => {
      this.#note()
      return null
    })
    this.#note()
  }

  /** Those that are there, and mostly those that were a moment ago. `isAlone`: nothing else is asked for. */
  listFor({ software }: Pick<Session, 'software'>, isAlone: boolean): readonly RegisteredBroker[] {
    const all = this.#list()
    return isAlone && ASK_EACH.has(software?.name ?? '') ? all.filter(({ isFenced }) => !isFenced) : all
  }

  #list(): readonly RegisteredBroker[] {
    const nowMs = this.#clock.monotonicMs()
    return Array.from(this.#image.brokers.values()).filter(({ nodeId, isFenced }) => {
      const wentMs = this.#wentMs.get(nodeId)
      if (!isFenced) return true
      // The image knows it before anybody hears of the change.
      return wentMs === null || (wentMs !== undefined && nowMs - wentMs < TOLD_MS)
    })
  }

  #note(): void {
    for (const { nodeId, isFenced } of this.#image.brokers.values()) {
      if (!isFenced) this.#wentMs.set(nodeId, null)
      else if (this.#wentMs.get(nodeId) === null) this.#wentMs.set(nodeId, this.#clock.monotonicMs())
    }
  }
}
