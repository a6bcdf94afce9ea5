// Compatibility of two JSON Schemas: the rules for each shape of node.

import { comparable } from '../json-text.ts'
import type { CompatibilityPolicy, Finding } from '../parsed-schema.ts'
import { alternatives, compareCombinations, guarantees } from './combination-rules.ts'
import { Comparison } from './comparison.ts'
import { compareArrays, compareObjects } from './containers.ts'
import { compareKeywords } from './keyword-rules.ts'
import type { JsonNode } from './node.ts'

/** The rules that the LENIENT policy waives, so that properties can be added and removed. */
const LENIENT_ALLOWS: ReadonlySet<string> = new Set([
  'ADDITIONAL_PROPERTIES_NARROWED',
  'ADDITIONAL_PROPERTIES_REMOVED',
  'UNEVALUATED_PROPERTIES_NARROWED',
  'UNEVALUATED_PROPERTIES_REMOVED',
  'REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL',
  'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL',
  'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL',
  'PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL',
  'PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL'
])

export function compareJsonSchemas(old: JsonNode, fresh: JsonNode, policy: CompatibilityPolicy): readonly Finding[] {
  const allowed = policy === 'LENIENT' ? LENIENT_ALLOWS : new Set<string>()
  return new Comparison(compare, allowed)
    .run(old, fresh)
    .map(finding => ({ ...finding, path: `#${finding.path || '/'}` }))
}

type Of<Kind> = JsonNode & { readonly kind: Kind }
type Rule<Kind> = (comparison: Comparison, writer: Of<Kind>, reader: Of<Kind>) => void

/** Rules for two nodes of the same shape, in addition to the keyword rules. */
const SAME_SHAPE: { readonly [Kind in JsonNode['kind']]?: Rule<Kind> } = {
  object: compareObjects,
  array: compareArrays,
  combined: compareCombinations,
  number(comparison, writer, reader) {
    if (writer.isInteger || !reader.isInteger) return
    comparison.add('TYPE_NARROWED', (r, w) => `the ${r} schema allows integers only, the ${w} schema any number`)
  },
  not(comparison, writer, reader) {
    if (comparison.fits(reader.inner(), writer.inner())) return
    comparison.add('NOT_TYPE_EXTENDED', (r, w) => `the ${r} schema excludes more than the ${w} schema`, ['not'])
  },
  values(comparison, writer, reader) {
    const [written, read] = [new Set(writer.values.map(comparable)), new Set(reader.values.map(comparable))]
    const lost = [...written].filter(value => !read.has(value))
    if (lost.length === 0) return
    const isSubset = !reader.isConst && read.size + lost.length === written.size
    const describe = (r: string, w: string): string =>
      `the ${r} schema lacks ${lost.join(', ').slice(0, 200)} of the ${w} schema`
    comparison.add(isSubset ? 'ENUM_ARRAY_NARROWED' : 'ENUM_ARRAY_CHANGED', describe, [shapeOf(reader)])
  }
}

/** Two nodes of different shapes are compatible if one of these holds. */
const OTHER_SHAPE: readonly ((writer: JsonNode, reader: JsonNode, comparison: Comparison) => boolean)[] = [
  writer => writer.kind === 'nothing',
  (_writer, reader) => reader.kind === 'anything',
  // Kafka Connect has written decimals in two ways, which mean the same.
  (writer, reader) => [writer, reader].every(node => 'keywords' in node && node.keywords['connect.type'] === 'bytes'),
  (writer, reader, comparison) => alternatives(reader).some(part => part !== reader && comparison.fits(writer, part)),
  (writer, reader, comparison) => guarantees(writer).some(part => part !== writer && comparison.fits(part, reader))
]

function compare(comparison: Comparison, writer: JsonNode, reader: JsonNode): void {
  if (shapeOf(writer) === shapeOf(reader)) {
    const rule = SAME_SHAPE[reader.kind] as Rule<string> | undefined
    rule?.(comparison, writer, reader)
    compareKeywords(comparison, writer, reader)
  } else if (!OTHER_SHAPE.some(holds => holds(writer, reader, comparison))) {
    comparison.add('TYPE_CHANGED', (r, w) => `the ${r} schema has ${nameOf(reader)}, the ${w} schema ${nameOf(writer)}`)
  }
}

function shapeOf(node: JsonNode): string {
  return node.kind !== 'values' ? node.kind : node.isConst ? 'const' : 'enum'
}

function nameOf(node: JsonNode): string {
  if (node.kind === 'combined') return node.how
  return node.kind === 'number' && node.isInteger ? 'integer' : shapeOf(node)
}
