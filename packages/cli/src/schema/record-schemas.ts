// Turns records that were written with schemas into JSON, and JSON into such records.
import { isUtf8 } from 'node:buffer'
import { CorruptBatchError, walkRecords } from '@streambus/client'
import type { RecordView } from '@streambus/protocol/records'
import { type CodecOptions, type RecordCodec, recordCodec } from '@streambus/schema-registry/codec'
import { InputError } from '../errors.ts'
import type { RegisteredSchema, SchemaRegistry } from './registry.ts'

const ID_BYTES = 5
/** Maximum number of distinct warnings per run. */
const WARNINGS_MAX = 20

/** The parts of a record that are printed. */
export type PrintableRecord = Pick<RecordView, 'offset' | 'timestamp' | 'key' | 'value' | 'headers'>

/** Prints each warning once. */
export function warningPrinter(stderr: { line(text: string): void }): (text: string) => void {
  const printedWarnings = new Set<string>()
  return text => {
    if (printedWarnings.has(text) || printedWarnings.size > WARNINGS_MAX) return
    printedWarnings.add(text)
    stderr.line(`streambus: warning: ${printedWarnings.size > WARNINGS_MAX ? 'further warnings are not shown' : text}`)
  }
}

/** Decodes consumed records with their schemas. A record without a schema is left unchanged. */
export class SchemaRecordDecoder {
  readonly #registry: SchemaRegistry
  readonly #options: CodecOptions
  /** Codecs by schema id. Null if the id has no usable schema. */
  readonly #codecs = new Map<number, RecordCodec | null>()
  /** The schema ids for which a decoding failure has been reported. */
  readonly #failedSchemaIds = new Set<number>()

  constructor(registry: SchemaRegistry, options: CodecOptions = {}) {
    this.#registry = registry
    this.#options = options
  }

  /** Fetches the schemas that these batches use and that are not cached yet. */
  async loadSchemas(batches: Buffer): Promise<void> {
    const missingIds = new Set<number>()
    const addIfMissing = (id: number | null): void => void (id !== null && !this.#codecs.has(id) && missingIds.add(id))
    try {
      walkRecords(batches, ({ key, value }) => {
        addIfMissing(idOf(key))
        addIfMissing(idOf(value))
        return true
      })
    } catch (error) {
      // The consumer reports the corrupt batch when it reaches it.
      if (!(error instanceof CorruptBatchError)) throw error
    }
    for (const id of missingIds) this.#codecs.set(id, await this.#codecOf(id))
  }

  decoded({ offset, timestamp, key, value, headers }: PrintableRecord): PrintableRecord {
    return { offset, timestamp, headers, key: this.#decode(key, offset), value: this.#decode(value, offset) }
  }

  async #codecOf(id: number): Promise<RecordCodec | null> {
    const registeredSchema = await this.#registry.find<RegisteredSchema>(`/schemas/ids/${id}?subject=`)
    if (registeredSchema === null) return null
    const { schemaType = 'AVRO', schema } = registeredSchema
    const references = await this.#registry.referenced(registeredSchema)
    const warn = (text: string): void => this.#options.warn?.(`schema ${id}: ${text}`)
    try {
      return recordCodec({ schemaType, schema, references }, { ...this.#options, warn })
    } catch (error) {
      warn(`${(error as Error).message}; its records are printed undecoded`)
      return null
    }
  }

  #decode(bytes: Buffer | null, offset: number): Buffer | null {
    const id = idOf(bytes) ?? -1
    const codec = this.#codecs.get(id) ?? null
    if (bytes === null || codec === null) return bytes
    try {
      return Buffer.from(codec.decode(bytes.subarray(ID_BYTES)))
    } catch (error) {
      const text = `offset ${offset} does not match schema ${id} (${(error as Error).message})`
      if (!this.#failedSchemaIds.has(id)) this.#options.warn?.(`${text}; such records are printed undecoded`)
      this.#failedSchemaIds.add(id)
      return bytes
    }
  }
}

/** Encodes JSON with the latest schema of TOPIC-key or TOPIC-value. The encoder throws InputError. */
export async function fieldEncoder(
  registry: SchemaRegistry,
  { topic, field }: { readonly topic: string; readonly field: 'key' | 'value' },
  options: CodecOptions
): Promise<(json: Buffer) => Buffer> {
  const latestSchema = await registry.version(`${topic}-${field}`, 'latest')
  const { id, schemaType = 'AVRO', schema } = latestSchema
  if (options.message !== undefined && schemaType !== 'PROTOBUF') {
    throw new InputError(`a message type applies only to Protobuf, but schema ${id} is ${schemaType}`)
  }
  const codec = recordCodec({ schemaType, schema, references: await registry.referenced(latestSchema) }, options)
  const prefix = Buffer.alloc(ID_BYTES)
  prefix.writeInt32BE(id, 1)
  return json => {
    if (!isUtf8(json) || json.includes(0)) throw new InputError(`a ${field} is not UTF-8; save the input as UTF-8`)
    try {
      return Buffer.concat([prefix, codec.encode(json.toString('utf8'))])
    } catch (error) {
      const cause = error instanceof SyntaxError ? 'it is not one complete JSON value: ' : ''
      throw new InputError(`a ${field} does not match schema ${id}: ${cause}${(error as Error).message}`)
    }
  }
}

function idOf(bytes: Buffer | null): number | null {
  return bytes !== null && bytes.length >= ID_BYTES && bytes[0] === 0 ? bytes.readInt32BE(1) : null
}
