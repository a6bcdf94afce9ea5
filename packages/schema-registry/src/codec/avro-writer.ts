// Encodes one JSON value as Avro. Logical types may be in their text form; missing fields get their defaults.
//
// This encoder and the decoder (schema/avro/json-of.ts) do not use avsc, for these reasons (5.7.9, lib/types.js):
// * Its `fromString` uses JSON.parse, which rounds a 64-bit integer before even a custom long type receives it.
// * It implements no logical types, so decimals, dates, times and UUIDs would still be converted here.
// * Its array decoder allocates and loops for whatever item count the payload declares. The broker decodes records
//   from any producer, so the work must be bounded by the payload size.
// * It compiles each record schema with `new Function`, and the schemas come from clients.
// The tests use avsc as an independent implementation.
import { isValidDefault } from '../schema/avro/defaults.ts'
import {
  type AvroFixed,
  type AvroPrimitive,
  type AvroRecord,
  type AvroType,
  type AvroUnion,
  branchName,
  type DecimalType,
  logicalTypeOf,
  looksLikeNumber
} from '../schema/avro/types.ts'
import { decimalOf, decimalText, fromTwosComplement, scaledInteger, twosComplement } from '../schema/decimal.ts'
import { digitsOf, isArray, isObject, type Json, member, parseJson, writeJson } from '../schema/json-text.ts'
import { parseTime } from '../schema/time-text.ts'
import { checkWellFormed, floatingNumber, throwInvalidValue, wholeNumber } from './json-input.ts'

const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/i

export class AvroWriter {
  readonly #chunks: Uint8Array[] = []
  readonly #path: (string | number)[] = []
  readonly #warn: (text: string) => void
  readonly #hasBareUnions: boolean
  /** True while encoding a default value, in which a union does not name its branch and a string is never a decimal. */
  #isDefault = false

  constructor(warn: (text: string) => void, hasBareUnions = false) {
    this.#hasBareUnions = hasBareUnions
    this.#warn = text => void (this.#isDefault || warn(this.#withPath(text)))
  }

  /** Encodes `value`. If it does not match `type`, throws an error with the path of the invalid field. */
  encode(type: AvroType, value: Json): Buffer {
    try {
      this.#writeValue(type, value)
    } catch (error) {
      throw new Error(this.#withPath((error as Error).message), { cause: error })
    }
    return Buffer.concat(this.#chunks)
  }

  #withPath(text: string): string {
    return this.#path.length === 0 ? text : `${this.#path.slice(0, 50).join('.')}: ${text}`
  }

  #writeValue(type: AvroType, value: Json): void {
    switch (type.kind) {
      case 'null':
        return value === null ? undefined : throwInvalidValue(type.kind, value)
      case 'boolean':
        return void this.#chunks.push(
          Uint8Array.of(typeof value === 'boolean' ? Number(value) : throwInvalidValue(type.kind, value))
        )
      case 'int':
      case 'long':
        return this.#writeLong(integerOf(type, value))
      case 'float':
      case 'double':
        return this.#writeFloat(
          type.kind,
          this.#isDefault && typeof value === 'string' && decimalOf(value) ? parseJson(String(Number(value))) : value
        )
      case 'string':
        return this.#writeLengthPrefixed(
          Buffer.from(typeof value === 'string' ? checkWellFormed(value) : throwInvalidValue(type.kind, value))
        )
      case 'bytes':
        return this.#writeLengthPrefixed(this.#toBytes(type, value))
      case 'fixed': {
        const bytes = this.#toBytes(type, value)
        if (bytes.length !== type.size)
          throw new Error(`${branchName(type)} has ${type.size} bytes, not ${bytes.length}`)
        return void this.#chunks.push(bytes)
      }
      case 'enum': {
        const index = type.symbols.indexOf(value as string)
        return this.#writeLong(index >= 0 ? index : throwInvalidValue(branchName(type), value))
      }
      case 'array':
        return this.#writeBlock(type.items, isArray(value) ? [...value.entries()] : throwInvalidValue(type.kind, value))
      case 'map':
        return this.#writeBlock(
          type.values,
          isObject(value) ? Object.entries(value) : throwInvalidValue(type.kind, value)
        )
      case 'record':
        return this.#writeRecord(type, value)
      case 'union':
        return this.#writeUnion(type, value)
    }
  }

  #writeRecord(type: AvroRecord, value: Json): void {
    if (!isObject(value)) return throwInvalidValue(branchName(type), value)
    const names = new Set(type.fields.map(({ name }) => name))
    const unknownField = this.#isDefault ? undefined : Object.keys(value).find(name => !names.has(name))
    if (unknownField !== undefined) throw new Error(`${branchName(type)} has no field ${unknownField}`)
    const wasDefault = this.#isDefault
    for (const { name, type: fieldType, defaultValue } of type.fields) {
      const fieldValue = member(value, name)
      if (fieldValue === undefined && (defaultValue === undefined || !isValidDefault(fieldType, defaultValue))) {
        throw new Error(`${branchName(type)} needs the field ${name}`)
      }
      this.#isDefault = wasDefault || fieldValue === undefined
      this.#writeNested(name, fieldType, fieldValue === undefined ? (defaultValue as Json) : fieldValue)
    }
    this.#isDefault = wasDefault
  }

  #writeUnion({ branches }: AvroUnion, value: Json): void {
    const write = (index: number, branchValue: Json): void => {
      const branch = branches[index]
      if (branch === undefined) {
        const names = branches.map(branchName).join(', ')
        throw new Error(`invalid union: ${writeJson(value).slice(0, 200)}; write {"TYPE": value} with one of ${names}`)
      }
      this.#writeLong(index)
      this.#writeValue(branch, branchValue)
    }
    if (this.#isDefault || value === null)
      return write(
        branches.findIndex(branch => isValidDefault(branch, value)),
        value
      )
    if (this.#hasBareUnions && this.#tryWriteBareUnion(branches, value)) return
    if (isObject(value)) {
      const [[name, branchValue] = ['', null], ...extraEntries] = Object.entries(value)
      return write(
        extraEntries.length > 0 ? -1 : branches.findIndex(branch => branchName(branch) === name),
        branchValue
      )
    }
    // A value need not name its branch if the union has only one non-null branch.
    const [firstBranch, ...otherBranches] = branches.filter(({ kind }) => kind !== 'null')
    write(firstBranch === undefined || otherBranches.length > 0 ? -1 : branches.indexOf(firstBranch), value)
  }

  /** Writes a value that does not name its union branch, with the first branch that accepts it. False if none does. */
  #tryWriteBareUnion(branches: readonly AvroType[], value: Json): boolean {
    const chunkCount = this.#chunks.length
    const depth = this.#path.length
    const candidates = branches.filter(({ kind }) => kind !== 'null')
    const isNamed = isObject(value) && branches.some(branch => Object.keys(value).join() === branchName(branch))
    for (const branch of candidates) {
      try {
        this.#writeLong(branches.indexOf(branch))
        this.#writeValue(branch, value)
        return true
      } catch (error) {
        // With only one possible branch, rethrow its error, because that names the invalid field.
        if (candidates.length === 1 && !isNamed) throw error
        this.#chunks.length = chunkCount
        this.#path.length = depth
        this.#isDefault = false
      }
    }
    return false
  }

  #toBytes(type: AvroPrimitive | AvroFixed, value: Json): Buffer {
    const logicalType = this.#isDefault ? null : logicalTypeOf(type)
    const isText = typeof value === 'string'
    if (logicalType?.kind === 'decimal' && (!isText || looksLikeNumber(value))) {
      return decimalBytes(value, logicalType, type.kind === 'fixed' ? type.size : undefined)
    }
    if (!isText) return throwInvalidValue(branchName(type), value)
    if (logicalType?.kind === 'uuid' && UUID.test(value)) return Buffer.from(value.replaceAll('-', ''), 'hex')
    const bytes = Buffer.from(value, 'latin1')
    if (bytes.toString('latin1') !== value)
      throw new Error(`invalid bytes: ${writeJson(value)}; each character is one byte, at most \\u00ff`)
    const decimalNote =
      logicalType?.kind === 'decimal' ? `, which is ${decimalText(fromTwosComplement(bytes), logicalType.scale)}` : ''
    if (logicalType !== null && isPrintableText(value))
      this.#warn(`${writeJson(value)} is written as raw bytes${decimalNote}`)
    return bytes
  }

  #writeFloat(name: 'float' | 'double', value: Json): void {
    const bytes = Buffer.alloc(name === 'float' ? 4 : 8)
    const number = floatingNumber(value, { name, bits: name === 'float' ? 32 : 64 }, this.#warn)
    bytes[name === 'float' ? 'writeFloatLE' : 'writeDoubleLE'](number)
    this.#chunks.push(bytes)
  }

  #writeBlock(type: AvroType, items: readonly (readonly [string | number, Json])[]): void {
    if (items.length > 0) this.#writeLong(items.length)
    for (const [key, item] of items) {
      if (typeof key === 'string') this.#writeLengthPrefixed(Buffer.from(checkWellFormed(key)))
      this.#writeNested(key, type, item)
    }
    this.#writeLong(0)
  }

  #writeNested(key: string | number, type: AvroType, value: Json): void {
    this.#path.push(key)
    this.#writeValue(type, value)
    this.#path.pop()
  }

  #writeLengthPrefixed(bytes: Buffer): void {
    this.#writeLong(bytes.length)
    this.#chunks.push(bytes)
  }

  #writeLong(value: bigint | number): void {
    const bytes: number[] = []
    let remainingBits = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
    for (; remainingBits >= 0x80n; remainingBits >>= 7n) bytes.push(Number(remainingBits & 0x7fn) | 0x80)
    this.#chunks.push(Uint8Array.of(...bytes, Number(remainingBits)))
  }
}

/** Whether a string looks like typed or pasted text rather than binary data. */
function isPrintableText(text: string): boolean {
  return /^[ -~]*$/.test(text) || (/\d/.test(text) && /^[ -~\s£¥]*$/.test(text))
}

function integerOf(type: AvroPrimitive, value: Json): bigint {
  const logicalType = typeof value === 'string' ? logicalTypeOf(type) : null
  const number =
    logicalType !== null && 'places' in logicalType ? parseJson(String(parseTime(value as string, logicalType))) : value
  return wholeNumber(number, { name: type.kind, bits: type.kind === 'int' ? 32 : 64, isUnsigned: false })
}

function decimalBytes(value: Json, { precision, scale }: DecimalType, size: number | undefined): Buffer {
  const valueText = writeJson(value)
  const decimal = decimalOf(typeof value === 'string' ? value : (digitsOf(value) ?? ''))
  if (decimal === null) throw new Error(`invalid decimal: ${valueText}; write it as 1234.5`)
  if (decimal.exponent < -scale) throw new Error(`${valueText} has more than ${scale} decimal places`)
  const unscaledValue = scaledInteger(decimal, scale)
  const bytes =
    unscaledValue === null || String(unscaledValue).replace('-', '').length > precision
      ? null
      : twosComplement(unscaledValue, size)
  if (bytes === null) throw new Error(`${valueText} does not fit decimal(${precision}, ${scale})`)
  return bytes
}
