// Can a reader's Avro schema read what was written with another one? The rules are the specification's (schema
// resolution) as Avro's Java library applies them; it does not stop at the first difference.
import { FINDINGS_MAX, type Finding } from '../finding.ts'
import {
  type AvroEnum,
  type AvroField,
  type AvroFixed,
  type AvroNamed,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
  fullName,
  isNamed
} from './types.ts'

/** Which other types a reader's primitive takes. */
const PROMOTIONS: Readonly<Partial<Record<AvroType['kind'], readonly AvroType['kind'][]>>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  bytes: ['string'],
  string: ['bytes']
}

export function compareAvro(reader: AvroType, writer: AvroType): readonly Finding[] {
  return new Comparison().types(reader, writer, '')
}

class Comparison {
  /** Empty while a pair is compared: a type that contains itself can be read unless something else forbids it. */
  readonly #seen = new Map<AvroType, Map<AvroType, readonly Finding[]>>()
  readonly #branches = new Map<AvroUnion, ReadonlyMap<string, readonly { readonly branch: AvroType }[]>>()

  types(reader: AvroType, writer: AvroType, path: string): readonly Finding[] {
    let ofReader = this.#seen.get(reader)
    if (ofReader === undefined) this.#seen.set(reader, (ofReader = new Map<AvroType, readonly Finding[]>()))
    const known = ofReader.get(writer)
    if (known !== undefined) return known
    ofReader.set(writer, [])
    const findings = this.#compare(reader, writer, path).slice(0, FINDINGS_MAX)
    ofReader.set(writer, findings)
    return findings
  }

  #compare(reader: AvroType, writer: AvroType, path: string): readonly Finding[] {
    if (writer.kind === 'union') {
      return writer.branches.flatMap((branch, index) => this.types(reader, branch, `${path}/${index}`))
    }
    if (reader.kind === 'union') return this.#union(reader, writer, path)
    if (reader.kind === 'array' && writer.kind === 'array') {
      return this.types(reader.items, writer.items, `${path}/items`)
    }
    if (reader.kind === 'map' && writer.kind === 'map') {
      return this.types(reader.values, writer.values, `${path}/values`)
    }
    if (reader.kind === 'record' && writer.kind === 'record') {
      return [...this.#names(reader, writer, path), ...this.#fields(reader, writer, path)]
    }
    if (reader.kind === 'enum' && writer.kind === 'enum') {
      return [...this.#names(reader, writer, path), ...symbols(reader, writer, path)]
    }
    if (reader.kind === 'fixed' && writer.kind === 'fixed') {
      return [...this.#names(reader, writer, path), ...size(reader, writer, path)]
    }
    if (reader.kind === writer.kind || PROMOTIONS[reader.kind]?.includes(writer.kind) === true) return []
    return [
      finding(
        'TYPE_MISMATCH',
        path,
        (r, w) => `the ${r} schema has ${label(reader)} where the ${w} schema has ${label(writer)}`
      )
    ]
  }

  #union(reader: AvroUnion, writer: AvroType, path: string): readonly Finding[] {
    const isReadable = this.#candidates(reader, writer).some(branch => this.types(branch, writer, path).length === 0)
    if (isReadable) return []
    const sentence = (r: string, w: string): string =>
      `no type in the union of the ${r} schema (${reader.branches.map(branchName).join(', ')}) can read ${label(writer)} of the ${w} schema`
    return [finding('MISSING_UNION_BRANCH', path, sentence)]
  }

  /** A named type can only be read by a branch with its name or an alias for it. */
  #candidates(reader: AvroUnion, writer: AvroType): readonly AvroType[] {
    let byName = this.#branches.get(reader)
    if (byName === undefined) {
      const names = reader.branches.flatMap(branch =>
        (isNamed(branch) ? [branch.name, ...branch.aliases] : ['']).map(name => ({ name, branch }))
      )
      byName = Map.groupBy(names, ({ name }) => name)
      this.#branches.set(reader, byName)
    }
    const wanted = isNamed(writer) ? [writer.name, fullName(writer)] : ['']
    return wanted.flatMap(name => byName.get(name) ?? []).map(({ branch }) => branch)
  }

  #names(reader: AvroNamed, writer: AvroNamed, path: string): readonly Finding[] {
    if (reader.name === writer.name || reader.aliases.includes(fullName(writer))) return []
    const sentence = (r: string, w: string): string =>
      `${fullName(writer)} of the ${w} schema is called ${fullName(reader)} in the ${r} schema, without an alias for its other name`
    return [finding('NAME_MISMATCH', `${path}/name`, sentence)]
  }

  #fields(reader: AvroRecord, writer: AvroRecord, path: string): readonly Finding[] {
    const written = new Map(writer.fields.map(field => [field.name, field]))
    return reader.fields.flatMap((field, index) => {
      const place = `${path}/fields/${index}`
      const sources = [...new Set([field.name, ...field.aliases])].flatMap(name => written.get(name) ?? [])
      const [source] = sources
      if (source === undefined) return field.fallback === undefined ? [withoutDefault(reader, field, place)] : []
      if (sources.length > 1) return [ambiguous(reader, field, place)]
      return this.types(field.type, source.type, `${place}/type`)
    })
  }
}

function finding(rule: string, path: string, describe: Finding['describe']): Finding {
  return { rule, path: path === '' ? '/' : path, describe }
}

function label(type: AvroType): string {
  return type.kind === 'record' || type.kind === 'enum' || type.kind === 'fixed'
    ? `${type.kind} ${fullName(type)}`
    : type.kind
}

function withoutDefault(record: AvroRecord, { name }: AvroField, path: string): Finding {
  const sentence = (r: string, w: string): string =>
    `the field '${name}' of ${fullName(record)} in the ${r} schema has no default value and is missing in the ${w} schema`
  return finding('READER_FIELD_MISSING_DEFAULT_VALUE', path, sentence)
}

function ambiguous(record: AvroRecord, { name }: AvroField, path: string): Finding {
  const sentence = (r: string, w: string): string =>
    `the field '${name}' of ${fullName(record)} in the ${r} schema has a name and aliases of several fields in the ${w} schema`
  return finding('NAME_MISMATCH', path, sentence)
}

function symbols(reader: AvroEnum, writer: AvroEnum, path: string): readonly Finding[] {
  const known = new Set(reader.symbols)
  const missing = writer.symbols.filter(symbol => !known.has(symbol))
  if (missing.length === 0 || reader.fallback !== null) return []
  const sentence = (r: string, w: string): string =>
    `the enum ${fullName(reader)} of the ${r} schema lacks ${missing.join(', ')} of the ${w} schema and has no default`
  return [finding('MISSING_ENUM_SYMBOLS', `${path}/symbols`, sentence)]
}

function size(reader: AvroFixed, writer: AvroFixed, path: string): readonly Finding[] {
  if (reader.size === writer.size) return []
  const sentence = (r: string, w: string): string =>
    `${fullName(reader)} has ${reader.size} bytes in the ${r} schema and ${writer.size} in the ${w} schema`
  return [finding('FIXED_SIZE_MISMATCH', `${path}/size`, sentence)]
}
