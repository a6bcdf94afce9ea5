// The work limits of one comparison, and pattern matching, which counts against them.
import type { RE2JS } from 're2js'
import { SchemaInvalid } from '../../parsed-schema.ts'
import { compilePattern } from '../pattern.ts'

const PAIRS_MAX = 200_000
/** Limits the work within pairs. A step takes about as long as one lookup in a Map. */
const STEPS_MAX = 5_000_000
/** The cost of compiling a pattern, per source character and per RE2 instruction. */
const COMPILE_STEPS = 20

/** Every method throws SchemaInvalid past a limit. */
export class Budget {
  readonly #patterns = new Map<string, RE2JS | null>()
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

  /** A pattern that RE2 cannot run matches nothing. */
  matches(source: string, name: string): boolean {
    let pattern = this.#patterns.get(source)
    if (pattern === undefined) {
      pattern = compilePattern(source)
      this.#patterns.set(source, pattern)
      this.spend(COMPILE_STEPS * (source.length + (pattern?.programSize() ?? 0)))
    }
    this.spend((name.length + 1) * (pattern?.programSize() ?? 1))
    return pattern?.matcher(name).find() === true
  }
}
