// Auto-creates the topics that clients request, at a limited rate.
import { Errors } from '@streambus/protocol'
import { nameProblem } from '../metadata/topic-names.ts'

/** A token bucket, so that a faulty client cannot fill the broker with topics. */
const BURST_MAX = 1_000
const PER_SECOND = 100

export interface AutoCreationOptions {
  readonly exists: (name: string) => boolean
  /** Creates topics with default settings. Resolves to an error code for each name. */
  readonly create: (names: readonly string[]) => Promise<readonly number[]>
  readonly monotonicMs: () => number
}

/** Concurrent requests for the same name share one creation. */
export class AutoCreation {
  readonly #options: AutoCreationOptions
  readonly #inFlight = new Map<string, Promise<number>>()
  #allowance = BURST_MAX
  #lastMs: number

  constructor(options: AutoCreationOptions) {
    this.#options = options
    this.#lastMs = options.monotonicMs()
  }

  /**
   * Returns errors by name; all other topics now exist. Names above the rate limit get the retriable
   * UNKNOWN_TOPIC_OR_PARTITION.
   */
  async ensure(names: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const errors = new Map<string, number>()
    const waits = new Map<string, Promise<number>>()
    const requested: string[] = []
    for (const name of new Set(names)) {
      const inFlight = this.#inFlight.get(name)
      if (nameProblem(name) !== null) errors.set(name, Errors.INVALID_TOPIC_EXCEPTION.code)
      else if (inFlight !== undefined) waits.set(name, inFlight)
      else if (!this.#options.exists(name)) requested.push(name)
    }
    const allowedCount = this.#take(requested.length)
    for (const name of requested.slice(allowedCount)) errors.set(name, Errors.UNKNOWN_TOPIC_OR_PARTITION.code)
    for (const [name, creation] of this.#create(requested.slice(0, allowedCount))) waits.set(name, creation)
    await Promise.all(
      [...waits].map(async ([name, creation]) => {
        const errorCode = await creation
        const exists = errorCode === Errors.NONE.code || errorCode === Errors.TOPIC_ALREADY_EXISTS.code
        if (!exists) errors.set(name, errorCode)
      })
    )
    return errors
  }

  /** One command for all topics, so that they share an fsync. */
  #create(names: readonly string[]): ReadonlyMap<string, Promise<number>> {
    const creations = new Map<string, Promise<number>>()
    if (names.length === 0) return creations
    const results = this.#options.create(names)
    for (const [i, name] of names.entries()) {
      const creation = this.#errorCodeOf(name, results, i)
      this.#inFlight.set(name, creation)
      creations.set(name, creation)
    }
    return creations
  }

  async #errorCodeOf(name: string, results: Promise<readonly number[]>, index: number): Promise<number> {
    try {
      return (await results)[index] as number
    } finally {
      this.#inFlight.delete(name)
    }
  }

  /** Takes up to `count` tokens and returns how many it got. */
  #take(count: number): number {
    const nowMs = this.#options.monotonicMs()
    this.#allowance = Math.min(this.#allowance + ((nowMs - this.#lastMs) * PER_SECOND) / 1_000, BURST_MAX)
    this.#lastMs = nowMs
    const taken = Math.min(count, Math.floor(this.#allowance))
    this.#allowance -= taken
    return taken
  }
}
