// An Avro schema as a graph: names are resolved, so that a recursive record contains itself.
import type { Json } from '../json-text.ts'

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

interface Named {
  readonly name: string
  /** Empty when there is none. */
  readonly namespace: string
  readonly doc: string | null
  /** Full names. */
  readonly aliases: readonly string[]
  readonly properties: Properties
}

export interface AvroField {
  readonly name: string
  readonly type: AvroType
  readonly doc: string | null
  /** Undefined when there is none; null is a default, too. */
  readonly fallback: Json | undefined
  readonly order: string
  readonly aliases: readonly string[]
  readonly properties: Properties
}

export interface AvroRecord extends Named {
  readonly kind: 'record'
  readonly isError: boolean
  readonly fields: readonly AvroField[]
}

export interface AvroEnum extends Named {
  readonly kind: 'enum'
  readonly symbols: readonly string[]
  readonly fallback: string | null
}

export interface AvroFixed extends Named {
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
