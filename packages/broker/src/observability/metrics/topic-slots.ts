// Chooses which topics get metric series of their own, up to the limit `metrics.topics.max`.
import { OVERFLOW_LABEL } from '@streambus/metrics'

/**
 * A slot entitles a topic to its own series. Topics that pass the filter get slots on a first-come basis. The others
 * share the label `__other__` until a topic with a slot is deleted or filtered out.
 */
export class TopicSlots {
  readonly #limit: () => number
  readonly #isInternal: (topic: string) => boolean
  readonly #filter: TopicFilter | null
  readonly #topicsWithSlot = new Set<string>()
  #generation = 0

  /** `limit` returns `metrics.topics.max`. Internal topics never get a slot. A null filter admits all others. */
  constructor(limit: () => number, isInternal: (topic: string) => boolean, filter: TopicFilter | null = null) {
    this.#limit = limit
    this.#isInternal = isInternal
    this.#filter = filter
  }

  /** Incremented when the filter changes. Callers must then call `claim` again for their topics. */
  get generation(): number {
    return this.#generation
  }

  /** Whether the topic has its own series. Grants them if the topic passes the filter and the limit is not reached. */
  claim(topic: string): boolean {
    if (this.#topicsWithSlot.has(topic)) return true
    if (this.#topicsWithSlot.size >= this.#limit() || this.isExcluded(topic)) return false
    this.#topicsWithSlot.add(topic)
    return true
  }

  has(topic: string): boolean {
    return this.#topicsWithSlot.has(topic)
  }

  release(topic: string): void {
    this.#topicsWithSlot.delete(topic)
  }

  /** Whether the topic is internal, filtered out or named `__other__`, as opposed to beyond the limit. */
  isExcluded(topic: string): boolean {
    return this.#isInternal(topic) || this.#filter?.has(topic) === false || topic === OVERFLOW_LABEL
  }

  /** Applies a changed filter. Returns the topics that no longer get their own series. */
  reloadFilter(): readonly string[] {
    if (this.#filter?.reload() !== true) return []
    this.#generation++
    const excludedTopics = [...this.#topicsWithSlot].filter(topic => this.isExcluded(topic))
    for (const topic of excludedTopics) this.#topicsWithSlot.delete(topic)
    return excludedTopics
  }
}

interface Pattern {
  matches(name: string): boolean
}

export interface FilterSettings {
  /** `metrics.topics.include` and `metrics.topics.exclude`. Each pattern must match the whole name. */
  readonly include: string
  readonly exclude: string
}

export class TopicFilter {
  readonly #readSettings: () => FilterSettings
  readonly #compile: (text: string) => Pattern
  #compiledSettings: FilterSettings
  #includePattern: Pattern
  #excludePattern: Pattern

  /** `compile` must accept every pattern that passes the validation of the settings. */
  constructor(readSettings: () => FilterSettings, compile: (text: string) => Pattern) {
    this.#readSettings = readSettings
    this.#compile = compile
    const { include, exclude } = readSettings()
    this.#compiledSettings = { include, exclude }
    this.#includePattern = compile(include)
    this.#excludePattern = compile(exclude)
  }

  /** Tests the topic against the patterns as of the last `reload`. */
  has(topic: string): boolean {
    return this.#includePattern.matches(topic) && !this.#excludePattern.matches(topic)
  }

  /** Recompiles the patterns if their settings have changed, and returns whether they have. */
  reload(): boolean {
    const { include, exclude } = this.#readSettings()
    if (include === this.#compiledSettings.include && exclude === this.#compiledSettings.exclude) return false
    this.#includePattern = this.#compile(include)
    this.#excludePattern = this.#compile(exclude)
    this.#compiledSettings = { include, exclude }
    return true
  }
}
