// Groups the keywords of one schema object into constraints. A constraint is a set of keywords that becomes one node
// (node.ts), and a value must satisfy all constraints of its schema.
import { isArray, type JsonObject } from '../json-text.ts'
import type { Draft } from './meta-schemas.ts'
import { referenceOf } from './references.ts'

/** The keywords that apply to only one type of value. */
const TYPE_KEYWORDS = {
  number: ['multipleOf', 'maximum', 'exclusiveMaximum', 'minimum', 'exclusiveMinimum'],
  string: ['maxLength', 'minLength', 'pattern'],
  array: [
    'prefixItems',
    'items',
    'additionalItems',
    'contains',
    'unevaluatedItems',
    'maxItems',
    'minItems',
    'uniqueItems',
    'maxContains',
    'minContains'
  ],
  object: [
    'dependencies',
    'dependentSchemas',
    'properties',
    'patternProperties',
    'additionalProperties',
    'propertyNames',
    'unevaluatedProperties',
    'maxProperties',
    'minProperties',
    'required',
    'dependentRequired'
  ]
}

/**
 * The order is visible to users: it determines the names of generated TypeScript interfaces, and whether a comparison
 * finds a compatible constraint before it loads an invalid subschema.
 */
const CONSTRAINTS = [
  'reference',
  'enum',
  'allOf',
  'anyOf',
  'oneOf',
  'not',
  'const',
  'type',
  'conditional',
  'number',
  'string',
  'array',
  'object'
] as const

export type Constraint = (typeof CONSTRAINTS)[number]

export function constraintsOf(schema: JsonObject, draft: Draft): Constraint[] {
  // Up to draft 7, the keywords next to a reference are ignored.
  if (draft <= 7 && referenceOf(schema) !== null) return ['reference']
  return CONSTRAINTS.filter(constraint => hasConstraint(schema, draft, constraint))
}

function hasConstraint(schema: JsonObject, draft: Draft, constraint: Constraint): boolean {
  const has = (keyword: string): boolean => Object.hasOwn(schema, keyword)
  switch (constraint) {
    case 'reference':
      return referenceOf(schema) !== null
    case 'allOf':
    case 'anyOf':
    case 'oneOf':
    case 'enum':
      return isArray(schema[constraint])
    case 'not':
    case 'type':
      return has(constraint)
    case 'conditional':
      return draft >= 7 && ['if', 'then', 'else'].some(has)
    case 'const':
      return draft >= 6 && has('const')
    case 'number':
    case 'string':
    case 'array':
    case 'object': {
      // Since draft 2019-09, `format` is only an annotation.
      const hasFormat = constraint === 'string' && draft <= 7 && has('format')
      // The keywords of a declared type belong to the `type` constraint.
      return (hasFormat || TYPE_KEYWORDS[constraint].some(has)) && !declaresType(schema, constraint)
    }
  }
}

/** Whether `type` rules out this type of value, so that the schema's keywords for such values have no effect. */
export function excludesType(schema: JsonObject, name: string): boolean {
  return Object.hasOwn(schema, 'type') && !declaresType(schema, name)
}

function declaresType({ type }: JsonObject, name: string): boolean {
  const types = isArray(type) ? type : [type]
  return types.includes(name) || (name === 'number' && types.includes('integer'))
}
