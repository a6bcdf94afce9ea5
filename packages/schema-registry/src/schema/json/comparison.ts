// Walks pairs of JSON Schema nodes, also in recursive schemas, and collects the rules that they break.
import { FINDINGS_MAX, type Finding, SchemaInvalid } from '../parsed-schema.ts'
import type { JsonNode, Lazy } from './node.ts'

/** The most pairs of nodes in one comparison: about half a second of CPU time. */
const STEPS_MAX = 200_000

export type Compare = (comparison: Comparison, old: JsonNode, fresh: JsonNode) => void

/** A pair counts as compatible until an evaluation finds a broken rule, which is final. */
interface Verdict {
  readonly old: JsonNode
  readonly fresh: JsonNode
  findings: readonly Finding[]
  /** The pairs whose evaluation relied on this pair being compatible. */
  readonly dependents: Set<Verdict>
}

/** One evaluation of a pair. Paths are relative to the pair. */
interface Frame {
  readonly verdict: Verdict | null
  readonly path: string[]
  readonly findings: Finding[]
}

export class Comparison {
  readonly #compare: Compare
  readonly #allowed: ReadonlySet<string>
  readonly #verdicts = new Map<JsonNode, Map<JsonNode, Verdict>>()
  /** Pairs that relied on a pair that has since become incompatible, which only recursion can cause. */
  readonly #stale = new Set<Verdict>()
  #frame: Frame = { verdict: null, path: [], findings: [] }
  #steps = 0
  /** A wide pair can become stale many times, so its repeated lookups count as steps. */
  #isRevising = false

  /** `allowed` are rules that may be broken. */
  constructor(compare: Compare, allowed: ReadonlySet<string>) {
    this.#compare = compare
    this.#allowed = allowed
  }

  run(old: JsonNode, fresh: JsonNode): readonly Finding[] {
    this.#pair(old, fresh)
    this.#isRevising = true
    // Iterating a Set also visits the entries that are added meanwhile.
    for (const verdict of this.#stale) {
      this.#stale.delete(verdict)
      if (verdict.findings.length === 0) this.#evaluate(verdict)
    }
    return this.#pair(old, fresh)
  }

  /** Adds the findings of a pair at the current path. */
  nodes(old: JsonNode, fresh: JsonNode): void {
    const prefix = this.#frame.path.join('')
    for (const finding of this.#pair(old, fresh)) this.#push({ ...finding, path: `${prefix}${finding.path}` })
  }

  /** Compares optional subschemas. Adding one is a new constraint. */
  optional(rule: string, old: Lazy | null, fresh: Lazy | null): void {
    if (fresh === null) return
    if (old === null) this.add(rule, (r, w) => `the ${r} schema has a subschema here, the ${w} schema has none`)
    else this.nodes(old(), fresh())
  }

  fits(old: JsonNode, fresh: JsonNode): boolean {
    return this.#pair(old, fresh).length === 0
  }

  /** `below` is the path of the finding, relative to the current path. */
  add(rule: string, describe: Finding['describe'], below: readonly string[] = []): void {
    if (!this.#allowed.has(rule)) this.#push({ rule, path: this.#frame.path.join('') + pointerOf(below), describe })
  }

  at(keys: readonly string[], run: () => void): void {
    this.#frame.path.push(pointerOf(keys))
    run()
    this.#frame.path.pop()
  }

  /** Throws SchemaInvalid past the limit. */
  spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > STEPS_MAX)
      throw new SchemaInvalid(`the comparison exceeds the limit of ${STEPS_MAX} pairs of subschemas`)
  }

  #push(finding: Finding): void {
    if (this.#frame.findings.length < FINDINGS_MAX) this.#frame.findings.push(finding)
  }

  #pair(old: JsonNode, fresh: JsonNode): readonly Finding[] {
    const ofOld = this.#verdicts.get(old) ?? new Map<JsonNode, Verdict>()
    let verdict = ofOld.get(fresh)
    if (verdict === undefined) {
      verdict = { old, fresh, findings: [], dependents: new Set() }
      this.#verdicts.set(old, ofOld.set(fresh, verdict))
      this.#evaluate(verdict)
    } else if (this.#isRevising) this.spend(1)
    if (verdict.findings.length === 0 && this.#frame.verdict !== null) verdict.dependents.add(this.#frame.verdict)
    return verdict.findings
  }

  #evaluate(verdict: Verdict): void {
    this.spend(1)
    const outer = this.#frame
    this.#frame = { verdict, path: [], findings: [] }
    this.#compare(this, verdict.old, verdict.fresh)
    verdict.findings = this.#frame.findings
    this.#frame = outer
    if (verdict.findings.length > 0) for (const dependent of verdict.dependents) this.#stale.add(dependent)
  }
}

function pointerOf(keys: readonly string[]): string {
  return keys.map(key => `/${key.replaceAll('~', '~0').replaceAll('/', '~1')}`).join('')
}
