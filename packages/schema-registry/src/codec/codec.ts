// The interface of a codec, which converts the records of one schema to and from JSON.
import type { SchemaSource } from '../schema/parsed-schema.ts'

/** The writer schema of a record. */
export type WrittenSchema = SchemaSource

export interface CodecOptions {
  /** Called when a conversion is not exact, such as for a rounded float or an unknown field. */
  readonly warn?: (text: string) => void
  /** `decode` prints decimals, dates, times and UUIDs in their text form. `encode` always accepts both forms. */
  readonly hasLogicalTypes?: boolean
  /** Avro values are as in application code: a union does not name its branch, and a decimal is its text. */
  readonly hasBareUnions?: boolean
  /** The Protobuf message that `encode` writes. Default: the first of the file. */
  readonly message?: string | undefined
}

/** Both methods throw an error that describes the mismatch. */
export interface RecordCodec {
  /** Returns the payload as one line of JSON. */
  decode(payload: Buffer): string
  encode(json: string): Buffer
}
