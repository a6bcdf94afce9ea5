// Converts a JSON Schema to nodes (node.ts), one for each constraint (constraints.ts). A stored schema may never have
// been validated, so a malformed list or map is ignored, and an invalid subschema throws SchemaInvalid on first use.
import { canonicalJson, isArray, isObject, type Json, type JsonObject, writeJson } from '../json-text.ts'
import { SchemaInvalid } from '../parsed-schema.ts'
import { truncateText } from './compare/validation.ts'
import { type Constraint, constraintsOf } from './constraints.ts'
import type { Draft } from './meta-schemas.ts'
import type { ContentModel, JsonArrayNode, JsonNode, JsonObjectNode, LazyNode } from './node.ts'
import { CHAIN_MAX, type References, referenceOf, type ScopedSchema } from './references.ts'

/** A schema object that is being converted, with access to the nodes of the schemas that it uses. */
interface Source {
  readonly keywords: JsonObject
  readonly draft: Draft
  readonly subschema: (json: Json) => LazyNode
  /** The node of the reference's target. Call it only if the schema has a reference. */
  readonly target: LazyNode
}

/** Returns the root node. Each schema object has one node, so callers can detect recursion by identity. */
export function loadRoot(references: References): JsonNode {
  const nodes = new Map<JsonObject, JsonNode>()
  // `chainLength` counts the consecutive references that led to this schema.
  const nodeAt = (scoped: ScopedSchema, chainLength: number): JsonNode => {
    const { schema, draft } = scoped
    if (typeof schema === 'boolean') return { kind: schema ? 'anything' : 'nothing' }
    if (!isObject(schema)) throw new SchemaInvalid(`expected a subschema (object or boolean), found ${quote(schema)}`)
    const cachedNode = nodes.get(schema)
    if (cachedNode !== undefined) return cachedNode
    if (chainLength > CHAIN_MAX)
      throw new SchemaInvalid(`references form a cycle or a chain longer than ${CHAIN_MAX}, at ${quote(schema)}`)
    const target = (): JsonNode => nodeAt(references.find(referenceOf(schema) as string, scoped), chainLength + 1)
    const subschema = (json: Json): LazyNode => lazy(() => nodeAt(references.scopedSchemaOf(json, scoped), 0))
    const node = conjunctionNode({ keywords: schema, draft, subschema, target })
    nodes.set(schema, node)
    return node
  }
  return nodeAt(references.root, 0)
}

function conjunctionNode(source: Source): JsonNode {
  const constraints = constraintsOf(source.keywords, source.draft)
  const parts = constraints.map(constraint => lazy(() => constraintNode(constraint, source)))
  // Reject an unknown type even if the caller never visits the parts.
  parts[constraints.indexOf('type')]?.()
  if (parts.length > 1) return { kind: 'combined', combinator: 'allOf', parts, isSingle: false }
  return parts[0]?.() ?? { kind: 'anything' }
}

function constraintNode(constraint: Constraint, source: Source): JsonNode {
  const argument = source.keywords[constraint] ?? null
  switch (constraint) {
    case 'reference':
      return source.target()
    case 'allOf':
    case 'anyOf':
    case 'oneOf': {
      const schemas = listOf(argument)
      const distinctSchemas = new Map(schemas.map(schema => [canonicalJson(schema), schema]))
      const parts = [...distinctSchemas.values()].map(source.subschema)
      return { kind: 'combined', combinator: constraint, parts, isSingle: schemas.length === 1 }
    }
    case 'not':
      return { kind: 'not', inner: source.subschema(argument) }
    case 'conditional':
      return { kind: 'conditional' }
    case 'type': {
      if (!isArray(argument)) return typeNode(argument, source)
      const parts = argument.map(type => lazy(() => typeNode(type, source)))
      return { kind: 'combined', combinator: 'anyOf', parts, isSingle: parts.length === 1 }
    }
    case 'enum':
      return { kind: 'values', isConst: false, values: listOf(argument) }
    case 'const':
      return { kind: 'values', isConst: true, values: [argument] }
    case 'number':
    case 'string':
    case 'array':
    case 'object':
      return typeNode(constraint, source)
  }
}

function typeNode(type: Json, source: Source): JsonNode {
  const { keywords } = source
  const name = nameOf(type)
  if (name === 'null' || name === 'boolean') return { kind: name }
  if (name === 'number' || name === 'integer') return { kind: 'number', keywords, isInteger: name === 'integer' }
  if (name === 'string') return { kind: 'string', keywords }
  if (name === 'array') return arrayNode(source)
  if (name === 'object') return objectNode(source)
  throw new SchemaInvalid(`expected the name of a JSON Schema type, found ${quote(type)}`)
}

function arrayNode(source: Source): JsonArrayNode {
  const { keywords, draft, subschema } = source
  const { items = true } = keywords
  // Draft 2020-12 renamed the keywords for a tuple's positions and for the items after them.
  const [tupleKeyword, restKeyword] = draft >= 2020 ? ['prefixItems', 'items'] : ['items', 'additionalItems']
  const prefixItems = listOf(keywords[tupleKeyword]).map(subschema)
  // In that draft, `items: false` without `prefixItems` is an empty tuple.
  const isTuple = prefixItems.length > 0 || isArray(items) || (draft >= 2020 && items === false)
  const restModel = isTuple || draft < 2020 ? contentModel(restKeyword, source) : null
  return {
    kind: 'array',
    keywords,
    itemSchema: isTuple || items === true ? null : subschema(items),
    prefixItems,
    additional: restModel ?? 'open',
    unevaluated: draft >= 2019 ? contentModel('unevaluatedItems', source) : null
  }
}

function objectNode(source: Source): JsonObjectNode {
  const { keywords, draft, subschema } = source
  const properties = entriesOf(keywords['properties'])
  const withDefault = properties.filter(([, schema]) => isObject(schema) && Object.hasOwn(schema, 'default'))
  const patterns = entriesOf(keywords['patternProperties'])
  // Draft 2019-09 split `dependencies` into two keywords. All three are compared in every draft.
  const dependencies = entriesOf(keywords['dependencies'])
  const nameLists = [...dependencies.filter(([, json]) => isArray(json)), ...entriesOf(keywords['dependentRequired'])]
  const schemas = [...dependencies.filter(([, json]) => !isArray(json)), ...entriesOf(keywords['dependentSchemas'])]
  return {
    kind: 'object',
    keywords,
    properties: new Map(properties.map(([name, schema]) => [name, subschema(schema)])),
    withDefault: new Set(withDefault.map(([name]) => name)),
    required: namesOf(keywords['required']),
    patterns: patterns.map(([pattern, schema]) => ({ source: pattern, schema: subschema(schema) })),
    additional: contentModel('additionalProperties', source) ?? 'open',
    unevaluated: draft >= 2019 ? contentModel('unevaluatedProperties', source) : null,
    dependentNames: new Map(nameLists.map(([name, list]) => [name, namesOf(list)])),
    dependentSchemas: new Map(schemas.map(([name, schema]) => [name, subschema(schema)]))
  }
}

/** Returns null if the keyword is absent. */
function contentModel(keyword: string, { keywords, subschema }: Source): ContentModel | null {
  const schema = keywords[keyword]
  if (typeof schema === 'boolean') return schema ? 'open' : 'closed'
  return schema === undefined ? null : subschema(schema)
}

function lazy(build: () => JsonNode): LazyNode {
  let node: JsonNode | undefined
  return () => (node ??= build())
}

function listOf(json: Json | undefined): readonly Json[] {
  return isArray(json) ? json : []
}

function entriesOf(json: Json | undefined): [string, Json][] {
  return isObject(json) ? Object.entries(json) : []
}

function namesOf(json: Json | undefined): Set<string> {
  return new Set(listOf(json).map(nameOf))
}

/** Accepts a name whose quotes are missing, as in `"type": null`. */
function nameOf(json: Json): string {
  return typeof json === 'string' ? json : writeJson(json)
}

function quote(json: Json): string {
  return truncateText(writeJson(json))
}
