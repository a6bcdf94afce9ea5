// A mutant is one small change to a source file, which some test should notice.
import type { Feature as MirrorFeature } from '../../sim/cluster/mirror/random/plan.ts'
import type { Feature } from '../../sim/cluster/safety/plan.ts'

export type Change =
  /** The condition is still evaluated, but its result is `value`. */
  | { readonly kind: 'force'; readonly value: boolean }
  /** `<` becomes `<=`, and so on. `at` is the position of the operator in the source. */
  | { readonly kind: 'boundary'; readonly operator: Comparison; readonly at: number }
  | { readonly kind: 'expression' | 'statement'; readonly replacement: string }

export const MOVED_BOUNDARY = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' } as const
export type Comparison = keyof typeof MOVED_BOUNDARY

/** A mutant with a list of features runs on seeds that have only those. The others share the seeds of cluster-sim. */
export interface Features {
  /** The features of `cluster-sim` to enable, if too few seeds with random features kill the mutant. */
  readonly cluster?: readonly Feature[] | undefined
  /** The features of `mirror-sim` to enable. The mutant then runs in that simulation. */
  readonly mirror?: readonly MirrorFeature[] | undefined
}

export interface TestName {
  /** Relative to the repository. */
  readonly file: string
  readonly title: string
}

export interface Mutant extends Features {
  readonly id: string
  /** Relative to packages/broker/src. A file of another package is written as `<package>/src/…`. */
  readonly file: string
  /** The enclosing method or top-level function. */
  readonly within: string
  /** The original code on one line, and its range in the source. */
  readonly text: string
  readonly start: number
  readonly end: number
  readonly change: Change
  /** The fault that a named mutant introduces. Undefined for a generated mutant. */
  readonly name?: string
  /** Why the mutant changes no behavior. */
  readonly equivalent?: string
  /** Makes the mutant a planted bug: this one test must kill it, and it runs on no seeds. */
  readonly killedBy?: TestName
}

export interface NamedMutant extends Features, Pick<Mutant, 'id' | 'file' | 'within' | 'equivalent' | 'killedBy'> {
  readonly name: string
  /** One whole expression or statement, on one line, that occurs once in the function. */
  readonly text: string
  /**
   * A baseline run evaluates a replacement expression to compare it with the original, so it must have no side effects.
   * Replace a statement otherwise: that mutant is tried on every seed that reaches the statement. A planted bug
   * may have side effects, because no baseline run contains it.
   */
  readonly replacement: string
}

type Edit = Pick<NamedMutant, 'within' | 'text' | 'replacement'>

export function bug(id: string, name: string, file: string, edit: Edit): NamedMutant {
  return { id, name, file, ...edit }
}

/** If `test` is only a file, each bug has its own test in that file, with the title `planted: <name of the bug>`. */
export function killedBy(test: TestName | string, bugs: readonly NamedMutant[]): NamedMutant[] {
  return bugs.map(each => ({
    ...each,
    killedBy: typeof test === 'string' ? { file: test, title: `planted: ${each.name}` } : test
  }))
}

export function describeMutant({ file, within, text, change, name }: Omit<Mutant, 'id'>): string {
  return `${file} ${within}: ${name ?? `\`${text}\` → ${resultOf(change)}`}`
}

function resultOf(change: Change): string {
  if (change.kind === 'force') return String(change.value)
  return change.kind === 'boundary' ? MOVED_BOUNDARY[change.operator] : change.replacement
}
