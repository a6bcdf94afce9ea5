// Builds the JSON Schemas (draft 2020-12) of OpenAPI 3.1 documents.

export type Schema = Readonly<Record<string, unknown>>
/** The schemas of an object's fields, by field name. */
export type Fields = Readonly<Record<string, Schema>>

export const string: Schema = { type: 'string' }
export const boolean: Schema = { type: 'boolean' }
export const number: Schema = { type: 'number' }
export const integer: Schema = { type: 'integer' }
/** For offsets, sizes and counters. Without this format, code generators choose a 32-bit type. */
export const int64: Schema = { type: 'integer', format: 'int64' }

/** Refers to a schema in the document's components. */
export function ref(name: string): Schema {
  return { $ref: `#/components/schemas/${name}` }
}

export function enumOf(...values: readonly string[]): Schema {
  return { type: 'string', enum: values }
}

export function arrayOf(items: Schema): Schema {
  return { type: 'array', items }
}

/** An object whose keys are data, such as topic names. */
export function mapOf(values: Schema): Schema {
  return { type: 'object', additionalProperties: values }
}

export function nullable(schema: Schema): Schema {
  const { type, enum: values } = schema
  if (typeof type !== 'string') return { oneOf: [schema, { type: 'null' }] }
  return { ...schema, type: [type, 'null'], ...(Array.isArray(values) && { enum: [...values, null] }) }
}

/** Allows other fields, so that a generated client accepts the fields that a later release adds. */
export function object(required: Fields, optional: Fields = {}): Schema {
  return { type: 'object', required: Object.keys(required), properties: { ...required, ...optional } }
}

export function closedObject(required: Fields, optional: Fields = {}): Schema {
  return { ...object(required, optional), additionalProperties: false }
}
