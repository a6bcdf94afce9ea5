// Avro's logical types. One that does not match its underlying type is ignored, as the specification requires.
import { numberOf } from '../json-text.ts'
import type { TimeKind, TimeUnit } from '../time-text.ts'
import type { AvroType } from './types.ts'

export interface DecimalType {
  readonly kind: 'decimal'
  readonly precision: number
  readonly scale: number
}

export type Logical = TimeUnit | DecimalType | { readonly kind: 'uuid' | 'other' }

const PLACES: Readonly<Record<string, number>> = { millis: 3, micros: 6, nanos: 9 }
const PRECISION_MAX = 1_000

export function logicalOf(type: AvroType): Logical | null {
  const properties = new Map(type.kind === 'union' ? [] : type.properties)
  const name = properties.get('logicalType')
  if (typeof name !== 'string') return null
  if (type.kind === 'int' || type.kind === 'long') {
    const [, kind, unit = ''] = /^(time|timestamp|local-timestamp)-(millis|micros|nanos)$/.exec(name) ?? []
    if (kind !== undefined) return { kind: kind as TimeKind, places: PLACES[unit] ?? 0 }
    return name === 'date' ? { kind: 'date', places: 0 } : null
  }
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return null
  if (name === 'uuid' && type.kind === 'fixed' && type.size === 16) return { kind: 'uuid' }
  const [precision, scale] = [numberOf(properties.get('precision')) ?? 0, numberOf(properties.get('scale')) ?? 0]
  const isValid =
    [precision, scale].every(Number.isInteger) &&
    precision > 0 &&
    precision <= PRECISION_MAX &&
    scale >= 0 &&
    scale <= precision
  return name === 'decimal' && isValid ? { kind: 'decimal', precision, scale } : { kind: 'other' }
}

/** Avro's JSON writes the bytes of a decimal as a string. A string like this is taken for a number instead. */
export function looksLikeNumber(text: string): boolean {
  return /\d/.test(text) && /^[\d ,.'_+\-eE$£€%]*$/.test(text)
}
