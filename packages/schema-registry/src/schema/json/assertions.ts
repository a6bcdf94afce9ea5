// The JSON Schema keywords that test a value without a subschema. `format` is an annotation and tests nothing.
import { compareDecimals, type Decimal, decimalOf, isMultipleOf } from '../decimal.ts'
import { digitsOf, isArray, isObject, type Json, numberOf, writeJson } from '../json-text.ts'
import { type Check, type Evaluation, fail, type Keyword } from './evaluation.ts'

/** The number of string characters that count as one step towards the validation work limit. */
const CHARS_PER_STEP = 64

const TYPE_PREDICATES: ReadonlyMap<Json, (value: Json) => boolean> = new Map<Json, (value: Json) => boolean>([
  ['null', value => value === null],
  ['boolean', value => typeof value === 'boolean'],
  ['string', value => typeof value === 'string'],
  ['number', value => numberOf(value) !== null],
  ['integer', value => (typeof value === 'number' ? Number.isInteger(value) : (toDecimal(value)?.exponent ?? -1) >= 0)],
  ['array', isArray],
  ['object', isObject]
])

export const ASSERTIONS: Readonly<Record<string, Keyword>> = {
  type(argument, { schema }) {
    const names = isArray(argument) ? argument : [argument]
    // Also accept null if OpenAPI's `nullable` is set, because generated schemas often use that keyword.
    const tests = [...names, ...(schema['nullable'] === true ? ['null'] : [])].flatMap(
      name => TYPE_PREDICATES.get(name) ?? []
    )
    const reason = `must be ${names.filter(name => typeof name === 'string').join()}`
    return value => (tests.some(test => test(value)) ? null : fail(reason))
  },
  enum: argument => (isArray(argument) ? equalsOneOf(argument, 'must be one of the values in enum') : null),
  const: (argument, { scoped }) => (scoped.draft > 4 ? equalsOneOf([argument], 'must equal the value of const') : null),
  minimum: (limit, { schema }) => boundCheck(limit, schema['exclusiveMinimum'] === true ? '>' : '>='),
  maximum: (limit, { schema }) => boundCheck(limit, schema['exclusiveMaximum'] === true ? '<' : '<='),
  exclusiveMinimum: limit => boundCheck(limit, '>'),
  exclusiveMaximum: limit => boundCheck(limit, '<'),
  multipleOf(argument) {
    const step = toDecimal(argument)
    return value => {
      const number = toDecimal(value)
      return step === null || number === null || isMultipleOf(number, step)
        ? null
        : fail(`must be a multiple of ${writeJson(argument)}`)
    }
  },
  minLength: limit => sizeCheck(limit, 'fewer', 'characters'),
  maxLength: limit => sizeCheck(limit, 'more', 'characters'),
  minItems: limit => sizeCheck(limit, 'fewer', 'items'),
  maxItems: limit => sizeCheck(limit, 'more', 'items'),
  minProperties: limit => sizeCheck(limit, 'fewer', 'properties'),
  maxProperties: limit => sizeCheck(limit, 'more', 'properties'),
  pattern(argument, { patterns }) {
    if (typeof argument !== 'string') return null
    const pattern = patterns.get(argument)
    return (value, run) =>
      typeof value !== 'string' || run.matches(pattern, value) ? null : fail(`must match the pattern "${argument}"`)
  },
  uniqueItems: argument => (value, run) => {
    if (argument !== true || !isArray(value)) return null
    return new Set(value.map(item => keyOf(item, run))).size === value.length ? null : fail('must have unique items')
  },
  required: argument => (isArray(argument) ? requiredPropertiesCheck(argument) : null)
}

export function requiredPropertiesCheck(names: readonly Json[]): Check {
  return (value, run) => {
    if (!isObject(value)) return null
    for (const name of names) {
      run.spend(1)
      if (typeof name === 'string' && !Object.hasOwn(value, name)) return fail(`lacks the required property '${name}'`)
    }
    return null
  }
}

function toDecimal(value: Json): Decimal | null {
  const digits = digitsOf(value)
  return digits === null ? null : decimalOf(digits)
}

function equalsOneOf(values: readonly Json[], reason: string): Check {
  const keys = new Set(values.map(value => keyOf(value, null)))
  return (value, run) => (keys.has(keyOf(value, run)) ? null : fail(reason))
}

/** A key that is equal for equal values: `1.0` is 1, and property order is ignored. */
export function keyOf(value: Json, run: Evaluation | null): string {
  run?.spend(typeof value === 'string' ? 1 + value.length / CHARS_PER_STEP : 1)
  if (isArray(value)) return `[${value.map(item => keyOf(item, run)).join()}]`
  if (isObject(value)) {
    const members = Object.entries(value).map(([name, item]) => `${writeJson(name)}:${keyOf(item, run)}`)
    return `{${members.sort().join()}}`
  }
  const number = toDecimal(value)
  return number === null ? writeJson(value) : `${number.units}e${number.exponent}`
}

function boundCheck(limit: Json, operator: '<' | '<=' | '>' | '>='): Check | null {
  const roundedLimit = numberOf(limit)
  if (roundedLimit === null) return null
  return value => {
    const number = numberOf(value)
    if (number === null) return null
    const order = number === roundedLimit ? exactOrder(value, limit) : number - roundedLimit
    return operator.includes(order < 0 ? '<' : order > 0 ? '>' : '=')
      ? null
      : fail(`must be ${operator} ${writeJson(limit)}`)
  }
}

/** Compares two numbers as exact decimals. Needed when both round to the same double. */
function exactOrder(value: Json, limit: Json): number {
  const left = toDecimal(value)
  const right = toDecimal(limit)
  return left === null || right === null ? 0 : compareDecimals(left, right)
}

const SIZE_FUNCTIONS = {
  characters: (value: Json) =>
    typeof value === 'string' ? value.replace(/[\u{10000}-\u{10ffff}]/gu, '_').length : null,
  items: (value: Json) => (isArray(value) ? value.length : null),
  properties: (value: Json) => (isObject(value) ? Object.keys(value).length : null)
}

function sizeCheck(argument: Json, direction: 'fewer' | 'more', unit: keyof typeof SIZE_FUNCTIONS): Check | null {
  const limit = numberOf(argument)
  if (limit === null) return null
  return (value, run) => {
    const count = SIZE_FUNCTIONS[unit](value)
    if (count === null) return null
    run.spend(unit === 'properties' ? count : count / CHARS_PER_STEP)
    return (direction === 'more' ? count > limit : count < limit)
      ? fail(`has ${direction} than ${limit} ${unit}`)
      : null
  }
}
