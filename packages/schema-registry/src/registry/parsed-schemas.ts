// Parses schemas with their references, and keeps the results in an LRU cache.
import { errors } from '../errors.ts'
import type { Metadata, RuleSet } from '../log/contract.ts'
import type { SchemaReference } from '../log/records.ts'
import { avroFormat } from '../schema/avro/format.ts'
import { jsonFormat } from '../schema/json/format.ts'
import {
  type ParsedSchema,
  type SchemaFormat,
  SchemaInvalid,
  type SchemaSource,
  type SchemaType
} from '../schema/parsed-schema.ts'
import { protobufFormat } from '../schema/protobuf/format.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { relativeTo } from '../subject-name.ts'

/** The maximum number of cached schemas; each takes about 20 KB. */
const CACHE_ENTRIES_MAX = 1000
/** The maximum total text length of the cached schemas. */
const CACHE_CHARS_MAX = 16 * 1024 * 1024
/** The size limit of a schema with all its references. */
const TOTAL_CHARS_MAX = 4 * 1024 * 1024
/** The longest chain of references. */
const DEPTH_MAX = 50

export const SCHEMA_TYPES: readonly SchemaType[] = ['JSON', 'PROTOBUF', 'AVRO']

export interface SchemaText {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly SchemaReference[]
}

/** A schema as clients send it. */
export interface SchemaRequest extends SchemaText {
  /** 0 requests the next version. −1 requests the latest version, if that version has this schema. */
  readonly version: number
  /** The requested schema id. If it is negative, the registry assigns one. */
  readonly id: number
  readonly metadata: Metadata | null
  readonly ruleSet: RuleSet | null
}

const FORMATS: ReadonlyMap<SchemaType, SchemaFormat> = new Map(
  [avroFormat, jsonFormat(), protobufFormat].map(format => [format.type, format])
)

export class ParsedSchemas {
  readonly #cache = new Map<SchemaVersion, ParsedSchema>()
  #cachedChars = 0

  /** Parses a registered schema. Throws RegistryError if an imported schema cannot be parsed. */
  get(version: SchemaVersion, state: RegistryState): ParsedSchema {
    const cachedSchema = this.#cache.get(version)
    const schema = cachedSchema ?? this.parse(version, version.subject, state)
    // Reinsert the entry to move it to the end of the Map, so that the first entry is the least recently used.
    this.#cache.delete(version)
    this.#cache.set(version, schema)
    if (cachedSchema === undefined) this.#cachedChars += version.schema.length
    for (const oldest of this.#cache.keys()) {
      if (this.#cache.size <= CACHE_ENTRIES_MAX && this.#cachedChars <= CACHE_CHARS_MAX) break
      this.#cache.delete(oldest)
      this.#cachedChars -= oldest.schema.length
    }
    return schema
  }

  /** Parses a schema from a request by the lenient rules for stored schemas. Throws RegistryError. */
  parse(text: SchemaText, subject: string, state: RegistryState): ParsedSchema {
    return parseSource(this.source(text, subject, state), false)
  }

  /** Applies the strict rules for new schemas. Throws RegistryError. */
  validate(text: SchemaText, subject: string, state: RegistryState): void {
    if (this.isTooLarge(text, subject, state)) {
      throw errors.tooLarge(`the schema and its references exceed ${TOTAL_CHARS_MAX} characters`)
    }
    parseSource(this.source(text, subject, state), true)
  }

  /** Checks the size of the schema and its references without parsing them. */
  isTooLarge(text: SchemaText, subject: string, state: RegistryState): boolean {
    const texts = [text.schema, ...this.referenced(text, subject, state).values()]
    return texts.reduce((sum, { length }) => sum + length, 0) > TOTAL_CHARS_MAX
  }

  /** The texts of all direct and indirect references, dependencies first. */
  referenced(
    { references }: Pick<SchemaText, 'references'>,
    subject: string,
    state: RegistryState
  ): Map<string, string> {
    const texts = new Map<string, string>()
    const collectReferences = (list: readonly SchemaReference[], parent: string, depth: number): void => {
      if (depth > DEPTH_MAX) throw errors.invalidSchema(`the chain of references is longer than ${DEPTH_MAX}`)
      for (const { name, subject: target, version } of list) {
        if (texts.has(name)) continue
        const qualifiedSubject = relativeTo(parent, target)
        const referencedVersion = state.resolveVersion(qualifiedSubject, version)
        if (referencedVersion === undefined) {
          throw errors.invalidSchema(`reference ${name}: '${target}' has no version ${version}`)
        }
        collectReferences(referencedVersion.references, qualifiedSubject, depth + 1)
        texts.set(name, referencedVersion.schema)
      }
    }
    collectReferences(references, subject, 0)
    return texts
  }

  /** Returns the schema with the texts of its references. Throws RegistryError if a reference is missing. */
  source(text: SchemaText, subject: string, state: RegistryState): SchemaSource {
    return { schemaType: text.schemaType, schema: text.schema, references: this.referenced(text, subject, state) }
  }
}

/** Parses a schema, by the strict rules if `isNew` is set. Throws RegistryError if it is invalid. */
export function parseSource({ schemaType, schema, references }: SchemaSource, isNew: boolean): ParsedSchema {
  const format = FORMATS.get(schemaType)
  if (format === undefined) throw errors.invalidSchema(`schemaType ${schemaType} is not supported`)
  return rejectingInvalid(format.type, () => format.parse(schema, references, isNew))
}

/** Runs `operation`, and converts SchemaInvalid to a RegistryError with code 42201 (invalid schema). */
export function rejectingInvalid<T>(type: SchemaType, operation: () => T): T {
  try {
    return operation()
  } catch (error) {
    // A RangeError is a stack overflow, caused by a long chain of named types.
    if (!(error instanceof SchemaInvalid || error instanceof RangeError)) throw error
    throw errors.invalidSchema(`invalid ${type} schema: ${error.message}`)
  }
}
