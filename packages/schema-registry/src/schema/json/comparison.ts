// Walks pairs of JSON Schema nodes, each pair once even in recursive schemas, and collects the rules that they break.
import { FINDINGS_MAX, type Finding } from '../finding.ts'
import { SchemaInvalid } from '../parsed-schema.ts'
import type { JsonNode, Lazy } from './node.ts'

/** The most pairs of nodes in one comparison: about half a second of CPU time. */
const STEPS_MAX = 200_000

export type Compare = (comparison: Comparison, old: JsonNode, fresh: JsonNode) => void

/** The findings of each pair of nodes. */
type Verdicts = Map<JsonNode, Map<JsonNode, readonly Finding[]>>

export class Comparison {
  readonly #compare: Compare
  readonly #allowed: ReadonlySet<string>
  /** Pairs that earlier rounds found to be incompatible. */
  #incompatible: Verdicts = new Map()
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
   * A recursive pair is assumed to be compatible. The assumption and the verdicts that depend on it may be wrong,
   * so the comparison is repeated with the known incompatible pairs until it reaches a fixed point.
   */
  run(old: JsonNode, fresh: JsonNode): readonly Finding[] {
    for (;;) {
      this.#isAssuming = false
      this.#verdicts = new Map()
      const findings = this.#pair(old, fresh)
      const incompatible = incompatiblePairs(this.#verdicts)
      if (!this.#isAssuming || countOf(incompatible) === countOf(this.#incompatible)) return findings
      this.#incompatible = incompatible
    }
  }

  /** Adds the findings of a pair at the current path. */
  nodes(old: JsonNode, fresh: JsonNode): void {
    const prefix = this.#path.join('')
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
      throw new SchemaInvalid(`the comparison exceeds the limit of ${STEPS_MAX} pairs of subschemas`)
  }

  #push(finding: Finding): void {
    if (this.#findings.length < FINDINGS_MAX) this.#findings.push(finding)
  }

  /** The paths in the result are relative to the pair. */
  #pair(old: JsonNode, fresh: JsonNode): readonly Finding[] {
    const known = this.#verdicts.get(old)?.get(fresh)
    if (known !== undefined) return known
    if (this.#open.get(old)?.has(fresh) === true) {
      const incompatible = this.#incompatible.get(old)?.get(fresh)
      if (incompatible === undefined) this.#isAssuming = true
      return incompatible ?? []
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

function incompatiblePairs(verdicts: Verdicts): Verdicts {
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
