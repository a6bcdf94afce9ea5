// Parses a record's JSON and converts its values to Avro and Protobuf types, so that no value changes silently:
// a duplicate key, an unpaired surrogate or an overflow is an error, and rounding is a warning.

import { compareDecimals, decimalOf, scaledInteger, shortestFloat } from '../schema/decimal.ts'
import { digitsOf, type Json, parseJson, writeJson } from '../schema/json-text.ts'

const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g

export function parseRecordJson(text: string): Json {
  const value = parseJson(text)
  const open: Set<string>[] = []
  for (const [token, quoted, colon] of text.matchAll(TOKEN)) {
    if (token === '{') open.push(new Set())
    else if (token === '}') open.pop()
    else if (colon !== undefined) {
      const name = JSON.parse(quoted ?? '') as string
      if (open.at(-1)?.has(name) === true) throw new Error(`an object has ${quoted} twice`)
      open.at(-1)?.add(name)
    }
  }
  return value
}

export function wellFormed(text: string): string {
  if (!text.isWellFormed()) throw new Error(`invalid string: ${JSON.stringify(text)} has an unpaired surrogate`)
  return text
}

interface NumberType {
  readonly name: string
  readonly bits: 32 | 64
}

const SPECIAL: readonly Json[] = ['NaN', 'Infinity', '-Infinity']

export function invalid(name: string, value: Json): never {
  throw new Error(`invalid "${name}": ${writeJson(value).slice(0, 200)}`)
}

/** `5.0` and `1e3` are whole numbers, too. */
export function wholeNumber(
  value: Json,
  { name, bits, isUnsigned }: NumberType & { readonly isUnsigned: boolean }
): bigint {
  const decimal = decimalOf(digitsOf(value) ?? '')
  const number = decimal === null ? null : scaledInteger(decimal, 0)
  const fits = number !== null && (isUnsigned ? BigInt.asUintN(bits, number) : BigInt.asIntN(bits, number)) === number
  return fits ? number : invalid(name, value)
}

export function floatingNumber(value: Json, { name, bits }: NumberType, warn: (text: string) => void): number {
  if (SPECIAL.includes(value)) return Number(value)
  const digits = digitsOf(value) ?? ''
  const written = decimalOf(digits) ?? invalid(name, value)
  const stored = bits === 32 ? Math.fround(Number(digits)) : Number(digits)
  if (!Number.isFinite(stored)) return invalid(name, value)
  const shown = bits === 32 ? shortestFloat(stored) : stored
  // Printers differ in how many digits they give a float: any correct rounding of the stored value is the same number.
  const places = Math.min(String(written.units).replace('-', '').length, 100)
  const isSame = [String(shown), stored.toPrecision(places)].some(
    text => compareDecimals(decimalOf(text) ?? written, written) === 0
  )
  if (!isSame) warn(`${digits} is rounded to ${shown}, the nearest ${bits}-bit floating-point number`)
  return stored
}
