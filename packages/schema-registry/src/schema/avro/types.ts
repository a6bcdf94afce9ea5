// An Avro schema as a graph: names are resolved, so that a recursive record contains itself.
import { type Json, numberOf } from '../json-text.ts'
import type { TimeKind, TimeUnit } from '../time-text.ts'

export const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const
export type PrimitiveName = (typeof PRIMITIVES)[number]

/** Additional attributes, such as `logicalType`, in source order. */
export type Properties = readonly (readonly [name: string, value: Json])[]

export interface AvroPrimitive {
  readonly kind: PrimitiveName
  readonly properties: Properties
}

export interface AvroArray {
  readonly kind: 'array'
  readonly items: AvroType
  readonly properties: Properties
}

export interface AvroMap {
  readonly kind: 'map'
  readonly values: AvroType
  readonly properties: Properties
}

export interface AvroUnion {
  readonly kind: 'union'
  readonly branches: readonly AvroType[]
}

interface NamedTypeFields {
  readonly name: string
  /** Empty if the type has no namespace. */
  readonly namespace: string
  readonly doc: string | null
  /** Each alias is a full name, with its namespace. */
  readonly aliases: readonly string[]
  readonly properties: Properties
}

export interface AvroField {
  readonly name: string
  readonly type: AvroType
  readonly doc: string | null
  /** Undefined if the field has no default; null is a valid default. */
  readonly defaultValue: Json | undefined
  readonly order: string
  readonly aliases: readonly string[]
  readonly properties: Properties
}

export interface AvroRecord extends NamedTypeFields {
  readonly kind: 'record'
  readonly isError: boolean
  readonly fields: readonly AvroField[]
}

export interface AvroEnum extends NamedTypeFields {
  readonly kind: 'enum'
  readonly symbols: readonly string[]
  readonly defaultValue: string | null
}

export interface AvroFixed extends NamedTypeFields {
  readonly kind: 'fixed'
  readonly size: number
}

export type AvroNamed = AvroRecord | AvroEnum | AvroFixed
export type AvroType = AvroPrimitive | AvroArray | AvroMap | AvroUnion | AvroNamed

export function fullName({ name, namespace }: Pick<AvroNamed, 'name' | 'namespace'>): string {
  return namespace === '' ? name : `${namespace}.${name}`
}

export function isNamed(type: AvroType): type is AvroNamed {
  return type.kind === 'record' || type.kind === 'enum' || type.kind === 'fixed'
}

/** The name that is unique among the branches of a union. */
export function branchName(type: AvroType): string {
  return isNamed(type) ? fullName(type) : type.kind
}

export interface DecimalType {
  readonly kind: 'decimal'
  readonly precision: number
  readonly scale: number
}

export type LogicalType = TimeUnit | DecimalType | { readonly kind: 'uuid' | 'other' }

const FRACTION_DIGITS: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 }
const PRECISION_MAX = 1_000

/** Returns the logical type, or null. As Avro requires, one that does not fit its underlying type is ignored. */
export function logicalTypeOf(type: AvroType): LogicalType | null {
  const properties = new Map(type.kind === 'union' ? [] : type.properties)
  const name = properties.get('logicalType')
  if (typeof name !== 'string') return null
  if (type.kind === 'int' || type.kind === 'long') {
    const [, kind, unit = ''] = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/.exec(name) ?? []
    if (kind !== undefined) return { kind: kind as TimeKind, places: FRACTION_DIGITS[unit] ?? 0 }
    return name === 'date' ? { kind: 'date', places: 0 } : null
  }
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return null
  if (name === 'uuid' && type.kind === 'fixed' && type.size === 16) return { kind: 'uuid' }
  const precision = numberOf(properties.get('precision')) ?? 0
  const scale = numberOf(properties.get('scale')) ?? 0
  const isValid =
    [precision, scale].every(Number.isInteger) &&
    precision > 0 &&
    precision <= PRECISION_MAX &&
    scale >= 0 &&
    scale <= precision
  return name === 'decimal' && isValid ? { kind: 'decimal', precision, scale } : { kind: 'other' }
}

/** Whether a decimal's JSON string is read as a number. Otherwise it holds raw bytes, as in Avro's JSON encoding. */
export function looksLikeNumber(text: string): boolean {
  return /\d/.test(text) && /^[\d ,.'_+\-eE$£€%]*$/.test(text)
}
