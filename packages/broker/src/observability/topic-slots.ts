// Chooses which topics get metric series of their own, up to the limit `metrics.topics.max`.
import type { TopicChoice } from './topic-choice.ts'

/**
 * A slot entitles a topic to its own series. Topics that pass the filter get slots on a first-come basis. The others
 * share the label `__other__` until a topic with a slot is deleted or filtered out.
 */
export class TopicSlots {
  readonly #limit: () => number
  readonly #isInternal: (topic: string) => boolean
  readonly #choice: TopicChoice | null
  readonly #taken = new Set<string>()
  #edition = 0

  /** `limit` returns `metrics.topics.max`. Internal topics never get a slot. A null filter admits all others. */
  constructor(limit: () => number, isInternal: (topic: string) => boolean, choice: TopicChoice | null = null) {
    this.#limit = limit
    this.#isInternal = isInternal
    this.#choice = choice
  }

  /** Incremented when the filter changes. Callers must then claim their slots again. */
  get edition(): number {
    return this.#edition
  }

  /** True when the topic has a slot, or gets one now. */
  claim(topic: string): boolean {
    if (this.#taken.has(topic)) return true
    if (this.#taken.size >= this.#limit() || this.isLeftOut(topic)) return false
    this.#taken.add(topic)
    return true
  }

  has(topic: string): boolean {
    return this.#taken.has(topic)
  }

  release(topic: string): void {
    this.#taken.delete(topic)
  }

  /** Whether the topic is internal or filtered out, as opposed to beyond the limit. */
  isLeftOut(topic: string): boolean {
    return this.#isInternal(topic) || this.#choice?.has(topic) === false
  }

  /** Applies a changed filter. Returns the topics that have lost their slots. */
  revise(): readonly string[] {
    if (this.#choice?.renew() !== true) return []
    this.#edition++
    const lost = [...this.#taken].filter(topic => this.isLeftOut(topic))
    for (const topic of lost) this.#taken.delete(topic)
    return lost
  }
}
