// A JSON Schema as TypeScript types. Constraints that types cannot express, such as patterns, are omitted.
import type { Combined, JsonArrayNode, JsonNode, JsonObjectNode, Rest } from '../schema/json/node.ts'
import { isObject, type Json, member, stringMember, writeJson } from '../schema/json-text.ts'
import { comment, type Declarations, operand, propertyName, union } from './declarations.ts'

export function jsonTypeScript(node: JsonNode, preferredName: string, declared: Declarations): string {
  const inner = (part: JsonNode): string => jsonTypeScript(part, preferredName, declared)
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
      return declared.within(node, () => combinedType(node, inner))
    case 'object':
      return objectType(node, preferredName, declared)
    case 'array':
      return declared.within(node, () => arrayType(node, preferredName, declared))
  }
}

function combinedType({ how, parts: lazy }: Combined, inner: (part: JsonNode) => string): string {
  const parts = lazy.map(part => part())
  if (how !== 'allOf') return union(parts.map(inner))
  // Literal values are more precise than their type.
  const values = parts.find(({ kind }) => kind === 'values')
  const types = new Set((values === undefined ? parts : [values]).map(inner))
  types.delete('unknown')
  const [only = 'unknown', ...others] = types
  return others.length === 0 ? only : [...types].map(operand).join(' & ')
}

function literal(value: Json): string {
  return value !== null && typeof value === 'object' ? 'unknown' : writeJson(value)
}

function objectType(node: JsonObjectNode, preferredName: string, declared: Declarations): string {
  const rest = (): string | null => restType(node.additional, `${preferredName} value`, declared)
  if (node.properties.size === 0) return declared.within(node, () => `Record<string, ${rest() ?? 'never'}>`)
  const title = stringMember(node.keywords, 'title') ?? preferredName
  return declared.declare(node.keywords, title, name => {
    const properties = [...node.properties].map(([property, schema]) => {
      const type = jsonTypeScript(schema(), `${name} ${property}`, declared)
      const mark = node.required.has(property) ? '' : '?'
      return `${comment(descriptionOf(node, property), '  ')}  ${propertyName(property)}${mark}: ${type}\n`
    })
    const open = node.additional === 'closed' ? '' : '  [name: string]: unknown\n'
    const doc = comment(stringMember(node.keywords, 'description'))
    return `${doc}export interface ${name} {\n${properties.join('')}${open}}\n`
  })
}

function descriptionOf({ keywords }: JsonObjectNode, property: string): string | null {
  const properties = member(keywords, 'properties')
  const schema = isObject(properties) ? member(properties, property) : undefined
  return isObject(schema) ? stringMember(schema, 'description') : null
}

function arrayType(node: JsonArrayNode, preferredName: string, declared: Declarations): string {
  const item = (schema: JsonNode): string => jsonTypeScript(schema, `${preferredName} item`, declared)
  if (node.all !== null) return `${operand(item(node.all()))}[]`
  const rest = restType(node.additional, `${preferredName} item`, declared)
  if (node.first.length === 0) return rest === null ? '[]' : `${operand(rest)}[]`
  const first = node.first.map(schema => `${operand(item(schema()))}?`)
  return `[${[...first, ...(rest === null ? [] : [`...${operand(rest)}[]`])].join(', ')}]`
}

/** Null if additional properties are forbidden. */
function restType(rest: Rest, preferredName: string, declared: Declarations): string | null {
  if (rest === 'closed') return null
  return rest === 'open' ? 'unknown' : jsonTypeScript(rest(), preferredName, declared)
}
