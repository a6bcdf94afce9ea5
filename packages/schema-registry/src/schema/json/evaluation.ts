// One validation of one JSON value: its work limit, its dynamic scope, and the types that keywords share.
import type { RE2JS } from 're2js'
import type { Json, JsonObject } from '../json-text.ts'
import { PayloadProblem, TooCostly } from '../payload-reader.ts'
import type { Patterns } from './pattern.ts'
import type { References, ScopedSchema } from './references.ts'

/** Validation work is limited in proportion to the value's size, because nested `anyOf` can take exponential time. */
const STEPS_BASE = 100_000
const STEPS_PER_BYTE = 20
const DEPTH_MAX = 1_000
/** A pattern match costs (text length × RE2 instructions) / MATCH_COST steps of the work limit. */
const MATCH_COST = 256
/** Stricter limits for validation on the event loop, where each pattern match is charged at RE2's worst-case cost. */
const EVENT_LOOP_STEPS_MAX = 50_000
const EVENT_LOOP_MATCH_COST = 8

export interface Failure {
  /** The path to the invalid value, innermost key first. */
  readonly path: (string | number)[]
  readonly reason: string
}

/** The property names or item indexes that keywords have evaluated; null if no `unevaluated*` keyword needs them. */
export type EvaluatedKeys = Set<string | number> | null

/** Validates a value. Returns the failure, or null if the value is valid. */
export type Check = (value: Json, run: Evaluation, evaluatedKeys: EvaluatedKeys) => Failure | null

/** The schema object that contains a keyword. */
export interface KeywordContext {
  readonly schema: JsonObject
  readonly scoped: ScopedSchema
  readonly references: References
  readonly patterns: Patterns
  /** The check of a subschema, built on first use. */
  readonly checkOf: (schema: Json) => Check
  readonly checkAt: (scoped: ScopedSchema) => Check
}

/** Builds the check of a keyword from its value; null if the keyword constrains nothing. */
export type Keyword = (argument: Json, context: KeywordContext) => Check | null

export class Evaluation {
  /** The base URIs of the schemas being evaluated, outermost first. */
  readonly scope: string[] = []
  /**
   * How often a pattern that RE2 cannot run was assumed to match. A check that passes on that assumption is uncertain.
   */
  assumedMatches = 0
  readonly #stepsMax: number
  readonly #isOnEventLoop: boolean
  #steps = 0

  constructor(valueBytes: number, isOnEventLoop: boolean) {
    this.#isOnEventLoop = isOnEventLoop
    this.#stepsMax = STEPS_BASE + STEPS_PER_BYTE * valueBytes
  }

  spend(steps: number): void {
    this.#steps += steps
    if (this.#isOnEventLoop && this.#steps > EVENT_LOOP_STEPS_MAX) throw new TooCostly()
    if (this.#steps > this.#stepsMax) throw new PayloadProblem([], `validation needs more than ${this.#stepsMax} steps`)
  }

  enter(base: string): void {
    this.spend(1)
    if (this.scope.push(base) > DEPTH_MAX)
      throw new PayloadProblem([], `more than ${DEPTH_MAX} nested subschemas apply`)
  }

  matches(pattern: RE2JS | null, text: string): boolean {
    if (pattern === null) this.assumedMatches++
    this.spend(
      1 + ((pattern?.programSize() ?? 0) * text.length) / (this.#isOnEventLoop ? EVENT_LOOP_MATCH_COST : MATCH_COST)
    )
    return pattern === null || pattern.matcher(text).find()
  }
}

export function fail(reason: string): Failure {
  return { path: [], reason }
}

export function withPathKey(key: string | number, failure: Failure | null): Failure | null {
  failure?.path.push(key)
  return failure
}

export function firstFailure<T>(items: Iterable<T>, check: (item: T) => Failure | null): Failure | null {
  for (const item of items) {
    const failure = check(item)
    if (failure !== null) return failure
  }
  return null
}
