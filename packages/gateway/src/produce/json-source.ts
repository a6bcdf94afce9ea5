// Finds the source text of the values in valid JSON. Parsing and serializing them would round large numbers.

const QUOTE = 0x22
const BACKSLASH = 0x5c

/** The source text of each member of an object, by name. As in JSON.parse, the last one of a name wins. */
export function membersOf(objectSource: string): Map<string, string> {
  const members = new Map<string, string>()
  for (const member of itemsOf(objectSource)) {
    const nameEnd = stringEnd(member, 0)
    const value = member.slice(member.indexOf(':', nameEnd) + 1).trimStart()
    members.set(JSON.parse(member.slice(0, nameEnd)) as string, value)
  }
  return members
}

/** The source text of each item of an array, or of each name and value of an object, without outer whitespace. */
export function itemsOf(source: string): string[] {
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
  while (source.charCodeAt(at) !== QUOTE) at += source.charCodeAt(at) === BACKSLASH ? 2 : 1
  return at + 1
}
