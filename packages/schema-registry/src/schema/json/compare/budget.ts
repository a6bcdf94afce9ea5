// The work limits of one schema comparison, and caches so that repeated work is counted only once.
import { SchemaInvalid } from '../../parsed-schema.ts'
import type { JsonNode } from '../node.ts'
import { compilePattern } from '../pattern.ts'
import { matchCostOf } from './pattern-cost.ts'

/** The maximum number of distinct reader/writer subschema pairs. A repeated pair counts only towards STEPS_MAX. */
const PAIRS_MAX = 200_000
/** The maximum work of one comparison, in steps. A step takes about as long as one Map lookup. */
const STEPS_MAX = 10_000_000
/** The cost of compiling a pattern, per source character and per RE2 instruction. */
const COMPILE_STEPS = 40
/** The cost of starting a match and caching its result. */
const MATCH_STEPS = 20

/** Tracks the work of one schema comparison. Its methods throw SchemaInvalid when a limit is exceeded. */
export class Budget {
  /** The values of each `enum` or `const` as comparable texts. */
  readonly valueTexts = new Map<JsonNode, ReadonlySet<string>>()
  readonly #matchers = new Map<string, (name: string) => boolean>()
  #pairs = 0
  #steps = 0

  countPair(): void {
    if (++this.#pairs > PAIRS_MAX)
      throw new SchemaInvalid(`the comparison exceeds the limit of ${PAIRS_MAX} pairs of subschemas`)
  }

  spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > STEPS_MAX) throw new SchemaInvalid(`the comparison exceeds the limit of ${STEPS_MAX} steps`)
  }

  /** Whether the pattern `source` matches a property name. A pattern that RE2 does not support matches nothing. */
  matches(source: string, name: string): boolean {
    this.spend(3 + (source.length + name.length) / 16)
    return (this.#matchers.get(source) ?? this.#addMatcher(source))(name)
  }

  #addMatcher(source: string): (name: string) => boolean {
    const pattern = compilePattern(source)
    this.spend(COMPILE_STEPS * (source.length + (pattern?.programSize() ?? 0)))
    const costOf = pattern && matchCostOf(pattern)
    const results = new Map<string, boolean>()
    const matcher = (name: string): boolean => {
      if (pattern && costOf && !results.has(name)) {
        this.spend(MATCH_STEPS + costOf(name.length))
        results.set(name, pattern.matcher(name).find())
      }
      return results.get(name) === true
    }
    this.#matchers.set(source, matcher)
    return matcher
  }
}
