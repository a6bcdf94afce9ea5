// Compatibility of two Avro schemas: the rules of "Schema Resolution" in the Avro specification, as a table.
// Documentation, sort order and logical types do not affect the encoding and are not compared.
import { type Incompatibility, listText } from '../parsed-schema.ts'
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
type TypeOfKind<K extends Kind> = AvroType & { readonly kind: K }
type Rule = (pair: Pair<AvroType>) => readonly Requirement<AvroType>[]

/** The reader types to which a writer type can be promoted. */
const PROMOTIONS: Readonly<Partial<Record<Kind, readonly Kind[]>>> = {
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
    const acceptedKinds = ['union', writer.kind, ...(PROMOTIONS[writer.kind] ?? [])]
    if (writer.kind === 'union' || acceptedKinds.includes(reader.kind)) return []
    const describe = (r: string, w: string): string =>
      `${label(writer)} (${w} schema) cannot be read as ${label(reader)} (${r} schema)`
    return [violation('TYPE_MISMATCH', '', describe)]
  },
  // Named types have the same unqualified name, or the reader has an alias for the writer's full name.
  ruleForKinds(['record', 'enum', 'fixed'], (reader, writer) => {
    if (reader.name === writer.name || reader.aliases.includes(fullName(writer))) return []
    const describe = (r: string, w: string): string =>
      `${label(reader)} (${r} schema) needs an alias to read ${fullName(writer)} (${w} schema)`
    return [violation('NAME_MISMATCH', '/name', describe)]
  }),
  // Fixed types have the same size.
  ruleForKinds(['fixed'], (reader, writer) => {
    const describe = (r: string, w: string): string =>
      `${label(reader)} has ${reader.size} bytes in the ${r} schema and ${writer.size} in the ${w} schema`
    return reader.size === writer.size ? [] : [violation('FIXED_SIZE_MISMATCH', '/size', describe)]
  }),
  // An enum without a default has every symbol that the writer can write.
  ruleForKinds(['enum'], (reader, writer) => {
    const readerSymbols = new Set(reader.symbols)
    const missingSymbols =
      reader.defaultValue === null ? writer.symbols.filter(symbol => !readerSymbols.has(symbol)) : []
    const describe = (r: string, w: string): string =>
      `${label(reader)} (${r} schema) needs a default to read ${listText(missingSymbols)} (${w} schema)`
    return missingSymbols.length === 0 ? [] : [violation('MISSING_ENUM_SYMBOLS', '/symbols', describe)]
  }),
  // Every field of the reader gets a value. The writer's other fields are skipped.
  ruleForKinds(['record'], (reader, writer) => {
    const writerFields = new Map(writer.fields.map(field => [field.name, field]))
    return reader.fields.flatMap((field, index) => {
      const sources = [...new Set([field.name, ...field.aliases])].flatMap(name => writerFields.get(name) ?? [])
      return fieldRequirements(reader, field, sources, `/fields/${index}`)
    })
  }),
  ruleForKinds(['array'], (reader, writer) => [mustResolve(reader.items, writer.items, '/items')]),
  ruleForKinds(['map'], (reader, writer) => [mustResolve(reader.values, writer.values, '/values')]),
  // The writer may select any branch of its union.
  ({ reader, writer }) =>
    writer.kind === 'union' ? writer.branches.map((branch, index) => mustResolve(reader, branch, `/${index}`)) : [],
  // At least one branch of the reader's union must be able to read the writer's type.
  ({ reader, writer }) => {
    if (reader.kind !== 'union' || writer.kind === 'union') return []
    const describe = (r: string, w: string): string =>
      `no branch of the union [${listText(reader.branches, branchName)}] (${r} schema) can read ${label(writer)} (${w} schema)`
    const anyOf = branchesFor(reader, writer)
    return [{ ...violation('MISSING_UNION_BRANCH', '', describe), anyOf }]
  }
]

export function compareAvro(reader: AvroType, writer: AvroType): readonly Incompatibility[] {
  const incompatibilities = unmetRequirements({ reader, writer }, (pair, chargeSteps) => {
    chargeSteps(Math.max(sizeOf(pair.reader), sizeOf(pair.writer)))
    return RULES.flatMap(rule => rule(pair))
  })
  return incompatibilities.map(incompatibility => ({ ...incompatibility, path: incompatibility.path || '/' }))
}

/**
 * Estimates the cost of comparing a type's members, which counts towards the comparison's work limit. A field costs 1;
 * an enum symbol or an alias costs 1/8, because it needs only a lookup.
 */
function sizeOf(type: AvroType): number {
  if (!isNamed(type)) return 0
  const fields = type.kind === 'record' ? type.fields.reduce((sum, { aliases }) => sum + 1 + aliases.length / 8, 0) : 0
  return fields + (type.aliases.length + (type.kind === 'enum' ? type.symbols.length : 0)) / 8
}

/** A rule for two types of the same kind. */
function ruleForKinds<K extends Kind>(
  kinds: readonly K[],
  rule: (reader: TypeOfKind<K>, writer: TypeOfKind<K>) => readonly Requirement<AvroType>[]
): Rule {
  return ({ reader, writer }) =>
    reader.kind === writer.kind && kinds.includes(reader.kind as K)
      ? rule(reader as TypeOfKind<K>, writer as TypeOfKind<K>)
      : []
}

function mustResolve(reader: AvroType, writer: AvroType, step: string): Requirement<AvroType> {
  return { anyOf: [{ reader, writer }], step }
}

/** `sources` are the writer's fields that have the field's name or one of its aliases. */
function fieldRequirements(
  record: AvroRecord,
  field: AvroField,
  sources: readonly AvroField[],
  path: string
): readonly Requirement<AvroType>[] {
  const fieldViolation = (rule: string, problem: (w: string) => string): Requirement<AvroType>[] => [
    violation(rule, path, (r, w) => `field '${field.name}' of ${fullName(record)} (${r} schema) ${problem(w)}`)
  ]
  if (sources.length > 1) {
    return fieldViolation('NAME_MISMATCH', w => `matches ${sources.length} fields of the ${w} schema by name or alias`)
  }
  if (sources.length === 0 && field.defaultValue === undefined) {
    return fieldViolation(
      'READER_FIELD_MISSING_DEFAULT_VALUE',
      w => `needs a default, because the ${w} schema does not write it`
    )
  }
  return sources.map(({ type }) => mustResolve(field.type, type, `${path}/type`))
}

/** Indexes each union's branches by `name`, `.fullName` and `.alias`, so that large unions compare quickly. */
const BRANCH_INDEX_CACHE = new WeakMap<AvroUnion, ReadonlyMap<string, readonly { readonly branch: AvroType }[]>>()

/** Yields the union branches whose name or alias can match the writer type, full-name matches first. */
function* branchesFor(union: AvroUnion, writer: AvroType): Generator<Pair<AvroType>> {
  const byName =
    BRANCH_INDEX_CACHE.get(union) ??
    Map.groupBy(
      union.branches.flatMap(branch =>
        (isNamed(branch)
          ? [branch.name, ...[fullName(branch), ...branch.aliases].map(qualifiedName => `.${qualifiedName}`)]
          : ['']
        ).map(name => ({ name, branch }))
      ),
      ({ name }) => name
    )
  BRANCH_INDEX_CACHE.set(union, byName)
  for (const name of isNamed(writer) ? [`.${fullName(writer)}`, writer.name] : ['']) {
    for (const { branch } of byName.get(name) ?? []) yield { reader: branch, writer }
  }
}

function label(type: AvroType): string {
  return isNamed(type) ? `${type.kind} ${fullName(type)}` : type.kind
}
