// Finds the source text of JSON values. Parsing and serializing them would round large numbers.

const QUOTE = 0x22
const BACKSLASH = 0x5c

/** Deeper values take JSON.parse, and most consumers, a lot of time and memory. */
const DEPTH_MAX = 1000
const CHARACTERS_PER_STEP = 64 * 1024

/**
 * Splits a text, which need not be valid, so that it can be parsed in small pieces: each array or object at `depth`
 * is moved into `sources`, and replaced by `[INDEX]`. Throws SyntaxError if the text is nested too deeply.
 */
export function* outlineOf(text: string, depth: number): Generator<void, { outline: string; sources: string[] }> {
  const sources: string[] = []
  let outline = ''
  let [level, start, pauseAt] = [0, 0, CHARACTERS_PER_STEP]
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
  for (const member of itemsOf(objectSource)) {
    const nameEnd = stringEnd(member, 0)
    const value = member.slice(member.indexOf(':', nameEnd) + 1).trimStart()
    members.set(JSON.parse(member.slice(0, nameEnd)) as string, value)
  }
  return members
}

/** The source text of each name and value of an object, without outer whitespace. */
function itemsOf(source: string): string[] {
  const items: string[] = []
  let depth = 0
  let start = 0
  for (let at = 0; at < source.length; at++) {
    const character = source[at]
    if (character === '"') at = stringEnd(source, at) - 1
    else if (character === '{' || character === '[') {
      if (++depth === 1) start = at + 1
    } else if (character === ',' ? depth === 1 : (character === '}' || character === ']') && --depth === 0) {
      const item = source.slice(start, at).trim()
      if (item !== '') items.push(item)
      start = at + 1
    }
  }
  return items
}

/** Removes the whitespace outside strings. */
export function compacted(source: string): string {
  let result = ''
  for (let at = 0; at < source.length; ) {
    const start = source.indexOf('"', at)
    result += source.slice(at, start < 0 ? undefined : start).replaceAll(/\s+/g, '')
    if (start < 0) break
    at = stringEnd(source, start)
    result += source.slice(start, at)
  }
  return result
}

/** The index after the string that begins at `start`. */
function stringEnd(source: string, start: number): number {
  let at = start + 1
  while (at < source.length && source.charCodeAt(at) !== QUOTE) at += source.charCodeAt(at) === BACKSLASH ? 2 : 1
  return at + 1
}
