// One validation of one JSON value: its work limit, its dynamic scope, and the types that keywords share.
import type { RE2JS } from 're2js'
import type { Json, JsonObject } from '../json-text.ts'
import { PayloadProblem, TooCostly } from '../payload-reader.ts'
import type { Patterns } from './pattern.ts'
import type { Place, References } from './references.ts'

/** A few nested `anyOf` can require exponential work, so the steps are limited in proportion to the value. */
const STEPS_BASE = 100_000
const STEPS_PER_BYTE = 20
const DEPTH_MAX = 1_000
/** Characters times RE2 instructions that count as one step. */
const MATCH_COST = 256
/** A brief evaluation runs on the event loop, so it stops early and charges a match for RE2's slowest case. */
const BRIEF_STEPS_MAX = 50_000
const BRIEF_MATCH_COST = 8

export interface Failure {
  /** Innermost first. */
  readonly path: (string | number)[]
  readonly reason: string
}

/** The property names or item indexes that keywords have covered; null if no `unevaluated*` keyword needs them. */
export type Covered = Set<string | number> | null

/** Null when the value passes. */
export type Check = (value: Json, run: Evaluation, covered: Covered) => Failure | null

/** The schema object that contains a keyword. */
export interface Site {
  readonly schema: JsonObject
  readonly place: Place
  readonly references: References
  readonly patterns: Patterns
  /** The check of a subschema, built on first use. */
  readonly sub: (schema: Json) => Check
  readonly at: (place: Place) => Check
}

/** Builds the check of a keyword from its value; null if the keyword constrains nothing. */
export type Keyword = (argument: Json, site: Site) => Check | null

export class Evaluation {
  /** The base URIs of the schemas being evaluated, outermost first. */
  readonly scope: string[] = []
  /** Assumed matches of patterns that cannot be run. A pass that adds one is uncertain; a failure never is. */
  guesses = 0
  readonly #stepsMax: number
  readonly #isBrief: boolean
  #steps = 0

  constructor(valueBytes: number, isBrief: boolean) {
    this.#isBrief = isBrief
    this.#stepsMax = STEPS_BASE + STEPS_PER_BYTE * valueBytes
  }

  spend(steps: number): void {
    this.#steps += steps
    if (this.#isBrief && this.#steps > BRIEF_STEPS_MAX) throw new TooCostly()
    if (this.#steps > this.#stepsMax) throw new PayloadProblem([], `validation needs more than ${this.#stepsMax} steps`)
  }

  enter(base: string): void {
    this.spend(1)
    if (this.scope.push(base) > DEPTH_MAX)
      throw new PayloadProblem([], `more than ${DEPTH_MAX} nested subschemas apply`)
  }

  matches(pattern: RE2JS | null, text: string): boolean {
    if (pattern === null) this.guesses++
    this.spend(1 + ((pattern?.programSize() ?? 0) * text.length) / (this.#isBrief ? BRIEF_MATCH_COST : MATCH_COST))
    return pattern === null || pattern.matcher(text).find()
  }
}

export function fail(reason: string): Failure {
  return { path: [], reason }
}

export function below(key: string | number, failure: Failure | null): Failure | null {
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
