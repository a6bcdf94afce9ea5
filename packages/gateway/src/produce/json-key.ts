// Serializes a JSON key as Confluent's proxy and Strimzi's bridge do, because its bytes select the partition.
// Both parse the key and write it again with the defaults of Jackson 2.
import { stringEnd } from './json-source.ts'

/** A longer key is left as it is, because serializing it would block the event loop for up to seconds. */
const SOURCE_LENGTH_MAX = 64 * 1024

const SEPARATORS = /[\s,:]*/y
const LITERAL = /[^\s,\]}]+/y
/** Also matches an escaped backslash, so that a "u" after it is left alone. */
const ESCAPE_OR_SURROGATE = /\\\\|\\u([\da-f]{4})|([\ud800-\udfff])/g

/** `source` must be valid JSON. */
export function jacksonJson(source: string): string {
  if (source.length > SOURCE_LENGTH_MAX) return source
  let at = 0
  const take = (pattern: RegExp): string => {
    pattern.lastIndex = at
    const text = pattern.exec(source)?.[0] ?? ''
    at += text.length
    return text
  }
  /** Null at the end of an array or an object. */
  const next = (): string | null => {
    take(SEPARATORS)
    const start = at
    const character = source[at]
    if (character === '"') return stringOf(source.slice(start, (at = stringEnd(source, start))))
    if (character !== '[' && character !== '{' && character !== ']' && character !== '}')
      return literalOf(take(LITERAL))
    at++
    if (character === ']' || character === '}') return null
    // A repeated name keeps its first position and gets its last value.
    const items = new Map<string | number, string>()
    for (let item = next(); item !== null; item = next()) {
      if (character === '[') items.set(items.size, item)
      else items.set(item, `${item}:${next()}`)
    }
    // Unlike `join`, concatenation does not copy a nested value once for each level.
    let text = ''
    for (const item of items.values()) text += text === '' ? item : `,${item}`
    return character === '[' ? `[${text}]` : `{${text}}`
  }
  return next() as string
}

/** Jackson escapes what JSON.stringify does, and also surrogate pairs, with upper-case digits. */
function stringOf(source: string): string {
  return JSON.stringify(JSON.parse(source)).replaceAll(
    ESCAPE_OR_SURROGATE,
    (match, digits?: string, surrogate?: string) => {
      const code = digits ?? surrogate?.charCodeAt(0).toString(16)
      return code === undefined ? match : `\\u${code.toUpperCase()}`
    }
  )
}

/** An integer keeps all its digits. Any other number is a double, in the notation of Java 19 and newer. */
function literalOf(source: string): string {
  if (!/\d[.e]/i.test(source)) return source === '-0' ? '0' : source
  const number = Number(source)
  if (!Number.isFinite(number)) return `"${number}"`
  if (number === 0) return Object.is(number, -0) ? '-0.0' : '0.0'
  if (Math.abs(number) >= 1e-3 && Math.abs(number) < 1e7) return Number.isInteger(number) ? `${number}.0` : `${number}`
  const shortest = number.toExponential()
  return (shortest.includes('.') ? shortest : number.toExponential(1)).replace(/e\+?/, 'E')
}
