// Encodes and decodes keys and values in Confluent's wire format, with the schemas of the broker's registry.
import { types } from 'node:util'
import type { RecordCodec, RegisteredSchema } from '@streambus/schema-registry/codec'
import { readSchemaId, type SchemaId, schemaIdPrefix, schemaPath } from '@streambus/schema-registry/schema-id'
import type { AgentCommands } from '../agent/agent.ts'

type Registry = Pick<AgentCommands, 'getSchema'>

/** The encoder for the latest version of a subject; null if there is none. */
export async function schemaEncoder(registry: Registry, subject: string): Promise<((value: unknown) => Buffer) | null> {
  const path = `/subjects/${encodeURIComponent(subject)}/versions/latest`
  const registeredSchema = (await registry.getSchema(path)) as RegisteredSchema | null
  if (registeredSchema === null) return null
  const codec = await codecOf(registry, registeredSchema)
  const prefix = schemaIdPrefix(registeredSchema.id)
  return value => {
    try {
      return Buffer.concat([prefix, codec.encode(toJson(value, registeredSchema.schemaType ?? 'AVRO'))])
    } catch (error) {
      const problem = `does not match version ${registeredSchema.version} of ${subject}: ${(error as Error).message}`
      throw new TypeError(`${problem}; a Buffer is written without a schema`, { cause: error })
    }
  }
}

/** Decodes keys and values, and caches their schemas for one `records` or `waitForRecords` call. */
export class SchemaDecoder {
  readonly #codecs = new Map<SchemaId, RecordCodec | null>()

  /** Returns undefined if no registered schema matches. Newer serializers put the schema id in `header`. */
  async decode(registry: Registry, bytes: Buffer, header: Buffer | null): Promise<unknown> {
    const prefix = readSchemaId(header ?? bytes)
    if (prefix === null) return undefined
    const { id, length } = prefix
    if (typeof id === 'number' && id <= 0) return undefined
    if (!this.#codecs.has(id)) {
      const registeredSchema = (await registry.getSchema(schemaPath(id), 'subject=')) as RegisteredSchema | null
      this.#codecs.set(id, registeredSchema === null ? null : await codecOf(registry, registeredSchema))
    }
    // If the schema id is in a record header, Protobuf's message indexes follow it there.
    const payload = header === null ? bytes.subarray(length) : Buffer.concat([header.subarray(length), bytes])
    try {
      const json = this.#codecs.get(id)?.decode(payload)
      return json === undefined ? undefined : fromJson(json)
    } catch {
      return undefined
    }
  }
}

async function codecOf(registry: Registry, registeredSchema: RegisteredSchema): Promise<RecordCodec> {
  // Loaded on demand: the codecs are large, and most tests have no schema.
  const { recordCodec, writtenSchema } = await import('@streambus/schema-registry/codec')
  const writerSchema = await writtenSchema(registeredSchema, async path => {
    const schema = await registry.getSchema(path, 'deleted=true')
    if (schema === null) throw new Error(`the referenced schema ${path} does not exist`)
    return schema as RegisteredSchema
  })
  return recordCodec(writerSchema, { hasBareUnions: true, hasLogicalTypes: writerSchema.schemaType === 'PROTOBUF' })
}

const { rawJSON } = JSON as unknown as { readonly rawJSON: (text: string) => unknown }

/** Whether `JSON.stringify` would lose the value's contents and write `{}`. */
function isOpaque(value: unknown): value is object {
  return types.isPromise(value) || types.isMap(value) || types.isSet(value) || types.isAnyArrayBuffer(value)
}

function kindOf({ constructor: { name } }: object): string {
  return `${name.startsWith('A') ? 'an' : 'a'} ${name}`
}

/** Like `JSON.stringify`, but bigints keep their digits, and bytes and NaN take the form that the codec reads. */
export function toJson(root: unknown, schemaType = 'JSON'): string {
  const json = JSON.stringify(root, function (this: Record<string, unknown>, name, value: unknown) {
    if (typeof value === 'bigint') return rawJSON(String(value))
    if (isOpaque(value)) throw new TypeError(`contains ${kindOf(value)}, which has no JSON form`)
    if (schemaType === 'JSON') return value
    const originalValue = this[name]
    if (types.isUint8Array(originalValue))
      return Buffer.from(originalValue).toString(schemaType === 'AVRO' ? 'latin1' : 'base64')
    return typeof value === 'number' && !Number.isFinite(value) ? String(value) : value
  }) as string | undefined
  if (json === undefined) throw new TypeError(`is a ${typeof root}, which has no JSON form`)
  return json
}

/** Like `JSON.parse`, but an integer that a number cannot hold exactly is a bigint. */
export function fromJson(json: string): unknown {
  if (!/\d{16}/.test(json)) return JSON.parse(json)
  return JSON.parse(json, (_name, value: unknown, { source = '' }: { readonly source?: string } = {}) => {
    const isInexact = typeof value === 'number' && /^-?\d+$/.test(source) && !Number.isSafeInteger(value)
    return isInexact ? BigInt(source) : value
  })
}
