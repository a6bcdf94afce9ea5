// Knows which brokers have come back only just now, so that others lead rather than they.
import type { Clock } from '@streambus/base'
import type { MetadataImage } from '../metadata/image.ts'
import type { MetadataStore } from './metadata-store.ts'

/**
 * Clients that could not reach a broker try again less and less often: librdkafka waits for up to 10 s before it
 * connects to one that has been back for long.
 */
const AWAITED_MS = 12_000

export class RecentlyUnfencedBrokers {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #image: Pick<MetadataImage, 'brokers'>
  /** Of each broker: as which process it is there, and since when. */
  readonly #present = new Map<number, { readonly epoch: number; readonly sinceMs: number }>()

  constructor(store: Pick<MetadataStore, 'image' | 'onImage'>, clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
    this.#image = store.image
    store.onImage(() => {
      this.#note()
      return null
    })
  }

  /** For so long clients may still wait before they connect to it; 0: none does. */
  readonly awaitedMs = (nodeId: number): number => {
    const nowMs = this.#clock.monotonicMs()
    return Math.max(0, (this.#present.get(nodeId)?.sinceMs ?? nowMs) + AWAITED_MS - nowMs)
  }

  #note(): void {
    const sinceMs = this.#clock.monotonicMs()
    for (const { nodeId, epoch, isFenced } of this.#image.brokers.values()) {
      if (isFenced) this.#present.delete(nodeId)
      else if (this.#present.get(nodeId)?.epoch !== epoch) this.#present.set(nodeId, { epoch, sinceMs })
    }
  }
}
