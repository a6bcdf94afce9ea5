// Auto-creates the topics that clients request, at a limited rate.
import { Errors } from '@streambus/protocol'
import { nameProblem } from '../metadata/topic-names.ts'

/** The capacity of the token bucket that keeps a faulty client from filling the broker with topics. */
const BURST_MAX = 1_000
const TOPICS_PER_SECOND = 100

export interface AutoCreationOptions {
  readonly exists: (name: string) => boolean
  /** Creates topics with default settings. Resolves to an error code for each name. */
  readonly create: (names: readonly string[]) => Promise<readonly number[]>
  readonly monotonicMs: () => number
}

/** Concurrent requests for the same name share one creation. */
export class AutoCreation {
  readonly #options: AutoCreationOptions
  readonly #pendingCreations = new Map<string, Promise<number>>()
  #tokens = BURST_MAX
  #lastRefillMs: number

  constructor(options: AutoCreationOptions) {
    this.#options = options
    this.#lastRefillMs = options.monotonicMs()
  }

  /**
   * Creates the missing topics, and returns an error code for each name that failed. Names above the rate limit get the
   * retriable UNKNOWN_TOPIC_OR_PARTITION.
   */
  async ensure(names: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const errors = new Map<string, number>()
    const creations = new Map<string, Promise<number>>()
    const missingTopics: string[] = []
    for (const name of new Set(names)) {
      const pendingCreation = this.#pendingCreations.get(name)
      if (nameProblem(name) !== null) errors.set(name, Errors.INVALID_TOPIC_EXCEPTION.code)
      else if (pendingCreation !== undefined) creations.set(name, pendingCreation)
      else if (!this.#options.exists(name)) missingTopics.push(name)
    }
    const allowedCount = this.#takeTokens(missingTopics.length)
    for (const name of missingTopics.slice(allowedCount)) errors.set(name, Errors.UNKNOWN_TOPIC_OR_PARTITION.code)
    for (const [name, creation] of this.#create(missingTopics.slice(0, allowedCount))) creations.set(name, creation)
    await Promise.all(
      [...creations].map(async ([name, creation]) => {
        const errorCode = await creation
        const exists = errorCode === Errors.NONE.code || errorCode === Errors.TOPIC_ALREADY_EXISTS.code
        if (!exists) errors.set(name, errorCode)
      })
    )
    return errors
  }

  /** Creates all topics with one controller command, so that they share an fsync. */
  #create(names: readonly string[]): ReadonlyMap<string, Promise<number>> {
    const creations = new Map<string, Promise<number>>()
    if (names.length === 0) return creations
    const results = this.#options.create(names)
    for (const [i, name] of names.entries()) {
      const creation = this.#errorCodeOf(name, results, i)
      this.#pendingCreations.set(name, creation)
      creations.set(name, creation)
    }
    return creations
  }

  async #errorCodeOf(name: string, results: Promise<readonly number[]>, index: number): Promise<number> {
    try {
      return (await results)[index] as number
    } finally {
      this.#pendingCreations.delete(name)
    }
  }

  /** Takes up to `count` tokens and returns how many it got. */
  #takeTokens(count: number): number {
    const nowMs = this.#options.monotonicMs()
    this.#tokens = Math.min(this.#tokens + ((nowMs - this.#lastRefillMs) * TOPICS_PER_SECOND) / 1_000, BURST_MAX)
    this.#lastRefillMs = nowMs
    const tokenCount = Math.min(count, Math.floor(this.#tokens))
    this.#tokens -= tokenCount
    return tokenCount
  }
}
