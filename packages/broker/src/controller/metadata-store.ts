// What this broker knows of the cluster's metadata, and who has to act when it changes.
import type { Clock } from '@streambus/base'
import { type MetadataImage, MetadataState, type TopicImage } from '../metadata/image.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import type { MetadataBatch, MetadataFollower } from './metadata-stream.ts'

/**
 * Called with the names of the topics that have changed; the next call waits until what it returned has resolved. What
 * is committed meanwhile comes together, so that a topic may have gone and come again.
 */
export type ImageListener = (changedTopics: ReadonlySet<string>, image: MetadataImage) => Promise<void> | null

/**
 * Follows the stream of metadata, on every broker alike. The image changes at once; listeners carry out what follows
 * from it, which takes longer.
 */
export class MetadataStore implements MetadataFollower {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  readonly #state = new MetadataState()
  readonly #listeners: ImageListener[] = []
  #changed = new Set<string>()
  #knownIndex = -1
  #appliedIndex = -1
  #unappliedSinceMs: number | null = null
  #awaiting: (() => void)[] = []
  #carryingOut: Promise<void> = Promise.resolve()

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /** Always the same object. */
  get image(): MetadataState {
    return this.#state
  }

  /** Up to here the image has what was committed; −1: it has nothing. */
  get knownIndex(): number {
    return this.#knownIndex
  }

  /** Up to here listeners have carried out what was committed. */
  get appliedIndex(): number {
    return this.#appliedIndex
  }

  /** Monotonic time since which something is committed that listeners have not carried out; null: there is nothing. */
  get unappliedSinceMs(): number | null {
    return this.#unappliedSinceMs
  }

  /** `known`: the topics as whoever listens has seen them before; it hears of those that have changed since. */
  onImage(listener: ImageListener, known: readonly TopicImage[] | null = null): void {
    this.#listeners.push(listener)
    if (known === null) return
    const present = new Set(this.#state.topics())
    for (const topic of known) if (!present.delete(topic)) this.#changed.add(topic.name)
    for (const { name } of present) this.#changed.add(name)
    if (this.#changed.size > 0) this.#tellListeners()
  }

  onCommitted({ index, records }: MetadataBatch): void {
    this.#changedTo(index, this.#state.applyAll(records))
  }

  onSnapshot({ index, records }: MetadataBatch): void {
    this.#changedTo(index, this.#state.restore(records))
  }

  records(): Iterable<MetadataRecord> {
    return this.#state.records()
  }

  /** Resolves when listeners have carried out what was committed up to `index`. */
  async reached(index: number): Promise<void> {
    while (this.#appliedIndex < index) {
      await (this.#unappliedSinceMs === null ? this.#nextChange() : this.carriedOut())
    }
  }

  /** Resolves when listeners have carried out what is committed now. Rejects when one of them has failed. */
  carriedOut(): Promise<void> {
    return this.#carryingOut
  }

  #nextChange(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#awaiting.push(resolve)
    return promise
  }

  #changedTo(index: number, topics: Iterable<string>): void {
    for (const topic of topics) this.#changed.add(topic)
    this.#knownIndex = index
    for (const resolve of this.#awaiting.splice(0)) resolve()
    if (this.#listeners.length === 0) {
      this.#changed.clear()
      this.#appliedIndex = index
      return
    }
    this.#tellListeners()
  }

  #tellListeners(): void {
    if (this.#unappliedSinceMs !== null) return
    this.#unappliedSinceMs = this.#clock.monotonicMs()
    this.#carryingOut = this.#carryOut()
  }

  async #carryOut(): Promise<void> {
    try {
      while (this.#appliedIndex < this.#knownIndex || this.#changed.size > 0) {
        const index = this.#knownIndex
        const changed = this.#changed
        this.#changed = new Set()
        for (const listener of this.#listeners) await listener(changed, this.#state)
        this.#appliedIndex = index
      }
    } finally {
      this.#unappliedSinceMs = null
    }
  }
}
