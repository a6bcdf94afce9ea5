// JSON Schema compatibility: selects the rules for each pair of subschemas. The comparison is structural, so it
// approximates "the reader accepts every value of the writer"; docs/SCHEMAS.md lists the allowed changes.
import type { CompatibilityPolicy, Incompatibility } from '../../parsed-schema.ts'
import type { Pair } from '../../requirements.ts'
import type { JsonNode } from '../node.ts'
import type { Budget } from './budget.ts'
import { compareCombinations, hasCompatiblePart } from './logic.ts'
import { compareArrays, compareObjects, loadItems } from './members.ts'
import { incompatibility, type Rule, Solver } from './solver.ts'
import { compareAssertions, compareValues } from './validation.ts'

/** The error codes that each policy ignores. */
const IGNORED_CODES: Record<CompatibilityPolicy, ReadonlySet<string>> = {
  STRICT: new Set(),
  LENIENT: new Set([
    'ADDITIONAL_PROPERTIES_NARROWED',
    'ADDITIONAL_PROPERTIES_REMOVED',
    'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL',
    'PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL',
    'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL',
    'PROPERTY_REMOVED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL',
    'REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL',
    'UNEVALUATED_PROPERTIES_NARROWED',
    'UNEVALUATED_PROPERTIES_REMOVED'
  ])
}

/** Why the reader cannot read the writer's data; empty if it can. Throws SchemaInvalid. */
export function compareSchemas(root: Pair<JsonNode>, policy: CompatibilityPolicy): Incompatibility[] {
  return new Solver(ruleOf, IGNORED_CODES[policy])
    .solve(root)
    .map(problem => ({ ...problem, path: `#${problem.path || '/'}` }))
}

function* ruleOf(pair: Pair<JsonNode>, budget: Budget): Rule {
  const { reader, writer } = pair
  if (reader.kind === 'anything' || writer.kind === 'nothing') return
  if (areBoth(pair, 'combined')) return yield* compareCombinations(pair, budget)
  if (nameOf(reader) !== nameOf(writer)) {
    if (isBytes(reader) && isBytes(writer)) return
    if (!(yield* hasCompatiblePart(pair, budget)))
      yield incompatibility('TYPE_CHANGED', '', `has ${labelOf(reader)}`, `has ${labelOf(writer)}`)
    return
  }
  if (areBoth(pair, 'array')) loadItems(pair, budget)
  if ('keywords' in reader && 'keywords' in writer) yield* compareAssertions({ reader, writer }, budget)
  if (areBoth(pair, 'values')) yield* compareValues(pair, budget)
  if (areBoth(pair, 'object')) yield* compareObjects(pair, budget)
  if (areBoth(pair, 'array')) yield* compareArrays(pair, budget)
  if (areBoth(pair, 'number') && pair.reader.isInteger && !pair.writer.isInteger)
    yield incompatibility('TYPE_NARROWED', '', 'allows only integers')
  // Negation swaps the roles: the writer must exclude every value that the reader excludes.
  if (areBoth(pair, 'not') && !(yield { reader: pair.writer.inner(), writer: pair.reader.inner() }))
    yield incompatibility('NOT_TYPE_EXTENDED', '/not', 'excludes values', 'allows some of them')
}

function areBoth<Kind extends JsonNode['kind']>(
  pair: Pair<JsonNode>,
  kind: Kind
): pair is Pair<Extract<JsonNode, { kind: Kind }>> {
  return pair.reader.kind === kind && pair.writer.kind === kind
}

/** Kafka Connect marks binary data with this keyword. The JSON type that represents the data may change. */
function isBytes(node: JsonNode): boolean {
  return 'keywords' in node && node.keywords['connect.type'] === 'bytes'
}

/** The type name shown in error messages. The rules treat `integer` as a restricted `number`. */
function labelOf(node: JsonNode): string {
  return node.kind === 'number' && node.isInteger ? 'integer' : nameOf(node)
}

function nameOf(node: JsonNode): string {
  if (node.kind === 'values') return node.isConst ? 'const' : 'enum'
  return node.kind === 'combined' ? node.combinator : node.kind
}
