// Loads the regular expression compiler only when a group first needs it.
import type { Patterns } from './regex-refresh.ts'
import { loadPatternCompiler, type PatternCompiler } from './subscription-regex.ts'

/** Loads the regex compiler on first use, because most brokers never need it. */
export class LazyPatterns implements Patterns {
  #compile: PatternCompiler | null = null
  #loading: Promise<PatternCompiler> | null = null

  get compile(): PatternCompiler | null {
    return this.#compile
  }

  async load(): Promise<PatternCompiler> {
    this.#loading ??= loadPatternCompiler()
    return (this.#compile = await this.#loading)
  }
}
