// Generates TypeScript types from a schema.
import { ParsedAvro } from '../schema/avro/format.ts'
import { jsonFormat, type ParsedJsonSchema } from '../schema/json/format.ts'
import type { SchemaSource } from '../schema/parsed-schema.ts'
import { avroTypeScript } from './avro.ts'
import { Declarations } from './declarations.ts'
import { jsonTypeScript } from './json.ts'

export type DescribedSchema = SchemaSource

/**
 * Returns declarations; the root type has `name` or the schema's own name. Null for Protobuf, whose own compiler
 * generates types. Throws SchemaInvalid.
 */
export function typeScriptOf({ schemaType, schema, references }: DescribedSchema, name: string): string | null {
  if (schemaType === 'PROTOBUF') return null
  const declarations = new Declarations()
  const add = (type: string): void =>
    void declarations.declare({}, name, typeName => `export type ${typeName} = ${type}\n`)
  if (schemaType === 'AVRO') {
    const type = avroTypeScript(new ParsedAvro(schema, references, false).root, declarations)
    // A schema that is not a record has no declaration of its own.
    if (!declarations.has(type)) add(type)
  } else {
    const { root } = jsonFormat().parse(schema, references, false) as ParsedJsonSchema
    // Give the subschemas of a combined schema another name, because `name` is reserved for the root type.
    const type = jsonTypeScript(root, root.kind === 'combined' ? `${name} part` : name, declarations)
    if (root.kind === 'combined' || !declarations.has(type)) add(type)
  }
  return String(declarations)
}
