// Parses a record's JSON and converts its values to Avro and Protobuf types, so that no value changes silently:
// a duplicate key, an unpaired surrogate or an overflow is an error, and rounding is a warning.

import { compareDecimals, decimalOf, scaledInteger, shortestFloat } from '../schema/decimal.ts'
import { digitsOf, type Json, parseJson, writeJson } from '../schema/json-text.ts'

const STRING_OR_BRACE = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g

export function parseRecordJson(text: string): Json {
  const value = parseJson(text)
  const keySetStack: Set<string>[] = []
  for (const [token, quotedKey, colon] of text.matchAll(STRING_OR_BRACE)) {
    if (token === '{') keySetStack.push(new Set())
    else if (token === '}') keySetStack.pop()
    else if (colon !== undefined) {
      const name = JSON.parse(quotedKey ?? '') as string
      if (keySetStack.at(-1)?.has(name) === true) throw new Error(`an object has ${quotedKey} twice`)
      keySetStack.at(-1)?.add(name)
    }
  }
  return value
}

export function checkWellFormed(text: string): string {
  if (!text.isWellFormed()) throw new Error(`invalid string: ${JSON.stringify(text)} has an unpaired surrogate`)
  return text
}

interface NumberType {
  readonly name: string
  readonly bits: 32 | 64
}

const NON_FINITE_NAMES: readonly Json[] = ['NaN', 'Infinity', '-Infinity']

export function throwInvalidValue(name: string, value: Json): never {
  throw new Error(`invalid "${name}": ${writeJson(value).slice(0, 200)}`)
}

/** Converts a JSON number to an integer of the given type, or throws. Also accepts forms such as `5.0` and `1e3`. */
export function wholeNumber(
  value: Json,
  { name, bits, isUnsigned }: NumberType & { readonly isUnsigned: boolean }
): bigint {
  const decimal = decimalOf(digitsOf(value) ?? '')
  const number = decimal === null ? null : scaledInteger(decimal, 0)
  const fits = number !== null && (isUnsigned ? BigInt.asUintN(bits, number) : BigInt.asIntN(bits, number)) === number
  return fits ? number : throwInvalidValue(name, value)
}

export function floatingNumber(value: Json, { name, bits }: NumberType, warn: (text: string) => void): number {
  if (NON_FINITE_NAMES.includes(value)) return Number(value)
  const digits = digitsOf(value) ?? ''
  const inputDecimal = decimalOf(digits) ?? throwInvalidValue(name, value)
  const storedValue = bits === 32 ? Math.fround(Number(digits)) : Number(digits)
  if (!Number.isFinite(storedValue)) return throwInvalidValue(name, value)
  const displayValue = bits === 32 ? shortestFloat(storedValue) : storedValue
  // JSON serializers print floats with varying precision, so accept any correct rounding of the stored value.
  const significantDigits = Math.min(String(inputDecimal.units).replace('-', '').length, 100)
  const isSame = [String(displayValue), storedValue.toPrecision(significantDigits)].some(
    text => compareDecimals(decimalOf(text) ?? inputDecimal, inputDecimal) === 0
  )
  if (!isSame) warn(`${digits} is rounded to ${displayValue}, the nearest ${bits}-bit floating-point number`)
  return storedValue
}
