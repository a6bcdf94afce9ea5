// Tracks recently unfenced brokers, which elections avoid while clients may still be in reconnect backoff.
import type { Clock } from '@streambus/base'
import type { MetadataImage } from '../metadata/image.ts'
import type { MetadataStore } from './quorum/metadata-store.ts'

/** Clients back off exponentially from an unreachable broker: librdkafka waits up to 10 s before it reconnects. */
const CLIENT_BACKOFF_MS_MAX = 12_000

export class RecentlyUnfencedBrokers {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #image: Pick<MetadataImage, 'brokers'>
  /** Each unfenced broker's epoch, and when it was unfenced. */
  readonly #unfencedBrokers = new Map<number, { readonly epoch: number; readonly sinceMs: number }>()

  constructor(store: Pick<MetadataStore, 'image' | 'onImage'>, clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
    this.#image = store.image
    store.onImage(() => {
      this.#update()
      return null
    })
  }

  /** How long clients may still be in reconnect backoff for a broker; 0 once that has passed. */
  readonly clientBackoffMs = (nodeId: number): number => {
    const nowMs = this.#clock.monotonicMs()
    return Math.max(0, (this.#unfencedBrokers.get(nodeId)?.sinceMs ?? nowMs) + CLIENT_BACKOFF_MS_MAX - nowMs)
  }

  #update(): void {
    const sinceMs = this.#clock.monotonicMs()
    for (const { nodeId, epoch, isFenced } of this.#image.brokers.values()) {
      if (isFenced) this.#unfencedBrokers.delete(nodeId)
      else if (this.#unfencedBrokers.get(nodeId)?.epoch !== epoch) this.#unfencedBrokers.set(nodeId, { epoch, sinceMs })
    }
  }
}
