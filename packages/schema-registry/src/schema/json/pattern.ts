// JSON Schema patterns on RE2, which matches in linear time whatever pattern a client registers.
import { RE2JS } from 're2js'
import { isObject, type JsonObject } from '../json-text.ts'
import { SchemaInvalid } from '../parsed-schema.ts'

/** ECMA-262 counts these as `\s`; RE2 counts ASCII only. */
const WHITESPACE = String.raw`\t-\r \x{a0}\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff}`
/** Maps long Unicode category names to the short names that RE2 requires. */
const CATEGORIES: ReadonlyMap<string, string> = new Map([
  ['Letter', 'L'],
  ['Lowercase_Letter', 'Ll'],
  ['Uppercase_Letter', 'Lu'],
  ['Mark', 'M'],
  ['Number', 'N'],
  ['Decimal_Number', 'Nd'],
  ['digit', 'Nd'],
  ['Punctuation', 'P'],
  ['Symbol', 'S'],
  ['Separator', 'Z']
])
/** In ECMA-262 `.` matches no line terminator; RE2 excludes `\n` only. */
const DOT = String.raw`[^\n\r\x{2028}\x{2029}]`
/** Syntax that changes the meaning of `.`: the `s` flag, `\Q` and POSIX classes. Dots are then left untranslated. */
const DOT_MODIFIERS = /\(\?[a-z]*s[a-z]*[-:)]|\\Q|\[:[a-z]+:\]/
const TOKEN = /\\[pP]\{[\w=]+\}|\\u\{\w+\}|\\u[dD][89abAB]\w\w\\u\w{4}|\\u\w{4}|\\c[A-Za-z]|\\[^]|[[\].]/g
const ATOM = /\\[pPu]\{[\w=]+\}|\\[^]|\[(?:\\[^]|[^\\\]])*\]?|\{(\d+)(?:,(\d*))?\}|[^]/g
/** The maximum pattern length, because compile time grows superlinearly with it. */
const PATTERN_CHARS_MAX = 10_000
/** The size limits (see `sizeOf`) of one pattern and of all in a schema, because they compile on the event loop. */
const PATTERN_SIZE_MAX = 20_000
const TOTAL_SIZE_MAX = 200_000

/** The compiled patterns of one schema. */
export class Patterns {
  readonly #compiledPatterns = new Map<string, RE2JS | null>()
  #totalSize = 0

  /**
   * Returns null if RE2 cannot compile the pattern, or once the patterns together exceed TOTAL_SIZE_MAX. The latter
   * happens only in a schema that skipped `checkPatterns`.
   */
  get(source: string): RE2JS | null {
    if (!this.#compiledPatterns.has(source)) {
      this.#totalSize += sizeOf(source) ?? 0
      this.#compiledPatterns.set(source, this.#totalSize > TOTAL_SIZE_MAX ? null : compilePattern(source))
    }
    return this.#compiledPatterns.get(source) ?? null
  }
}

/** Throws SchemaInvalid if the patterns of these subschemas are too large together. */
export function checkPatterns(schemas: Iterable<JsonObject>): void {
  const sources = [...schemas].flatMap(({ pattern, patternProperties }) => [
    ...(typeof pattern === 'string' ? [pattern] : []),
    ...(isObject(patternProperties) ? Object.keys(patternProperties) : [])
  ])
  const totalSize = [...new Set(sources)].reduce((sum, source) => sum + (sizeOf(source) ?? 0), 0)
  if (totalSize > TOTAL_SIZE_MAX) {
    throw new SchemaInvalid(
      `its patterns have ${totalSize} elements with repetitions expanded; the limit is ${TOTAL_SIZE_MAX}`
    )
  }
}

/** Counts a pattern's elements after expanding `{n,m}` repetitions, as RE2 does. Null if the pattern is too large. */
function sizeOf(pattern: string): number | null {
  if (pattern.length > PATTERN_CHARS_MAX) return null
  const groupStarts: number[] = []
  let size = 0
  let lastSize = 0
  for (const [token, min, max] of pattern.matchAll(ATOM)) {
    if (min !== undefined) size += lastSize * Math.max(Number(max || min) - 1, 0)
    else if (token === '(') groupStarts.push(size)
    else if (token === ')') lastSize = size - (groupStarts.pop() ?? 0)
    else [size, lastSize] = [size + 1, 1]
  }
  return size <= PATTERN_SIZE_MAX ? size : null
}

/** Compiles a pattern. Returns null if it is too large or RE2 does not support it (lookaround, backreferences). */
export function compilePattern(pattern: string): RE2JS | null {
  if (sizeOf(pattern) === null) return null
  try {
    return RE2JS.compile(inRe2Syntax(pattern))
  } catch {
    return null
  }
}

function inRe2Syntax(pattern: string): string {
  let isInClass = false
  const dot = DOT_MODIFIERS.test(pattern) ? '.' : DOT
  return pattern.replace(TOKEN, token => {
    if (token === '.') return isInClass ? token : dot
    if (token.length === 1) isInClass = token === '['
    const [, letter = ''] = token
    if (letter === 's') return isInClass ? WHITESPACE : `[${WHITESPACE}]`
    if (letter === 'S' && !isInClass) return `[^${WHITESPACE}]`
    if (token.length <= 2) return token
    if (letter === 'c') return `\\x{${(token.charCodeAt(2) % 32).toString(16)}}`
    if (token.startsWith('\\u{')) return `\\x${token.slice(2)}`
    if (letter === 'u') return `\\x{${(JSON.parse(`"${token}"`) as string).codePointAt(0)?.toString(16)}}`
    const name = token.slice(3, -1).replace(/^\w+=/, '')
    return `\\${letter}{${CATEGORIES.get(name) ?? name}}`
  })
}
