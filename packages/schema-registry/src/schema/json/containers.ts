// Pairs the parts of two object schemas or two array schemas: declared members, the undeclared rest, and dependencies.
import type { Comparison } from './comparison.ts'
import type { JsonArrayNode, JsonObjectNode, Lazy, Rest } from './node.ts'
import { compareSlots, ITEM_RULES, PROPERTY_RULES, type Slot } from './slot-rules.ts'

type Container = JsonObjectNode | JsonArrayNode

const FREE: Slot = { kind: 'free', node: { kind: 'anything' }, need: 'optional' }
const ABSENT: Slot = { kind: 'absent', node: { kind: 'nothing' }, need: 'optional' }

/** The suffix of the broken rule, by what the writer and the reader allow beside their declared members. */
const REST_RULES: Readonly<Record<string, 'REMOVED' | 'NARROWED'>> = {
  'open closed': 'REMOVED',
  'schema closed': 'REMOVED',
  'open schema': 'NARROWED'
}

export function compareObjects(comparison: Comparison, writer: JsonObjectNode, reader: JsonObjectNode): void {
  for (const name of new Set([...writer.properties.keys(), ...reader.properties.keys()])) {
    comparison.spend(writer.patterns.length + reader.patterns.length)
    const pair = { what: `property '${name}'`, writer: propertySlot(writer, name), reader: propertySlot(reader, name) }
    comparison.at(['properties', name], () => compareSlots(comparison, PROPERTY_RULES, pair))
    const wasOptional = pair.writer.kind === 'declared' && pair.writer.need === 'optional'
    if (wasOptional && pair.reader.need === 'required') {
      const describe = (r: string, w: string): string =>
        `${pair.what} is required in the ${r} schema, without a default, and optional in the ${w} schema`
      comparison.add('REQUIRED_ATTRIBUTE_ADDED', describe, ['required', name])
    }
  }
  compareRests(comparison, 'Properties', { writer, reader })
  compareDependencies(comparison, writer, reader)
}

export function compareArrays(comparison: Comparison, writer: JsonArrayNode, reader: JsonArrayNode): void {
  const longer = writer.first.length > reader.first.length ? writer : reader
  for (const index of longer.first.keys()) {
    const pair = { what: `item ${index}`, writer: itemSlot(writer, index), reader: itemSlot(reader, index) }
    comparison.at(['items', String(index)], () => compareSlots(comparison, ITEM_RULES, pair))
  }
  compareRests(comparison, 'Items', { writer, reader })
  comparison.at(['items'], () => comparison.optional('SCHEMA_ADDED', writer.all, reader.all))
}

function propertySlot(object: JsonObjectNode, name: string): Slot {
  const declared = object.properties.get(name)
  if (declared !== undefined) {
    const need = !object.required.has(name) ? 'optional' : object.withDefault.has(name) ? 'defaulted' : 'required'
    return { kind: 'declared', node: declared(), need }
  }
  const byPattern = object.patterns.find(({ matches }) => matches(name))
  const slot = byPattern === undefined ? restSlot(object) : inherited(byPattern.schema)
  // An object with patterns counts as listing all the names that it expects.
  return slot === FREE && object.patterns.length > 0 ? ABSENT : slot
}

function itemSlot(array: JsonArrayNode, index: number): Slot {
  const declared = array.first[index]
  return declared === undefined ? restSlot(array) : { kind: 'declared', node: declared(), need: 'optional' }
}

function restSlot({ additional, unevaluated }: Container): Slot {
  const rest = additional === 'open' ? (unevaluated ?? 'open') : additional
  return rest === 'open' ? FREE : rest === 'closed' ? ABSENT : inherited(rest)
}

function inherited(schema: Lazy): Slot {
  return { kind: 'inherited', node: schema(), need: 'optional' }
}

function compareRests(
  comparison: Comparison,
  members: 'Properties' | 'Items',
  { writer, reader }: { readonly writer: Container; readonly reader: Container }
): void {
  const kindOf = (rest: Rest): string => (typeof rest === 'function' ? 'schema' : rest)
  for (const key of ['additional', 'unevaluated'] as const) {
    const keyword = `${key}${members}`
    const [written, read] = [writer[key] ?? 'open', reader[key] ?? 'open']
    const suffix = REST_RULES[`${kindOf(written)} ${kindOf(read)}`]
    if (suffix !== undefined) {
      const describe = (r: string, w: string): string =>
        `${keyword} allows less in the ${r} schema than in the ${w} schema`
      comparison.add(`${key}_${members}_${suffix}`.toUpperCase(), describe, [keyword])
    }
    if (typeof written === 'function' && typeof read === 'function') {
      comparison.at([keyword], () => comparison.nodes(written(), read()))
    }
  }
}

function compareDependencies(comparison: Comparison, writer: JsonObjectNode, reader: JsonObjectNode): void {
  for (const [name, schema] of reader.dependentSchemas) {
    const written = writer.dependentSchemas.get(name) ?? null
    comparison.at(['dependencies', name], () => comparison.optional('DEPENDENCY_SCHEMA_ADDED', written, schema))
  }
  for (const [name, needed] of reader.dependentNames) {
    const written = writer.dependentNames.get(name)
    const more = [...needed].filter(other => written?.has(other) !== true)
    if (written !== undefined && more.length === 0) continue
    const suffix = written === undefined ? 'ADDED' : written.size + more.length === needed.size ? 'EXTENDED' : 'CHANGED'
    const describe = (r: string): string => `only the ${r} schema requires ${more.join(', ')} together with '${name}'`
    comparison.add(`DEPENDENCY_ARRAY_${suffix}`, describe, ['dependencies', name])
  }
}
