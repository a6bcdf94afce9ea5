// Finds the source text of JSON values. Parsing and serializing them would round large numbers.
import { checkCount } from './new-record.ts'

const QUOTE = 0x22
const BACKSLASH = 0x5c

/** Deeper values take JSON.parse, and most consumers, a lot of time and memory. */
const DEPTH_MAX = 1000
const CHARACTERS_PER_STEP = 64 * 1024

/**
 * Splits a text, which need not be valid, so that it can be parsed in small pieces: each array or object at `depth`
 * is moved into `sources`, and replaced by `[INDEX]`. Throws SyntaxError if the text is nested too deeply,
 * and HttpError if it has more of them than a request may have records.
 */
export function* outlineOf(text: string, depth: number): Generator<void, { outline: string; sources: string[] }> {
  const sources: string[] = []
  let outline = ''
  let level = 0
  let start = 0
  let pauseAt = CHARACTERS_PER_STEP
  for (let at = 0; at < text.length; at++) {
    const character = text[at]
    if (character === '"') at = stringEnd(text, at) - 1
    else if (character === '{' || character === '[') {
      if (++level > DEPTH_MAX) throw new SyntaxError(`it has more than ${DEPTH_MAX} levels`)
      if (level !== depth) continue
      outline += text.slice(start, at)
      start = at
    } else if ((character === '}' || character === ']') && level-- === depth) {
      outline += `[${sources.push(text.slice(start, at + 1)) - 1}]`
      checkCount(sources.length)
      start = at + 1
    }
    if (at < pauseAt) continue
    pauseAt = at + CHARACTERS_PER_STEP
    yield
  }
  if (level > 0) throw new SyntaxError('an array, an object or a string is not closed')
  return { outline: outline + text.slice(start), sources }
}

/** The source text of each member of a valid object, by name. As in JSON.parse, the last one of a name wins. */
export function membersOf(objectSource: string): Map<string, string> {
  const members = new Map<string, string>()
  for (const member of itemsOf(objectSource.trim())) {
    const nameEnd = stringEnd(member, 0)
    const value = member.slice(member.indexOf(':', nameEnd) + 1).trimStart()
    members.set(JSON.parse(member.slice(0, nameEnd)) as string, value)
  }
  return members
}

/**
 * The source text, without outer whitespace, of each item of an array or each member of an object. Only the first and
 * last character of `source` are known to be valid: if anything between them is not, one of the items is invalid too.
 */
export function* itemsOf(source: string): Generator<string> {
  const end = source.length - 1
  let level = 0
  let start = 1
  for (let at = start; at < end; at++) {
    const character = source[at]
    if (character === '"') at = stringEnd(source, at) - 1
    else if (character === '{' || character === '[') level++
    else if (character === '}' || character === ']') level--
    else if (character === ',' && level === 0) {
      yield source.slice(start, at).trim()
      start = at + 1
    }
  }
  const last = source.slice(start, end).trim()
  if (last !== '' || start > 1) yield last
}

/** The length of a text, which need not be valid, without its strings. The time to parse it depends mostly on that. */
export function lengthOutsideStrings(source: string): number {
  let length = 0
  for (let at = 0; at < source.length; length++) at = source.charCodeAt(at) === QUOTE ? stringEnd(source, at) : at + 1
  return length
}

/** The index after the string that begins at `start`. */
export function stringEnd(source: string, start: number): number {
  let at = start + 1
  while (at < source.length && source.charCodeAt(at) !== QUOTE) at += source.charCodeAt(at) === BACKSLASH ? 2 : 1
  return at + 1
}
