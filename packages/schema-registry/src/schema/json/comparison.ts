// Walks pairs of JSON Schema nodes, each pair once even in recursive schemas, and collects the rules that they break.
import { FINDINGS_MAX, type Finding } from '../finding.ts'
import { SchemaInvalid } from '../parsed-schema.ts'
import type { JsonNode, Lazy } from './node.ts'

/** Of pairs of nodes. Half a second of work. */
const STEPS_MAX = 200_000

export type Compare = (comparison: Comparison, old: JsonNode, fresh: JsonNode) => void

/** What was found out about pairs of nodes. */
type Verdicts = Map<JsonNode, Map<JsonNode, readonly Finding[]>>

export class Comparison {
  readonly #compare: Compare
  readonly #allowed: ReadonlySet<string>
  /** Pairs that are known not to fit, from the rounds before. */
  #doomed: Verdicts = new Map()
  #verdicts: Verdicts = new Map()
  readonly #open: Verdicts = new Map()
  #isAssuming = false
  #steps = 0
  #path: string[] = []
  #findings: Finding[] = []

  /** `allowed` are rules that may be broken. */
  constructor(compare: Compare, allowed: ReadonlySet<string>) {
    this.#compare = compare
    this.#allowed = allowed
  }

  /**
   * A pair that is met again while it is compared is taken to fit. That may be wrong, with all that rested on it:
   * so it begins again, knowing what did not fit, until nothing new comes out.
   */
  run(old: JsonNode, fresh: JsonNode): readonly Finding[] {
    for (;;) {
      this.#isAssuming = false
      this.#verdicts = new Map()
      const findings = this.#pair(old, fresh)
      const doomed = incompatible(this.#verdicts)
      if (!this.#isAssuming || countOf(doomed) === countOf(this.#doomed)) return findings
      this.#doomed = doomed
    }
  }

  /** Adds what speaks against a pair to what was found. */
  nodes(old: JsonNode, fresh: JsonNode): void {
    const prefix = this.#path.join('')
    for (const finding of this.#pair(old, fresh)) this.#push({ ...finding, path: `${prefix}${finding.path}` })
  }

  /** The same for what may be missing: a schema where there was none asks for more. */
  optional(rule: string, old: Lazy | null, fresh: Lazy | null): void {
    if (fresh === null) return
    if (old === null) this.add(rule, (r, w) => `the ${r} schema has a subschema here, the ${w} schema has none`)
    else this.nodes(old(), fresh())
  }

  fits(old: JsonNode, fresh: JsonNode): boolean {
    return this.#pair(old, fresh).length === 0
  }

  /** `below` leads from the current place to that of the finding. */
  add(rule: string, describe: Finding['describe'], below: readonly string[] = []): void {
    if (!this.#allowed.has(rule)) this.#push({ rule, path: this.#path.join('') + pointerOf(below), describe })
  }

  at(keys: readonly string[], run: () => void): void {
    this.#path.push(pointerOf(keys))
    run()
    this.#path.pop()
  }

  /** Throws SchemaInvalid past the limit. */
  spend(steps: number): void {
    this.#steps += steps
    if (this.#steps > STEPS_MAX)
      throw new SchemaInvalid(`too much to compare: more than ${STEPS_MAX} pairs of subschemas`)
  }

  #push(finding: Finding): void {
    if (this.#findings.length < FINDINGS_MAX) this.#findings.push(finding)
  }

  /** Paths in the answer begin at the pair. */
  #pair(old: JsonNode, fresh: JsonNode): readonly Finding[] {
    const known = this.#verdicts.get(old)?.get(fresh)
    if (known !== undefined) return known
    if (this.#open.get(old)?.has(fresh) === true) {
      const doomed = this.#doomed.get(old)?.get(fresh)
      if (doomed === undefined) this.#isAssuming = true
      return doomed ?? []
    }
    this.spend(1)
    put(this.#open, { old, fresh }, [])
    const { path, findings } = { path: this.#path, findings: this.#findings }
    this.#path = []
    this.#findings = []
    this.#compare(this, old, fresh)
    const own = this.#findings
    this.#path = path
    this.#findings = findings
    this.#open.get(old)?.delete(fresh)
    put(this.#verdicts, { old, fresh }, own)
    return own
  }
}

function pointerOf(keys: readonly string[]): string {
  return keys.map(key => `/${key.replaceAll('~', '~0').replaceAll('/', '~1')}`).join('')
}

function put(verdicts: Verdicts, { old, fresh }: { old: JsonNode; fresh: JsonNode }, found: readonly Finding[]): void {
  let ofOld = verdicts.get(old)
  if (ofOld === undefined) verdicts.set(old, (ofOld = new Map<JsonNode, readonly Finding[]>()))
  ofOld.set(fresh, found)
}

function incompatible(verdicts: Verdicts): Verdicts {
  const found: Verdicts = new Map()
  for (const [old, ofOld] of verdicts) {
    for (const [fresh, findings] of ofOld) if (findings.length > 0) put(found, { old, fresh }, findings)
  }
  return found
}

function countOf(verdicts: Verdicts): number {
  let count = 0
  for (const ofOld of verdicts.values()) count += ofOld.size
  return count
}
