// Compatibility of `allOf`, `anyOf` and `oneOf`.
import type { Comparison } from './comparison.ts'
import { matchingSize } from './matching.ts'
import type { Combined, JsonNode } from './node.ts'

/** The reader's combinations that may follow the writer's. `single` is a combination of one part. */
const SUCCESSORS: Readonly<Record<string, readonly string[]>> = {
  allOf: ['allOf', 'anyOf', 'single'],
  anyOf: ['anyOf'],
  oneOf: ['oneOf', 'anyOf'],
  single: ['single', 'oneOf']
}

const PART_RULES: readonly {
  readonly rule: string
  readonly text: string
  readonly isBroken: (writer: Combined, reader: Combined, comparison: Comparison) => boolean
}[] = [
  {
    rule: 'SUM_TYPE_NARROWED',
    text: 'has fewer alternatives than',
    isBroken: (writer, reader) => writer.how !== 'allOf' && reader.parts.length < writer.parts.length
  },
  {
    rule: 'PRODUCT_TYPE_EXTENDED',
    text: 'has more conditions than',
    isBroken: (writer, reader) => reader.how === 'allOf' && reader.parts.length > writer.parts.length
  },
  {
    rule: 'COMBINED_TYPE_SUBSCHEMAS_CHANGED',
    text: 'has parts that cannot be paired with compatible parts of',
    isBroken(writer, reader, comparison) {
      const fits = writer.parts.map(written => reader.parts.map(read => comparison.fits(written(), read())))
      return matchingSize(fits) < Math.min(writer.parts.length, reader.parts.length)
    }
  }
]

export function compareCombinations(comparison: Comparison, writer: Combined, reader: Combined): void {
  const successors = formsOf(writer).flatMap(form => SUCCESSORS[form] ?? [])
  if (!formsOf(reader).some(form => successors.includes(form))) {
    return comparison.add(
      'COMBINED_TYPE_CHANGED',
      (r, w) => `the ${r} schema has ${reader.how}, the ${w} schema ${writer.how}`
    )
  }
  for (const { rule, text, isBroken } of PART_RULES) {
    if (isBroken(writer, reader, comparison))
      comparison.add(rule, (r, w) => `${reader.how} of the ${r} schema ${text} the ${w} schema`)
  }
}

/** Nodes of which the writer's values satisfy each. */
export function guarantees(node: JsonNode): JsonNode[] {
  return node.kind === 'combined' && (node.how === 'allOf' || node.isSingle) ? node.parts.map(part => part()) : [node]
}

/** Nodes of which the reader accepts any. */
export function alternatives(node: JsonNode): JsonNode[] {
  return node.kind === 'combined' && (node.how !== 'allOf' || node.isSingle) ? node.parts.map(part => part()) : [node]
}

function formsOf({ how, isSingle }: Combined): string[] {
  return isSingle ? [how, 'single'] : [how]
}
