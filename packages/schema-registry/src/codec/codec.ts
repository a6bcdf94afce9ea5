// What turns records of one schema into JSON and back.
import type { SchemaType } from '../schema/parsed-schema.ts'

export interface WrittenSchema {
  readonly schemaType: SchemaType
  readonly schema: string
  /** Texts of all schemas that it refers to, by name; inner ones first. */
  readonly references: ReadonlyMap<string, string>
}

export interface CodecOptions {
  /** Told when a value is not carried over exactly, such as a rounded float or an unknown field. */
  readonly warn?: (text: string) => void
  /** `decode` prints decimals, dates, times and UUIDs as people write them. `encode` always takes both forms. */
  readonly hasLogicalTypes?: boolean
  /** The Protobuf message that `encode` writes. Default: the first of the file. */
  readonly message?: string | undefined
}

/** Both throw an error that says what does not fit. */
export interface RecordCodec {
  /** One line of JSON. */
  decode(payload: Buffer): string
  encode(json: string): Buffer
}
