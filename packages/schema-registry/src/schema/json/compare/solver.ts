// Runs the compatibility rules over pairs of subschemas. The rules are generators and the solver keeps its own stack,
// so a long chain of references cannot overflow the call stack.
import { INCOMPATIBILITIES_MAX, type Incompatibility } from '../../parsed-schema.ts'
import type { Pair } from '../../requirements.ts'
import type { JsonNode } from '../node.ts'
import { Budget } from './budget.ts'

const QUERY_STEPS = 2
/** The cost of comparing a pair of subschemas again. First comparisons count towards the pair limit instead. */
const RERUN_STEPS = 25

/** Asks whether a pair is compatible. If `path` is set, its incompatibilities are reported with that path prefix. */
interface Query extends Pair<JsonNode> {
  readonly path?: string
}

/** A generator that compares one pair. It yields incompatibilities, with relative paths, and queries for subschemas. */
export type Rule<Result = void> = Generator<Incompatibility | Query, Result, boolean>

type RuleOf = (pair: Pair<JsonNode>, budget: Budget) => Rule

interface Outcome {
  readonly incompatibilities: Incompatibility[]
  /** True if only a yes or no is needed, so that the rule can stop at the first incompatibility. */
  readonly isVerdictOnly: boolean
  /**
   * `assumed`: the comparison is still running, and a recursive query assumed that the pair is compatible. `stale`: the
   * result may depend on such an assumption that proved wrong, so it must be computed again.
   */
  state: 'running' | 'assumed' | 'done' | 'stale'
}

interface Frame {
  readonly query: Query
  readonly rule: Rule
  readonly outcome: Outcome
  /** The length of `#compatibleOutcomes` when the comparison of this pair started. */
  readonly compatibleBefore: number
}

/** The state of one comparison. A pair that is reached again through recursion is assumed to be compatible. */
export class Solver {
  readonly #ignoredCodes: ReadonlySet<string>
  readonly #ruleOf: RuleOf
  readonly #outcomesByReader = new Map<JsonNode, Map<JsonNode, Outcome>>()
  readonly #compatibleOutcomes: Outcome[] = []
  readonly #stack: Frame[] = []
  readonly #budget = new Budget()

  constructor(ruleOf: RuleOf, ignoredCodes: ReadonlySet<string>) {
    this.#ruleOf = ruleOf
    this.#ignoredCodes = ignoredCodes
  }

  solve(root: Pair<JsonNode>): readonly Incompatibility[] {
    let lastIncompatibilities = this.#start({ ...root, path: '' })
    for (let frame = this.#stack.at(-1); frame !== undefined; frame = this.#stack.at(-1)) {
      this.#budget.spend(1)
      const next =
        remainingIncompatibilities(frame.outcome) === 0
          ? frame.rule.return()
          : frame.rule.next(lastIncompatibilities.length === 0)
      if (next.done === true) lastIncompatibilities = this.#finish(frame)
      else if ('reader' in next.value) lastIncompatibilities = this.#start(next.value)
      else if (!this.#ignoredCodes.has(next.value.rule)) this.#report([next.value], '')
    }
    return lastIncompatibilities
  }

  /** Returns a pair's cached incompatibilities, or pushes a frame to compare it; `#finish` then returns them. */
  #start(query: Query): readonly Incompatibility[] {
    this.#budget.spend(QUERY_STEPS)
    const isVerdictOnly = query.path === undefined || this.#stack.at(-1)?.outcome.isVerdictOnly === true
    const byWriter = this.#outcomesByReader.get(query.reader) ?? new Map<JsonNode, Outcome>()
    const cachedOutcome = byWriter.get(query.writer)
    if (cachedOutcome?.state === 'done' && (isVerdictOnly || hasAllIncompatibilities(cachedOutcome)))
      return this.#report(cachedOutcome.incompatibilities, query.path)
    if (cachedOutcome?.state !== 'running' && cachedOutcome?.state !== 'assumed') {
      if (cachedOutcome === undefined) this.#budget.countPair()
      else this.#budget.spend(RERUN_STEPS)
      const outcome: Outcome = { incompatibilities: [], isVerdictOnly, state: 'running' }
      this.#outcomesByReader.set(query.reader, byWriter.set(query.writer, outcome))
      this.#stack.push({
        query,
        outcome,
        rule: this.#ruleOf(query, this.#budget),
        compatibleBefore: this.#compatibleOutcomes.length
      })
    } else cachedOutcome.state = 'assumed'
    return []
  }

  #finish({ query, outcome, compatibleBefore }: Frame): readonly Incompatibility[] {
    this.#stack.pop()
    if (outcome.incompatibilities.length === 0) this.#compatibleOutcomes.push(outcome)
    else if (outcome.state === 'assumed') {
      for (const nestedOutcome of this.#compatibleOutcomes.splice(compatibleBefore)) nestedOutcome.state = 'stale'
    }
    outcome.state = 'done'
    return this.#report(outcome.incompatibilities, query.path)
  }

  /** Returns `incompatibilities`, after adding them to the current pair if `path` is set. */
  #report(incompatibilities: readonly Incompatibility[], path: string | undefined): readonly Incompatibility[] {
    const target = this.#stack.at(-1)?.outcome
    if (target === undefined || path === undefined) return incompatibilities
    for (const problem of incompatibilities.slice(0, remainingIncompatibilities(target))) {
      this.#budget.spend(5)
      target.incompatibilities.push({ rule: problem.rule, path: path + problem.path, describe: problem.describe })
    }
    return incompatibilities
  }
}

/** How many more incompatibilities the pair needs before its rule can stop. */
function remainingIncompatibilities({ incompatibilities, isVerdictOnly }: Outcome): number {
  return (isVerdictOnly ? 1 : INCOMPATIBILITIES_MAX) - incompatibilities.length
}

function hasAllIncompatibilities({ incompatibilities, isVerdictOnly }: Outcome): boolean {
  return !isVerdictOnly || incompatibilities.length === 0
}

/** Builds an incompatibility whose description reads "the new schema `inReader`, but the old schema `inWriter`". */
export function incompatibility(rule: string, path: string, inReader: string, inWriter = 'does not'): Incompatibility {
  return {
    rule,
    path,
    describe: (reader, writer) => `the ${reader} schema ${inReader}, but the ${writer} schema ${inWriter}`
  }
}

/** The prefix of a keyword's error codes: `MAX_LENGTH` for `maxLength`. */
export function codeOf(keyword: string): string {
  return keyword.replace(/[A-Z]/g, '_$&').toUpperCase()
}
