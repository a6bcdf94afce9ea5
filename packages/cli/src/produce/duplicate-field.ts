// Finds a field that appears twice in one JSON object. JSON.parse silently keeps the last value.

/** Returns the first repeated field name, or null. `json` must be valid JSON. */
export function duplicateField(json: string): string | null {
  const openObjects: Set<string>[] = []
  let lastString = ''
  for (let index = 0; index < json.length; index++) {
    const character = json[index]
    if (character === '{') openObjects.push(new Set())
    else if (character === '}') openObjects.pop()
    else if (character === '"') {
      const start = index + 1
      index = closingQuote(json, start)
      lastString = json.slice(start, index)
    } else if (character === ':') {
      const name = lastString.includes('\\') ? (JSON.parse(`"${lastString}"`) as string) : lastString
      if (openObjects.at(-1)?.has(name)) return name
      openObjects.at(-1)?.add(name)
    }
  }
  return null
}

function closingQuote(json: string, start: number): number {
  for (let index = json.indexOf('"', start); ; index = json.indexOf('"', index + 1)) {
    let backslashes = 0
    while (json[index - 1 - backslashes] === '\\') backslashes++
    if (backslashes % 2 === 0) return index
  }
}
