// Can a reader's Protobuf schema read what was written with another one? Fields are identified by number, may be added
// and removed, and must keep their encoding.
import { FINDINGS_MAX, type Finding } from '../finding.ts'
import { isMapEntry } from './map-entries.ts'
import { allFields, innerMessages, type ProtoField, type ProtoMessage, type ProtoOneOf } from './model.ts'
import { joined, type ProtoType, type ProtoTypes } from './types.ts'

/** Scalars of one row are the same on the wire. */
const WIRE_KINDS: readonly (readonly string[])[] = [
  ['int32', 'int64', 'uint32', 'uint64', 'bool'],
  ['sint32', 'sint64'],
  ['string', 'bytes'],
  ['fixed32', 'sfixed32'],
  ['fixed64', 'sfixed64'],
  ['float'],
  ['double']
]
const TEXT = WIRE_KINDS.findIndex(kinds => kinds.includes('string'))
const ENUM = WIRE_KINDS.findIndex(kinds => kinds.includes('int32'))

export function compareProto(reader: ProtoTypes, writer: ProtoTypes): readonly Finding[] {
  return new Comparison(reader, writer).files()
}

interface Scope {
  /** Full names of the two messages. */
  readonly reader: string
  readonly writer: string
  readonly path: string
}

/** What a field's type is on the wire. */
interface Encoding {
  readonly written: string
  readonly label: string
  readonly form: 'scalar' | 'map' | 'message'
  /** The row of WIRE_KINDS for a scalar; the name without the package for a message. */
  readonly identity: number | string
  readonly type: ProtoType | undefined
}

/** The first row whose property differs is the broken rule. */
const ENCODING_RULES: readonly {
  readonly rule: string
  readonly differs: (reader: Encoding, writer: Encoding) => boolean
}[] = [
  { rule: 'FIELD_KIND_CHANGED', differs: (reader, writer) => reader.form !== writer.form },
  {
    rule: 'FIELD_SCALAR_KIND_CHANGED',
    differs: (reader, writer) => reader.form === 'scalar' && reader.identity !== writer.identity
  },
  {
    rule: 'FIELD_NAMED_TYPE_CHANGED',
    differs: (reader, writer) =>
      reader.type && writer.type
        ? reader.identity !== writer.identity
        : reader.form === 'message' && reader.written !== writer.written
  },
  {
    rule: 'FIELD_NUMERIC_LABEL_CHANGED',
    differs: (reader, writer) =>
      reader.form === 'scalar' && reader.identity !== TEXT && new Set([reader.label, writer.label, '']).size === 3
  }
]

type Use = Pick<ProtoField, 'label' | 'type' | 'map'>

class Comparison {
  readonly #reader: ProtoTypes
  readonly #writer: ProtoTypes
  readonly #findings: Finding[] = []
  /** Under way, or done: a message may contain itself. */
  readonly #seen = new Set<ProtoMessage>()

  constructor(reader: ProtoTypes, writer: ProtoTypes) {
    this.#reader = reader
    this.#writer = writer
  }

  files(): readonly Finding[] {
    const { file: now } = this.#reader
    const { file: before } = this.#writer
    if (now.package !== before.package) {
      this.#add(
        'PACKAGE_CHANGED',
        '',
        (r, w) => `the package is '${now.package}' in the ${r} schema and '${before.package}' in the ${w} schema`
      )
    }
    this.#messages(now.messages, before.messages, { reader: now.package, writer: before.package, path: '' })
    return this.#findings.slice(0, FINDINGS_MAX)
  }

  #messages(now: readonly ProtoMessage[], before: readonly ProtoMessage[], scope: Scope): void {
    const byName = new Map(now.map(message => [message.name, message]))
    for (const message of before.filter(each => !isMapEntry(each))) {
      const path = `${scope.path}/${message.name}`
      const same = byName.get(message.name)
      const inner = { reader: joined(scope.reader, message.name), writer: joined(scope.writer, message.name), path }
      if (same !== undefined) this.#message(same, message, inner)
      else
        this.#add(
          'MESSAGE_REMOVED',
          path,
          (r, w) => `message ${inner.writer} of the ${w} schema is missing in the ${r} schema`
        )
    }
  }

  #message(now: ProtoMessage, before: ProtoMessage, scope: Scope): void {
    if (this.#seen.has(before)) return
    this.#seen.add(before)
    this.#fields(now, before, scope)
    this.#messages(innerMessages(now), innerMessages(before), scope)
  }

  #fields(now: ProtoMessage, before: ProtoMessage, scope: Scope): void {
    const ofReader = new Map(allFields(now).map(item => [item.field.number, item]))
    const ofWriter = new Map(allFields(before).map(item => [item.field.number, item]))
    for (const oneOf of now.oneOfs) this.#exclusive(oneOf, ofWriter, scope)
    // A oneof may go as a whole, but not in part.
    const surviving = new Set(now.oneOfs.map(({ name }) => name))
    for (const [number, { oneOf }] of ofWriter) if (oneOf !== null && ofReader.has(number)) surviving.add(oneOf)
    for (const [number, { field, oneOf }] of ofWriter) {
      if (ofReader.has(number)) continue
      const describe = (r: string, w: string): string =>
        `field '${field.name}' = ${number} of ${scope.writer} in the ${w} schema is missing in the ${r} schema`
      if (field.label === 'required') this.#add('REQUIRED_FIELD_REMOVED', `${scope.path}/${number}`, describe)
      if (oneOf !== null && surviving.has(oneOf))
        this.#add('ONEOF_FIELD_REMOVED', `${scope.path}/${oneOf}/${number}`, describe)
    }
    for (const [number, { field, oneOf }] of ofReader) {
      const path = `${scope.path}${oneOf === null ? '' : `/${oneOf}`}/${number}`
      const old = ofWriter.get(number)
      if (old !== undefined) this.#types(field, old.field, { ...scope, path })
      else if (field.label === 'required') {
        this.#add(
          'REQUIRED_FIELD_ADDED',
          path,
          (r, w) =>
            `the required field '${field.name}' = ${number} of ${scope.reader} in the ${r} schema is missing in the ${w} schema`
        )
      }
    }
  }

  /** Fields that could be set together must not exclude each other now. */
  #exclusive(
    oneOf: ProtoOneOf,
    ofWriter: ReadonlyMap<number, { oneOf: string | null }>,
    { path, reader }: Scope
  ): void {
    const origins = new Set<string | number>()
    let moved = 0
    for (const { number } of oneOf.fields) {
      const old = ofWriter.get(number)
      if (old === undefined) continue
      if (old.oneOf === null) moved++
      origins.add(old.oneOf ?? number)
    }
    if (origins.size <= 1) return
    const rule = moved > 1 ? 'MULTIPLE_FIELDS_MOVED_TO_ONEOF' : 'FIELD_MOVED_TO_EXISTING_ONEOF'
    const describe = (r: string, w: string): string =>
      `fields of the oneof '${oneOf.name}' of ${reader} in the ${r} schema could be set together in the ${w} schema`
    this.#add(rule, `${path}/${oneOf.name}`, describe)
  }

  #types(now: Use, before: Use, scope: Scope): void {
    if (now.map !== null && before.map !== null) {
      for (const part of ['key', 'value'] as const) {
        this.#types(
          { label: '', map: null, type: now.map[part] },
          { label: '', map: null, type: before.map[part] },
          scope
        )
      }
      return
    }
    const reader = encodingOf(now, this.#reader.find(now.type, scope.reader))
    const writer = encodingOf(before, this.#writer.find(before.type, scope.writer))
    const shown = ({ label, written }: Encoding): string => `${label} ${written}`.trim()
    const broken = ENCODING_RULES.find(({ differs }) => differs(reader, writer))
    if (broken !== undefined) {
      this.#add(
        broken.rule,
        scope.path,
        (r, w) => `the type is ${shown(reader)} in the ${r} schema and ${shown(writer)} in the ${w} schema`
      )
    } else if (this.#breaksImported(reader, writer)) {
      this.#add(
        'FIELD_NAMED_TYPE_CHANGED',
        scope.path,
        (r, w) => `${now.type} of the ${r} schema cannot read that of the ${w} schema`
      )
    }
  }

  /** Compares two messages from different files. Those of the schemas themselves are compared by name anyway. */
  #breaksImported({ type: now, identity }: Encoding, { type: before }: Encoding): boolean {
    if (now?.kind !== 'message' || before?.kind !== 'message' || now.origin === before.origin) return false
    const known = this.#findings.length
    const path = `/${String(identity).replaceAll('.', '/')}`
    this.#message(now.message, before.message, { reader: now.fullName, writer: before.fullName, path })
    return this.#findings.length > known
  }

  #add(rule: string, path: string, describe: Finding['describe']): void {
    this.#findings.push({ rule, path: `#${path || '/'}`, describe })
  }
}

function encodingOf({ type: written, label, map }: Use, type: ProtoType | undefined): Encoding {
  const common = { written, label, type }
  if (map !== null) return { ...common, form: 'map', identity: written }
  const row = type?.kind === 'enum' ? ENUM : WIRE_KINDS.findIndex(kinds => kinds.includes(written))
  if (row >= 0) return { ...common, form: 'scalar', identity: row }
  return { ...common, form: 'message', identity: type === undefined ? written : localName(type) }
}

function localName({ fullName, package: own }: ProtoType): string {
  return own === '' ? fullName : fullName.slice(own.length + 1)
}
