// What the registry asks of a schema, whatever it is written in.
import type { Finding } from './finding.ts'

export type SchemaType = 'AVRO' | 'JSON' | 'PROTOBUF'

/** How strictly JSON Schemas are compared: LENIENT lets properties come and go in open and closed objects. */
export type CompatibilityPolicy = 'STRICT' | 'LENIENT'

export interface ParsedSchema {
  readonly type: SchemaType
  /** The text that is stored, and by which a schema is known again. */
  readonly canonical: string
  /** A canonical text that leaves out what has no meaning, such as the order of properties. */
  normalized(): string
  /** Equal for two spellings of one schema whose normalized texts may differ. Never stored. */
  identity?(): string
  /** The canonical text without the differences between the registries and releases that may have stored it. */
  portable?(): string
  /** The text in a form that some clients ask for; the canonical one for a format that is not known. */
  formatted(format: string): string
  /** Why this schema cannot read what was written with `writer`, a schema of the same type; empty when it can. */
  findings(writer: ParsedSchema, policy: CompatibilityPolicy): readonly Finding[]
  /**
   * Throws PayloadProblem for bytes, without the id in front of them, that no program with this schema can read.
   * With `isBrief` it may throw TooCostly instead of blocking the event loop.
   */
  checkPayload(bytes: Uint8Array, isBrief?: boolean): void
  /** The same bytes as JSON, for people; absent where they cannot be shown so. Throws PayloadProblem. */
  jsonOf?(bytes: Uint8Array): string
}

/** The texts of all schemas that one refers to, also through others, by the name that is used; inner ones first. */
export type ReferencedTexts = ReadonlyMap<string, string>

export interface SchemaFormat {
  readonly type: SchemaType
  /**
   * Throws SchemaInvalid. `isNew` asks more of a schema that is to be registered than of one that was stored by an
   * earlier version or another registry.
   */
  parse(text: string, references: ReferencedTexts, isNew: boolean): ParsedSchema
}

/** A sentence for the author of a schema. */
export class SchemaInvalid extends Error {
  override readonly name = 'SchemaInvalid'
}
