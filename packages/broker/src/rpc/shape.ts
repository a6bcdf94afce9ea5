// Shapes of the values that brokers exchange and store: they check types, and map field names to their wire names.

/** A value does not have the declared shape. */
export class ShapeMismatch extends Error {
  override readonly name = 'ShapeMismatch'
  readonly errorName = 'INVALID_REQUEST'
}

export type Direction = 'encode' | 'decode'

export interface Shape<T> {
  /** Returns the value with wire names (`encode`) or TypeScript names (`decode`). Throws ShapeMismatch. */
  convert(value: unknown, direction: Direction): T
  /** As a field of a struct: the name on the wire. Default: the key of the field. */
  readonly wireName?: string
  /** As a field of a metadata record: the protocol version that the cluster needs before it is written. Default: 0. */
  readonly since?: number
}

export type ValueOf<S> = S extends Shape<infer T> ? T : never
type Fields = Readonly<Record<string, Shape<unknown>>>
type OptionalKeys<F> = { [K in keyof F]: undefined extends ValueOf<F[K]> ? K : never }[keyof F]
type Struct<F> = { readonly [K in Exclude<keyof F, OptionalKeys<F>>]: ValueOf<F[K]> } & {
  readonly [K in OptionalKeys<F>]?: ValueOf<F[K]>
}
type Tuple<S> = { -readonly [K in keyof S]: ValueOf<S[K]> }

export interface StructShape<F> extends Shape<Struct<F>> {
  readonly fields: F
}

function mismatchError(expectedType: string, value: unknown): ShapeMismatch {
  return new ShapeMismatch(`expected ${expectedType}, found ${value === null ? 'null' : typeof value}`)
}

function primitive<T>(expectedType: string, isValid: (value: unknown) => boolean): Shape<T> {
  return {
    convert(value) {
      if (!isValid(value)) throw mismatchError(expectedType, value)
      return value as T
    }
  }
}

export const number: Shape<number> = primitive('a number', value => typeof value === 'number')
export const string: Shape<string> = primitive('a string', value => typeof value === 'string')
export const boolean: Shape<boolean> = primitive('a boolean', value => typeof value === 'boolean')
export const bytes: Shape<Uint8Array> = primitive('bytes', value => value instanceof Uint8Array)
export const stringOrNumber: Shape<string | number> = primitive('a string or a number', value =>
  ['string', 'number'].includes(typeof value)
)
/** The response of an RPC without a result. A later version may return one. */
export const ignored: Shape<unknown> = { convert: () => undefined }

/** Gives `shape` the type of the values that this release sends. They are not checked: a later one may add others. */
export function narrowed<T extends string | number>(shape: Shape<string | number>): Shape<T> {
  return shape as Shape<T>
}

export function optional<T>(shape: Shape<T>): Shape<T | undefined> {
  return { convert: (value, direction) => (value === undefined ? value : shape.convert(value, direction)) }
}

export function nullable<T>(shape: Shape<T>): Shape<T | null> {
  return { convert: (value, direction) => (value === null ? value : shape.convert(value, direction)) }
}

/** An optional field that was added with protocol version `version`. */
export function since<T>(version: number, shape: Shape<T>): Shape<T | undefined> {
  return { ...optional(shape), since: version }
}

/** A field whose TypeScript name differs from its name on the wire. */
export function named<T>(wireName: string, shape: Shape<T>): Shape<T> {
  return { ...shape, wireName }
}

export function array<T>(item: Shape<T>): Shape<readonly T[]> {
  return {
    convert(value, direction) {
      if (!Array.isArray(value)) throw mismatchError('an array', value)
      return value.map(element => item.convert(element, direction))
    }
  }
}

/** Elements beyond the declared ones are dropped. Optional elements at the end may be omitted. */
export function tuple<const S extends readonly Shape<unknown>[]>(...items: S): Shape<Tuple<S>> {
  return {
    convert(value, direction) {
      if (!Array.isArray(value)) throw mismatchError('an array', value)
      return items.map((item, index) => item.convert(value[index], direction)).slice(0, value.length) as Tuple<S>
    }
  }
}

export function set<T>(item: Shape<T>): Shape<ReadonlySet<T>> {
  return {
    convert(value, direction) {
      if (!(value instanceof Set)) throw mismatchError('a set', value)
      return new Set(Array.from(value, element => item.convert(element, direction)))
    }
  }
}

/** A Map with string keys. */
export function map<T>(item: Shape<T>): Shape<ReadonlyMap<string, T>> {
  return {
    convert(value, direction) {
      if (!(value instanceof Map)) throw mismatchError('a map', value)
      return new Map(
        Array.from(value, ([key, element]) => [string.convert(key, direction), item.convert(element, direction)])
      )
    }
  }
}

/** An object with arbitrary string keys, whose values all have the shape `item`. */
export function dictionary<T>(item: Shape<T>): Shape<Readonly<Record<string, T>>> {
  return {
    convert(value, direction) {
      const entries = Object.entries(objectOf(value))
      return Object.fromEntries(entries.map(([key, element]) => [key, item.convert(element, direction)]))
    }
  }
}

/** Undeclared fields pass through, so that an older broker preserves the optional fields of a newer one. */
export function struct<const F extends Fields>(fields: F): StructShape<F> {
  const declaredFields = Object.entries(fields).map(([key, field]) => ({ key, field, wireName: field.wireName ?? key }))
  return {
    fields,
    convert(value, direction) {
      const result = { ...objectOf(value) }
      for (const { key, field, wireName } of declaredFields) {
        const sourceKey = direction === 'encode' ? key : wireName
        const fieldValue = result[sourceKey]
        const convertedValue = convertField(sourceKey, field, fieldValue, direction)
        // Skip unchanged fields: most are primitives, and assigning to a computed key is slow.
        if (convertedValue === fieldValue && wireName === key) continue
        if (wireName !== key) delete result[sourceKey]
        if (convertedValue !== undefined) result[direction === 'encode' ? wireName : key] = convertedValue
      }
      return result as Struct<F>
    }
  }
}

function convertField(name: string, field: Shape<unknown>, value: unknown, direction: Direction): unknown {
  try {
    return field.convert(value, direction)
  } catch (error) {
    throw error instanceof ShapeMismatch ? new ShapeMismatch(`${name}: ${error.message}`) : error
  }
}

function objectOf(value: unknown): Record<string, unknown> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw mismatchError('an object', value)
  return value as Record<string, unknown>
}
