// Compatibility rules for the applicators `allOf`, `anyOf` and `oneOf`. Their subschemas are called parts.
import type { Pair } from '../../requirements.ts'
import type { CombinedNode, JsonNode } from '../node.ts'
import type { Budget } from './budget.ts'
import { incompatibility, type Rule } from './solver.ts'

/** If only one schema is an `allOf`, `anyOf` or `oneOf`: whether one of its subschemas makes the pair compatible. */
export function* hasCompatiblePart({ reader, writer }: Pair<JsonNode>, budget: Budget): Rule<boolean> {
  if (reader.kind === 'combined' && (reader.isSingle || reader.combinator !== 'allOf')) {
    for (const part of partsOf(reader, budget)) if (yield { reader: part, writer }) return true
  }
  if (writer.kind === 'combined' && (writer.isSingle || writer.combinator === 'allOf')) {
    for (const part of partsOf(writer, budget)) if (yield { reader, writer: part }) return true
  }
  return false
}

/** Loads all subschemas, so that an invalid one is rejected regardless of its position. */
function partsOf(node: CombinedNode, budget: Budget): JsonNode[] {
  budget.spend(node.parts.length)
  // Skip a self-reference: the solver assumes that a recursive pair is compatible, so it would always match.
  return node.parts.map(part => part()).filter(part => part !== node)
}

/**
 * Compares two `allOf`, `anyOf` or `oneOf` schemas. Each subschema in the shorter list must be paired with its own
 * compatible subschema in the other list.
 */
export function* compareCombinations({ reader, writer }: Pair<CombinedNode>, budget: Budget): Rule {
  if (!canReplace(reader, writer)) {
    yield incompatibility('COMBINED_TYPE_CHANGED', '', `has ${reader.combinator}`, `has ${writer.combinator}`)
    return
  }
  const readerCount = reader.parts.length
  const writerCount = writer.parts.length
  if (reader.combinator === 'allOf' && readerCount > writerCount)
    yield incompatibility('PRODUCT_TYPE_EXTENDED', '', `has ${readerCount} conditions`, `has only ${writerCount}`)
  if (writer.combinator !== 'allOf' && readerCount < writerCount)
    yield incompatibility('SUM_TYPE_NARROWED', '', 'has fewer alternatives', `needs ${writerCount}`)
  if ((yield* matchingSize({ reader, writer }, budget)) < Math.min(readerCount, writerCount)) {
    const inWriter = 'has subschemas that cannot be paired with compatible ones in it'
    yield incompatibility('COMBINED_TYPE_SUBSCHEMAS_CHANGED', '', `has ${reader.combinator}`, inWriter)
  }
}

/** Whether a change between `allOf`, `anyOf` and `oneOf` is allowed. With one subschema, they are equivalent. */
function canReplace(reader: CombinedNode, writer: CombinedNode): boolean {
  if (reader.combinator === writer.combinator || reader.combinator === 'anyOf') return true
  return reader.isSingle
    ? writer.isSingle || writer.combinator === 'allOf'
    : writer.isSingle && reader.combinator === 'oneOf'
}

/** A node of the augmenting-path search: a writer subschema to match with a reader subschema. */
interface SearchNode {
  readonly writer: JsonNode
  /** The index of the reader subschema now matched with `writer`, and the search node that would take it over. */
  readonly releases?: { readonly index: number; readonly to: SearchNode }
}

interface Matching {
  readonly readers: readonly JsonNode[]
  /** The unmatched reader subschemas, by index. */
  readonly free: Map<number, JsonNode>
  /** The writer subschema matched with each reader subschema, by the reader subschema's index. */
  readonly owners: Map<number, JsonNode>
}

/**
 * The size of a maximum bipartite matching between compatible parts. Parts are compared on demand, so parts that keep
 * their order need about one comparison each.
 */
function* matchingSize({ reader, writer }: Pair<CombinedNode>, budget: Budget): Rule<number> {
  if (reader.parts.length === 0 || writer.parts.length === 0) return 0
  budget.spend(3 * (reader.parts.length + writer.parts.length))
  const readers = reader.parts.map(part => part())
  const matching: Matching = { readers, free: new Map(readers.entries()), owners: new Map() }
  for (const part of writer.parts.map(loadPart => loadPart()))
    if (matching.free.size > 0) yield* matchWriterPart(part, matching, budget)
  return matching.owners.size
}

/** Finds a reader part for a writer part, by a breadth-first search for an augmenting path. */
function* matchWriterPart(part: JsonNode, matching: Matching, budget: Budget): Rule {
  const searches: SearchNode[] = [{ writer: part }]
  const visited = new Set<number>()
  for (const search of searches) {
    const { writer } = search
    for (const [index, reader] of matching.free) {
      if (yield { reader, writer }) return augment(matching, index, search)
    }
    budget.spend(matching.readers.length)
    for (const [index, reader] of matching.readers.entries()) {
      const owner = matching.owners.get(index)
      if (owner === undefined || visited.has(index) || !(yield { reader, writer })) continue
      visited.add(index)
      searches.push({ writer: owner, releases: { index, to: search } })
    }
  }
}

/** Applies an augmenting path: matches the free reader subschema at `index`, and shifts the matches along the path. */
function augment({ free, owners }: Matching, index: number, search: SearchNode): void {
  free.delete(index)
  owners.set(index, search.writer)
  for (let move = search.releases; move !== undefined; move = move.to.releases) owners.set(move.index, move.to.writer)
}
