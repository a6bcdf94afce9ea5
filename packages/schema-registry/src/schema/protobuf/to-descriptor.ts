// Converts a .proto file to a FileDescriptorProto, with full type names and sorted reserved numbers and extensions.
import { create, type DescMessage, fromBinary, type MessageInitShape, type MessageShape } from '@bufbuild/protobuf'
import * as wkt from '@bufbuild/protobuf/wkt'
import {
  allFields,
  ENUM_NUMBER_MAX,
  FIELD_NUMBER_MAX,
  innerMessages,
  isMapEntry,
  jsonNameOf,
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
import { floatOf, integerOf, type OptionCodec, wordOf } from './options.ts'
import { type ProtoTypes, qualifiedName } from './types.ts'

type Field = Exclude<MessageInitShape<typeof wkt.FieldDescriptorProtoSchema>, wkt.FieldDescriptorProto>
type Message = MessageInitShape<typeof wkt.DescriptorProtoSchema>

const { FieldDescriptorProto_Type: Type, FieldDescriptorProto_Label: Label } = wkt

/** `file` is `types.file` or one of its imports. */
export function toDescriptor(file: ProtoFile, types: ProtoTypes, options: OptionCodec): wkt.FileDescriptorProto {
  return new DescriptorWriter(file, types, options).file()
}

class DescriptorWriter {
  readonly #file: ProtoFile
  readonly #types: ProtoTypes
  readonly #codec: OptionCodec

  constructor(file: ProtoFile, types: ProtoTypes, codec: OptionCodec) {
    this.#file = file
    this.#types = types
    this.#codec = codec
  }

  file(): wkt.FileDescriptorProto {
    const { syntax, imports, package: scope, ...file } = this.#file
    const edition = wkt.Edition[`EDITION_${syntax}` as keyof typeof wkt.Edition] as wkt.Edition | undefined
    const importsOf = (importKind: string): number[] =>
      imports.flatMap(({ kind }, index) => (kind === importKind ? [index] : []))
    const parameter = (text: string): string => this.#types.qualify(text.replace(/^stream /, ''), scope)
    return create(wkt.FileDescriptorProtoSchema, {
      name: 'default',
      ...(scope !== '' && { package: scope }),
      ...(edition !== undefined ? { syntax: 'editions', edition } : syntax === 'proto3' && { syntax }),
      dependency: imports.map(({ path }) => path),
      publicDependency: importsOf('public'),
      weakDependency: importsOf('weak'),
      messageType: file.messages.map(message => this.#message(message, scope)),
      enumType: file.enums.map(item => this.#enum(item, scope)),
      extension: this.#extensions(file.extends, scope),
      service: file.services.map(({ name, methods, options }) => ({
        name,
        ...this.#options(wkt.ServiceOptionsSchema, options, qualifiedName(scope, name)),
        method: methods.map(method => ({
          name: method.name,
          inputType: parameter(method.input),
          outputType: parameter(method.output),
          ...(method.input.startsWith('stream ') && { clientStreaming: true }),
          ...(method.output.startsWith('stream ') && { serverStreaming: true }),
          ...this.#options(wkt.MethodOptionsSchema, method.options, qualifiedName(scope, `${name}.${method.name}`))
        }))
      })),
      ...this.#options(wkt.FileOptionsSchema, file.options, scope)
    })
  }

  #message(message: ProtoMessage, scope: string): Message {
    const name = qualifiedName(scope, message.name)
    const oneofDecl = message.oneOfs.map(oneOf => ({
      name: oneOf.name,
      ...this.#options(wkt.OneofOptionsSchema, oneOf.options, name)
    }))
    const indexes = new Map(message.oneOfs.map((oneOf, index) => [oneOf.name, index]))
    const entries: Message[] = []
    const field = allFields(message).map(({ field: source, oneOf }): Field => {
      const descriptor = this.#field(source, name)
      if (source.map !== null && source.entry === undefined) entries.push(this.#entry(source, source.map, name))
      if (oneOf !== null) return { ...descriptor, oneofIndex: indexes.get(oneOf) ?? 0 }
      if (source.label !== 'optional' || this.#file.syntax !== 'proto3' || isMapEntry(message)) return descriptor
      // A descriptor represents a proto3 `optional` field as a synthetic oneof.
      return { ...descriptor, proto3Optional: true, oneofIndex: oneofDecl.push({ name: `_${source.name}` }) - 1 }
    })
    const { ranges, names } = sortedReserved(message.reserved)
    const groups = message.extends.flatMap(({ fields }) => fields.flatMap(({ group }) => group ?? []))
    return {
      name: message.name,
      field,
      oneofDecl,
      nestedType: [...[...innerMessages(message), ...groups].map(child => this.#message(child, name)), ...entries],
      enumType: message.enums.map(item => this.#enum(item, name)),
      extension: this.#extensions(message.extends, name),
      reservedName: names,
      reservedRange: ranges.map(([start, last]) => ({ start, end: last + 1 })),
      extensionRange: message.extensions.flatMap(({ ranges: source, options }) =>
        source.map(([start, last]) => ({
          start,
          end: last + 1,
          ...this.#options(wkt.ExtensionRangeOptionsSchema, options, name)
        }))
      ),
      ...this.#options(wkt.MessageOptionsSchema, message.options, name)
    }
  }

  #entry(field: ProtoField, { key, value }: NonNullable<ProtoField['map']>, scope: string): Message {
    const part = (name: string, number: number, type: string): Field =>
      this.#field({ name, number, type, label: '', map: null, group: null, options: [] }, scope)
    return {
      name: entryNameOf(field),
      field: [part('key', 1, key), part('value', 2, value)],
      options: { mapEntry: true }
    }
  }

  #field(field: ProtoField, scope: string): Field {
    const { name, number, label, type, map, group, options } = field
    const [defaultOption, jsonName] = ['default', 'json_name'].map(
      key => options.find(option => option.name === key)?.value
    )
    const otherOptions = options.filter(option => option.name !== 'default' && option.name !== 'json_name')
    const baseField: Field = {
      name,
      number,
      label:
        map !== null || label === 'repeated' ? Label.REPEATED : label === 'required' ? Label.REQUIRED : Label.OPTIONAL,
      ...(defaultOption !== undefined && { defaultValue: defaultText(type, wordOf(defaultOption)) }),
      ...(jsonName !== undefined && { jsonName: wordOf(jsonName) }),
      ...this.#options(wkt.FieldOptionsSchema, otherOptions, qualifiedName(scope, name))
    }
    if (SCALARS.includes(type)) return { ...baseField, type: Type[type.toUpperCase() as keyof typeof Type] }
    if (map !== null) {
      const typeName =
        field.entry === undefined
          ? `.${qualifiedName(scope, entryNameOf(field))}`
          : this.#types.qualify(field.entry, scope)
      return { ...baseField, type: Type.MESSAGE, typeName }
    }
    const isEnum = this.#types.find(type, scope)?.kind === 'enum'
    return {
      ...baseField,
      type: group !== null ? Type.GROUP : isEnum ? Type.ENUM : Type.MESSAGE,
      typeName: this.#types.qualify(type, scope)
    }
  }

  #extensions(blocks: readonly ProtoExtend[], scope: string): Field[] {
    const extensions = blocks.flatMap(({ extendee, fields }) =>
      fields.map(field => ({
        ...this.#field(field, scope),
        ...(field.label === 'optional' && this.#file.syntax === 'proto3' && { proto3Optional: true }),
        extendee: this.#types.qualify(extendee, scope),
        number: field.number
      }))
    )
    return extensions.sort((left, right) => left.number - right.number)
  }

  #enum(
    { name, values, options, reserved }: ProtoEnum,
    scope: string
  ): MessageInitShape<typeof wkt.EnumDescriptorProtoSchema> {
    const { ranges, names } = sortedReserved(reserved)
    return {
      name,
      value: values.map(item => ({
        name: item.name,
        number: item.number,
        ...this.#options(wkt.EnumValueOptionsSchema, item.options, qualifiedName(scope, item.name))
      })),
      reservedName: names,
      reservedRange: ranges.map(([start, end]) => ({ start, end: end === FIELD_NUMBER_MAX ? ENUM_NUMBER_MAX : end })),
      ...this.#options(wkt.EnumOptionsSchema, options, qualifiedName(scope, name))
    }
  }

  #options<Schema extends DescMessage>(
    schema: Schema,
    options: readonly ProtoOption[],
    scope: string
  ): { options?: MessageShape<Schema> } {
    const bytes = options.length === 0 ? null : this.#codec.encode(schema.typeName, options, scope)
    return bytes === null || bytes.length === 0 ? {} : { options: fromBinary(schema, bytes) }
  }
}

function entryNameOf({ name }: ProtoField): string {
  return `${jsonNameOf(`_${name}`)}Entry`
}

function sortedReserved(reserved: readonly ProtoReserved[]): { ranges: NumberRange[]; names: string[] } {
  const values = reserved.flatMap(statement => statement.values)
  return {
    ranges: values.filter(value => typeof value !== 'string').sort((left, right) => left[0] - right[0]),
    names: values.filter(value => typeof value === 'string').sort()
  }
}

/** Formats a default value as descriptor.proto requires: numbers in decimal, and bytes with C escapes. */
function defaultText(type: string, literal: string): string {
  if (type === 'bytes')
    return literal.replace(/[^ -~]|["'\\]/g, char => `\\${(char.charCodeAt(0) & 0xff).toString(8).padStart(3, '0')}`)
  if (type === 'float' || type === 'double')
    return Number.isFinite(floatOf(literal)) ? String(floatOf(literal)) : literal
  return /(32|64)$/.test(type) ? String(integerOf(literal) ?? literal) : literal
}
