// Avro records ↔ the JSON encoding of Avro's specification, in which a union names its branch: `{"string": "a"}`.
import { ParsedAvro } from '../schema/avro/format.ts'
import { avroJson } from '../schema/avro/json-of.ts'
import { AvroWriter } from './avro-writer.ts'
import type { CodecOptions, RecordCodec, WrittenSchema } from './codec.ts'
import { parseRecordJson } from './json-input.ts'

export function avroCodec({ schema, references }: WrittenSchema, options: CodecOptions): RecordCodec {
  const { root } = new ParsedAvro(schema, references, false)
  const { warn = () => {}, hasLogicalTypes = false } = options
  return {
    decode: payload => avroJson(root, payload, hasLogicalTypes ? 'logical' : 'avro', warn),
    encode: json => new AvroWriter(warn).encode(root, parseRecordJson(json))
  }
}
