// Normalizes a .proto file: sorts everything whose order is insignificant, and qualifies type names.
import {
  foldEntries,
  type ProtoEnum,
  type ProtoField,
  type ProtoFile,
  type ProtoMessage,
  type ProtoOption
} from './model.ts'
import { type ProtoTypes, qualifiedName } from './types.ts'

/**
 * Messages and enums keep their order, because a record identifies its message type by position. `entries` selects
 * which map entry messages become `map<…>` syntax (see `foldEntries`).
 */
export function normalizeProto(types: ProtoTypes, entries: 'all' | 'trailing'): ProtoFile {
  const { file } = types
  const imports = new Map(file.imports.map(item => [item.path, item]))
  return {
    ...file,
    syntax: file.syntax === 'proto2' ? null : file.syntax,
    imports: [...imports.values()].toSorted(compareBy(({ path }) => path)),
    options: sortOptions(file.options),
    messages: file.messages.map(message => normalizeMessage(foldEntries(message, entries), file.package, types)),
    enums: file.enums.map(normalizeEnum)
  }
}

function normalizeMessage(message: ProtoMessage, scope: string, types: ProtoTypes): ProtoMessage {
  const name = qualifiedName(scope, message.name)
  const fields = (list: readonly ProtoField[]): ProtoField[] =>
    list.map(field => normalizeField(field, name, types)).toSorted((left, right) => left.number - right.number)
  return {
    ...message,
    options: sortOptions(message.options),
    fields: fields(message.fields),
    oneOfs: message.oneOfs
      .map(oneOf => ({ ...oneOf, fields: fields(oneOf.fields) }))
      .toSorted((left, right) => (left.fields[0]?.number ?? 0) - (right.fields[0]?.number ?? 0)),
    messages: message.messages.map(nestedMessage => normalizeMessage(nestedMessage, name, types)),
    enums: message.enums.map(normalizeEnum)
  }
}

function normalizeField(field: ProtoField, scope: string, types: ProtoTypes): ProtoField {
  const qualify = (type: string): string => types.qualify(type, scope)
  const type = field.map === null ? qualify(field.type) : `map<${field.map.key}, ${qualify(field.map.value)}>`
  const entry = field.entry === undefined ? undefined : qualify(field.entry)
  return { ...field, entry, type: field.group === null ? type : field.type, options: sortOptions(field.options) }
}

function normalizeEnum(item: ProtoEnum): ProtoEnum {
  const values = item.values.toSorted((left, right) => left.number - right.number || compareBy(nameOf)(left, right))
  return { ...item, options: sortOptions(item.options), values }
}

function sortOptions(options: readonly ProtoOption[]): ProtoOption[] {
  return options.toSorted(compareBy(nameOf))
}

function nameOf({ name }: { readonly name: string }): string {
  return name
}

function compareBy<T>(text: (item: T) => string): (left: T, right: T) => number {
  return (left, right) => (text(left) < text(right) ? -1 : text(left) > text(right) ? 1 : 0)
}
