// JSON whose numbers keep the digits they were written with: `0.0` stays `0.0`, and a 64-bit default stays exact.

export type Json = null | boolean | number | string | RawNumber | readonly Json[] | JsonObject

export interface JsonObject {
  readonly [key: string]: Json
}

/** A number that JavaScript would print differently from how it was written. */
export interface RawNumber {
  readonly rawJSON: string
}

/** Deeper nesting is rejected, so that code that walks a schema can recurse. */
const DEPTH_MAX = 200

/** Parses JSON and keeps the exact digits of numbers. Throws SyntaxError with the position of the error. */
export function parseJson(text: string): Json {
  checkDepth(text)
  // A reviver makes parsing several times slower, and short integers need none.
  return /[:,[]\s*-?\d+[.eE]|\d{16}|-0|^\s*-?\d/.test(text) ? parsePreservingDigits(text) : (JSON.parse(text) as Json)
}

/** Keeps the value of each number, but not its spelling. Faster than `parseJson`. */
export function parseJsonValue(text: string): Json {
  return /\d[\d.]{15}|\d[eE][+-]?\d{3}/.test(text) ? parsePreservingDigits(text) : (JSON.parse(text) as Json)
}

function parsePreservingDigits(text: string): Json {
  return JSON.parse(text, (_key, value, { source }) =>
    typeof value === 'number' && source !== undefined && String(value) !== source ? JSON.rawJSON(source) : value
  ) as Json
}

function checkDepth(text: string): void {
  let depth = 0
  let isString = false
  for (let index = 0; index < text.length; index++) {
    const char = text.charCodeAt(index)
    if (isString) {
      if (char === 0x5c) index++
      else if (char === 0x22) isString = false
    } else if (char === 0x22) isString = true
    else if (char === 0x7b || char === 0x5b) {
      if (++depth > DEPTH_MAX) throw new SyntaxError(`nested more than ${DEPTH_MAX} levels deep`)
    } else if (char === 0x7d || char === 0x5d) depth--
  }
}

export function writeJson(value: Json): string {
  return JSON.stringify(value)
}

/** Serializes JSON with fractions as Java prints them: 1.50 is `1.5`, and 1e10 `1.0E10`. */
export function writeJavaJson(value: Json): string {
  return JSON.stringify(value, (_key, item: Json) =>
    isRaw(item) && /[.eE]/.test(item.rawJSON) ? JSON.rawJSON(javaDouble(Number(item.rawJSON))) : item
  )
}

function javaDouble(value: number): string {
  const magnitude = Math.abs(value)
  if (magnitude === 0 || (magnitude >= 1e-3 && magnitude < 1e7))
    return Number.isInteger(value) ? `${value}.0` : String(value)
  const [digits = '', exponent = ''] = value.toExponential().split('e')
  return `${digits.includes('.') ? digits : `${digits}.0`}E${Number(exponent)}`
}

export function isObject(value: Json | undefined): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !JSON.isRawJSON(value)
}

export function isArray(value: Json | undefined): value is readonly Json[] {
  return Array.isArray(value)
}

/** Null if the value is not a number. */
export function numberOf(value: Json | undefined): number | null {
  if (typeof value === 'number') return value
  return JSON.isRawJSON(value) ? Number(value.rawJSON) : null
}

/** The digits of a number; null for anything else. */
export function digitsOf(value: Json | undefined): string | null {
  if (typeof value === 'number') return String(value)
  return JSON.isRawJSON(value) ? value.rawJSON : null
}

/** An own property of the object; inherited properties are undefined. */
export function member(object: JsonObject, key: string): Json | undefined {
  return Object.hasOwn(object, key) ? object[key] : undefined
}

/** The same value with the keys of all objects sorted. */
export function sortKeys(value: Json): Json {
  if (isArray(value)) return value.map(sortKeys)
  if (!isObject(value)) return value
  return Object.fromEntries(
    Object.keys(value)
      .sort()
      .map(key => [key, sortKeys(member(value, key) as Json)])
  )
}

/** A text that is equal for equal values: `1.0` is 1, and key order is ignored. */
export function canonicalJson(value: Json): string {
  return JSON.stringify(sortKeys(value), (_key, item: Json) => (isRaw(item) ? Number(item.rawJSON) : item))
}

function isRaw(value: Json): value is RawNumber {
  return JSON.isRawJSON(value)
}

/** Null if the property is absent or is not a string. */
export function stringMember(object: JsonObject, key: string): string | null {
  const value = member(object, key)
  return typeof value === 'string' ? value : null
}
