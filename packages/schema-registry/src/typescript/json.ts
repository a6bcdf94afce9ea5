// A JSON Schema as TypeScript types. Constraints that types cannot express, such as patterns, are omitted.
import { excludesType } from '../schema/json/constraints.ts'
import type { CombinedNode, ContentModel, JsonArrayNode, JsonNode, JsonObjectNode } from '../schema/json/node.ts'
import { isObject, type Json, member, stringMember, writeJson } from '../schema/json-text.ts'
import { comment, type Declarations, parenthesize, propertyName, union } from './declarations.ts'

export function jsonTypeScript(node: JsonNode, preferredName: string, declarations: Declarations): string {
  const typeOfPart = (part: JsonNode): string => jsonTypeScript(part, preferredName, declarations)
  if ('keywords' in node && excludesType(node.keywords, node.kind)) return 'unknown'
  switch (node.kind) {
    case 'anything':
    case 'not':
    case 'conditional':
      return 'unknown'
    case 'nothing':
      return 'never'
    case 'string':
    case 'number':
    case 'boolean':
    case 'null':
      return node.kind
    case 'values':
      return union(node.values.map(literal))
    case 'combined':
      return declarations.inlineType(node, () => combinedType(node, typeOfPart))
    case 'object':
      return objectType(node, preferredName, declarations)
    case 'array':
      return declarations.inlineType(node, () => arrayType(node, preferredName, declarations))
  }
}

function combinedType({ combinator, parts: lazyParts }: CombinedNode, typeOfPart: (part: JsonNode) => string): string {
  const parts = lazyParts.map(part => part())
  if (combinator !== 'allOf') return union(parts.map(typeOfPart))
  // Prefer an `enum` or `const`, because its literal types are more precise than the other subschemas' types.
  const values = parts.find(({ kind }) => kind === 'values')
  const types = new Set((values === undefined ? parts : [values]).map(typeOfPart))
  types.delete('unknown')
  const [firstType = 'unknown', ...otherTypes] = types
  return otherTypes.length === 0 ? firstType : [...types].map(parenthesize).join(' & ')
}

function literal(value: Json): string {
  return value !== null && typeof value === 'object' ? 'unknown' : writeJson(value)
}

function objectType(node: JsonObjectNode, preferredName: string, declarations: Declarations): string {
  const rest = (): string | null => restType(node.additional, `${preferredName} value`, declarations)
  if (node.properties.size === 0) return declarations.inlineType(node, () => `Record<string, ${rest() ?? 'never'}>`)
  const title = stringMember(node.keywords, 'title') ?? preferredName
  return declarations.declare(node.keywords, title, name => {
    const properties = [...node.properties].map(([property, schema]) => {
      const type = jsonTypeScript(schema(), `${name} ${property}`, declarations)
      const optionalMark = node.required.has(property) ? '' : '?'
      return `${comment(descriptionOf(node, property), '  ')}  ${propertyName(property)}${optionalMark}: ${type}\n`
    })
    const indexSignature = node.additional === 'closed' ? '' : '  [name: string]: unknown\n'
    const doc = comment(stringMember(node.keywords, 'description'))
    return `${doc}export interface ${name} {\n${properties.join('')}${indexSignature}}\n`
  })
}

function descriptionOf({ keywords }: JsonObjectNode, property: string): string | null {
  const properties = member(keywords, 'properties')
  const schema = isObject(properties) ? member(properties, property) : undefined
  return isObject(schema) ? stringMember(schema, 'description') : null
}

function arrayType(node: JsonArrayNode, preferredName: string, declarations: Declarations): string {
  const item = (schema: JsonNode): string => jsonTypeScript(schema, `${preferredName} item`, declarations)
  if (node.itemSchema !== null) return `${parenthesize(item(node.itemSchema()))}[]`
  const rest = restType(node.additional, `${preferredName} item`, declarations)
  if (node.prefixItems.length === 0) return rest === null ? '[]' : `${parenthesize(rest)}[]`
  const tupleItems = node.prefixItems.map(schema => `${parenthesize(item(schema()))}?`)
  return `[${[...tupleItems, ...(rest === null ? [] : [`...${parenthesize(rest)}[]`])].join(', ')}]`
}

/** The type of additional properties or items, or null if they are forbidden. */
function restType(contentModel: ContentModel, preferredName: string, declarations: Declarations): string | null {
  if (contentModel === 'closed') return null
  return contentModel === 'open' ? 'unknown' : jsonTypeScript(contentModel(), preferredName, declarations)
}
