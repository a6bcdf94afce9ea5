// A .proto file as it is written: names are not resolved, and options keep their values as text or as messages.

export type OptionValue =
  | { readonly kind: 'text'; readonly text: string }
  /** An unquoted literal: a number, a boolean or the name of an enum value. */
  | { readonly kind: 'word'; readonly word: string }
  | { readonly kind: 'message'; readonly entries: readonly (readonly [name: string, value: OptionValue])[] }
  | { readonly kind: 'list'; readonly items: readonly OptionValue[] }

export interface ProtoOption {
  /** The name as written: `java_package`, `(confluent.field_meta).doc`. */
  readonly name: string
  readonly value: OptionValue
}

export type Label = '' | 'optional' | 'required' | 'repeated'

export interface ProtoField {
  readonly name: string
  readonly number: number
  readonly label: Label
  /** The type as written; `map<string, int64>` for a map. */
  readonly type: string
  readonly map: { readonly key: string; readonly value: string } | null
  /** The name of a map field's entry message, if the file declares that message explicitly. */
  readonly entry?: string | undefined
  /** The inline message of a proto2 group field, or null for any other field. */
  readonly group: ProtoMessage | null
  readonly options: readonly ProtoOption[]
}

export interface ProtoOneOf {
  readonly name: string
  readonly fields: readonly ProtoField[]
  readonly options: readonly ProtoOption[]
}

/** An inclusive range of field or enum numbers. */
export type NumberRange = readonly [first: number, last: number]

export interface ProtoReserved {
  readonly values: readonly (string | NumberRange)[]
}

export interface ProtoExtensions {
  readonly ranges: readonly NumberRange[]
  readonly options: readonly ProtoOption[]
}

export interface ProtoExtend {
  readonly extendee: string
  readonly fields: readonly ProtoField[]
}

export interface ProtoMessage {
  readonly name: string
  readonly reserved: readonly ProtoReserved[]
  readonly options: readonly ProtoOption[]
  readonly fields: readonly ProtoField[]
  readonly oneOfs: readonly ProtoOneOf[]
  readonly extensions: readonly ProtoExtensions[]
  readonly extends: readonly ProtoExtend[]
  readonly messages: readonly ProtoMessage[]
  readonly enums: readonly ProtoEnum[]
}

export interface ProtoEnum {
  readonly name: string
  readonly reserved: readonly ProtoReserved[]
  readonly options: readonly ProtoOption[]
  readonly values: readonly {
    readonly name: string
    readonly number: number
    readonly options: readonly ProtoOption[]
  }[]
}

export interface ProtoMethod {
  readonly name: string
  readonly input: string
  readonly output: string
  readonly options: readonly ProtoOption[]
}

export interface ProtoService {
  readonly name: string
  readonly options: readonly ProtoOption[]
  readonly methods: readonly ProtoMethod[]
}

export interface ProtoImport {
  readonly path: string
  readonly kind: '' | 'public' | 'weak'
}

export interface ProtoFile {
  /** `proto2`, `proto3` or an edition such as `2023`; null if the file declares none, which means proto2. */
  readonly syntax: string | null
  /** Empty if the file declares no package. */
  readonly package: string
  readonly imports: readonly ProtoImport[]
  readonly options: readonly ProtoOption[]
  readonly messages: readonly ProtoMessage[]
  readonly enums: readonly ProtoEnum[]
  readonly extends: readonly ProtoExtend[]
  readonly services: readonly ProtoService[]
}

export const FIELD_NUMBER_MAX = 2 ** 29 - 1
export const ENUM_NUMBER_MAX = 2 ** 31 - 1

export const SCALARS = [
  'double',
  'float',
  'int32',
  'int64',
  'uint32',
  'uint64',
  'sint32',
  'sint64',
  'fixed32',
  'fixed64',
  'sfixed32',
  'sfixed64',
  'bool',
  'string',
  'bytes'
]

const WIRE_TYPES: ReadonlyMap<string, number> = new Map([
  ...['double', 'fixed64', 'sfixed64'].map(type => [type, 1] as const),
  ...['string', 'bytes'].map(type => [type, 2] as const),
  ...['float', 'fixed32', 'sfixed32'].map(type => [type, 5] as const)
])

/** The wire type of a scalar or an enum. */
export function wireTypeOf(type: string): number {
  return WIRE_TYPES.get(type) ?? 0
}

/** The default of `json_name`. */
export function jsonNameOf(name: string): string {
  return name.replace(/_+(.?)/g, (_all, char: string) => char.toUpperCase())
}

/** Every field of a message, those of its oneofs included, with the oneof that it is in. */
export function allFields(message: ProtoMessage): { readonly field: ProtoField; readonly oneOf: string | null }[] {
  return [
    ...message.fields.map(field => ({ field, oneOf: null })),
    ...message.oneOfs.flatMap(({ name, fields }) => fields.map(field => ({ field, oneOf: name })))
  ]
}

/** Messages that are defined in a message, groups included. */
export function innerMessages(message: ProtoMessage): ProtoMessage[] {
  const groups = allFields(message).flatMap(({ field }) => (field.group === null ? [] : [field.group]))
  return [...message.messages, ...groups]
}

/**
 * In a descriptor, a map is a repeated field of a nested entry message. Serializers count that message in the index
 * that they write before a record, so its position must be preserved wherever another nested message follows it.
 */
export function isMapEntry({ options }: ProtoMessage): boolean {
  return options.some(({ name, value }) => name === 'map_entry' && value.kind === 'word' && value.word === 'true')
}

/** Converts each repeated field whose type is a nested map entry message to a map field. */
export function linkEntries(message: ProtoMessage): ProtoMessage {
  const entries = new Map(message.messages.filter(isMapEntry).map(entry => [entry.name, entry.fields]))
  if (entries.size === 0) return message
  const linkField = (field: ProtoField): ProtoField => {
    const [name = '', owner = message.name] = field.type.split('.').reverse()
    const [key, value] = [1, 2].map(
      fieldNumber => entries.get(name)?.find(({ number }) => number === fieldNumber)?.type
    )
    if (key === undefined || value === undefined || field.label !== 'repeated' || owner !== message.name) return field
    return { ...field, label: '', type: `map<${key}, ${value}>`, map: { key, value }, entry: field.type }
  }
  return { ...message, fields: message.fields.map(linkField) }
}

/** Replaces map entry messages with `map<…>` syntax. Mode `trailing` keeps those that precede another message. */
export function foldEntries(message: ProtoMessage, mode: 'all' | 'trailing'): ProtoMessage {
  const last = mode === 'all' ? -1 : message.messages.findLastIndex(child => !isMapEntry(child))
  const usedEntryNames = new Set(message.fields.map(entryName))
  const retainedMessages = message.messages.filter(
    (child, index) => index < last || !(isMapEntry(child) && usedEntryNames.has(child.name))
  )
  const names = new Set(retainedMessages.map(({ name }) => name))
  return {
    ...message,
    fields: message.fields.map(field => (names.has(entryName(field)) ? field : { ...field, entry: undefined })),
    messages: retainedMessages.map(child => foldEntries(child, mode))
  }
}

function entryName({ entry = '' }: ProtoField): string {
  return entry.slice(entry.lastIndexOf('.') + 1)
}
