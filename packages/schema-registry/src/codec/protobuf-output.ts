// A Protobuf message as JSON. Unlike ProtoJSON, well-known types show their fields unless `hasLogicalTypes` is set.
import {
  type DescField,
  type DescMessage,
  type FileRegistry,
  fromBinary,
  ScalarType,
  toJsonString
} from '@bufbuild/protobuf'
import { isReflectList, isReflectMap, isReflectMessage, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { type Any, FieldDescriptorProto_Type as Type } from '@bufbuild/protobuf/wkt'
import { floatText, shortestFloat } from '../schema/decimal.ts'
import type { CodecOptions } from './codec.ts'
import { unknownFieldsWarning, warnOfLosses } from './protobuf-losses.ts'
import { namesOf } from './protobuf-registry.ts'

export const ANY_TYPE_NAME = 'google.protobuf.Any'
/** ProtoJSON writes these types as a string. */
export const STRING_ENCODED_TYPES = /^google\.protobuf\.(Timestamp|Duration|FieldMask)$/

export class MessagePrinter {
  readonly #registry: FileRegistry
  readonly #options: CodecOptions
  /** The warnings already reported for the current record. */
  readonly #reportedWarnings = new Set<string>()

  constructor(registry: FileRegistry, options: CodecOptions) {
    this.#registry = registry
    this.#options = options
  }

  print(type: DescMessage, bytes: Uint8Array): string {
    this.#reportedWarnings.clear()
    return this.#message(this.#decode(type, bytes))
  }

  #decode(type: DescMessage, bytes: Uint8Array): ReflectMessage {
    const message = reflect(type, fromBinary(type, bytes))
    warnOfLosses(type, bytes, text => this.#warn(text))
    return message
  }

  #warn(text: string): void {
    if (this.#reportedWarnings.has(text)) return
    this.#reportedWarnings.add(text)
    this.#options.warn?.(text)
  }

  #message(message: ReflectMessage): string {
    const { desc } = message
    if (
      this.#options.hasLogicalTypes === true &&
      STRING_ENCODED_TYPES.test(desc.typeName) &&
      message.getUnknown() === undefined
    ) {
      try {
        return toJsonString(desc, message.message)
      } catch {
        // The value is out of range for the string form, so its fields are printed.
      }
    }
    return `{${this.#members(message).join()}}`
  }

  #members(message: ReflectMessage): string[] {
    const { typeName } = message.desc
    const unknownFieldNumbers = new Set(message.getUnknown()?.map(({ no }) => no))
    // Unknown fields include the values that a closed enum does not list.
    if (unknownFieldNumbers.size > 0) this.#warn(unknownFieldsWarning(unknownFieldNumbers, typeName))
    if (typeName === ANY_TYPE_NAME && this.#options.hasLogicalTypes === true) {
      const { typeUrl, value } = message.message as Any
      const type = packedType(this.#registry, typeUrl)
      if (type !== undefined && type.typeName !== ANY_TYPE_NAME) {
        return [`"@type":${JSON.stringify(typeUrl)}`, ...this.#members(this.#decode(type, value))]
      }
    }
    const keys = keysOf(message.desc)
    const presentFields = message.sortedFields.filter(field => message.isSet(field))
    return presentFields.map(field => `${JSON.stringify(keys.get(field))}:${this.#value(field, message.get(field))}`)
  }

  #value(field: DescField, value: unknown): string {
    if (isReflectList(value)) return `[${[...value].map(item => this.#value(field, item)).join()}]`
    if (isReflectMap(value))
      return `{${[...value].map(([key, item]) => `${JSON.stringify(String(key))}:${this.#value(field, item)}`).join()}}`
    if (isReflectMessage(value)) return this.#message(value)
    if (field.enum !== undefined)
      return JSON.stringify(field.enum.values.find(({ number }) => number === value)?.name ?? value)
    if (value instanceof Uint8Array) return `"${Buffer.from(value).toString('base64')}"`
    if (typeof value !== 'number') return JSON.stringify(typeof value === 'bigint' ? String(value) : value)
    return floatText(
      field.scalar === ScalarType.FLOAT && this.#options.hasLogicalTypes === true ? shortestFloat(value) : value
    )
  }
}

export function packedType(registry: FileRegistry, typeUrl: string): DescMessage | undefined {
  return registry.getMessage(typeUrl.slice(typeUrl.lastIndexOf('/') + 1))
}

const JSON_KEY_CACHE = new WeakMap<DescMessage, ReadonlyMap<DescField, string>>()

/** The JSON key of each field: its name in camel case, except where two fields would then have the same key. */
export function keysOf(type: DescMessage): ReadonlyMap<DescField, string> {
  const cachedKeys = JSON_KEY_CACHE.get(type)
  if (cachedKeys !== undefined) return cachedKeys
  const byKey = Map.groupBy(type.fields, field => {
    const [name] = namesOf(field)
    const group = field.message?.name ?? ''
    if (field.proto.type === Type.GROUP) return group.charAt(0).toLowerCase() + group.slice(1)
    return name.replace(/(?<=[^.])_([a-z])(?=\w*$)/g, (_all, char: string) => char.toUpperCase())
  })
  const keys = new Map(
    [...byKey].flatMap(([key, fields]) =>
      fields.map(field => [field, fields.length > 1 ? namesOf(field)[0] : key] as const)
    )
  )
  JSON_KEY_CACHE.set(type, keys)
  return keys
}
