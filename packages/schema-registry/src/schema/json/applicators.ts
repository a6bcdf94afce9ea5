// The JSON Schema keywords that apply subschemas to a value or to its parts.
import { isArray, isObject, type Json, type JsonObject, member, numberOf } from '../json-text.ts'
import { keyOf, requiredPropertiesCheck } from './assertions.ts'
import {
  type Check,
  type EvaluatedKeys,
  type Evaluation,
  type Failure,
  fail,
  firstFailure,
  type Keyword,
  type KeywordContext,
  withPathKey
} from './evaluation.ts'
import { fragmentOf } from './references.ts'

export const APPLICATORS: Readonly<Record<string, Keyword>> = {
  $ref: (uri, { references, scoped, checkAt }) =>
    typeof uri === 'string' ? checkAt(references.find(uri, scoped)) : null,
  $recursiveRef: (uri, context) => (context.scoped.draft === 2019 ? dynamicReference(uri, context) : null),
  $dynamicRef: (uri, context) => (context.scoped.draft >= 2020 ? dynamicReference(uri, context) : null),
  allOf(argument, context) {
    const parts = checksOf(argument, context)
    return (value, run, evaluatedKeys) => firstFailure(parts, part => part(value, run, evaluatedKeys))
  },
  anyOf(argument, context) {
    const branches = branchesOf(argument, context)
    return (value, run, evaluatedKeys) => {
      const parts = branches(value, run)
      const passes = (part: Check): boolean => evaluateBranch(part, value, run, evaluatedKeys) !== 'invalid'
      // The `unevaluated*` keywords need the keys that each passing branch has evaluated, so check all branches when
      // `evaluatedKeys` is being collected.
      const isValid = evaluatedKeys === null ? parts.some(passes) : parts.filter(passes).length > 0
      return isValid ? null : fail('must match a schema in anyOf')
    }
  },
  oneOf(argument, context) {
    const branches = branchesOf(argument, context)
    return (value, run, evaluatedKeys) => {
      const verdicts = branches(value, run).map(part => evaluateBranch(part, value, run, evaluatedKeys))
      const { length } = verdicts.filter(verdict => verdict === 'valid')
      return length === 1 || (length === 0 && verdicts.includes('uncertain'))
        ? null
        : fail(`must match exactly one schema in oneOf, and matches ${length}`)
    }
  },
  not(argument, { checkOf }) {
    const negatedCheck = checkOf(argument)
    return (value, run) =>
      evaluateBranch(negatedCheck, value, run, null) === 'valid' ? fail('must NOT be valid') : null
  },
  if(argument, { schema, scoped, checkOf }) {
    if (scoped.draft < 7) return null
    const condition = checkOf(argument)
    const whenTrue = checkOf(schema['then'] ?? true)
    const whenFalse = checkOf(schema['else'] ?? true)
    return (value, run, evaluatedKeys) => {
      const verdict = evaluateBranch(condition, value, run, evaluatedKeys)
      if (verdict !== 'uncertain') return (verdict === 'valid' ? whenTrue : whenFalse)(value, run, evaluatedKeys)
      const passingBranches = [whenTrue, whenFalse].filter(
        branch => evaluateBranch(branch, value, run, evaluatedKeys) !== 'invalid'
      )
      return passingBranches.length > 0 ? null : fail('must match the schema in then or in else')
    }
  },
  properties(argument, { checkOf }) {
    const declaredProperties = objectOf(argument)
    return eachProperty(name =>
      Object.hasOwn(declaredProperties, name) ? checkOf(declaredProperties[name] as Json) : null
    )
  },
  patternProperties(argument, { patterns, checkOf }) {
    const checks = Object.entries(objectOf(argument)).map(([source, schema]) => {
      const pattern = patterns.get(source)
      // A pattern that RE2 does not support marks every property as evaluated, and rejects none.
      return eachProperty((name, run) => (run.matches(pattern, name) ? checkOf(pattern === null || schema) : null))
    })
    return (value, run, evaluatedKeys) => firstFailure(checks, check => check(value, run, evaluatedKeys))
  },
  additionalProperties(argument, context) {
    const { schema, checkOf } = context
    const declaredProperties = objectOf(schema['properties'])
    const patterns = Object.keys(objectOf(schema['patternProperties'])).map(source => context.patterns.get(source))
    const check = argument === false ? 'additional' : checkOf(argument)
    return eachProperty((name, run) =>
      Object.hasOwn(declaredProperties, name) || patterns.some(pattern => run.matches(pattern, name)) ? null : check
    )
  },
  propertyNames(argument, { scoped, checkOf }) {
    const check = checkOf(argument)
    return (value, run) => {
      if (scoped.draft < 6 || !isObject(value)) return null
      const invalidName = Object.keys(value).find(name => check(name, run, null) !== null)
      return invalidName === undefined ? null : fail(`has a property name that propertyNames rejects (${invalidName})`)
    }
  },
  dependencies: dependenciesCheck,
  dependentRequired: (argument, context) =>
    context.scoped.draft >= 2019 ? dependenciesCheck(argument, context) : null,
  dependentSchemas: (argument, context) => (context.scoped.draft >= 2019 ? dependenciesCheck(argument, context) : null),
  prefixItems: (argument, context) => (context.scoped.draft >= 2020 ? tupleCheck(argument, context) : null),
  items(argument, context) {
    if (isArray(argument)) return tupleCheck(argument, context)
    return itemsAfter(
      context.scoped.draft >= 2020 ? context.schema['prefixItems'] : undefined,
      context.checkOf(argument)
    )
  },
  additionalItems: (argument, { schema, checkOf }) =>
    isArray(schema['items']) ? itemsAfter(schema['items'], checkOf(argument)) : null,
  contains(argument, { schema, scoped: { draft }, checkOf }) {
    const check = checkOf(argument)
    const limit = (keyword: string): number | null => (draft >= 2019 ? numberOf(schema[keyword]) : null)
    const min = limit('minContains') ?? 1
    const max = limit('maxContains') ?? Number.POSITIVE_INFINITY
    return (value, run, evaluatedKeys) => {
      if (draft < 6 || !isArray(value)) return null
      const verdicts = value.map(item => evaluateBranch(check, item, run, null))
      const matchingIndexes = verdicts.flatMap((verdict, index) => (verdict === 'invalid' ? [] : [index]))
      if (draft >= 2020) for (const index of matchingIndexes) evaluatedKeys?.add(index)
      if (matchingIndexes.length < min) return fail(`has fewer than ${min} items that match contains`)
      const { length } = verdicts.filter(verdict => verdict === 'valid')
      return length > max ? fail(`has more than ${max} items that match contains`) : null
    }
  },
  // The `unevaluated*` keywords come last: they apply to the members that no other keyword has evaluated.
  unevaluatedProperties(argument, { scoped, checkOf }) {
    const check = argument === false ? 'unevaluated' : checkOf(argument)
    return scoped.draft < 2019
      ? null
      : eachProperty((name, _run, evaluatedKeys) => (evaluatedKeys?.has(name) ? null : check))
  },
  unevaluatedItems(argument, { scoped, checkOf }) {
    const check = checkOf(argument)
    return scoped.draft < 2019 ? null : eachItem((index, evaluatedKeys) => (evaluatedKeys?.has(index) ? null : check))
  }
}

function objectOf(json: Json | undefined): JsonObject {
  return isObject(json) ? json : {}
}

function checksOf(schemas: Json, { checkOf }: KeywordContext): Check[] {
  return isArray(schemas) ? schemas.map(checkOf) : []
}

/** A branch's result. `uncertain` means valid only on the assumption that patterns unsupported by RE2 match. */
type Verdict = 'valid' | 'invalid' | 'uncertain'

/** Evaluates a branch. Only a passing branch marks properties and items as evaluated. */
function evaluateBranch(check: Check, value: Json, run: Evaluation, evaluatedKeys: EvaluatedKeys): Verdict {
  const { assumedMatches } = run
  const branchKeys: EvaluatedKeys = evaluatedKeys === null ? null : new Set()
  if (check(value, run, branchKeys) !== null) return 'invalid'
  for (const key of branchKeys ?? []) evaluatedKeys?.add(key)
  return run.assumedMatches === assumedMatches ? 'valid' : 'uncertain'
}

/** `select` returns a property's check, null to skip it, or 'additional' or 'unevaluated' to reject it. */
function eachProperty(
  select: (name: string, run: Evaluation, evaluatedKeys: EvaluatedKeys) => Check | string | null
): Check {
  return (value, run, evaluatedKeys) => {
    if (!isObject(value)) return null
    const names = Object.keys(value)
    run.spend(names.length / 8)
    return firstFailure(names, (name): Failure | null => {
      const check = select(name, run, evaluatedKeys)
      if (check === null) return null
      if (typeof check === 'string') return fail(`has the ${check} property '${name}', which is not allowed`)
      evaluatedKeys?.add(name)
      return withPathKey(name, check(value[name] as Json, run, null))
    })
  }
}

function eachItem(select: (index: number, evaluatedKeys: EvaluatedKeys) => Check | null): Check {
  return (value, run, evaluatedKeys) => {
    if (!isArray(value)) return null
    run.spend(value.length / 8)
    return firstFailure(value.keys(), index => {
      const check = select(index, evaluatedKeys)
      if (check === null) return null
      evaluatedKeys?.add(index)
      return withPathKey(index, check(value[index] as Json, run, null))
    })
  }
}

function tupleCheck(schemas: Json, context: KeywordContext): Check {
  const checks = checksOf(schemas, context)
  return eachItem(index => checks[index] ?? null)
}

function itemsAfter(prefix: Json | undefined, check: Check): Check {
  const first = isArray(prefix) ? prefix.length : 0
  return eachItem(index => (index >= first ? check : null))
}

function dependenciesCheck(argument: Json, { checkOf }: KeywordContext): Check {
  const entries = Object.entries(objectOf(argument))
  const checks = new Map(
    entries.map(([name, json]) => [name, isArray(json) ? requiredPropertiesCheck(json) : checkOf(json)])
  )
  return (value, run, evaluatedKeys) => {
    const names = Object.keys(objectOf(value))
    run.spend(names.length / 8)
    return firstFailure(names, name => checks.get(name)?.(value, run, evaluatedKeys) ?? null)
  }
}

/** Resolves a dynamic reference: if its target has a dynamic anchor, the outermost such anchor in scope applies. */
function dynamicReference(uri: Json, { references, scoped, checkAt }: KeywordContext): Check | null {
  if (typeof uri !== 'string') return null
  const target = references.find(uri, scoped)
  const name = fragmentOf(uri)
  const [keyword, anchor] = scoped.draft === 2019 ? ['$recursiveAnchor', true] : ['$dynamicAnchor', name]
  const isDynamic = (schema: Json | undefined): boolean => member(objectOf(schema), keyword) === anchor
  if (!isDynamic(target.schema)) return checkAt(target)
  return (value, run, evaluatedKeys) => {
    const base = run.scope.find(baseUri => isDynamic(references.anchor(baseUri, name)?.schema))
    return checkAt(references.anchor(base ?? target.base, name) ?? target)(value, run, evaluatedKeys)
  }
}

/**
 * Selects the branches of an `anyOf` or `oneOf` that a value can match, so that a union of constants costs one lookup.
 * The other branches would fail, and a failed branch has no effect on the verdict.
 */
function branchesOf(schemas: Json, context: KeywordContext): (value: Json, run: Evaluation) => readonly Check[] {
  const byConstant = new Map<string, Check[]>()
  const otherChecks: Check[] = []
  for (const schema of isArray(schemas) ? schemas : []) {
    const check = context.checkOf(schema)
    const constants = constantsOf(schema, context)
    if (constants === null) otherChecks.push(check)
    for (const key of new Set(constants?.map(constant => keyOf(constant, null)))) {
      const checks = byConstant.get(key) ?? []
      checks.push(check)
      byConstant.set(key, checks)
    }
  }
  return (value, run) => {
    const constantChecks = byConstant.size > 0 && isScalar(value) ? byConstant.get(keyOf(value, run)) : undefined
    if (constantChecks === undefined) return otherChecks
    run.spend((constantChecks.length + otherChecks.length) / 8)
    return [...constantChecks, ...otherChecks]
  }
}

/** Returns the values of the schema's `const` or `enum`, or null unless it has one and they are all scalars. */
function constantsOf(schema: Json, { references, scoped }: KeywordContext): readonly Json[] | null {
  // Up to draft 7, the keywords next to `$ref` are ignored.
  if (!isObject(schema) || Object.hasOwn(schema, '$ref')) return null
  const constant = references.scopedSchemaOf(schema, scoped).draft > 4 ? member(schema, 'const') : undefined
  const constants = constant === undefined ? member(schema, 'enum') : [constant]
  return isArray(constants) && constants.every(isScalar) ? constants : null
}

function isScalar(value: Json): boolean {
  return !isArray(value) && !isObject(value)
}
