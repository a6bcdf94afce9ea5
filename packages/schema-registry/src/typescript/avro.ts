// An Avro schema as TypeScript types of the values that avsc, and so the JavaScript registry clients, decode.
import {
  type AvroEnum,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
  fullName
} from '../schema/avro/types.ts'
import { comment, type Declarations, operand, propertyName, union } from './declarations.ts'

/** The key by which avsc distinguishes the branches of a union, where it is not their kind. */
const UNION_BUCKETS: Partial<Record<AvroType['kind'], string>> = {
  int: 'number',
  long: 'number',
  float: 'number',
  double: 'number',
  fixed: 'bytes',
  enum: 'string',
  record: 'map'
}

export function avroTypeScript(type: AvroType, declared: Declarations): string {
  switch (type.kind) {
    case 'null':
    case 'boolean':
    case 'string':
      return type.kind
    case 'int':
    case 'long':
    case 'float':
    case 'double':
      return 'number'
    case 'bytes':
    case 'fixed':
      return 'Uint8Array'
    case 'array':
      return `${operand(avroTypeScript(type.items, declared))}[]`
    case 'map':
      return `Record<string, ${avroTypeScript(type.values, declared)}>`
    case 'union':
      return unionOf(type, declared)
    case 'enum':
      return declared.declare(type, type.name, name => declaredEnum(type, name))
    case 'record':
      return declared.declare(type, type.name, name => declaredRecord(type, name, declared))
  }
}

/** If two branches have the same JavaScript type, avsc wraps each value in an object with the branch name. */
function unionOf({ branches }: AvroUnion, declared: Declarations): string {
  const isNamed = new Set(branches.map(({ kind }) => UNION_BUCKETS[kind] ?? kind)).size < branches.length
  return union(
    branches.map(branch => {
      const type = avroTypeScript(branch, declared)
      return isNamed && branch.kind !== 'null' ? `{ ${propertyName(branchName(branch))}: ${type} }` : type
    })
  )
}

function declaredEnum({ symbols, doc }: AvroEnum, name: string): string {
  return `${comment(doc)}export type ${name} = ${union(symbols.map(symbol => JSON.stringify(symbol)))}\n`
}

function declaredRecord(record: AvroRecord, name: string, declared: Declarations): string {
  const fields = record.fields.map(({ name: field, type, doc }) => {
    return `${comment(doc, '  ')}  ${propertyName(field)}: ${avroTypeScript(type, declared)}\n`
  })
  return `${comment(record.doc ?? `Avro: ${fullName(record)}`)}export interface ${name} {\n${fields.join('')}}\n`
}
