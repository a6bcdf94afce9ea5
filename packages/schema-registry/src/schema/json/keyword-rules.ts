// Compatibility of keywords that constrain a value directly. A reader may drop or relax one, but not add or tighten it.
import { decimalOf, isMultipleOf } from '../decimal.ts'
import { digitsOf, type Json, type JsonObject, member, numberOf, writeJson } from '../json-text.ts'
import type { Comparison } from './comparison.ts'
import type { JsonNode } from './node.ts'

/** For a keyword that both schemas have: the suffix of the broken rule, or null. */
type Change = (writer: Json, reader: Json) => string | null

const upper: Change = (writer, reader) => (limitOf(reader) >= limitOf(writer) ? null : 'DECREASED')
const lower: Change = (writer, reader) => (limitOf(reader) <= limitOf(writer) ? null : 'INCREASED')
const same: Change = (writer, reader) => (writer === reader ? null : 'CHANGED')
const step: Change = (writer, reader) =>
  divides(reader, writer) ? null : divides(writer, reader) ? 'EXPANDED' : 'CHANGED'

const KEYWORDS: Readonly<Partial<Record<JsonNode['kind'], Readonly<Record<string, Change>>>>> = {
  string: { minLength: lower, maxLength: upper, pattern: same },
  number: { minimum: lower, exclusiveMinimum: lower, maximum: upper, exclusiveMaximum: upper, multipleOf: step },
  object: { minProperties: lower, maxProperties: upper },
  array: { minItems: lower, maxItems: upper, minContains: lower, maxContains: upper, uniqueItems: same }
}

export function compareKeywords(comparison: Comparison, writer: JsonNode, reader: JsonNode): void {
  if (!('keywords' in writer && 'keywords' in reader)) return
  for (const [keyword, change] of Object.entries(KEYWORDS[reader.kind] ?? {})) {
    const [written, read] = [constraint(writer.keywords, keyword), constraint(reader.keywords, keyword)]
    const suffix = read === null || read === written ? null : written === null ? 'ADDED' : change(written, read)
    if (suffix === null) continue
    const describe = (r: string, w: string): string =>
      `${keyword} is ${writeJson(read)} in the ${r} schema and ${written === null ? 'not set' : writeJson(written)} in the ${w} schema`
    comparison.add(`${keyword.replace(/[A-Z]/g, '_$&').toUpperCase()}_${suffix}`, describe, [keyword])
  }
}

/** Null where the keyword constrains nothing. */
function constraint(schema: JsonObject, keyword: string): Json {
  const value = member(schema, keyword) ?? null
  return value === false ? null : value
}

/** Draft 4 has `exclusiveMaximum: true`, which cannot be ordered against a number. */
function limitOf(value: Json): number {
  return numberOf(value) ?? Number.NaN
}

function divides(divisor: Json, value: Json): boolean {
  const [left, right] = [decimalOf(digitsOf(divisor) ?? ''), decimalOf(digitsOf(value) ?? '')]
  return left !== null && right !== null && isMultipleOf(right, left)
}
