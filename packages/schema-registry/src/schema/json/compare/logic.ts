// Compatibility rules for the applicators `allOf`, `anyOf` and `oneOf`. Their subschemas are called parts.
import type { Pair } from '../../requirements.ts'
import type { Combined, JsonNode } from '../node.ts'
import type { Budget } from './budget.ts'
import { finding, type Rule } from './solver.ts'

/** For a pair in which only one schema has parts: whether one part suffices to make the pair compatible. */
export function* hasCompatiblePart({ reader, writer }: Pair<JsonNode>, budget: Budget): Rule<boolean> {
  if (reader.kind === 'combined' && (reader.isSingle || reader.how !== 'allOf')) {
    for (const part of partsOf(reader, budget)) if (yield { reader: part, writer }) return true
  }
  if (writer.kind === 'combined' && (writer.isSingle || writer.how === 'allOf')) {
    for (const part of partsOf(writer, budget)) if (yield { reader, writer: part }) return true
  }
  return false
}

/** Loads all parts, so that an invalid part is rejected regardless of its position. */
function partsOf(node: Combined, budget: Budget): JsonNode[] {
  budget.spend(node.parts.length)
  // A part that refers to its own schema would be assumed compatible with any other schema.
  return node.parts.map(part => part()).filter(part => part !== node)
}

/** Each part of the schema with fewer parts needs its own compatible part in the other schema. */
export function* combinations({ reader, writer }: Pair<Combined>, budget: Budget): Rule {
  if (!canReplace(reader, writer)) {
    yield finding('COMBINED_TYPE_CHANGED', '', `has ${reader.how}`, `has ${writer.how}`)
    return
  }
  const [read, written] = [reader.parts.length, writer.parts.length]
  if (reader.how === 'allOf' && read > written)
    yield finding('PRODUCT_TYPE_EXTENDED', '', `has ${read} conditions`, `has only ${written}`)
  if (writer.how !== 'allOf' && read < written)
    yield finding('SUM_TYPE_NARROWED', '', 'has fewer alternatives', `needs ${written}`)
  budget.spend(written)
  const candidates: number[][] = []
  for (const writerPart of writer.parts) {
    const indexes: number[] = []
    for (const [index, part] of reader.parts.entries()) {
      if (yield { reader: part(), writer: writerPart() }) indexes.push(index)
    }
    candidates.push(indexes)
  }
  if (matchingSize(candidates, budget) < Math.min(read, written)) {
    const inWriter = 'has subschemas that cannot be paired with compatible ones in it'
    yield finding('COMBINED_TYPE_SUBSCHEMAS_CHANGED', '', `has ${reader.how}`, inWriter)
  }
}

/** Whether the reader's applicator may replace the writer's. With a single part, all three mean the same. */
function canReplace(reader: Combined, writer: Combined): boolean {
  if (reader.how === writer.how || reader.how === 'anyOf') return true
  return reader.isSingle ? writer.isSingle || writer.how === 'allOf' : writer.isSingle && reader.how === 'oneOf'
}

/** The size of a maximum bipartite matching. Each list holds the reader parts that can read one writer part. */
function matchingSize(candidates: readonly (readonly number[])[], budget: Budget): number {
  const owners = new Map<number, readonly number[]>()
  const assign = (list: readonly number[], visited: Set<unknown>): boolean => {
    if (visited.has(list)) return false
    visited.add(list)
    budget.spend(list.length)
    const chosen =
      list.find(index => !owners.has(index)) ?? list.find(index => assign(owners.get(index) ?? [], visited))
    if (chosen !== undefined) owners.set(chosen, list)
    return chosen !== undefined
  }
  for (const list of candidates) assign(list, new Set())
  return owners.size
}
