// Decodes records for the console.
import type { CodecOptions, RecordCodec, WrittenSchema } from '../codec/codec.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { contextOf } from '../subject-name.ts'
import type { ParsedSchemas } from './parsed-schemas.ts'

type CodecFactory = (schema: WrittenSchema, options?: CodecOptions) => RecordCodec

export class RecordReader {
  readonly #schemas: ParsedSchemas
  readonly #state: RegistryState
  readonly #protobuf: CodecFactory
  readonly #codecs = new Map<SchemaVersion, RecordCodec>()

  constructor(schemas: ParsedSchemas, state: RegistryState, protobuf: CodecFactory) {
    this.#schemas = schemas
    this.#state = state
    this.#protobuf = protobuf
  }

  /** Null if the schema is unknown, does not match the payload, or is a JSON Schema, whose payload is already JSON. */
  jsonOf(id: number, payload: Uint8Array): string | null {
    const [version] = this.#state.byId(contextOf(''), id)
    if (version === undefined) return null
    try {
      if (version.schemaType === 'PROTOBUF') return this.#codecOf(version).decode(Buffer.from(payload))
      return this.#schemas.get(version, this.#state).jsonOf?.(payload) ?? null
    } catch {
      return null
    }
  }

  #codecOf(version: SchemaVersion): RecordCodec {
    const known = this.#codecs.get(version)
    if (known !== undefined) return known
    const source = this.#schemas.source(version, version.subject, this.#state)
    // The console has no place for a warning: it shows the bytes instead of a value that may be incomplete.
    const warn = (text: string): never => {
      throw new Error(text)
    }
    const codec = this.#protobuf(source, { warn })
    this.#codecs.set(version, codec)
    return codec
  }
}
