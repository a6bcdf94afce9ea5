// Compiles all mutants of a file into one source (mutant schemata), so that a process can switch among them.
import { isDeepStrictEqual } from 'node:util'
import { type Comparison, MOVED_BOUNDARY, type Mutant } from './mutant.ts'

/** The global variable through which instrumented code reaches its MutantSwitch. */
export const SWITCH_NAME = '__mutants'

/** The order in which mutants of the same code are nested, outermost first. */
const NESTING = ['statement', 'expression', 'force', 'boundary']

/** Wraps the code of each mutant in a call. The order of evaluation and the line numbers stay the same. */
export function instrument(source: string, mutants: readonly Mutant[]): string {
  const characters = source.split('')
  const depth = ({ change }: Mutant): number => NESTING.indexOf(change.kind)
  const innermostFirst = mutants.toSorted((a, b) => a.end - a.start - (b.end - b.start) || depth(b) - depth(a))
  for (const mutant of innermostFirst) {
    const { start, end, change } = mutant
    if (change.kind === 'boundary') characters.fill('', change.at, change.at + change.operator.length)[change.at] = ','
    const [before, after] = wrapperOf(mutant)
    characters[start] = before + characters[start]
    characters[end - 1] += after
  }
  return characters.join('')
}

function wrapperOf({ id, change }: Mutant): readonly [before: string, after: string] {
  if (change.kind === 'force') return [` ${SWITCH_NAME}.force('${id}', ${change.value}, `, ')']
  if (change.kind === 'boundary') return [` ${SWITCH_NAME}.compare('${id}', '${change.operator}', `, ')']
  if (change.kind === 'expression')
    return [` ${SWITCH_NAME}.replace('${id}', () => (`, `), () => (${change.replacement}))`]
  return [`{ if (${SWITCH_NAME}.reach('${id}')) { ${change.replacement} } else { `, ' } }']
}

/**
 * Applies the active mutant. A run without one is a baseline run. It records which mutants it *infects*: those that
 * would have changed a value. Any other mutant would repeat the baseline run exactly.
 */
export class MutantSwitch {
  /** How often each mutant would have changed a value. A replaced expression counts once. */
  readonly infected = new Map<string, number>()
  /** Called once per run for each infected mutant. */
  onInfected: ((id: string) => void) | null = null
  #active: string | null = null

  /** Begins a run with this mutant, or a baseline run if `id` is null. */
  select(id: string | null): void {
    this.#active = id
    this.infected.clear()
  }

  force(id: string, forced: boolean, value: unknown): unknown {
    return Boolean(value) !== forced && this.reach(id) ? forced : value
  }

  compare(id: string, operator: Comparison, left: number, right: number): boolean {
    const applied = left === right && this.reach(id) ? MOVED_BOUNDARY[operator] : operator
    if (applied === '<') return left < right
    if (applied === '<=') return left <= right
    return applied === '>' ? left > right : left >= right
  }

  replace(id: string, original: () => unknown, replacement: () => unknown): unknown {
    if (id === this.#active) return replacement()
    if (this.#active !== null || this.infected.has(id)) return original()
    let isSame = false
    try {
      const value = original()
      isSame = yields(replacement, value)
      return value
    } finally {
      if (!isSame) this.reach(id)
    }
  }

  /** Called where the mutant would change a value. Returns whether the mutant is active. */
  reach(id: string): boolean {
    if (this.#active !== null) return id === this.#active
    const count = this.infected.get(id) ?? 0
    this.infected.set(id, count + 1)
    if (count === 0) this.onInfected?.(id)
    return false
  }
}

function yields(evaluate: () => unknown, value: unknown): boolean {
  try {
    return isDeepStrictEqual(evaluate(), value)
  } catch {
    return false
  }
}
