// Converts a FileDescriptorProto, which protoc generates and Python's serializer sends, to a .proto file.
import { fromBinary, isFieldSet } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import {
  ENUM_NUMBER_MAX,
  FIELD_NUMBER_MAX,
  foldEntries,
  jsonNameOf,
  type Label,
  linkEntries,
  type NumberRange,
  type ProtoEnum,
  type ProtoExtend,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoOption,
  type ProtoReserved,
  SCALARS
} from './model.ts'
import { unescapeString } from './tokens.ts'

/** The `options` of any part of a descriptor. */
export type OptionsMessage = { readonly $typeName: string }
export type ReadOptions = (options: OptionsMessage | undefined) => ProtoOption[]

/** Decodes a Base64 FileDescriptorProto. Returns null if the text is not one. */
export function decodeDescriptor(base64: string): wkt.FileDescriptorProto | null {
  try {
    const file = fromBinary(wkt.FileDescriptorProtoSchema, Buffer.from(base64, 'base64'))
    return file.name !== '' || file.messageType.length + file.enumType.length > 0 ? file : null
  } catch {
    return null
  }
}

export function fromDescriptor(file: wkt.FileDescriptorProto, options: ReadOptions): ProtoFile {
  const reader = new DescriptorReader(options, file.syntax === '' || file.syntax === 'proto2')
  const publicImports = new Set(file.publicDependency)
  const weakImports = new Set(file.weakDependency)
  return {
    syntax:
      file.syntax === 'editions' ? (wkt.Edition[file.edition] ?? '').replace('EDITION_', '') : file.syntax || null,
    package: file.package,
    imports: file.dependency.map((path, index) => ({
      path,
      kind: publicImports.has(index) ? 'public' : weakImports.has(index) ? 'weak' : ''
    })),
    options: options(file.options),
    messages: file.messageType.map(message => foldEntries(reader.message(message), 'trailing')),
    enums: file.enumType.map(item => reader.enum(item)),
    extends: reader.extends(file.extension),
    services: file.service.map(service => ({
      name: service.name,
      options: options(service.options),
      methods: service.method.map(method => ({
        name: method.name,
        input: `${method.clientStreaming ? 'stream ' : ''}${method.inputType}`,
        output: `${method.serverStreaming ? 'stream ' : ''}${method.outputType}`,
        options: options(method.options)
      }))
    }))
  }
}

class DescriptorReader {
  readonly #options: ReadOptions
  readonly #isProto2: boolean

  constructor(options: ReadOptions, isProto2: boolean) {
    this.#options = options
    this.#isProto2 = isProto2
  }

  message(message: wkt.DescriptorProto): ProtoMessage {
    const nestedMessages = new Map(message.nestedType.map(child => [child.name, this.message(child)]))
    const fields = message.field.map(field => {
      const protoField = this.#field(field)
      const name = field.typeName.slice(field.typeName.lastIndexOf('.') + 1)
      const group = field.type === wkt.FieldDescriptorProto_Type.GROUP ? nestedMessages.get(name) : undefined
      if (group !== undefined) nestedMessages.delete(name)
      return {
        oneOf: oneOfIndex(field),
        field: group === undefined ? protoField : { ...protoField, type: name, group: foldEntries(group, 'all') }
      }
    })
    const byOneOf = Map.groupBy(fields, ({ oneOf }) => oneOf)
    const fieldsOf = (index: number): ProtoField[] => (byOneOf.get(index) ?? []).map(({ field }) => field)
    const rangeOf = ({ start, end }: { start: number; end: number }): NumberRange => [
      start,
      Math.min(end - 1, FIELD_NUMBER_MAX)
    ]
    const mapEntryOptions: ProtoOption[] = [{ name: 'map_entry', value: { kind: 'word', word: 'true' } }]
    return linkEntries({
      name: message.name,
      reserved: reservedOf(message.reservedRange.map(rangeOf), message.reservedName),
      options: message.options?.mapEntry === true ? mapEntryOptions : this.#options(message.options),
      fields: fieldsOf(-1),
      oneOfs: message.oneofDecl
        .map(({ name, options }, index) => ({ name, options: this.#options(options), fields: fieldsOf(index) }))
        .filter(oneOf => oneOf.fields.length > 0),
      extensions: message.extensionRange.map(range => ({
        ranges: [rangeOf(range)],
        options: this.#options(range.options)
      })),
      extends: this.extends(message.extension),
      messages: [...nestedMessages.values()],
      enums: message.enumType.map(item => this.enum(item))
    })
  }

  enum({ name, value, options, reservedRange, reservedName }: wkt.EnumDescriptorProto): ProtoEnum {
    const ranges = reservedRange.map(
      ({ start, end }): NumberRange => [start, end === ENUM_NUMBER_MAX ? FIELD_NUMBER_MAX : end]
    )
    return {
      name,
      reserved: reservedOf(ranges, reservedName),
      options: this.#options(options),
      values: value.map(item => ({ name: item.name, number: item.number, options: this.#options(item.options) }))
    }
  }

  extends(fields: readonly wkt.FieldDescriptorProto[]): ProtoExtend[] {
    const byExtendee = Map.groupBy(fields, ({ extendee }) => extendee)
    return [...byExtendee].map(([extendee, extensions]) => ({
      extendee,
      fields: extensions.map(field => this.#field(field))
    }))
  }

  #field(field: wkt.FieldDescriptorProto): ProtoField {
    const { name, number, jsonName, defaultValue, typeName } = field
    const kind = (wkt.FieldDescriptorProto_Type[field.type] ?? '').toLowerCase()
    const label = (wkt.FieldDescriptorProto_Label[field.label] ?? '').toLowerCase() as Label
    const isLabelled = label !== 'optional' || field.proto3Optional || (this.#isProto2 && oneOfIndex(field) < 0)
    const options = this.#options(field.options)
    if (isFieldSet(field, wkt.FieldDescriptorProtoSchema.field.defaultValue)) {
      const text = kind === 'bytes' ? unescapeString(defaultValue) : defaultValue
      const isText = kind === 'string' || kind === 'bytes'
      options.push({ name: 'default', value: isText ? { kind: 'text', text } : { kind: 'word', word: text } })
    }
    // protoc sets `json_name` on every field, so only a non-default value is kept.
    if (jsonName !== '' && jsonName !== jsonNameOf(name))
      options.push({ name: 'json_name', value: { kind: 'text', text: jsonName } })
    const type = typeName === '' && SCALARS.includes(kind) ? kind : typeName
    return { name, number, label: isLabelled ? label : '', type, map: null, group: null, options }
  }
}

/** Returns −1 for a field outside a oneof, or in the synthetic oneof of a proto3 `optional`. */
function oneOfIndex(field: wkt.FieldDescriptorProto): number {
  return isFieldSet(field, wkt.FieldDescriptorProtoSchema.field.oneofIndex) && !field.proto3Optional
    ? field.oneofIndex
    : -1
}

function reservedOf(ranges: readonly NumberRange[], names: readonly string[]): ProtoReserved[] {
  return [ranges, names].filter(values => values.length > 0).map(values => ({ values }))
}
