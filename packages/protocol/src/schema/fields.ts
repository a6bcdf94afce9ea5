// Functions that declare the fields of a message schema: int32(), string(), array(), struct() and others.
import { ZERO_UUID } from '../primitives/uuid.ts'
import type { RecordBytes } from '../primitives/wire-writer.ts'
import type { AnyField, Field, InputOf, OutputOf, PrimitiveKind, ValueType } from './field.ts'
import { includesVersion, NEVER, parseVersions, type VersionRange } from './versions.ts'

/** Options of a field. Defaults: every version, never null, not tagged, Kafka's zero value, not ignorable. */
export interface FieldOptions<T> {
  readonly since?: number
  /** Last version that has the field. */
  readonly until?: number
  readonly nullable?: string
  readonly tag?: number
  readonly fallback?: T | null
  readonly ignorable?: boolean
  /** int64 in requests only: see `FieldSpec.clamped`. */
  readonly clamped?: boolean
}

type Nullable<T, O> = O extends { readonly nullable: string } ? T | null : T
type Optional<O> = O extends
  | { readonly since: number }
  | { readonly until: number }
  | { readonly tag: number }
  | { readonly fallback: unknown }
  ? true
  : false

type FieldOf<Name extends string, T, In, O> = Field<Name, Nullable<T, O>, Nullable<In, O>, Optional<O>>

type Primitives = {
  boolean: boolean
  int8: number
  int16: number
  uint16: number
  int32: number
  uint32: number
  int64: number
  float64: number
  string: string
  uuid: string
  bytes: Buffer
}

type FieldFactory<T> = <const Name extends string, const O extends FieldOptions<T> = FieldOptions<never>>(
  name: Name,
  options?: O
) => FieldOf<Name, T, T, O>

function primitive<K extends keyof Primitives>(kind: K): FieldFactory<Primitives[K]> {
  return (name, options) => field(name, { kind }, options ?? {}) as never
}

export const boolean = primitive('boolean')
export const int8 = primitive('int8')
export const int16 = primitive('int16')
export const uint16 = primitive('uint16')
export const int32 = primitive('int32')
export const uint32 = primitive('uint32')
/** Declares an int64 field, represented as a number within ±(2^53 − 1). */
export const int64 = primitive('int64')
export const float64 = primitive('float64')
export const string = primitive('string')
/** Declares a UUID field, represented as 22 base64url characters. `ZERO_UUID` means no UUID. */
export const uuid = primitive('uuid')
/** Declares a bytes field. Decoding copies the bytes out of the frame. */
export const bytes = primitive('bytes')

/**
 * Declares a field of record batches. Decoding returns a view into the frame. Encoding accepts buffers, which it does
 * not copy, or a ByteSource, which is read when the message is sent.
 */
export function records<const Name extends string, const O extends FieldOptions<never> = FieldOptions<never>>(
  name: Name,
  options?: O
): FieldOf<Name, Buffer, RecordBytes, O> {
  return field(name, { kind: 'records' }, options ?? {}) as never
}

/** Declares a nested structure. Its default consists of its fields' defaults, or is null with `fallback: null`. */
export function struct<
  const Name extends string,
  const F extends readonly AnyField[],
  const O extends FieldOptions<never> = FieldOptions<never>
>(name: Name, members: F, options?: O): FieldOf<Name, OutputOf<F>, InputOf<F>, O> {
  return field(name, { kind: 'struct', fields: members }, options ?? {}) as never
}

type Element<E> = E extends keyof Primitives
  ? { out: Primitives[E]; in: Primitives[E] }
  : E extends readonly AnyField[]
    ? { out: OutputOf<E>; in: InputOf<E> }
    : never

/** An array of primitives (named by kind) or of structures (given by their fields). */
export function array<
  const Name extends string,
  const E extends keyof Primitives | readonly AnyField[],
  const O extends FieldOptions<never> = FieldOptions<never>
>(name: Name, element: E, options?: O): FieldOf<Name, readonly Element<E>['out'][], readonly Element<E>['in'][], O> {
  const type: ValueType = typeof element === 'string' ? { kind: element } : { kind: 'struct', fields: element }
  return field(name, { kind: 'array', element: type }, options ?? {}) as never
}

/** A list of fields that several structures share. */
export function fields<const F extends readonly AnyField[]>(...members: F): F {
  return members
}

const OPTION_NAMES: ReadonlySet<string> = new Set<keyof FieldOptions<unknown>>([
  'since',
  'until',
  'nullable',
  'tag',
  'fallback',
  'ignorable',
  'clamped'
])

function field(name: string, type: ValueType, options: FieldOptions<unknown>): AnyField {
  // The type of the options is inferred, so the type checker accepts an unknown one beside a known one.
  const unknownOption = Object.keys(options).find(option => !OPTION_NAMES.has(option))
  if (unknownOption !== undefined) throw new TypeError(`field ${name}: unknown option ${unknownOption}`)
  const versions: VersionRange = { min: options.since ?? 0, max: options.until ?? Number.POSITIVE_INFINITY }
  const nullable = options.nullable === undefined ? NEVER : parseVersions(options.nullable)
  if (options.fallback === null && !includesVersion(nullable, versions.min)) {
    throw new TypeError(`field ${name}: fallback null, but version ${versions.min} does not allow null`)
  }
  const fallback = options.fallback === undefined ? zeroValueOf(type) : options.fallback
  const { tag = null, ignorable = false, clamped = false } = options
  return { name, type, versions, nullable, tag, fallback, ignorable, clamped }
}

const NO_ELEMENTS: readonly never[] = Object.freeze([])

const ZERO_VALUES: { readonly [K in PrimitiveKind]: unknown } = {
  boolean: false,
  int8: 0,
  int16: 0,
  uint16: 0,
  int32: 0,
  uint32: 0,
  int64: 0,
  float64: 0,
  string: '',
  uuid: ZERO_UUID,
  bytes: Buffer.alloc(0),
  records: null
}

function zeroValueOf(type: ValueType): unknown {
  if (type.kind === 'array') return NO_ELEMENTS
  return type.kind === 'struct' ? structFallback(type.fields) : ZERO_VALUES[type.kind]
}

/** Builds a structure in which every field has its default value. */
export function structFallback(members: readonly { readonly name: string; readonly fallback: unknown }[]): object {
  return Object.freeze(Object.fromEntries(members.map(member => [member.name, member.fallback])))
}
