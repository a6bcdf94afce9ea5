// Parses an Avro schema by the rules of the specification.
import {
  isArray,
  isObject,
  type Json,
  type JsonObject,
  member,
  numberOf,
  stringMember,
  writeJson
} from '../json-text.ts'
import { SchemaInvalid } from '../parsed-schema.ts'
import { isValidDefault } from './defaults.ts'
import { printAvro } from './print.ts'
import {
  type AvroField,
  type AvroNamed,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
  fullName,
  PRIMITIVES,
  type PrimitiveName,
  type Properties
} from './types.ts'

const RESERVED_KEYS = ['doc', 'fields', 'items', 'name', 'namespace', 'size', 'symbols', 'values', 'type', 'aliases']
const RESERVED_IN_ENUM = [...RESERVED_KEYS, 'default']
const RESERVED_IN_FIELD = ['default', 'doc', 'name', 'order', 'type', 'aliases']
const NAME_PATTERN = /^[\p{L}_][\p{L}\p{Nd}_]*$/u
const SORT_ORDERS = ['ascending', 'descending', 'ignore']

export interface ParseOptions {
  /** The named types in scope. The parser adds the types that the schema defines. */
  readonly names: Map<string, AvroNamed>
  /** Whether names must be identifiers and defaults must match their types. Old Avro versions checked neither. */
  readonly isStrict: boolean
}

/** Throws SchemaInvalid. */
export function parseAvro(json: Json, options: ParseOptions): AvroType {
  return parseType(json, { ...options, namespace: '' })
}

interface Context extends ParseOptions {
  readonly namespace: string
}

function parseType(json: Json, context: Context): AvroType {
  if (typeof json === 'string') return resolveTypeName(json, context)
  if (isArray(json)) return parseUnion(json, context)
  if (!isObject(json)) throw new SchemaInvalid(`a type must be a name, an object or an array, not ${excerpt(json)}`)
  const type = member(json, 'type')
  if (type === undefined) throw new SchemaInvalid(`"type" is missing in ${excerpt(json)}`)
  if (typeof type !== 'string') throw new SchemaInvalid(`"type" must be a name here: ${excerpt(json)}`)
  if (isPrimitive(type)) return { kind: type, properties: propertiesOf(json, RESERVED_KEYS) }
  switch (type) {
    case 'record':
    case 'error':
      return parseRecord(json, context)
    case 'enum':
      return parseEnum(json, context)
    case 'fixed':
      return parseFixed(json, context)
    case 'array': {
      const items = parseType(requiredMember(json, 'items'), context)
      return { kind: 'array', items, properties: propertiesOf(json, RESERVED_KEYS) }
    }
    case 'map': {
      const values = parseType(requiredMember(json, 'values'), context)
      return { kind: 'map', values, properties: propertiesOf(json, RESERVED_KEYS) }
    }
    default:
      return resolveTypeName(type, context)
  }
}

function isPrimitive(name: string): name is PrimitiveName {
  return (PRIMITIVES as readonly string[]).includes(name)
}

function resolveTypeName(name: string, { names, namespace }: Context): AvroType {
  if (isPrimitive(name)) return { kind: name, properties: [] }
  const qualifiedName = name.includes('.') || namespace === '' ? name.replace(/^\./, '') : `${namespace}.${name}`
  const namedType = names.get(qualifiedName) ?? names.get(name)
  if (namedType === undefined) throw new SchemaInvalid(`type '${qualifiedName}' is not defined before it is used`)
  return namedType
}

function parseUnion(json: readonly Json[], context: Context): AvroUnion {
  const branches = json.map(branch => parseType(branch, context))
  const seenNames = new Set<string>()
  for (const branch of branches) {
    if (branch.kind === 'union') throw new SchemaInvalid(`a union cannot directly contain a union: ${excerpt(json)}`)
    const name = branchName(branch)
    if (seenNames.has(name)) throw new SchemaInvalid(`a union has two branches of type ${name}`)
    seenNames.add(name)
  }
  return { kind: 'union', branches }
}

function parseRecord(json: JsonObject, context: Context): AvroNamed {
  const fields: AvroField[] = []
  const properties = propertiesOf(json, RESERVED_KEYS)
  const record: AvroRecord = {
    kind: 'record',
    ...parseNameInfo(json, context),
    isError: json['type'] === 'error',
    fields,
    properties
  }
  // The record is defined before its fields are parsed, because they may refer to it.
  const existingType = context.names.get(fullName(record))
  context.names.set(fullName(record), record)
  const fieldsJson = member(json, 'fields')
  if (!isArray(fieldsJson)) throw new SchemaInvalid(`record ${fullName(record)} needs a "fields" array`)
  const seenNames = new Set<string>()
  for (const item of fieldsJson) {
    const field = parseField(item, { ...context, namespace: record.namespace }, fullName(record))
    if (seenNames.has(field.name))
      throw new SchemaInvalid(`record ${fullName(record)} declares field '${field.name}' twice`)
    seenNames.add(field.name)
    fields.push(field)
  }
  return defineType(record, context, existingType)
}

function parseField(json: Json, context: Context, record: string): AvroField {
  if (!isObject(json)) throw new SchemaInvalid(`a field of ${record} is not an object: ${excerpt(json)}`)
  const name = checkedName(member(json, 'name'), `a field of ${record}`, context)
  const typeJson = member(json, 'type')
  if (typeJson === undefined) throw new SchemaInvalid(`field ${record}.${name} needs a "type"`)
  const type = parseType(typeJson, context)
  const order = (stringMember(json, 'order') ?? 'ascending').toLowerCase()
  if (!SORT_ORDERS.includes(order))
    throw new SchemaInvalid(`"order" of ${record}.${name} must be one of ${SORT_ORDERS.join(', ')}`)
  const defaultValue = member(json, 'default')
  if (defaultValue !== undefined && context.isStrict && !isValidDefault(type, defaultValue)) {
    throw new SchemaInvalid(
      `the default of field ${record}.${name}, ${excerpt(defaultValue)}, does not match ${typeText(type)}`
    )
  }
  return {
    name,
    type,
    doc: stringMember(json, 'doc'),
    defaultValue,
    order,
    aliases: aliasesOf(json),
    properties: propertiesOf(json, RESERVED_IN_FIELD)
  }
}

function typeText(type: AvroType): string {
  return type.kind === 'union' ? `any of ${type.branches.map(branchName).join(', ')}` : `type ${branchName(type)}`
}

function parseEnum(json: JsonObject, context: Context): AvroNamed {
  const nameInfo = parseNameInfo(json, context)
  const symbolsJson = member(json, 'symbols')
  if (!isArray(symbolsJson)) throw new SchemaInvalid(`enum ${fullName(nameInfo)} needs a "symbols" array`)
  const symbols = symbolsJson.map(symbol => checkedName(symbol, `a symbol of ${fullName(nameInfo)}`, context))
  const seenNames = new Set<string>()
  const duplicate = symbols.find(symbol => seenNames.size === seenNames.add(symbol).size)
  if (duplicate !== undefined) throw new SchemaInvalid(`enum ${fullName(nameInfo)} lists '${duplicate}' twice`)
  const defaultValue = stringMember(json, 'default')
  if (context.isStrict && defaultValue !== null && !symbols.includes(defaultValue)) {
    throw new SchemaInvalid(`the default of enum ${fullName(nameInfo)}, ${defaultValue}, is not one of its symbols`)
  }
  const properties = propertiesOf(json, RESERVED_IN_ENUM)
  return defineType({ kind: 'enum', ...nameInfo, symbols, defaultValue, properties }, context)
}

function parseFixed(json: JsonObject, context: Context): AvroNamed {
  const nameInfo = parseNameInfo(json, context)
  const size = numberOf(member(json, 'size'))
  if (size === null || !Number.isInteger(size) || size < 0) {
    throw new SchemaInvalid(`fixed ${fullName(nameInfo)} needs a non-negative integer "size"`)
  }
  return defineType({ kind: 'fixed', ...nameInfo, size, properties: propertiesOf(json, RESERVED_KEYS) }, context)
}

/** Adds a named type to the scope. An identical redefinition is allowed, and resolves to the earlier type. */
function defineType<T extends AvroNamed>(
  type: T,
  { names }: Context,
  existingType = names.get(fullName(type))
): AvroNamed {
  const name = fullName(type)
  if (isPrimitive(name)) throw new SchemaInvalid(`'${name}' is a primitive type and cannot be used as a name`)
  if (existingType !== undefined && definition(existingType) !== definition(type)) {
    throw new SchemaInvalid(`type ${name} has two different definitions`)
  }
  names.set(name, existingType ?? type)
  return existingType ?? type
}

function definition(type: AvroNamed): string {
  return printAvro(type, { referencedNames: [], isNormalized: false })
}

function parseNameInfo(json: JsonObject, context: Context): Pick<AvroNamed, 'name' | 'namespace' | 'doc' | 'aliases'> {
  const declaredName = member(json, 'name')
  if (typeof declaredName !== 'string') throw new SchemaInvalid(`"name" is missing in ${excerpt(json)}`)
  const dot = declaredName.lastIndexOf('.')
  const namespace = dot === -1 ? (stringMember(json, 'namespace') ?? context.namespace) : declaredName.slice(0, dot)
  const name = checkedName(declaredName.slice(dot + 1), 'a type', context)
  const aliases = aliasesOf(json).map(alias => {
    if (alias.includes('.')) return alias.replace(/^\./, '')
    return fullName({ name: alias, namespace })
  })
  return { name, namespace, doc: stringMember(json, 'doc'), aliases }
}

function checkedName(name: Json | undefined, owner: string, { isStrict }: Context): string {
  if (typeof name !== 'string') throw new SchemaInvalid(`${owner} has no name`)
  if (isStrict && !NAME_PATTERN.test(name))
    throw new SchemaInvalid(`${owner} has the name ${writeJson(name)}, which is not an identifier`)
  return name
}

function aliasesOf(json: JsonObject): string[] {
  const aliases = member(json, 'aliases')
  if (aliases === undefined) return []
  if (!isArray(aliases) || !aliases.every(alias => typeof alias === 'string')) {
    throw new SchemaInvalid(`"aliases" must be an array of names: ${excerpt(aliases)}`)
  }
  return [...new Set(aliases)]
}

function propertiesOf(json: JsonObject, reservedKeys: readonly string[]): Properties {
  return Object.entries(json).filter(([name]) => !reservedKeys.includes(name))
}

function requiredMember(json: JsonObject, key: string): Json {
  const value = member(json, key)
  if (value === undefined)
    throw new SchemaInvalid(`${stringMember(json, 'type') ?? ''} has no "${key}": ${excerpt(json)}`)
  return value
}

function excerpt(json: Json): string {
  const text = writeJson(json)
  return text.length <= 200 ? text : `${text.slice(0, 200)}…`
}
