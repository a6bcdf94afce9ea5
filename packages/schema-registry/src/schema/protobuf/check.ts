// The semantic checks of a .proto file.
import { SchemaInvalid } from '../parsed-schema.ts'
import { allFields, innerMessages, type ProtoEnum, type ProtoField, type ProtoMessage, SCALARS } from './model.ts'
import { type ProtoTypes, qualifiedName } from './types.ts'

const KEY_TYPES = SCALARS.filter(type => !['double', 'float', 'bytes'].includes(type))

/** Throws SchemaInvalid with the name of the message or field at fault. */
export function checkProto(types: ProtoTypes): void {
  const { file } = types
  checkUniqueNames([...file.messages, ...file.enums], file.package || 'the file')
  for (const message of file.messages) checkMessage(message, file.package, types)
  for (const item of file.enums) checkEnum(item, file.syntax === 'proto3')
}

function checkMessage(message: ProtoMessage, scope: string, types: ProtoTypes): void {
  const name = qualifiedName(scope, message.name)
  const fields = allFields(message).map(({ field }) => field)
  checkUniqueNames([...fields, ...message.oneOfs], name)
  checkUniqueNames([...innerMessages(message), ...message.enums], name)
  const fieldsByNumber = new Map<number, ProtoField>()
  for (const field of fields) {
    const conflictingField = fieldsByNumber.get(field.number)
    if (conflictingField !== undefined) {
      throw new SchemaInvalid(
        `fields '${conflictingField.name}' and '${field.name}' of ${name} have the same number, ${field.number}`
      )
    }
    fieldsByNumber.set(field.number, field)
    checkType(field, name, types)
  }
  checkReserved(message, fields, name)
  for (const nestedMessage of innerMessages(message)) checkMessage(nestedMessage, name, types)
  for (const item of message.enums) checkEnum(item, types.file.syntax === 'proto3')
}

function checkReserved(message: ProtoMessage, fields: readonly ProtoField[], owner: string): void {
  const values = message.reserved.flatMap(statement => statement.values)
  const names = new Set(values.filter(value => typeof value === 'string'))
  const ranges = values.filter(value => typeof value !== 'string').sort((left, right) => right[0] - left[0])
  for (const { name, number } of fields.toSorted((left, right) => left.number - right.number)) {
    while ((ranges.at(-1)?.[1] ?? number) < number) ranges.pop()
    if (names.has(name) || (ranges.at(-1)?.[0] ?? number + 1) <= number) {
      throw new SchemaInvalid(`field '${name}' = ${number} of ${owner} uses a reserved name or number`)
    }
  }
}

function checkType({ name, type, map, group }: ProtoField, owner: string, types: ProtoTypes): void {
  if (group !== null) return
  if (map !== null && !KEY_TYPES.includes(map.key)) {
    throw new SchemaInvalid(`field '${name}' of ${owner}: ${map.key} cannot be the key of a map`)
  }
  const valueType = map?.value ?? type
  if (
    SCALARS.includes(valueType) ||
    types.find(valueType, owner) !== undefined ||
    types.files.unresolvedImports.size > 0
  )
    return
  throw new SchemaInvalid(
    `field '${name}' of ${owner} has the type '${valueType}', which neither the file nor its imports define`
  )
}

function checkEnum({ name, values }: ProtoEnum, isProto3: boolean): void {
  const [first] = values
  if (first === undefined) throw new SchemaInvalid(`enum ${name} has no values`)
  if (isProto3 && first.number !== 0) throw new SchemaInvalid(`the first value of enum ${name} must be 0 in proto3`)
  checkUniqueNames(values, name)
}

function checkUniqueNames(definitions: readonly { readonly name: string }[], owner: string): void {
  const seenNames = new Set<string>()
  for (const { name } of definitions) {
    if (seenNames.has(name)) throw new SchemaInvalid(`'${name}' is defined twice in ${owner}`)
    seenNames.add(name)
  }
}
