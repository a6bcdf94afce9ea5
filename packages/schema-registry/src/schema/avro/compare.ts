// Compatibility of two Avro schemas: the rules of "Schema Resolution" in the Avro specification, as a table.
// Documentation, sort order and logical types do not affect the encoding and are not compared.
import { type Finding, listText } from '../parsed-schema.ts'
import { type Pair, type Requirement, unmetRequirements, violation } from '../requirements.ts'
import {
  type AvroField,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
  fullName,
  isNamed
} from './types.ts'

type Kind = AvroType['kind']
type Of<K extends Kind> = AvroType & { readonly kind: K }
type Rule = (pair: Pair<AvroType>) => readonly Requirement<AvroType>[]

/** The reader types to which a writer type can be promoted. */
const PROMOTED_TO: Readonly<Partial<Record<Kind, readonly Kind[]>>> = {
  int: ['long', 'float', 'double'],
  long: ['float', 'double'],
  float: ['double'],
  string: ['bytes'],
  bytes: ['string']
}

/** Every rule is applied to every pair of types, and returns nothing for a pair that it does not concern. */
const RULES: readonly Rule[] = [
  // Outside unions, the two types are of one kind, or the writer's can be promoted to the reader's.
  ({ reader, writer }) => {
    const accepted = ['union', writer.kind, ...(PROMOTED_TO[writer.kind] ?? [])]
    if (writer.kind === 'union' || accepted.includes(reader.kind)) return []
    const describe = (r: string, w: string): string =>
      `${label(writer)} (${w} schema) cannot be read as ${label(reader)} (${r} schema)`
    return [violation('TYPE_MISMATCH', '', describe)]
  },
  // Named types have the same unqualified name, or the reader has an alias for the writer's full name.
  forBoth(['record', 'enum', 'fixed'], (reader, writer) => {
    if (reader.name === writer.name || reader.aliases.includes(fullName(writer))) return []
    const describe = (r: string, w: string): string =>
      `${label(reader)} (${r} schema) needs an alias to read ${fullName(writer)} (${w} schema)`
    return [violation('NAME_MISMATCH', '/name', describe)]
  }),
  // Fixed types have the same size.
  forBoth(['fixed'], (reader, writer) => {
    const describe = (r: string, w: string): string =>
      `${label(reader)} has ${reader.size} bytes in the ${r} schema and ${writer.size} in the ${w} schema`
    return reader.size === writer.size ? [] : [violation('FIXED_SIZE_MISMATCH', '/size', describe)]
  }),
  // An enum without a default has every symbol that the writer can write.
  forBoth(['enum'], (reader, writer) => {
    const known = new Set(reader.symbols)
    const unknown = reader.defaultValue === null ? writer.symbols.filter(symbol => !known.has(symbol)) : []
    const describe = (r: string, w: string): string =>
      `${label(reader)} (${r} schema) needs a default to read ${listText(unknown)} (${w} schema)`
    return unknown.length === 0 ? [] : [violation('MISSING_ENUM_SYMBOLS', '/symbols', describe)]
  }),
  // Every field of the reader gets a value. The writer's other fields are skipped.
  forBoth(['record'], (reader, writer) => {
    const written = new Map(writer.fields.map(field => [field.name, field]))
    return reader.fields.flatMap((field, index) => {
      const sources = [...new Set([field.name, ...field.aliases])].flatMap(name => written.get(name) ?? [])
      return fieldRequirements(reader, field, sources, `/fields/${index}`)
    })
  }),
  forBoth(['array'], (reader, writer) => [resolves(reader.items, writer.items, '/items')]),
  forBoth(['map'], (reader, writer) => [resolves(reader.values, writer.values, '/values')]),
  // The writer may select any branch of its union.
  ({ reader, writer }) =>
    writer.kind === 'union' ? writer.branches.map((branch, index) => resolves(reader, branch, `/${index}`)) : [],
  // One branch of the reader's union is enough.
  ({ reader, writer }) => {
    if (reader.kind !== 'union' || writer.kind === 'union') return []
    const describe = (r: string, w: string): string =>
      `no branch of the union [${listText(reader.branches, branchName)}] (${r} schema) can read ${label(writer)} (${w} schema)`
    const anyOf = branchesFor(reader, writer)
    return [{ ...violation('MISSING_UNION_BRANCH', '', describe), anyOf }]
  }
]

export function compareAvro(reader: AvroType, writer: AvroType): readonly Finding[] {
  const findings = unmetRequirements({ reader, writer }, (pair, spend) => {
    spend(Math.max(sizeOf(pair.reader), sizeOf(pair.writer)))
    return RULES.flatMap(rule => rule(pair))
  })
  return findings.map(finding => ({ ...finding, path: finding.path || '/' }))
}

/** The steps that the rules spend on the members of a type. A symbol or an alias costs only a lookup. */
function sizeOf(type: AvroType): number {
  if (!isNamed(type)) return 0
  const fields = type.kind === 'record' ? type.fields.reduce((sum, { aliases }) => sum + 1 + aliases.length / 8, 0) : 0
  return fields + (type.aliases.length + (type.kind === 'enum' ? type.symbols.length : 0)) / 8
}

/** A rule for two types of the same kind. */
function forBoth<K extends Kind>(
  kinds: readonly K[],
  rule: (reader: Of<K>, writer: Of<K>) => readonly Requirement<AvroType>[]
): Rule {
  return ({ reader, writer }) =>
    reader.kind === writer.kind && kinds.includes(reader.kind as K) ? rule(reader as Of<K>, writer as Of<K>) : []
}

function resolves(reader: AvroType, writer: AvroType, step: string): Requirement<AvroType> {
  return { anyOf: [{ reader, writer }], step }
}

/** `sources` are the writer's fields that have the field's name or one of its aliases. */
function fieldRequirements(
  record: AvroRecord,
  field: AvroField,
  sources: readonly AvroField[],
  path: string
): readonly Requirement<AvroType>[] {
  const broken = (rule: string, problem: (w: string) => string): Requirement<AvroType>[] => [
    violation(rule, path, (r, w) => `field '${field.name}' of ${fullName(record)} (${r} schema) ${problem(w)}`)
  ]
  if (sources.length > 1) {
    return broken('NAME_MISMATCH', w => `matches ${sources.length} fields of the ${w} schema by name or alias`)
  }
  if (sources.length === 0 && field.defaultValue === undefined) {
    return broken(
      'READER_FIELD_MISSING_DEFAULT_VALUE',
      w => `needs a default, because the ${w} schema does not write it`
    )
  }
  return sources.map(({ type }) => resolves(field.type, type, `${path}/type`))
}

/** The branches of each union by name, and by full name or alias after a dot, so that wide unions compare quickly. */
const BRANCHES = new WeakMap<AvroUnion, ReadonlyMap<string, readonly { readonly branch: AvroType }[]>>()

/** The branches that the name rule does not exclude, those that match the writer's full name first. */
function* branchesFor(union: AvroUnion, writer: AvroType): Generator<Pair<AvroType>> {
  const byName =
    BRANCHES.get(union) ??
    Map.groupBy(
      union.branches.flatMap(branch =>
        (isNamed(branch) ? [branch.name, ...[fullName(branch), ...branch.aliases].map(full => `.${full}`)] : ['']).map(
          name => ({ name, branch })
        )
      ),
      ({ name }) => name
    )
  BRANCHES.set(union, byName)
  for (const name of isNamed(writer) ? [`.${fullName(writer)}`, writer.name] : ['']) {
    for (const { branch } of byName.get(name) ?? []) yield { reader: branch, writer }
  }
}

function label(type: AvroType): string {
  return isNamed(type) ? `${type.kind} ${fullName(type)}` : type.kind
}
