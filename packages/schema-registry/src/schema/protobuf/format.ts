// The registry's Protobuf format.
import { toBinary } from '@bufbuild/protobuf'
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import {
  type Incompatibility,
  type ParsedSchema,
  type ReferencedTexts,
  type SchemaFormat,
  SchemaInvalid
} from '../parsed-schema.ts'
import { PayloadReader } from '../payload-reader.ts'
import { checkProto } from './check.ts'
import { compareProto } from './compare.ts'
import { decodeDescriptor, fromDescriptor } from './from-descriptor.ts'
import { foldEntries, type ProtoFile } from './model.ts'
import { normalizeProto } from './normalize.ts'
import { OptionCodec } from './options.ts'
import { parseProto } from './parse.ts'
import { checkProtobuf } from './payload.ts'
import { printProto } from './print.ts'
import { toDescriptor } from './to-descriptor.ts'
import { type ProtoReference, type ProtoReferences, ProtoTypes } from './types.ts'

export const protobufFormat: SchemaFormat = {
  type: 'PROTOBUF',
  parse: (text, references, isNew) => new ParsedProto(text, references, isNew)
}

export class ParsedProto implements ParsedSchema {
  readonly type = 'PROTOBUF'
  readonly types: ProtoTypes
  readonly #isDescriptor: boolean
  #canonical: string | null = null

  constructor(text: string, references: ReferencedTexts, isNew: boolean) {
    const files = new Map<string, ProtoReference>()
    for (const [name, importText] of references) files.set(name, parseReference(name, importText, files))
    this.types = new ProtoTypes(parseFile(text, files), files)
    this.#isDescriptor = isSerialized(text)
    if (isNew) checkProto(this.types)
  }

  get canonical(): string {
    return (this.#canonical ??= printProto(this.types.file))
  }

  /**
   * If the client sent a descriptor, map entry messages that precede another nested message are kept, because the
   * client's serializer identifies a message by its position.
   */
  normalized(): string {
    return printProto(normalizeProto(this.types, this.#isDescriptor ? 'trailing' : 'all'))
  }

  /** Converts to a descriptor and back, so that equivalent ways to write a schema give the same text. */
  identity(): string {
    const options = new OptionCodec(this.types)
    const descriptor = toDescriptor(normalizeProto(this.types, 'all'), this.types, options)
    return [printProto(fromDescriptor(descriptor, options.decode)), ...options.droppedOptions].join('\n')
  }

  /** Removes two differences between stored forms of a descriptor: explicit map entries and proto2's `optional`. */
  portable(): string {
    const { file } = this.types
    const text = printProto({ ...file, messages: file.messages.map(message => foldEntries(message, 'trailing')) })
    return (file.syntax ?? 'proto2') === 'proto2' ? text.replace(/^( +)optional /gm, '$1') : text
  }

  /** `serialized` is the FileDescriptorProto in Base64, which Python's client works with. */
  formatted(format: string): string {
    if (format !== 'serialized') return this.canonical
    const descriptor = toDescriptor(this.types.file, this.types, new OptionCodec(this.types))
    return Buffer.from(toBinary(FileDescriptorProtoSchema, descriptor)).toString('base64')
  }

  incompatibilities(writer: ParsedSchema): readonly Incompatibility[] {
    return writer instanceof ParsedProto ? compareProto(this.types, writer.types) : []
  }

  checkPayload(bytes: Uint8Array): void {
    checkProtobuf(this.types, new PayloadReader(bytes))
  }
}

/** Whether the schema is a Base64-encoded file descriptor rather than .proto source. Clients may send either. */
export function isSerialized(text: string): boolean {
  return /^[A-Za-z0-9+/\s]+(?:={1,2}\s*)?$/.test(text)
}

function parseFile(text: string, references: ProtoReferences): ProtoFile {
  const descriptor = isSerialized(text) ? decodeDescriptor(text) : null
  if (descriptor === null) return parseProto(text)
  // Custom options are extensions, which the file itself or its imports declare.
  const types = new ProtoTypes(
    fromDescriptor(descriptor, () => []),
    references
  )
  try {
    return fromDescriptor(descriptor, new OptionCodec(types).decode)
  } catch (error) {
    throw new SchemaInvalid(`the options of the descriptor cannot be read: ${(error as Error).message}`)
  }
}

function parseReference(name: string, text: string, references: ProtoReferences): ProtoReference {
  try {
    return { file: parseFile(text, references), text }
  } catch (error) {
    if (error instanceof SchemaInvalid) throw new SchemaInvalid(`reference ${name}: ${error.message}`)
    throw error
  }
}
