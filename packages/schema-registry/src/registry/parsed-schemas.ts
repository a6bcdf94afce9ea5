// Parses schemas with all that they refer to; keeps what was parsed last.
import type { SchemaReference } from '../log/records.ts'
import { refused } from '../refused.ts'
import { avroFormat } from '../schema/avro/format.ts'
import { jsonFormat } from '../schema/json/format.ts'
import {
  type ParsedSchema,
  type ReferencedTexts,
  type SchemaFormat,
  SchemaInvalid,
  type SchemaType
} from '../schema/parsed-schema.ts'
import { protobufFormat } from '../schema/protobuf/format.ts'
import type { RegistryState, SchemaVersion } from '../state.ts'
import { relativeTo } from '../subject-name.ts'

/** Parsed schemas in memory: some 20 KB each. */
const KEPT_MAX = 1000
/** Of their texts together. */
const KEPT_CHARS_MAX = 16 * 1024 * 1024
/** Of a schema with all that it refers to. */
const TOTAL_CHARS_MAX = 4 * 1024 * 1024
/** Of schemas that refer to others. */
const DEPTH_MAX = 50

export const SCHEMA_TYPES: readonly SchemaType[] = ['JSON', 'PROTOBUF', 'AVRO']

export interface SchemaText {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: readonly SchemaReference[]
}

/** A schema with the texts of its references. */
export interface SchemaSource {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: ReferencedTexts
}

const FORMATS: ReadonlyMap<SchemaType, SchemaFormat> = new Map(
  [avroFormat, jsonFormat(), protobufFormat].map(format => [format.type, format])
)

export class ParsedSchemas {
  readonly #kept = new Map<SchemaVersion, ParsedSchema>()
  #keptChars = 0

  /** A registered one. Throws RegistryRefused for what another registry took and this one cannot read. */
  of(version: SchemaVersion, state: RegistryState): ParsedSchema {
    const known = this.#kept.get(version)
    const schema = known ?? this.parse(version, version.subject, state)
    // Behind the others: the first one is the next to go.
    this.#kept.delete(version)
    this.#kept.set(version, schema)
    if (known === undefined) this.#keptChars += version.schema.length
    for (const oldest of this.#kept.keys()) {
      if (this.#kept.size <= KEPT_MAX && this.#keptChars <= KEPT_CHARS_MAX) break
      this.#kept.delete(oldest)
      this.#keptChars -= oldest.schema.length
    }
    return schema
  }

  /** One from a request, under the lenient rules of stored schemas. Throws RegistryRefused. */
  parse(text: SchemaText, subject: string, state: RegistryState): ParsedSchema {
    return parseSource(this.source(text, subject, state), false)
  }

  /** Applies the strict rules for new schemas. Throws RegistryRefused with what is wrong. */
  validate(text: SchemaText, subject: string, state: RegistryState): void {
    if (this.isTooLarge(text, subject, state)) {
      throw refused.tooLarge(`a schema and its references may have ${TOTAL_CHARS_MAX} characters together`)
    }
    parseSource(this.source(text, subject, state), true)
  }

  /** Parses nothing. */
  isTooLarge(text: SchemaText, subject: string, state: RegistryState): boolean {
    const texts = [text.schema, ...this.referenced(text, subject, state).values()]
    return texts.reduce((sum, { length }) => sum + length, 0) > TOTAL_CHARS_MAX
  }

  /** The texts that a schema refers to, also through others; inner ones first. */
  referenced(
    { references }: Pick<SchemaText, 'references'>,
    subject: string,
    state: RegistryState
  ): Map<string, string> {
    const texts = new Map<string, string>()
    const follow = (list: readonly SchemaReference[], parent: string, depth: number): void => {
      if (depth > DEPTH_MAX) throw refused.invalidSchema(`more than ${DEPTH_MAX} schemas refer to each other in a row`)
      for (const { name, subject: target, version } of list) {
        if (texts.has(name)) continue
        const full = relativeTo(parent, target)
        const found = version === -1 ? state.latest(full) : state.version(full, version)
        if (found === undefined) {
          throw refused.invalidSchema(`reference ${name}: '${target}' has no version ${version}`)
        }
        follow(found.references, full, depth + 1)
        texts.set(name, found.schema)
      }
    }
    follow(references, subject, 0)
    return texts
  }

  /** Throws RegistryRefused if a reference is missing. */
  source(text: SchemaText, subject: string, state: RegistryState): SchemaSource {
    return { schemaType: text.schemaType, schema: text.schema, references: this.referenced(text, subject, state) }
  }
}

/** Throws RegistryRefused. */
export function parseSource({ schemaType, schema, references }: SchemaSource, isNew: boolean): ParsedSchema {
  const format = FORMATS.get(schemaType)
  if (format === undefined) throw refused.invalidSchema(`schemaType ${schemaType} is not supported`)
  return refusingInvalid(format.type, () => format.parse(schema, references, isNew))
}

/** Turns SchemaInvalid into the response 42201. */
export function refusingInvalid<T>(type: SchemaType, work: () => T): T {
  try {
    return work()
  } catch (error) {
    // A long chain of named types overflows the stack.
    if (!(error instanceof SchemaInvalid || error instanceof RangeError)) throw error
    throw refused.invalidSchema(`invalid ${type} schema: ${error.message}`)
  }
}
