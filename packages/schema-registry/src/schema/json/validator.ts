// Validates JSON against a JSON Schema. A subschema is prepared when a value first reaches it, and no code is
// generated, so a wide schema costs no more than the parts that records use.
import { isObject, type Json, type JsonObject } from '../json-text.ts'
import { APPLICATORS } from './applicators.ts'
import { ASSERTIONS } from './assertions.ts'
import { type Check, type EvaluatedKeys, Evaluation, type Failure, fail, type KeywordContext } from './evaluation.ts'
import { Patterns } from './pattern.ts'
import type { References, ScopedSchema } from './references.ts'

const KEYWORDS = Object.entries({ ...ASSERTIONS, ...APPLICATORS })

const ACCEPT_ALL: Check = (_value, run) => {
  run.spend(1)
  return null
}
const REJECT_ALL: Check = (_value, run) => {
  run.spend(1)
  return fail('is not allowed here')
}

export class Validator {
  readonly #references: References
  readonly #patterns = new Patterns()
  readonly #checks = new Map<JsonObject, Check>()

  constructor(references: References) {
    this.#references = references
  }

  /** Returns the failure, with its path from the root, or null. Throws PayloadProblem or TooCostly past a limit. */
  failureOf(value: Json, valueBytes: number, isOnEventLoop = false): Failure | null {
    const check = this.#checkAt(this.#references.root)
    const failure = check(value, new Evaluation(valueBytes, isOnEventLoop), null)
    return failure === null ? null : { ...failure, path: failure.path.toReversed() }
  }

  #checkAt(scopedSchema: ScopedSchema): Check {
    const { schema, draft, base } = scopedSchema
    if (!isObject(schema)) return schema === false ? REJECT_ALL : ACCEPT_ALL
    const cachedCheck = this.#checks.get(schema)
    if (cachedCheck !== undefined) return cachedCheck
    const tracksEvaluatedKeys = draft >= 2019 && ('unevaluatedProperties' in schema || 'unevaluatedItems' in schema)
    let keywordChecks: readonly Check[] | null = null
    const check: Check = (value, run, evaluatedKeys) => {
      keywordChecks ??= this.#keywordsOf(schema, scopedSchema)
      // Start a new set, because `unevaluated*` must ignore the keys that sibling schemas have evaluated.
      const localKeys: EvaluatedKeys = tracksEvaluatedKeys ? new Set() : evaluatedKeys
      let failure: Failure | null = null
      run.enter(base)
      for (const keywordCheck of keywordChecks) failure ??= keywordCheck(value, run, localKeys)
      run.scope.pop()
      if (localKeys !== evaluatedKeys) for (const key of localKeys ?? []) evaluatedKeys?.add(key)
      return failure
    }
    this.#checks.set(schema, check)
    return check
  }

  #keywordsOf(schema: JsonObject, scoped: ScopedSchema): Check[] {
    const references = this.#references
    const checkAt = (target: ScopedSchema): Check => this.#checkAt(target)
    const context: KeywordContext = {
      schema,
      scoped,
      references,
      patterns: this.#patterns,
      checkAt,
      checkOf: json => checkAt(references.scopedSchemaOf(json, scoped))
    }
    const hidesSiblings = scoped.draft <= 7 && typeof schema['$ref'] === 'string'
    return KEYWORDS.flatMap(([name, build]) => {
      const argument = schema[name]
      return argument === undefined || (hidesSiblings && name !== '$ref') ? [] : (build(argument, context) ?? [])
    })
  }
}
