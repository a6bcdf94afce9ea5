// Converts a JSON Schema of any draft to the nodes that are compared.
import { canonicalJson, isArray, isObject, type Json, type JsonObject, member, writeJson } from '../json-text.ts'
import { SchemaInvalid } from '../parsed-schema.ts'
import type { ContentModel, JsonArrayNode, JsonNode, JsonObjectNode, LazyNode } from './node.ts'
import { type References, referenceOf, type ScopedSchema } from './references.ts'

const STRING_KEYWORDS = ['minLength', 'maxLength', 'pattern', 'format']
const NUMBER_KEYWORDS = ['minimum', 'maximum', 'exclusiveMinimum', 'exclusiveMaximum', 'multipleOf']
const OBJECT_KEYWORDS = [
  'properties',
  'required',
  'minProperties',
  'maxProperties',
  'dependencies',
  'dependentRequired',
  'dependentSchemas',
  'patternProperties',
  'additionalProperties',
  'unevaluatedProperties',
  'propertyNames'
]
const ARRAY_KEYWORDS = [
  'items',
  'prefixItems',
  'additionalItems',
  'unevaluatedItems',
  'minItems',
  'maxItems',
  'uniqueItems',
  'contains',
  'minContains',
  'maxContains'
]
/** The keywords of each type. A schema that uses one of them constrains that type even without `type`. */
const KEYWORDS_BY_TYPE = {
  array: ARRAY_KEYWORDS,
  object: OBJECT_KEYWORDS,
  number: NUMBER_KEYWORDS,
  string: STRING_KEYWORDS
}
const COMBINATORS = ['allOf', 'anyOf', 'oneOf'] as const
const REFERENCE_STEPS_MAX = 100

export class Loader {
  readonly #references: References
  /** Caches the node of each subschema, because the comparison recognizes repeated pairs by identity. */
  readonly #nodes = new Map<JsonObject, JsonNode>()

  constructor(references: References) {
    this.#references = references
  }

  load(scopedSchema: ScopedSchema, steps = 0): JsonNode {
    const { schema } = scopedSchema
    if (schema === true) return { kind: 'anything' }
    if (schema === false) return { kind: 'nothing' }
    if (!isObject(schema)) throw new SchemaInvalid('a JSON Schema must be an object, true or false')
    const cachedNode = this.#nodes.get(schema)
    if (cachedNode !== undefined) return cachedNode
    const node = this.#build(schema, scopedSchema, steps)
    this.#nodes.set(schema, node)
    return node
  }

  #build(schema: JsonObject, scopedSchema: ScopedSchema, steps: number): JsonNode {
    const reference = referenceOf(schema)
    if (steps > REFERENCE_STEPS_MAX) throw new SchemaInvalid(`$ref "${reference ?? ''}" is circular`)
    // The siblings of `$ref` apply only since draft 2019-09.
    const parts = reference !== null && scopedSchema.draft <= 7 ? [] : this.#parts(schema, scopedSchema)
    if (reference !== null) parts.unshift(() => this.load(this.#references.find(reference, scopedSchema), steps + 1))
    const [firstPart] = parts
    if (firstPart === undefined) return { kind: 'anything' }
    return parts.length === 1 ? firstPart() : { kind: 'combined', combinator: 'allOf', parts, isSingle: false }
  }

  #parts(schema: JsonObject, scopedSchema: ScopedSchema): LazyNode[] {
    const parts: LazyNode[] = []
    const add = (node: JsonNode): void => void parts.push(() => node)
    const child = (json: Json): LazyNode => this.#child(json, scopedSchema)
    const enumValues = member(schema, 'enum')
    if (isArray(enumValues)) add({ kind: 'values', isConst: false, values: enumValues })
    for (const combinator of COMBINATORS) {
      const subschemas = member(schema, combinator)
      if (isArray(subschemas))
        add({
          kind: 'combined',
          combinator,
          parts: deduplicate(subschemas).map(child),
          isSingle: subschemas.length === 1
        })
    }
    const negatedSchema = member(schema, 'not')
    if (negatedSchema !== undefined) add({ kind: 'not', inner: child(negatedSchema) })
    const constant = member(schema, 'const')
    if (constant !== undefined && scopedSchema.draft > 4) add({ kind: 'values', isConst: true, values: [constant] })
    const types = member(schema, 'type')
    const typeNames = types === undefined ? [] : (isArray(types) ? types : [types]).map(asString)
    if (isArray(types)) {
      const typeNodes = typeNames.map(type => memoize(() => this.#nodeForType(type, schema, scopedSchema)))
      add({ kind: 'combined', combinator: 'anyOf', parts: typeNodes, isSingle: typeNodes.length === 1 })
    } else if (typeNames[0] !== undefined) add(this.#nodeForType(typeNames[0], schema, scopedSchema))
    for (const [type, keywords] of Object.entries(KEYWORDS_BY_TYPE)) {
      const isNamed = typeNames.includes(type) || (type === 'number' && typeNames.includes('integer'))
      if (!isNamed && keywords.some(keyword => impliesType(schema, keyword, scopedSchema)))
        add(this.#nodeForType(type, schema, scopedSchema))
    }
    if (scopedSchema.draft >= 7 && ['if', 'then', 'else'].some(key => member(schema, key) !== undefined)) {
      add({ kind: 'conditional' })
    }
    return parts
  }

  #nodeForType(type: string, schema: JsonObject, scopedSchema: ScopedSchema): JsonNode {
    switch (type) {
      case 'string':
        return { kind: 'string', keywords: schema }
      case 'number':
      case 'integer':
        return { kind: 'number', keywords: schema, isInteger: type === 'integer' }
      case 'boolean':
      case 'null':
        return { kind: type }
      case 'object':
        return this.#object(schema, scopedSchema)
      case 'array':
        return this.#array(schema, scopedSchema)
      default:
        throw new SchemaInvalid(`unknown type: [${type}]`)
    }
  }

  #object(schema: JsonObject, scopedSchema: ScopedSchema): JsonObjectNode {
    const properties = entriesOf(schema, 'properties')
    const dependencies = entriesOf(schema, 'dependencies')
    const names = [...dependencies.filter(([, value]) => isArray(value)), ...entriesOf(schema, 'dependentRequired')]
    const schemas = [...dependencies.filter(([, value]) => !isArray(value)), ...entriesOf(schema, 'dependentSchemas')]
    const requiredNames = member(schema, 'required')
    return {
      kind: 'object',
      keywords: schema,
      properties: new Map(properties.map(([name, json]) => [name, this.#child(json, scopedSchema)])),
      withDefault: new Set(properties.filter(([, json]) => hasDefault(json)).map(([name]) => name)),
      required: new Set(isArray(requiredNames) ? requiredNames.map(asString) : []),
      patterns: entriesOf(schema, 'patternProperties').map(([source, json]) => ({
        source,
        schema: this.#child(json, scopedSchema)
      })),
      additional: this.#contentModel(member(schema, 'additionalProperties'), scopedSchema) ?? 'open',
      unevaluated:
        scopedSchema.draft < 2019 ? null : this.#contentModel(member(schema, 'unevaluatedProperties'), scopedSchema),
      dependentNames: new Map(names.map(([name, list]) => [name, new Set(isArray(list) ? list.map(asString) : [])])),
      dependentSchemas: new Map(schemas.map(([name, json]) => [name, this.#child(json, scopedSchema)]))
    }
  }

  #array(schema: JsonObject, scopedSchema: ScopedSchema): JsonArrayNode {
    const items = member(schema, 'items')
    const prefix = scopedSchema.draft >= 2020 ? member(schema, 'prefixItems') : items
    const prefixItems = isArray(prefix) ? prefix.map(item => this.#child(item, scopedSchema)) : []
    const additionalSchema = member(schema, scopedSchema.draft >= 2020 ? 'items' : 'additionalItems')
    // `items: false` forbids all items, and `items: true` constrains nothing.
    const constrainsItems = items !== undefined && items !== true && !(scopedSchema.draft >= 2020 && items === false)
    const appliesToAllItems = constrainsItems && !isArray(items) && prefixItems.length === 0
    return {
      kind: 'array',
      keywords: schema,
      itemSchema: appliesToAllItems ? this.#child(items, scopedSchema) : null,
      prefixItems,
      additional:
        (scopedSchema.draft >= 2020 && appliesToAllItems ? null : this.#contentModel(additionalSchema, scopedSchema)) ??
        'open',
      unevaluated:
        scopedSchema.draft < 2019 ? null : this.#contentModel(member(schema, 'unevaluatedItems'), scopedSchema)
    }
  }

  #contentModel(json: Json | undefined, scopedSchema: ScopedSchema): ContentModel | null {
    if (json === undefined) return null
    if (json === true) return 'open'
    return json === false ? 'closed' : this.#child(json, scopedSchema)
  }

  #child(schema: Json, parent: ScopedSchema): LazyNode {
    return memoize(() => this.load(this.#references.scopedSchemaOf(schema, parent)))
  }
}

function impliesType(schema: JsonObject, keyword: string, { draft }: ScopedSchema): boolean {
  // In newer drafts `format` is an annotation and does not imply a type.
  return member(schema, keyword) !== undefined && !(keyword === 'format' && draft >= 2019)
}

function deduplicate(schemas: readonly Json[]): Json[] {
  return [...new Map(schemas.map(schema => [canonicalJson(schema), schema])).values()]
}

function entriesOf(schema: JsonObject, keyword: string): [string, Json][] {
  const value = member(schema, keyword)
  return isObject(value) ? Object.entries(value) : []
}

function asString(json: Json): string {
  return typeof json === 'string' ? json : writeJson(json)
}

function hasDefault(json: Json): boolean {
  return isObject(json) && member(json, 'default') !== undefined
}

function memoize(build: () => JsonNode): LazyNode {
  let node: JsonNode | null = null
  return () => (node ??= build())
}
