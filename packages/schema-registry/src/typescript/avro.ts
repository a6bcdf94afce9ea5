// Generates TypeScript types for Avro values as decoded by avsc, which the JavaScript registry clients use.
import {
  type AvroEnum,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
  fullName
} from '../schema/avro/types.ts'
import { comment, type Declarations, parenthesize, propertyName, union } from './declarations.ts'

/** The categories by which avsc distinguishes union branches. A kind that is not listed is its own category. */
const UNION_BUCKETS: Partial<Record<AvroType['kind'], string>> = {
  int: 'number',
  long: 'number',
  float: 'number',
  double: 'number',
  fixed: 'bytes',
  enum: 'string',
  record: 'map'
}

export function avroTypeScript(type: AvroType, declarations: Declarations): string {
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
      return `${parenthesize(avroTypeScript(type.items, declarations))}[]`
    case 'map':
      return `Record<string, ${avroTypeScript(type.values, declarations)}>`
    case 'union':
      return unionOf(type, declarations)
    case 'enum':
      return declarations.declare(type, type.name, name => enumDeclaration(type, name))
    case 'record':
      return declarations.declare(type, type.name, name => recordDeclaration(type, name, declarations))
  }
}

/** If two branches have the same JavaScript type, avsc wraps each value in an object with the branch name. */
function unionOf({ branches }: AvroUnion, declarations: Declarations): string {
  const isWrapped = new Set(branches.map(({ kind }) => UNION_BUCKETS[kind] ?? kind)).size < branches.length
  return union(
    branches.map(branch => {
      const type = avroTypeScript(branch, declarations)
      return isWrapped && branch.kind !== 'null' ? `{ ${propertyName(branchName(branch))}: ${type} }` : type
    })
  )
}

function enumDeclaration({ symbols, doc }: AvroEnum, name: string): string {
  return `${comment(doc)}export type ${name} = ${union(symbols.map(symbol => JSON.stringify(symbol)))}\n`
}

function recordDeclaration(record: AvroRecord, name: string, declarations: Declarations): string {
  const fields = record.fields.map(({ name: field, type, doc }) => {
    return `${comment(doc, '  ')}  ${propertyName(field)}: ${avroTypeScript(type, declarations)}\n`
  })
  return `${comment(record.doc ?? `Avro: ${fullName(record)}`)}export interface ${name} {\n${fields.join('')}}\n`
}
