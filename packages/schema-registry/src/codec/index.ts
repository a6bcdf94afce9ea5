// Converts record payloads, the bytes after the schema id, to and from JSON.
import { jsonFormat } from '../schema/json/format.ts'
import { writeJson } from '../schema/json-text.ts'
import { avroCodec } from './avro.ts'
import type { CodecOptions, RecordCodec, WrittenSchema } from './codec.ts'
import { parseRecordJson } from './json-input.ts'
import { protobufCodec } from './protobuf.ts'

export type { CodecOptions, RecordCodec, WrittenSchema } from './codec.ts'
export { type RegisteredSchema, writtenSchema } from './registered.ts'

const UTF8 = new TextDecoder('utf-8', { fatal: true })

export function recordCodec(written: WrittenSchema, options: CodecOptions = {}): RecordCodec {
  switch (written.schemaType) {
    case 'AVRO':
      return avroCodec(written, options)
    case 'JSON':
      return jsonCodec(written)
    case 'PROTOBUF':
      return protobufCodec(written, options)
  }
}

function jsonCodec({ schema, references }: WrittenSchema): RecordCodec {
  const parsed = jsonFormat().parse(schema, references, false)
  return {
    decode: payload => oneLine(UTF8.decode(payload)),
    encode(json) {
      const payload = Buffer.from(oneLine(json))
      parsed.checkPayload(payload)
      return payload
    }
  }
}

function oneLine(json: string): string {
  return writeJson(parseRecordJson(json))
}
