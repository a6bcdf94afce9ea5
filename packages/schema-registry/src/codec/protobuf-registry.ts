// Builds the runtime types of @bufbuild/protobuf for a schema and its imports.
import { create, createFileRegistry, type DescField, type FileRegistry } from '@bufbuild/protobuf'
import {
  type DescriptorProto,
  type FileDescriptorProto,
  FileDescriptorSetSchema,
  FieldDescriptorProto_Type as Type
} from '@bufbuild/protobuf/wkt'
import { foldEntries, jsonNameOf, type ProtoFile, type ProtoMessage } from '../schema/protobuf/model.ts'
import { OptionCodec } from '../schema/protobuf/options.ts'
import { toDescriptor } from '../schema/protobuf/to-descriptor.ts'
import { type ProtoTypes, qualifiedName } from '../schema/protobuf/types.ts'

export function registryOf(types: ProtoTypes): FileRegistry {
  const options = new OptionCodec(types)
  const { imported } = types.files
  const describe = (name: string, file: ProtoFile): FileDescriptorProto => {
    const messages = file.messages.map(message => withExtensions(foldEntries(message, 'all'), file.package, types))
    const imports = file.imports.filter(({ path }) => imported.has(path))
    const descriptor = toDescriptor({ ...file, messages, imports, extends: [], services: [] }, types, options)
    // Well-known types keep their field names, because @bufbuild/protobuf needs those to convert them to JSON.
    if (file.package !== 'google.protobuf')
      for (const message of descriptor.messageType) renameFieldsByNumber(message, types)
    return Object.assign(descriptor, { name })
  }

  const files: FileDescriptorProto[] = []
  const visitedFiles = new Set<string>()
  // Imports come before the files that use them.
  const add = (name: string, file: ProtoFile | undefined): void => {
    if (file === undefined || visitedFiles.has(name)) return
    visitedFiles.add(name)
    for (const { path } of file.imports) add(path, imported.get(path)?.file)
    files.push(describe(name, file))
  }
  add('(schema)', types.file)
  return createFileRegistry(create(FileDescriptorSetSchema, { file: files }))
}

/** The names that a field has in the schema: its own, and its `json_name`. */
export function namesOf(field: DescField): readonly [name: string, jsonName: string] {
  const [name = '', ...jsonName] = field.jsonName.split(' ')
  return jsonName.length === 0 ? [field.name, field.jsonName] : [name, jsonName.join(' ')]
}

/** Adds a message's extensions as fields named `.package.name`, unless their type is not visible in its file. */
function withExtensions(message: ProtoMessage, scope: string, types: ProtoTypes): ProtoMessage {
  const name = qualifiedName(scope, message.name)
  const { origin } = types.get(name) ?? {}
  const extensions = types.extensionsOf(name).flatMap(({ field, scope: extensionScope }) => {
    const fieldType = types.find(field.type, extensionScope)
    if (
      field.group !== null ||
      scope.startsWith('google.protobuf') ||
      (fieldType !== undefined && origin !== '' && fieldType.origin !== origin)
    )
      return []
    return [
      {
        ...field,
        name: `.${qualifiedName(extensionScope, field.name)}`,
        type: fieldType === undefined ? field.type : `.${fieldType.fullName}`
      }
    ]
  })
  const messages = message.messages.map(nestedMessage => withExtensions(nestedMessage, name, types))
  return { ...message, fields: [...message.fields, ...extensions], extends: [], messages }
}

/** Names fields by number, because @bufbuild/protobuf would store `foo_bar` and `fooBar` in the same property. */
function renameFieldsByNumber(message: DescriptorProto, types: ProtoTypes): void {
  for (const field of message.field) {
    if (
      field.type === Type.MESSAGE &&
      !field.typeName.endsWith('Entry') &&
      types.find(field.typeName, '') === undefined
    ) {
      // The import that defines the type is not registered, so the field is shown as bytes.
      field.type = Type.BYTES
    }
    if (message.options?.mapEntry === true) continue
    field.jsonName = `${field.name} ${field.jsonName || jsonNameOf(field.name)}`
    field.name = `f${field.number}`
  }
  for (const oneOf of message.oneofDecl) oneOf.name = `o_${oneOf.name}`
  for (const nestedMessage of message.nestedType) renameFieldsByNumber(nestedMessage, types)
}
