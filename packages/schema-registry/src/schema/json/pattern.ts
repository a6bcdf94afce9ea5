// JSON Schema patterns on RE2, which matches in linear time whatever pattern a client registers.
import { RE2JS } from 're2js'

/** ECMA-262 counts these as `\s`; RE2 counts ASCII only. */
const SPACE = String.raw`\t-\r \x{a0}\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f}\x{3000}\x{feff}`
/** RE2 knows the short names of Unicode categories. */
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
const TOKEN = /\\[pP]\{[\w=]+\}|\\u\{\w+\}|\\u[dD][89abAB]\w\w\\u\w{4}|\\u\w{4}|\\c[A-Za-z]|\\[^]|[[\]]/g
/** Compile time grows faster than the length. */
const PATTERN_CHARS_MAX = 10_000

/** Null for a pattern that RE2 cannot run: one with lookaround or backreferences, or a very long one. */
export function compilePattern(pattern: string): RE2JS | null {
  if (pattern.length > PATTERN_CHARS_MAX) return null
  try {
    return RE2JS.compile(inRe2Syntax(pattern))
  } catch {
    return null
  }
}

function inRe2Syntax(pattern: string): string {
  let isInClass = false
  return pattern.replace(TOKEN, token => {
    if (token.length === 1) isInClass = token === '['
    const [, letter = ''] = token
    if (letter === 's') return isInClass ? SPACE : `[${SPACE}]`
    if (letter === 'S' && !isInClass) return `[^${SPACE}]`
    if (token.length <= 2) return token
    if (letter === 'c') return `\\x{${(token.charCodeAt(2) % 32).toString(16)}}`
    if (token.startsWith('\\u{')) return `\\x${token.slice(2)}`
    if (letter === 'u') return `\\x{${(JSON.parse(`"${token}"`) as string).codePointAt(0)?.toString(16)}}`
    const name = token.slice(3, -1).replace(/^\w+=/, '')
    return `\\${letter}{${CATEGORIES.get(name) ?? name}}`
  })
}
