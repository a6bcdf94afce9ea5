// Types of the fields in a message schema, from which the TypeScript types of messages are inferred.
import type { VersionRange } from './versions.ts'

export type PrimitiveKind =
  | 'boolean'
  | 'int8'
  | 'int16'
  | 'uint16'
  | 'int32'
  | 'uint32'
  | 'int64'
  | 'float64'
  | 'string'
  | 'uuid'
  | 'bytes'
  | 'records'

export interface PrimitiveType {
  readonly kind: PrimitiveKind
}
export interface StructType {
  readonly kind: 'struct'
  readonly fields: readonly FieldSpec[]
}
export interface ArrayType {
  readonly kind: 'array'
  readonly element: ValueType
}
export type ValueType = PrimitiveType | StructType | ArrayType

/** One field of a message schema, as the codec compiler and the tests read it. */
export interface FieldSpec {
  readonly name: string
  readonly type: ValueType
  /** Versions that have the field. */
  readonly versions: VersionRange
  /** Versions in which the field may be null. */
  readonly nullable: VersionRange
  /** The tag number, or null for an untagged field. A field is tagged in all of its versions or in none. */
  readonly tag: number | null
  /** The default value, for versions without the field and for omitted input. It is shared, and therefore frozen. */
  readonly fallback: unknown
  /**
   * If true, versions without the field drop its value. If false, encoding them throws for any value but the default.
   */
  readonly ignorable: boolean
  /** For int64 fields: whether decoding clamps a value beyond ±(2^53 − 1) instead of rejecting it. */
  readonly clamped: boolean
}

// The two symbols exist for the type checker only: they carry a field's and a structure's types, never a value.
declare const FIELD: unique symbol
declare const INPUT: unique symbol

/** A field definition with its decoded type, its encoder input type, and whether it is optional. */
export interface Field<Name extends string, Out, In, Optional extends boolean> extends FieldSpec {
  readonly name: Name
  readonly [FIELD]?: { readonly out: Out; readonly in: In; readonly optional: Optional }
}

export type AnyField = Field<string, unknown, unknown, boolean>

type TypesOf<F> = F extends { readonly [FIELD]?: infer T } ? NonNullable<T> : never
type OutOf<F> = TypesOf<F> extends { readonly out: infer T } ? T : never
type InOf<F> = TypesOf<F> extends { readonly in: infer T } ? T : never
type IsOptional<F> = TypesOf<F> extends { readonly optional: true } ? true : false

/**
 * The input type of a structure's encoder. Fields with a declared default, a tag or a limited version range are
 * optional.
 */
export type InputOf<Fields extends readonly AnyField[]> = {
  readonly [F in Fields[number] as IsOptional<F> extends true ? never : F['name']]: InOf<F>
} & {
  readonly [F in Fields[number] as IsOptional<F> extends true ? F['name'] : never]?: InOf<F> | undefined
}

/** The decoded type of a structure. Fields that the version lacks have their default value. */
export type OutputOf<Fields extends readonly AnyField[]> = {
  readonly [F in Fields[number] as F['name']]: OutOf<F>
} & { readonly [INPUT]?: InputOf<Fields> }

/** The encoder's input type for the decoded type `T`. */
export type Input<T> = T extends { readonly [INPUT]?: infer I } ? NonNullable<I> : T
