// Decides by include and exclude patterns which topics may have metric series of their own.
interface Pattern {
  matches(name: string): boolean
}

export interface ChoiceTexts {
  /** `metrics.topics.include` and `metrics.topics.exclude`. Each pattern must match the whole name. */
  readonly include: string
  readonly exclude: string
}

export class TopicChoice {
  readonly #texts: () => ChoiceTexts
  readonly #compile: (text: string) => Pattern
  #current: ChoiceTexts
  #include: Pattern
  #exclude: Pattern

  /** `texts` returns the current settings. `compile` must accept every pattern that the settings accept. */
  constructor(texts: () => ChoiceTexts, compile: (text: string) => Pattern) {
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
  renew(): boolean {
    const { include, exclude } = this.#texts()
    if (include === this.#current.include && exclude === this.#current.exclude) return false
    this.#include = this.#compile(include)
    this.#exclude = this.#compile(exclude)
    this.#current = { include, exclude }
    return true
  }
}
