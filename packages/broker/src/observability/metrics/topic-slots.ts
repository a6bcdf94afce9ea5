// Chooses which topics get metric series of their own, up to the limit `metrics.topics.max`.
/**
 * A slot entitles a topic to its own series. Topics that pass the filter get slots on a first-come basis. The others
 * share the label `__other__` until a topic with a slot is deleted or filtered out.
 */
export class TopicSlots {
  readonly #limit: () => number
  readonly #isInternal: (topic: string) => boolean
  readonly #filter: TopicFilter | null
  readonly #taken = new Set<string>()
  #generation = 0

  /** `limit` returns `metrics.topics.max`. Internal topics never get a slot. A null filter admits all others. */
  constructor(limit: () => number, isInternal: (topic: string) => boolean, filter: TopicFilter | null = null) {
    this.#limit = limit
    this.#isInternal = isInternal
    this.#filter = filter
  }

  /** Incremented when the filter changes. Callers must then claim their slots again. */
  get generation(): number {
    return this.#generation
  }

  /** True when the topic has a slot, or gets one now. */
  claim(topic: string): boolean {
    if (this.#taken.has(topic)) return true
    if (this.#taken.size >= this.#limit() || this.isExcluded(topic)) return false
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
  isExcluded(topic: string): boolean {
    return this.#isInternal(topic) || this.#filter?.has(topic) === false
  }

  /** Applies a changed filter. Returns the topics that have lost their slots. */
  reloadFilter(): readonly string[] {
    if (this.#filter?.reload() !== true) return []
    this.#generation++
    const lost = [...this.#taken].filter(topic => this.isExcluded(topic))
    for (const topic of lost) this.#taken.delete(topic)
    return lost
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
  readonly #texts: () => FilterSettings
  readonly #compile: (text: string) => Pattern
  #current: FilterSettings
  #include: Pattern
  #exclude: Pattern

  /** `texts` returns the current settings. `compile` must accept every pattern that the settings accept. */
  constructor(texts: () => FilterSettings, compile: (text: string) => Pattern) {
    this.#texts = texts
    this.#compile = compile
    const { include, exclude } = texts()
    this.#current = { include, exclude }
    this.#include = compile(include)
    this.#exclude = compile(exclude)
  }

  /** Tests the topic against the patterns as of the last `reload`. */
  has(topic: string): boolean {
    return this.#include.matches(topic) && !this.#exclude.matches(topic)
  }

  /** Recompiles the patterns if their settings have changed, and returns whether they have. */
  reload(): boolean {
    const { include, exclude } = this.#texts()
    if (include === this.#current.include && exclude === this.#current.exclude) return false
    this.#include = this.#compile(include)
    this.#exclude = this.#compile(exclude)
    this.#current = { include, exclude }
    return true
  }
}
