// Selects the branches of an `anyOf` or `oneOf` that a value can match, so that a union of constants costs one lookup.
import { isArray, isObject, type Json, member } from '../json-text.ts'
import { keyOf } from './assertions.ts'
import type { Check, Evaluation, Site } from './evaluation.ts'

/** The branches that are left out would fail, and a failed branch has no effect on the verdict. */
export function branchesOf(schemas: Json, site: Site): (value: Json, run: Evaluation) => readonly Check[] {
  const byConstant = new Map<string, Check[]>()
  const others: Check[] = []
  for (const schema of isArray(schemas) ? schemas : []) {
    const check = site.sub(schema)
    const constants = constantsOf(schema, site)
    if (constants === null) others.push(check)
    for (const key of new Set(constants?.map(constant => keyOf(constant, null)))) {
      const checks = byConstant.get(key) ?? []
      checks.push(check)
      byConstant.set(key, checks)
    }
  }
  return (value, run) => {
    const selected = byConstant.size > 0 && isScalar(value) ? byConstant.get(keyOf(value, run)) : undefined
    if (selected === undefined) return others
    run.spend((selected.length + others.length) / 8)
    return [...selected, ...others]
  }
}

/** Null unless the schema admits only a list of scalars. */
function constantsOf(schema: Json, { references, place }: Site): readonly Json[] | null {
  // Up to draft 7, `$ref` hides its siblings.
  if (!isObject(schema) || Object.hasOwn(schema, '$ref')) return null
  const constant = references.placeOf(schema, place).draft > 4 ? member(schema, 'const') : undefined
  const constants = constant === undefined ? member(schema, 'enum') : [constant]
  return isArray(constants) && constants.every(isScalar) ? constants : null
}

function isScalar(value: Json): boolean {
  return !isArray(value) && !isObject(value)
}
