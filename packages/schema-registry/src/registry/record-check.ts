// Validates a record's key or value: its schema id belongs to the subject, and its payload matches the schema.
import { TooCostly } from '../schema/payload-reader.ts'
import { readSchemaId } from '../schema-id.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { contextOf } from '../subject-name.ts'
import type { ParsedSchemas } from './parsed-schemas.ts'
import { type PayloadTask, payloadProblemOf } from './tasks.ts'

/** The largest payload that is validated on the event loop. */
const EVENT_LOOP_BYTES_MAX = 64 * 1024

export interface CheckedField {
  readonly subject: string
  readonly bytes: Uint8Array
  /** The value of the header in which newer serializers put the id; null if it is absent. */
  readonly header: Uint8Array | null
  readonly checksPayload: boolean
}

interface PayloadWithSchema {
  readonly version: SchemaVersion
  readonly payload: Uint8Array
}

export class RecordCheck {
  readonly #schemas: ParsedSchemas
  readonly #state: RegistryState

  constructor(schemas: ParsedSchemas, state: RegistryState) {
    this.#schemas = schemas
    this.#state = state
  }

  /** Returns why the key or value is invalid, or null if it is valid. */
  problemOf(field: CheckedField): string | null {
    const lookupResult = this.#resolveSchema(field)
    if (lookupResult === null || typeof lookupResult === 'string') return lookupResult
    try {
      this.#schemas.get(lookupResult.version, this.#state).checkPayload(lookupResult.payload)
      return null
    } catch (error) {
      return payloadProblemOf(error as Error, lookupResult.version.id)
    }
  }

  /** Like `problemOf`, but a large or costly payload is returned as a task for a worker thread. */
  problemOrTask(field: CheckedField): string | PayloadTask | null {
    const lookupResult = this.#resolveSchema(field)
    if (lookupResult === null || typeof lookupResult === 'string') return lookupResult
    const { version, payload } = lookupResult
    try {
      if (payload.length <= EVENT_LOOP_BYTES_MAX && this.#validateOnEventLoop(lookupResult)) return null
      const source = this.#schemas.source(version, version.subject, this.#state)
      // Copy the payload, because posting a view of it would send the whole batch to the worker thread.
      return { kind: 'validate', id: version.id, source, payload: new Uint8Array(payload) }
    } catch (error) {
      return payloadProblemOf(error as Error, version.id)
    }
  }

  /** Returns false if validation is too costly for the event loop. Throws for an invalid payload. */
  #validateOnEventLoop({ version, payload }: PayloadWithSchema): boolean {
    try {
      this.#schemas.get(version, this.#state).checkPayload(payload, true)
      return true
    } catch (error) {
      if (error instanceof TooCostly) return false
      throw error
    }
  }

  /** Returns the payload to validate, an error message for an invalid id, or null if only the id is checked. */
  #resolveSchema({ subject, bytes, header, checksPayload }: CheckedField): PayloadWithSchema | string | null {
    const prefix = readSchemaId(header ?? bytes)
    if (prefix === null) return 'the data does not start with a magic byte and a schema id'
    const id = typeof prefix.id === 'number' ? prefix.id : this.#state.idOfGuid(contextOf(subject), prefix.id)
    if (typeof id !== 'number') return `schema ${prefix.id} not found`
    const versionsWithId = this.#state.byId(contextOf(subject), id)
    const version = versionsWithId.find(candidate => candidate.subject === subject && !candidate.isDeleted)
    if (version === undefined) {
      return versionsWithId.length === 0
        ? `schema ${id} not found`
        : `schema ${id} is not a live version of subject ${subject}`
    }
    if (!checksPayload) return null
    if (header === null) return { version, payload: bytes.subarray(prefix.length) }
    if (version.schemaType !== 'PROTOBUF') return { version, payload: bytes }
    // The header also has Protobuf's message indexes, which the validator expects before the message.
    return { version, payload: Buffer.concat([header.subarray(prefix.length), bytes]) }
  }
}
