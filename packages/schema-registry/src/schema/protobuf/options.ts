// Converts the options of a .proto file, including custom options, to and from a descriptor's options message.
import { type DescMessage, type Message, toBinary } from '@bufbuild/protobuf'
import { BinaryReader, BinaryWriter, WireType } from '@bufbuild/protobuf/wire'
import { file_google_protobuf_descriptor } from '@bufbuild/protobuf/wkt'
import type { ReadOptions } from './from-descriptor.ts'
import { allFields, type OptionValue, type ProtoField, type ProtoOption, wireTypeOf } from './model.ts'
import { type ProtoType, ProtoTypes, qualifiedName } from './types.ts'
import { wellKnownFile } from './well-known.ts'

/** A field or an extension of an options message. */
interface Member {
  /** `doc` for a field, `[confluent.field_meta]` for an extension. */
  readonly key: string
  readonly field: ProtoField
  readonly scope: string
}

type Members = ReadonlyMap<string | number, Member>
type Entries = (readonly [name: string, value: OptionValue])[]

const INT64_TYPES = ['int64', 'uint64', 'sint64', 'fixed64', 'sfixed64'] as const
const INT32_TYPES = ['int32', 'uint32', 'sint32', 'fixed32', 'sfixed32'] as const
const DEPTH_MAX = 32

let descriptorTypes: ProtoTypes | null = null

export class OptionCodec {
  /** The options that could not be encoded, because no import defines them or their value has the wrong type. */
  readonly droppedOptions: string[] = []
  readonly #types: ProtoTypes
  readonly #members = new Map<string, Members>()

  constructor(types: ProtoTypes) {
    this.#types = types
  }

  /** Encodes options as the message `typeName`. `scope` is the full name of the element that declares them. */
  encode(typeName: string, options: readonly ProtoOption[], scope: string): Uint8Array {
    const parts = options.flatMap(option => {
      const [first = '', ...rest] = (option.name.match(/\([^)]*\)|[^.()]+/g) ?? []).map(name =>
        name.replace(/^\((.*)\)$/, '[$1]')
      )
      const value = rest.reduceRight<OptionValue>(
        (nestedValue, name) => ({ kind: 'message', entries: [[name, nestedValue]] }),
        option.value
      )
      try {
        return [this.#write(this.#membersOf(typeName), [[first, value]], scope)]
      } catch {
        this.droppedOptions.push(`${scope} ${JSON.stringify(option)}`)
        return []
      }
    })
    return Buffer.concat(parts)
  }

  readonly decode: ReadOptions = options => {
    if (options === undefined) return []
    const schema = file_google_protobuf_descriptor.messages.find(({ typeName }) => typeName === options.$typeName)
    const entries = this.#read(
      this.#membersOf(options.$typeName),
      toBinary(schema as DescMessage, options as Message),
      0
    )
    const toOptionName = (key: string): string => key.replace(/^\[(.*)\]$/, '($1)')
    return entries.flatMap(([key, value]): ProtoOption[] => {
      if (key === 'features' && value.kind === 'message')
        return value.entries.map(([feature, featureValue]) => ({
          name: `${key}.${toOptionName(feature)}`,
          value: featureValue
        }))
      return (value.kind === 'list' ? value.items : [value]).map(item => ({ name: toOptionName(key), value: item }))
    })
  }

  #write(members: Members, entries: Readonly<Entries>, scope: string): Uint8Array {
    const writer = new BinaryWriter()
    for (const [key, value] of entries) {
      const member = members.get(key) ?? extensionIn(members, key, scope)
      const { number, type } = member.field
      const definition = this.#typeOf(member)
      for (const item of value.kind === 'list' ? value.items : [value]) {
        const nestedMembers = this.#innerMembers(member)
        if ((nestedMembers !== null) !== (item.kind === 'message')) throw new TypeError(key)
        if (nestedMembers !== null && item.kind === 'message')
          writer.tag(number, WireType.LengthDelimited).bytes(this.#write(nestedMembers, item.entries, scope))
        else if (definition?.kind === 'enum') {
          const enumValue = definition.enum.values.find(({ name }) => name === wordOf(item))
          writer.tag(number, WireType.Varint).int32(enumValue?.number ?? Number(wordOf(item)))
        } else writeScalar(writer.tag(number, wireTypeOf(type)), type, wordOf(item))
      }
    }
    return writer.finish()
  }

  /**
   * Decodes options in field number order, and merges multiple occurrences of a singular message field, so that
   * different encodings of the same options give the same result.
   */
  #read(members: Members, bytes: Uint8Array, depth: number): Entries {
    if (depth > DEPTH_MAX) throw new RangeError(`an option is nested more than ${DEPTH_MAX} levels deep`)
    const reader = new BinaryReader(bytes)
    const wireFields: { member: Member; data: Uint8Array }[] = []
    while (reader.pos < reader.len) {
      const [number, wireType] = reader.tag()
      const member = members.get(number)
      const data = wireType === WireType.LengthDelimited ? reader.bytes() : reader.skip(wireType, number)
      if (member !== undefined) wireFields.push({ member, data })
    }
    wireFields.sort((left, right) => left.member.field.number - right.member.field.number)
    return [...Map.groupBy(wireFields, ({ member }) => member)].flatMap(([member, parts]): Entries => {
      const { label, map } = member.field
      const isList = label === 'repeated' || map !== null
      const nestedMembers = this.#innerMembers(member)
      const data = parts.map(part => part.data)
      const items =
        nestedMembers === null
          ? data.flatMap(fieldBytes => this.#scalars(member, fieldBytes))
          : (isList ? data : [Buffer.concat(data)]).map(
              (fieldBytes): OptionValue => ({
                kind: 'message',
                entries: this.#read(nestedMembers, fieldBytes, depth + 1)
              })
            )
      if (map !== null) items.sort((left, right) => (JSON.stringify(left) < JSON.stringify(right) ? -1 : 1))
      return isList ? [[member.key, { kind: 'list', items }]] : items.slice(-1).map(item => [member.key, item])
    })
  }

  /** Decodes the values of a scalar field; a packed field has several. */
  #scalars(member: Member, data: Uint8Array): OptionValue[] {
    const { type } = member.field
    if (type === 'string' || type === 'bytes')
      return [{ kind: 'text', text: Buffer.from(data).toString(type === 'bytes' ? 'latin1' : 'utf8') }]
    const definition = this.#typeOf(member)
    const method = [...INT64_TYPES, ...INT32_TYPES, 'bool' as const, 'float' as const, 'double' as const].find(
      name => name === type
    )
    const reader = new BinaryReader(data)
    const words: string[] = []
    while (reader.pos < reader.len && (method !== undefined || definition?.kind === 'enum')) {
      const value = reader[method ?? 'int32']()
      const enumValue =
        definition?.kind === 'enum' ? definition.enum.values.find(({ number }) => number === value) : undefined
      words.push(enumValue?.name ?? String(value).replace('Infinity', 'inf').replace('NaN', 'nan'))
    }
    return words.map(word => ({ kind: 'word', word }))
  }

  #typeOf({ field, scope }: Member): ProtoType | undefined {
    return this.#find(field.type, scope)
  }

  /** Resolves a type name. Falls back to descriptor.proto, because standard options need no import. */
  #find(name: string, scope: string): ProtoType | undefined {
    const file = wellKnownFile('google/protobuf/descriptor.proto')
    if (file !== undefined) descriptorTypes ??= new ProtoTypes(file, new Map())
    return this.#types.find(name, scope) ?? descriptorTypes?.find(name, scope)
  }

  /** Returns the fields of a member that is a message or a map, and null for any other member. */
  #innerMembers(member: Member): Members | null {
    const { field, scope } = member
    const part = (name: string, number: number, type: string): Member => ({
      key: name,
      scope,
      field: { ...field, name, number, type, map: null }
    })
    if (field.map !== null) return indexMembers([part('key', 1, field.map.key), part('value', 2, field.map.value)])
    const definition = this.#typeOf(member)
    return definition?.kind === 'message' ? this.#membersOf(definition.fullName) : null
  }

  #membersOf(typeName: string): Members {
    const cachedMembers = this.#members.get(typeName)
    if (cachedMembers !== undefined) return cachedMembers
    const definition = this.#find(`.${typeName}`, '')
    const declaredFields = definition?.kind === 'message' ? allFields(definition.message) : []
    const members = indexMembers([
      ...declaredFields.map(({ field }) => ({ key: field.name, field, scope: typeName })),
      ...this.#types
        .extensionsOf(typeName)
        .map(({ field, scope }) => ({ key: `[${qualifiedName(scope, field.name)}]`, field, scope }))
    ])
    this.#members.set(typeName, members)
    return members
  }
}

function indexMembers(members: readonly Member[]): Members {
  return new Map<string | number, Member>(
    members.flatMap(member => [[member.key, member] as const, [member.field.number, member] as const])
  )
}

/** Resolves `[name]` from the innermost scope outwards. */
function extensionIn(members: Members, key: string, scope: string): Member {
  const name = key.slice(1, -1)
  const scopeParts = name.startsWith('.') || scope === '' ? [] : scope.split('.')
  for (let count = scopeParts.length; count >= 0 && key.startsWith('['); count--) {
    const extension = members.get(`[${qualifiedName(scopeParts.slice(0, count).join('.'), name.replace(/^\./, ''))}]`)
    if (extension !== undefined) return extension
  }
  throw new TypeError(key)
}

function writeScalar(writer: BinaryWriter, type: string, literal: string): BinaryWriter {
  if (type === 'string') return writer.string(literal)
  if (type === 'bytes') return writer.bytes(Buffer.from(literal, 'latin1'))
  if (type === 'bool') return writer.bool(/^(true|t|1)$/i.test(literal))
  if (type === 'float' || type === 'double') return writer[type](floatOf(literal))
  const integer = integerOf(literal)
  const int64Type = INT64_TYPES.find(name => name === type)
  const int32Type = INT32_TYPES.find(name => name === type)
  if (integer !== null && int64Type !== undefined) return writer[int64Type](integer)
  if (integer !== null && int32Type !== undefined) return writer[int32Type](Number(integer))
  throw new TypeError(literal)
}

export function wordOf(value: OptionValue): string {
  return value.kind === 'text' ? value.text : value.kind === 'word' ? value.word : ''
}

/** Parses a decimal, octal or hexadecimal literal. */
export function integerOf(literal: string): bigint | null {
  const [, sign, digits] = /^(-?)(0[xX][\da-fA-F]{1,16}|\d{1,24})$/.exec(literal) ?? []
  return digits === undefined ? null : BigInt(digits.replace(/^0(?=[0-7]+$)/, '0o')) * (sign === '-' ? -1n : 1n)
}

export function floatOf(literal: string): number {
  return Number(literal.replace(/inf(inity)?$/i, 'Infinity').replace(/(?<=[\d.])f$/i, ''))
}
