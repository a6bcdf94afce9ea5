// Converts record payloads, the bytes after the schema id, to and from JSON.

import { ParsedAvro } from '../schema/avro/format.ts'
import { avroJson } from '../schema/avro/json-of.ts'
import { jsonFormat } from '../schema/json/format.ts'
import { writeJson } from '../schema/json-text.ts'
import type { SchemaType } from '../schema/parsed-schema.ts'
import { AvroWriter } from './avro-writer.ts'
import type { CodecOptions, RecordCodec, WrittenSchema } from './codec.ts'
import { parseRecordJson } from './json-input.ts'
import { protobufCodec } from './protobuf.ts'

export type { CodecOptions, RecordCodec, WrittenSchema } from './codec.ts'

const UTF8 = new TextDecoder('utf-8', { fatal: true })

export function recordCodec(writerSchema: WrittenSchema, options: CodecOptions = {}): RecordCodec {
  switch (writerSchema.schemaType) {
    case 'AVRO':
      return avroCodec(writerSchema, options)
    case 'JSON':
      return jsonCodec(writerSchema)
    case 'PROTOBUF':
      return protobufCodec(writerSchema, options)
  }
}

function jsonCodec({ schema, references }: WrittenSchema): RecordCodec {
  const parsedSchema = jsonFormat().parse(schema, references, false)
  return {
    decode: payload => compactJson(UTF8.decode(payload)),
    encode(json) {
      const payload = Buffer.from(compactJson(json))
      parsedSchema.checkPayload(payload)
      return payload
    }
  }
}

function compactJson(json: string): string {
  return writeJson(parseRecordJson(json))
}

/** Uses the JSON encoding of the Avro specification, in which a union names its branch: `{"string": "a"}`. */
function avroCodec({ schema, references }: WrittenSchema, options: CodecOptions): RecordCodec {
  const { root } = new ParsedAvro(schema, references, false)
  const { warn = () => {}, hasLogicalTypes = false, hasBareUnions = false } = options
  const style = hasBareUnions ? 'bare' : hasLogicalTypes ? 'logical' : 'avro'
  return {
    decode: payload => avroJson(root, payload, style, warn),
    encode: json => new AvroWriter(warn, hasBareUnions).encode(root, parseRecordJson(json))
  }
}

export interface RegisteredSchema {
  /** Absent if the schema was looked up by id or GUID. The default context then applies. */
  readonly subject?: string
  readonly version: number
  readonly id: number
  readonly schemaType?: SchemaType
  readonly schema: string
  readonly references?: readonly { readonly name: string; readonly subject: string; readonly version: number }[]
}

/**
 * Resolves the references of a schema that was read from a registry's REST API. `get` requests a path of that API, and
 * must also return soft-deleted versions, because a reference to one stays valid.
 */
export async function writtenSchema(
  root: RegisteredSchema,
  get: (path: string) => Promise<RegisteredSchema>
): Promise<WrittenSchema> {
  const schemasByName = new Map<string, string>()
  const resolve = async ({ references = [], subject: parent = '' }: RegisteredSchema): Promise<void> => {
    for (const { name, subject, version } of references) {
      if (schemasByName.has(name)) continue
      // An unqualified reference resolves in the context of the schema that contains it.
      const qualifiedSubject = subject.startsWith(':.') ? subject : `${/^:\.[^:]*:/.exec(parent)?.[0] ?? ''}${subject}`
      const schema = await get(`/subjects/${encodeURIComponent(qualifiedSubject)}/versions/${version}`)
      await resolve(schema)
      schemasByName.set(name, schema.schema)
    }
  }
  await resolve(root)
  return { schemaType: root.schemaType ?? 'AVRO', schema: root.schema, references: schemasByName }
}
