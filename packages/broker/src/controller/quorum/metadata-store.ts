// Holds this broker's metadata image and notifies the listeners when it changes.

import { type Clock, delayMsAt } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'
import { type MetadataImage, MetadataState, type TopicImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { MetadataBatch, MetadataFollower } from './metadata-stream.ts'

/**
 * Called with the names of the changed topics. The next call waits for the returned promise, and combines all changes
 * committed meanwhile, so a topic may have been deleted and recreated. Until that promise settles, a handler that is
 * passed to `onLaterChange` receives the topics of each of those changes at once.
 */
export type ImageListener = (
  changedTopics: ReadonlySet<string>,
  image: MetadataImage,
  onLaterChange?: (handler: (changedTopics: readonly string[]) => void) => void
) => Promise<void> | null

/** Follows the metadata log on every broker. The image changes synchronously; listeners apply the changes later. */
export class MetadataStore implements MetadataFollower {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'after'>
  readonly #state = new MetadataState()
  readonly #listeners: ImageListener[] = []
  #changedTopics = new Set<string>()
  #knownIndex = -1
  #appliedIndex = -1
  #unappliedSinceMs: number | null = null
  #changeWaiters: (() => void)[] = []
  #progressWaiters: (() => void)[] = []
  #onLaterChange: ((changedTopics: readonly string[]) => void) | null = null
  #applyPromise: Promise<void> = Promise.resolve()

  constructor(clock: Pick<Clock, 'monotonicMs' | 'after'>) {
    this.#clock = clock
  }

  /** The metadata image. It is always the same object, which changes in place. */
  get image(): MetadataState {
    return this.#state
  }

  /** The log index up to which the image is current, or −1 if the image is empty. */
  get knownIndex(): number {
    return this.#knownIndex
  }

  /** The listeners have applied the log up to this index. */
  get appliedIndex(): number {
    return this.#appliedIndex
  }

  /** The monotonic time since which committed records have waited for the listeners, or null if none are waiting. */
  get unappliedSinceMs(): number | null {
    return this.#unappliedSinceMs
  }

  /** Adds a listener. If `knownTopics` is set, the listener is notified of the topics that differ from that list. */
  onImage(listener: ImageListener, knownTopics: readonly TopicImage[] | null = null): void {
    this.#listeners.push(listener)
    if (knownTopics === null) return
    const currentTopics = new Set(this.#state.topics())
    for (const topic of knownTopics) if (!currentTopics.delete(topic)) this.#changedTopics.add(topic.name)
    for (const { name } of currentTopics) this.#changedTopics.add(name)
    if (this.#changedTopics.size > 0) this.#notifyListeners()
  }

  onCommitted({ index, records }: MetadataBatch): void {
    this.#advanceTo(index, this.#state.applyAll(records))
  }

  onSnapshot({ index, records }: MetadataBatch): void {
    this.#advanceTo(index, this.#state.restore(records))
  }

  records(): Iterable<MetadataRecord> {
    return this.#state.records({ withRetained: true })
  }

  /** Resolves when the listeners have applied the log up to `index`. */
  async reached(index: number): Promise<void> {
    while (this.#appliedIndex < index) {
      await (this.#unappliedSinceMs === null ? this.#nextChange() : this.#nextProgress())
    }
  }

  /** Resolves when the listeners have applied all records committed so far. Rejects if a listener has failed. */
  applied(): Promise<void> {
    return this.#applyPromise
  }

  #nextChange(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#changeWaiters.push(resolve)
    return promise
  }

  /** Unlike `applied`, also resolves while further changes keep arriving. Rejects if a listener has failed. */
  #nextProgress(): Promise<void> {
    return Promise.race([this.#applyPromise, new Promise<void>(resolve => this.#progressWaiters.push(resolve))])
  }

  #advanceTo(index: number, changedTopics: Iterable<string>): void {
    const topics = [...changedTopics]
    for (const topic of topics) this.#changedTopics.add(topic)
    this.#knownIndex = index
    for (const resolve of this.#changeWaiters.splice(0)) resolve()
    if (this.#listeners.length === 0) {
      this.#changedTopics.clear()
      this.#appliedIndex = index
      return
    }
    if (topics.length > 0) this.#onLaterChange?.(topics)
    this.#notifyListeners()
  }

  #notifyListeners(): void {
    if (this.#unappliedSinceMs !== null) return
    this.#unappliedSinceMs = this.#clock.monotonicMs()
    this.#applyPromise = this.#runListeners()
  }

  async #runListeners(): Promise<void> {
    try {
      while (this.#appliedIndex < this.#knownIndex || this.#changedTopics.size > 0) {
        const delayMs = delayMsAt('a broker applies metadata late')
        if (delayMs > 0) await sleep(this.#clock, delayMs)
        const index = this.#knownIndex
        const changedTopics = this.#changedTopics
        this.#changedTopics = new Set()
        for (const listener of this.#listeners) {
          await listener(changedTopics, this.#state, handler => (this.#onLaterChange = handler))
          this.#onLaterChange = null
        }
        this.#appliedIndex = index
        for (const resolve of this.#progressWaiters.splice(0)) resolve()
      }
    } finally {
      this.#unappliedSinceMs = null
    }
  }
}
