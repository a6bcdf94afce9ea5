// The interface that every schema format implements, and the incompatibilities that it reports.
import { type Json, parseJson } from './json-text.ts'

export type SchemaType = 'AVRO' | 'JSON' | 'PROTOBUF'

/**
 * How strictly JSON Schemas are compared. LENIENT allows adding and removing properties, whether or not the schema
 * accepts undeclared properties.
 */
export type CompatibilityPolicy = 'STRICT' | 'LENIENT'

export interface ParsedSchema {
  readonly type: SchemaType
  /** The text that is stored and used for lookups. */
  readonly canonical: string
  /** The canonical text without insignificant differences, such as the order of properties. */
  normalized(): string
  /** A comparison key that is equal for equivalent schemas, even if their normalized texts differ. Never stored. */
  identity?(): string
  /** The canonical text in a form that is the same whichever registry or release stored the schema. */
  portable?(): string
  /** The text in the `format` that a request names; the canonical text for an unknown format. */
  formatted(format: string): string
  /** Why this schema cannot read data written with `writer`, a schema of the same type; empty if it can. */
  incompatibilities(writer: ParsedSchema, policy: CompatibilityPolicy): readonly Incompatibility[]
  /**
   * Throws PayloadProblem if the payload, without the schema id, is not valid for this schema.
   * With `isOnEventLoop` it may throw TooCostly instead of blocking the event loop.
   */
  checkPayload(bytes: Uint8Array, isOnEventLoop?: boolean): void
  /** The payload as JSON for display; absent if the format has no such decoder. Throws PayloadProblem. */
  jsonOf?(bytes: Uint8Array): string
}

/** The texts of all direct and indirect references by name, dependencies first. */
export type ReferencedTexts = ReadonlyMap<string, string>

export interface SchemaFormat {
  readonly type: SchemaType
  /**
   * Throws SchemaInvalid. `isNew` applies the strict checks for a new registration, which are skipped for a schema
   * that an earlier release or another registry stored.
   */
  parse(text: string, references: ReferencedTexts, isNew: boolean): ParsedSchema
}

/** An error in a schema. The message is shown to its author. */
export class SchemaInvalid extends Error {
  override readonly name = 'SchemaInvalid'
}

/** One incompatibility between a reader schema and a writer schema. */
export interface Incompatibility {
  /** The error code of the broken rule. The codes are those of Confluent's registry, because programs match on them. */
  readonly rule: string
  /** A JSON pointer into the schema. */
  readonly path: string
  /** A description. `reader` and `writer` are the labels of the two schemas: 'new' and 'old', in either order. */
  readonly describe: (reader: string, writer: string) => string
}

/** The maximum number of incompatibilities for one pair of schemas. */
export const INCOMPATIBILITIES_MAX = 100

/** The maximum number of names that a description lists. */
const LISTED_NAMES_MAX = 20

export function listText<T>(items: readonly T[], nameOf: (item: T) => string = String): string {
  const names = items.slice(0, LISTED_NAMES_MAX).map(nameOf).join(', ')
  return items.length > LISTED_NAMES_MAX ? `${names} and ${items.length - LISTED_NAMES_MAX} more` : names
}

export function incompatibilityText({ rule, path, describe }: Incompatibility, reader: string, writer: string): string {
  return `{errorType:"${rule}", path:"${path}", description:"${describe(reader, writer)}"}`
}

/** Throws SchemaInvalid. */
export function parseSchemaJson(text: string): Json {
  try {
    return parseJson(text)
  } catch (error) {
    throw new SchemaInvalid(`not valid JSON: ${(error as Error).message}`)
  }
}

/** A schema with the texts of its references. */
export interface SchemaSource {
  readonly schemaType: SchemaType
  readonly schema: string
  readonly references: ReferencedTexts
}
