// Turns message schemas into lazily compiled codecs, and pairs a request and a response codec as an API.
import { withFieldPath } from '../primitives/codec-error.ts'
import type { WireReader } from '../primitives/wire-reader.ts'
import type { WireWriter } from '../primitives/wire-writer.ts'
import { compileStructDecode, type Decode } from './compile-decode.ts'
import { compileEncodeSteps, compileStructEncode, type Encode, type EncodeSteps } from './compile-encode.ts'
import type { AnyField, FieldSpec, Input, OutputOf } from './field.ts'
import { includesVersion, parseVersions, type VersionRange } from './versions.ts'

export interface MessageCodec<T> {
  readonly name: string
  readonly fields: readonly FieldSpec[]
  /** Versions that can be encoded and decoded. */
  readonly versions: VersionRange
  /** First flexible version, Infinity when there is none. */
  readonly flexibleFrom: number
  /**
   * Decodes a message. Fields that the version lacks get their default value. Does not check for trailing bytes. Throws
   * DecodeError, or RangeError for an unsupported version.
   */
  decode(reader: WireReader, version: number): T
  /**
   * Encodes a message, with defaults for omitted fields. Throws EncodeError for a value out of range, or a non-default
   * value in a non-ignorable field that the version lacks. Throws RangeError for an unsupported version.
   */
  encode(writer: WireWriter, value: Input<T>, version: number): void
  /** Like `encode`, but yields after each element of a top-level array. `value` must not change meanwhile. */
  encodeSteps(writer: WireWriter, value: Input<T>, version: number): Generator<void, void>
}

export interface MessageDefinition<F extends readonly AnyField[]> {
  readonly name: string
  readonly versions: string
  /** Versions with compact lengths and tagged fields, such as '9+'; 'never' when there are none. */
  readonly flexible: string
  readonly fields: F
}

/** A message's codec together with its schema: the table of fields from which the codec is compiled. */
export interface MessageTable<F extends readonly AnyField[]> extends MessageCodec<OutputOf<F>> {
  readonly definition: MessageDefinition<F>
  readonly fields: F
}

/** The decoded type of a message schema. */
export type Message<Table> = Table extends MessageCodec<infer T> ? T : never

/**
 * Creates a codec from a message definition. Nothing is compiled before the first use of a version, so that start-up
 * stays short.
 */
export function message<const F extends readonly AnyField[]>(definition: MessageDefinition<F>): MessageTable<F> {
  const { name, fields } = definition
  const versions = parseVersions(definition.versions)
  const flexible = parseVersions(definition.flexible)
  const flexibleFrom = flexible.max < flexible.min ? Number.POSITIVE_INFINITY : flexible.min
  const decoders: (Decode | undefined)[] = []
  const encoders: (Encode | undefined)[] = []
  const stepEncoders: (EncodeSteps | undefined)[] = []

  function wireFormatOf(version: number): { version: number; flexible: boolean } {
    if (!Number.isInteger(version) || !includesVersion(versions, version)) {
      throw new RangeError(`${name} has versions ${definition.versions}, not ${version}`)
    }
    return { version, flexible: version >= flexibleFrom }
  }

  return {
    definition,
    name,
    fields,
    versions,
    flexibleFrom,
    decode(reader, version) {
      const decode = (decoders[version] ??= compileStructDecode(fields, wireFormatOf(version)))
      try {
        return decode(reader) as OutputOf<F>
      } catch (error) {
        throw withFieldPath(error, `${name} v${version}`)
      }
    },
    *encodeSteps(writer, value, version) {
      const encode = (stepEncoders[version] ??= compileEncodeSteps(fields, wireFormatOf(version)))
      try {
        yield* encode(writer, value)
      } catch (error) {
        throw withFieldPath(error, `${name} v${version}`)
      }
    },
    encode(writer, value, version) {
      const encode = (encoders[version] ??= compileStructEncode(fields, wireFormatOf(version)))
      try {
        encode(writer, value)
      } catch (error) {
        throw withFieldPath(error, `${name} v${version}`)
      }
    }
  }
}

/** Makes the codec of a response, which has the same versions as its request and is named after it. */
export function responseTo<const F extends readonly AnyField[]>(
  { definition }: { readonly definition: MessageDefinition<readonly AnyField[]> },
  fields: F
): MessageTable<F> {
  return message({ ...definition, name: definition.name.replace(/Request$/, 'Response'), fields })
}

/** A Kafka API: its key, its name, and its request and response codecs. */
export interface ApiSchema<Req, Res> {
  readonly key: number
  readonly name: string
  /** The versions that ApiVersions advertises. */
  readonly versions: VersionRange
  /** The versions that can be decoded. They differ from `versions` only for Produce. */
  readonly accepted: VersionRange
  /** The last version with topic names instead of ids. StreamBus's client uses it by default. */
  readonly namesUntil?: number
  readonly request: MessageCodec<Req>
  readonly response: MessageCodec<Res>
}

/**
 * Pairs the request and response codecs of an API, which must cover the same versions. The API is named after its
 * request.
 */
export function api<Req, Res>(
  key: number,
  request: MessageCodec<Req>,
  response: MessageCodec<Res>,
  { advertised, namesUntil }: { readonly advertised?: VersionRange; readonly namesUntil?: number } = {}
): ApiSchema<Req, Res> {
  const name = request.name.replace(/Request$/, '')
  const accepted = request.versions
  if (accepted.min !== response.versions.min || accepted.max !== response.versions.max) {
    throw new TypeError(`${name}: request and response cover different versions`)
  }
  const schema = { key, name, versions: advertised ?? accepted, accepted, request, response }
  return namesUntil === undefined ? schema : { ...schema, namesUntil }
}
