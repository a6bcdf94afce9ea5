// Generates pairs of similar JSON Schemas: a schema and an edited version of it.
import * as fc from 'fast-check'

export type Schema = boolean | { readonly [keyword: string]: unknown }

export interface JsonPair {
  readonly old: Schema
  readonly fresh: Schema
}

export type Draft = 7 | 2020

type Paired<T> = readonly [old: T, fresh: T]

const NAMES = ['a', 'b', 'c']

/** Generates a value for each schema of the pair; the two are usually equal. */
function paired<T>(value: fc.Arbitrary<T>): fc.Arbitrary<Paired<T>> {
  return fc.oneof(
    { weight: 5, arbitrary: value.map((same): Paired<T> => [same, same]) },
    { weight: 1, arbitrary: fc.tuple(value, value) }
  )
}

/** Generates each keyword's value for both schemas; undefined omits the keyword. */
function keywords(values: Record<string, fc.Arbitrary<unknown>>): fc.Arbitrary<Paired<object>> {
  const maybe = Object.entries(values).map(([keyword, value]) =>
    paired(fc.option(value, { nil: undefined, freq: 2 })).map(pair => [keyword, pair] as const)
  )
  return fc.tuple(...maybe).map(list => zip(list))
}

function zip(list: readonly (readonly [keyword: string, pair: Paired<unknown>])[]): Paired<object> {
  const side = (index: 0 | 1): object =>
    Object.fromEntries(list.map(([keyword, pair]) => [keyword, pair[index]]).filter(([, value]) => value !== undefined))
  return [side(0), side(1)]
}

const merged = (...parts: readonly Paired<object>[]): Paired<Schema> => [
  Object.assign({}, ...parts.map(([old]) => old)) as Schema,
  Object.assign({}, ...parts.map(([, fresh]) => fresh)) as Schema
]

const strings = keywords({
  minLength: fc.nat(2),
  maxLength: fc.integer({ min: 1, max: 3 }),
  pattern: fc.constantFrom('a', '^a')
}).map(found => merged([{ type: 'string' }, { type: 'string' }], found))

const numbers = fc
  .tuple(
    paired(fc.constantFrom('integer', 'number')),
    keywords({
      minimum: fc.nat(2),
      maximum: fc.nat(3),
      exclusiveMinimum: fc.nat(1),
      multipleOf: fc.constantFrom(1, 2, 0.5, 4)
    })
  )
  .map(([type, found]) => merged(zip([['type', type]]), found))

const values = fc.oneof(
  paired(fc.subarray(['a', 'b', 1, null], { minLength: 1 })).map(pair => merged(zip([['enum', pair]]))),
  paired(fc.constantFrom<unknown>('a', 1)).map(pair => merged(zip([['const', pair]])))
)

const types = paired(fc.subarray(['string', 'null', 'boolean', 'integer', 'number'], { minLength: 1 })).map(pair =>
  merged(zip([['type', pair]]))
)

const simple = paired(fc.constantFrom<Schema>(true, {}, { type: 'null' }, { type: 'boolean' }, { type: 'string' }))

/** Occasionally, only one schema of the pair has the member. */
const presence = fc.constantFrom<'both' | 'old' | 'fresh'>('both', 'both', 'both', 'both', 'old', 'fresh')

function listOf(node: fc.Arbitrary<Paired<Schema>>, maxLength: number): fc.Arbitrary<Paired<Schema[]>> {
  return fc
    .array(fc.tuple(node, presence), { minLength: 1, maxLength })
    .map(list => [
      atLeastOne(list.filter(([, where]) => where !== 'fresh').map(([[old]]) => old)),
      atLeastOne(list.filter(([, where]) => where !== 'old').map(([[, fresh]]) => fresh))
    ])
}

function atLeastOne(schemas: Schema[]): Schema[] {
  return schemas.length === 0 ? [{ type: 'null' }] : schemas
}

/** Generates the schema for additional properties or items. */
function rest(node: fc.Arbitrary<Paired<Schema>>): fc.Arbitrary<Paired<Schema | undefined>> {
  return fc.oneof(
    { weight: 4, arbitrary: paired(fc.constantFrom<Schema | undefined>(undefined, true, false, false)) },
    { weight: 1, arbitrary: node }
  )
}

const DRAFT_2020 = 'https://json-schema.org/draft/2020-12/schema'

/** Keywords that have other names in draft 2020-12. */
interface Words {
  readonly firstItems: string
  readonly otherItems: string
  readonly neededNames: string
}

const WORDS: Readonly<Record<Draft, Words>> = {
  7: { firstItems: 'items', otherItems: 'additionalItems', neededNames: 'dependencies' },
  2020: { firstItems: 'prefixItems', otherItems: 'items', neededNames: 'dependentRequired' }
}

function objects(any: fc.Arbitrary<Paired<Schema>>, { neededNames }: Words): fc.Arbitrary<Paired<Schema>> {
  const property = fc.record({
    name: fc.constantFrom(...NAMES),
    schema: any,
    where: presence,
    hasDefault: fc.nat(9).map(chance => chance === 0)
  })
  const described = fc
    .tuple(fc.uniqueArray(property, { selector: ({ name }) => name, maxLength: 3 }), paired(fc.subarray(NAMES)))
    .map(([properties, required]): Paired<object> => {
      const side = (index: 0 | 1): object => {
        const here = properties.filter(({ where }) => where !== (index === 0 ? 'fresh' : 'old'))
        return {
          type: 'object',
          properties: Object.fromEntries(
            here.map(({ name, schema, hasDefault }) => [name, withDefault(schema[index], hasDefault)])
          ),
          // Only declared properties are required: Confluent's registry does not compare the rest.
          required: required[index].filter(name =>
            here.some(each => each.name === name && hasConstraints(each.schema[index]))
          )
        }
      }
      return [side(0), side(1)]
    })
  const rare = fc.oneof(
    { weight: 8, arbitrary: fc.constant<Paired<object>>([{}, {}]) },
    {
      weight: 1,
      arbitrary: any.map(
        ([old, fresh]): Paired<object> => both('patternProperties', { '^[ab]': old }, { '^[ab]': fresh })
      )
    },
    {
      weight: 1,
      arbitrary: paired(fc.subarray(['b', 'c'], { minLength: 1 })).map(([old, fresh]) =>
        both(neededNames, { a: old }, { a: fresh })
      )
    }
  )
  const limits = keywords({ minProperties: fc.nat(2), maxProperties: fc.nat(3) })
  return fc
    .tuple(described, rest(any), limits, rare)
    .map(([own, additional, found, more]) => merged(own, zip([['additionalProperties', additional]]), found, more))
}

function both(keyword: string, old: unknown, fresh: unknown): Paired<object> {
  return [{ [keyword]: old }, { [keyword]: fresh }]
}

function arrays(any: fc.Arbitrary<Paired<Schema>>, { firstItems, otherItems }: Words): fc.Arbitrary<Paired<Schema>> {
  const items = fc.oneof(
    { weight: 3, arbitrary: any.map(([old, fresh]) => both('items', old, fresh)) },
    {
      weight: 1,
      arbitrary: fc
        .tuple(listOf(any, 2), rest(any))
        .map(([first, others]) => merged(zip([[firstItems, first]]), zip([[otherItems, others]])) as Paired<object>)
    }
  )
  const limits = keywords({ minItems: fc.nat(1), maxItems: fc.nat(2), uniqueItems: fc.boolean() })
  return fc.tuple(items, limits).map(([found, more]) => merged(both('type', 'array', 'array'), found, more))
}

function combined(any: fc.Arbitrary<Paired<Schema>>): fc.Arbitrary<Paired<Schema>> {
  return fc.oneof(
    {
      weight: 5,
      arbitrary: fc
        .tuple(paired(fc.constantFrom('anyOf', 'oneOf', 'allOf')), listOf(any, 3))
        .map(([how, parts]): Paired<Schema> => [{ [how[0]]: parts[0] }, { [how[1]]: parts[1] }])
    },
    { weight: 1, arbitrary: any.map(([old, fresh]): Paired<Schema> => [{ not: old }, { not: fresh }]) }
  )
}

export function jsonPair(draft: Draft): fc.Arbitrary<JsonPair> {
  const words = WORDS[draft]
  const { any } = fc.letrec<{ any: Paired<Schema> }>(tie => ({
    any: fc.oneof(
      { maxDepth: 3, depthIdentifier: 'json' },
      { weight: 2, arbitrary: strings },
      { weight: 2, arbitrary: numbers },
      { weight: 1, arbitrary: values },
      { weight: 1, arbitrary: types },
      { weight: 1, arbitrary: simple },
      { weight: 4, arbitrary: objects(tie('any'), words) },
      { weight: 1, arbitrary: arrays(tie('any'), words) },
      { weight: 1, arbitrary: combined(tie('any')) },
      {
        weight: 1,
        arbitrary: fc.tuple(tie('any'), tie('any')).map(([[old], [, fresh]]): Paired<Schema> => [old, fresh])
      }
    )
  }))
  const named = (schema: Schema): Schema =>
    typeof schema === 'boolean' || draft === 7 ? schema : { $schema: DRAFT_2020, ...schema }
  return any.map(([old, fresh]) => ({ old: named(old), fresh: named(fresh) }))
}

function hasConstraints(schema: Schema): boolean {
  return typeof schema === 'object' && Object.keys(schema).length > 0
}

function withDefault(schema: Schema, has: boolean): Schema {
  return has && typeof schema === 'object' && schema['type'] === 'string' ? { ...schema, default: 'a' } : schema
}
