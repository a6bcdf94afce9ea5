// Converts JSON to a Protobuf message. Accepts ProtoJSON, and also well-known types written as ordinary messages, as
// `streambus consume` prints them.
import {
  create,
  type DescField,
  type DescMessage,
  type DescOneof,
  type FileRegistry,
  fromJson,
  ScalarType,
  toBinary
} from '@bufbuild/protobuf'
import { type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { FeatureSet_FieldPresence as Presence } from '@bufbuild/protobuf/wkt'
import { decimalOf, scaledInteger, twosComplement } from '../schema/decimal.ts'
import { digitsOf, isArray, isObject, type Json, type JsonObject, parseJson } from '../schema/json-text.ts'
import { parseTime } from '../schema/time-text.ts'
import { checkWellFormed, floatingNumber, throwInvalidValue, wholeNumber } from './json-input.ts'
import { ANY_TYPE_NAME, keysOf, packedType, STRING_ENCODED_TYPES } from './protobuf-output.ts'
import { namesOf } from './protobuf-registry.ts'

const WRAPPER_TYPES = /^google\.protobuf\.(Double|Float|U?Int(32|64)|Bool|String|Bytes)Value$/
const VALUE_TYPE_NAME = 'google.protobuf.Value'
const DYNAMIC_TYPES = /^google\.protobuf\.(Struct|Value|ListValue)$/
const BASE64 = /^(?:[\w+/-]{4})*(?:[\w+/-]{2}(?:==)?|[\w+/-]{3}=?)?$/
const DURATION = /^-?\d+(\.\d{1,9})?s$/
const NUMERAL = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/

export class MessageReader {
  readonly #registry: FileRegistry
  readonly #warn: (text: string) => void
  readonly #fields = new Map<DescMessage, ReadonlyMap<string, DescField>>()

  constructor(registry: FileRegistry, warn: (text: string) => void) {
    this.#registry = registry
    this.#warn = warn
  }

  /** Throws if the value does not match the type. */
  encode(type: DescMessage, value: Json): Uint8Array {
    return toBinary(type, this.#readMessage(type, value).message)
  }

  #readMessage(type: DescMessage, value: Json): ReflectMessage {
    if (DYNAMIC_TYPES.test(type.typeName)) return this.#readDynamic(type, value)
    if (isObject(value))
      return this.#readObject(type, type.typeName === ANY_TYPE_NAME && '@type' in value ? this.#packAny(value) : value)
    if (WRAPPER_TYPES.test(type.typeName)) return this.#readObject(type, { value })
    const fields = typeof value === 'string' || digitsOf(value) !== null ? logicalFields(type.typeName, value) : null
    if (fields !== null) return this.#readObject(type, fields)
    if (!STRING_ENCODED_TYPES.test(type.typeName) || typeof value !== 'string')
      return throwInvalidValue(type.name, value)
    // Validate a Duration such as `90.5s` here, because @bufbuild/protobuf ignores any text after the `s`.
    if (type.name === 'Duration' && !DURATION.test(value)) {
      throw new Error(`invalid Duration: ${JSON.stringify(value)}; write it as 90.5s, with at most 9 decimal places`)
    }
    return reflect(type, fromJson(type, checkWellFormed(value)))
  }

  /** Converts JSON to a Struct, Value or ListValue. Also accepts their message form, such as `{"boolValue": true}`. */
  #readDynamic(type: DescMessage, value: Json): ReflectMessage {
    if (isObject(value) && isMessageForm(type.name, value)) return this.#readObject(type, value)
    const fields = valueFields(value)
    const messageFields = type.name === 'Value' ? fields : fields[type.name === 'Struct' ? 'structValue' : 'listValue']
    return isObject(messageFields) ? this.#readObject(type, messageFields) : throwInvalidValue(type.name, value)
  }

  #packAny({ '@type': typeUrl = null, ...fields }: JsonObject): JsonObject {
    const type = typeof typeUrl === 'string' ? packedType(this.#registry, typeUrl) : undefined
    if (type === undefined) {
      throw new Error(
        `the schema does not define ${JSON.stringify(typeUrl)}; write this Any as {"typeUrl": …, "value": BASE64}`
      )
    }
    const isWrapped =
      [STRING_ENCODED_TYPES, DYNAMIC_TYPES].some(names => names.test(type.typeName)) || type.typeName === ANY_TYPE_NAME
    const content = isWrapped && Object.keys(fields).join() === 'value' ? (fields['value'] ?? null) : fields
    return { typeUrl, value: Buffer.from(this.encode(type, content)).toString('base64') }
  }

  #readObject(type: DescMessage, value: JsonObject): ReflectMessage {
    const message = reflect(type, create(type))
    const seenKeys = new Map<DescField | DescOneof, string>()
    for (const [key, item] of Object.entries(value)) {
      const field = this.#fieldsOf(type).get(key)
      if (field === undefined) throw new Error(`${type.name} has no field ${key}`)
      if (item === null && !(field.fieldKind === 'message' && field.message.typeName === VALUE_TYPE_NAME)) continue
      const otherKey = seenKeys.get(field.oneof ?? field)
      if (otherKey !== undefined) {
        throw new Error(
          `${type.name} takes ${otherKey} or ${key}, not both: they are ${field.oneof ? 'in one oneof' : 'one field'}`
        )
      }
      seenKeys.set(field.oneof ?? field, key)
      this.#set(message, field, item)
    }
    const missingField = type.fields.find(field => field.presence === Presence.LEGACY_REQUIRED && !seenKeys.has(field))
    if (missingField !== undefined) throw new Error(`${type.name} needs the field ${namesOf(missingField)[0]}`)
    return message
  }

  #set(message: ReflectMessage, field: DescField, value: Json): void {
    const [name] = namesOf(field)
    if (field.fieldKind === 'list') {
      const list = message.get(field)
      for (const item of isArray(value) ? value : throwInvalidValue(name, value)) list.add(this.#item(field, item))
    } else if (field.fieldKind === 'map') {
      const map = message.get(field)
      for (const [text, item] of isObject(value) ? Object.entries(value) : throwInvalidValue(name, value)) {
        const isFlag = field.mapKey === ScalarType.BOOL && (text === 'true' || text === 'false')
        const key = this.#scalar(name, field.mapKey, isFlag ? text === 'true' : text)
        if (map.has(key)) throw new Error(`${name} has the key ${text} twice`)
        map.set(key, this.#item(field, item))
      }
    } else message.set(field, this.#item(field, value))
  }

  #item(field: DescField, value: Json): unknown {
    const [name] = namesOf(field)
    if (field.message !== undefined) return this.#readMessage(field.message, value)
    if (field.enum === undefined) return this.#scalar(name, field.scalar, value)
    const enumValue = field.enum.values.find(candidate => candidate.name === value || candidate.number === value)
    if (enumValue !== undefined) return enumValue.number
    return field.enum.open && typeof value === 'number'
      ? this.#scalar(name, ScalarType.INT32, value)
      : throwInvalidValue(name, value)
  }

  #scalar(name: string, type: ScalarType, value: Json): unknown {
    const isText = typeof value === 'string'
    if (type === ScalarType.STRING) return isText ? checkWellFormed(value) : throwInvalidValue(name, value)
    if (type === ScalarType.BOOL) return typeof value === 'boolean' ? value : throwInvalidValue(name, value)
    if (type === ScalarType.BYTES)
      return isText && BASE64.test(value) ? Buffer.from(value, 'base64') : throwInvalidValue(name, value)
    const number = isText && NUMERAL.test(value) ? parseJson(value) : value
    if (type === ScalarType.FLOAT || type === ScalarType.DOUBLE) {
      return floatingNumber(number, { name, bits: type === ScalarType.FLOAT ? 32 : 64 }, text =>
        this.#warn(`${name}: ${text}`)
      )
    }
    const bits = ScalarType[type].endsWith('64') ? 64 : 32
    const integer = wholeNumber(number, { name, bits, isUnsigned: /^[UF]/.test(ScalarType[type]) })
    return bits === 64 ? integer : Number(integer)
  }

  /** Indexes a message's fields by each JSON key that is accepted for them. The declared name has precedence. */
  #fieldsOf(type: DescMessage): ReadonlyMap<string, DescField> {
    let fields = this.#fields.get(type)
    if (fields === undefined) {
      const entriesByName = (index: 0 | 1): [string, DescField][] =>
        type.fields.map(field => [namesOf(field)[index], field])
      fields = new Map([
        ...entriesByName(1),
        ...[...keysOf(type)].map(([field, key]) => [key, field] as const),
        ...entriesByName(0)
      ])
      this.#fields.set(type, fields)
    }
    return fields
  }
}

/** Converts any JSON value to the fields of a `google.protobuf.Value`. */
function valueFields(value: Json): JsonObject {
  if (value === null) return { nullValue: 'NULL_VALUE' }
  if (isArray(value)) return { listValue: { values: value.map(valueFields) } }
  if (isObject(value)) {
    const entries = Object.entries(value).map(([key, item]) => [key, valueFields(item)] as const)
    return { structValue: { fields: Object.fromEntries(entries) } }
  }
  if (typeof value === 'string') return { stringValue: value }
  return typeof value === 'boolean' ? { boolValue: value } : { numberValue: value }
}

function isMessageForm(typeName: string, value: Json | undefined): boolean {
  if (!isObject(value)) return false
  const [[key, fieldValue] = [], ...extraEntries] = Object.entries(value)
  if (key === undefined || extraEntries.length > 0) return key === undefined && typeName !== 'Value'
  if (typeName === 'Struct')
    return (
      key === 'fields' && isObject(fieldValue) && Object.values(fieldValue).every(item => isMessageForm('Value', item))
    )
  return typeName === 'ListValue' ? key === 'values' : /^(null|number|string|bool|struct|list)(Value|_value)$/.test(key)
}

/** Converts the string or number form of a type such as Timestamp to its fields. Returns null for other types. */
function logicalFields(typeName: string, value: Json): JsonObject | null {
  const text = typeof value === 'string' ? value : (digitsOf(value) ?? '')
  if (typeName === 'google.protobuf.Timestamp') {
    const epochNanos = parseTime(text, { kind: 'timestamp', places: 9 })
    const nanos = ((epochNanos % 10n ** 9n) + 10n ** 9n) % 10n ** 9n
    return { seconds: String((epochNanos - nanos) / 10n ** 9n), nanos: Number(nanos) }
  }
  if (typeName === 'google.type.Date') {
    parseTime(text, { kind: 'date', places: 0 })
    return { year: Number(text.slice(0, 4)), month: Number(text.slice(5, 7)), day: Number(text.slice(8)) }
  }
  const decimal = typeName === 'confluent.type.Decimal' ? decimalOf(text) : null
  const scale = Math.max(-(decimal?.exponent ?? 0), /\.(\d*)$/.exec(text)?.[1]?.length ?? 0)
  const unscaledValue = decimal === null ? null : scaledInteger(decimal, scale)
  if (unscaledValue === null) return null
  return {
    value: twosComplement(unscaledValue)?.toString('base64') ?? '',
    precision: String(unscaledValue).replace('-', '').length,
    scale
  }
}
