// Compiles the regular expressions of subscriptions, and matches them against topic names.
import { loadOnce } from '@streambus/base'
import { compilePattern, type NamePattern, PatternError, type PatternLimits } from '../../../config/name-pattern.ts'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'

/** A regular expression for topic names. As in Kafka, it has RE2 syntax. */
export type TopicPattern = NamePattern

export type PatternCompiler = (text: string, limits?: PatternLimits) => TopicPattern

/** Maximum length of a pattern quoted in an error message. */
const QUOTED_LENGTH_MAX = 100

/**
 * Loads RE2 on the first call (7 ms), because few groups need it. The returned compiler throws CoordinatorError with
 * INVALID_REGULAR_EXPRESSION and the reason.
 */
export async function loadPatternCompiler(): Promise<PatternCompiler> {
  const re2 = await import('re2js')
  return (text, limits) => {
    try {
      return compilePattern(re2, text, limits)
    } catch (error) {
      throw error instanceof PatternError ? invalidRegex(text, error.message) : error
    }
  }
}

function invalidRegex(text: string, reason: string): CoordinatorError {
  const quotedText = text.length > QUOTED_LENGTH_MAX ? `${text.slice(0, QUOTED_LENGTH_MAX)}…` : text
  const message = `cannot compile the subscription pattern \`${quotedText}\`: ${reason}`
  return new CoordinatorError('INVALID_REGULAR_EXPRESSION', message)
}

/** Loads the regex compiler on first use, because most brokers never need it. */
export class LazyPatterns {
  #compile: PatternCompiler | null = null
  readonly #load = loadOnce(loadPatternCompiler)

  /** The regex compiler, or null until it is loaded. */
  get compile(): PatternCompiler | null {
    return this.#compile
  }

  async load(): Promise<PatternCompiler> {
    return (this.#compile = await this.#load())
  }
}

/** The number of topic names matched per event loop turn. A match takes microseconds, or 0.5 ms at worst. */
const MATCHES_PER_TURN = 200
/** Compiling a pattern counts as this many matches towards MATCHES_PER_TURN. */
const COMPILE_COST = 50

export interface MatchingOptions {
  readonly texts: Iterable<string>
  readonly names: readonly string[]
  readonly version: number
  readonly compile: PatternCompiler
  /** Whether the principal may describe the topic. */
  readonly isVisible: IsVisible
}

export type IsVisible = (topic: string) => boolean

/** Matches patterns against all topic names, in small steps that do not block the event loop. */
export class PatternMatching {
  /** The metadata version that the topic names come from. */
  readonly version: number
  readonly #texts: readonly string[]
  readonly #options: MatchingOptions
  readonly #matchesByPattern = new Map<string, string[]>()
  /** The pattern that is being matched. */
  #pattern: TopicPattern | null = null
  #nameIndex = 0

  constructor(options: MatchingOptions) {
    this.#options = options
    this.version = options.version
    this.#texts = [...options.texts]
  }

  /** The sorted matching topic names by pattern. Complete once `advance` has returned true. */
  get matchesByPattern(): ReadonlyMap<string, readonly string[]> {
    return this.#matchesByPattern
  }

  /** Does one event loop turn's worth of matching. Returns true when finished. */
  advance(): boolean {
    let remainingMatches = MATCHES_PER_TURN
    while (this.#pattern !== null || this.#matchesByPattern.size < this.#texts.length) {
      if (remainingMatches <= 0) return false
      if (this.#pattern === null) remainingMatches -= this.#startNextPattern()
      else remainingMatches -= this.#match(this.#pattern, remainingMatches)
    }
    return true
  }

  #startNextPattern(): number {
    const text = this.#texts[this.#matchesByPattern.size] as string
    this.#matchesByPattern.set(text, [])
    this.#nameIndex = 0
    try {
      this.#pattern = this.#options.compile(text)
    } catch (error) {
      // A stored pattern that this version cannot compile matches no topic.
      if (!(error instanceof CoordinatorError)) throw error
    }
    return COMPILE_COST
  }

  #match(pattern: TopicPattern, countMax: number): number {
    const names = this.#options.names.slice(this.#nameIndex, this.#nameIndex + countMax)
    const matchingTopics = this.#matchesByPattern.get(pattern.text)
    for (const name of names) if (pattern.matches(name) && this.#options.isVisible(name)) matchingTopics?.push(name)
    this.#nameIndex += names.length
    if (this.#nameIndex >= this.#options.names.length) {
      matchingTopics?.sort()
      this.#pattern = null
    }
    return Math.max(1, names.length)
  }
}
