// Avro records ↔ the JSON encoding of Avro's specification, in which a union names its branch: `{"string": "a"}`.
import { ParsedAvro } from '../schema/avro/format.ts'
import { avroJson } from '../schema/avro/json-of.ts'
import { AvroWriter } from './avro-writer.ts'
import type { CodecOptions, RecordCodec, WrittenSchema } from './codec.ts'
import { parseRecordJson } from './json-input.ts'

export function avroCodec({ schema, references }: WrittenSchema, options: CodecOptions): RecordCodec {
  const { root } = new ParsedAvro(schema, references, false)
  const { warn = () => {}, hasLogicalTypes = false, hasBareUnions = false } = options
  const style = hasBareUnions ? 'bare' : hasLogicalTypes ? 'logical' : 'avro'
  return {
    decode: payload => avroJson(root, payload, style, warn),
    encode: json => new AvroWriter(warn, hasBareUnions).encode(root, parseRecordJson(json))
  }
}
