// Converts Protobuf messages to and from JSON, with the message indexes that select a message of the file.
import type { DescMessage } from '@bufbuild/protobuf'
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import { PayloadReader } from '../schema/payload-reader.ts'
import { ParsedProto } from '../schema/protobuf/format.ts'
import type { ProtoMessage } from '../schema/protobuf/model.ts'
import { checkMessage, readIndexes } from '../schema/protobuf/payload.ts'
import { type ProtoTypes, qualifiedName } from '../schema/protobuf/types.ts'
import type { CodecOptions, RecordCodec, WrittenSchema } from './codec.ts'
import { parseRecordJson } from './json-input.ts'
import { MessageReader } from './protobuf-input.ts'
import { MessagePrinter } from './protobuf-output.ts'
import { registryOf } from './protobuf-registry.ts'

export function protobufCodec({ schema, references }: WrittenSchema, options: CodecOptions = {}): RecordCodec {
  const { types } = new ParsedProto(schema, references, false)
  const { warn = () => {}, message } = options
  const registry = registryOf(types)
  const printer = new MessagePrinter(registry, options)
  const input = new MessageReader(registry, warn)
  return {
    decode(payload) {
      const reader = new PayloadReader(payload)
      const type = readIndexes(types, reader)
      const bytes = payload.subarray(reader.position)
      checkMessage(type, reader)
      if (type.isAmbiguous) {
        warn(`read as ${type.fullName}; a serializer that counts map entries as nested messages means an earlier one`)
      }
      return printer.print(registry.getMessage(type.fullName) as DescMessage, bytes)
    },
    encode(json) {
      const { fullName, prefix } = locateMessage(types, message)
      return Buffer.concat([prefix, input.encode(registry.getMessage(fullName) as DescMessage, parseRecordJson(json))])
    }
  }
}

/** Returns a message's full name and encoded message indexes. `name` may omit the package. */
function locateMessage({ file }: ProtoTypes, name = file.messages[0]?.name): { fullName: string; prefix: Uint8Array } {
  if (name === undefined) throw new Error('the schema has no message')
  const localName = name.startsWith(`${file.package}.`) ? name.slice(file.package.length + 1) : name
  let candidates: readonly ProtoMessage[] = file.messages
  const indexes = localName.split('.').map(part => {
    const index = candidates.findIndex(candidate => candidate.name === part)
    if (index < 0) throw new Error(`the schema has no message ${name}`)
    candidates = candidates[index]?.messages ?? []
    return index
  })
  const writer = new BinaryWriter()
  for (const number of indexes.join() === '0' ? [0] : [indexes.length, ...indexes]) writer.sint32(number)
  return { fullName: qualifiedName(file.package, localName), prefix: writer.finish() }
}
