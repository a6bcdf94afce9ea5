// Reads settings from Java `.properties` files, the format that Kafka uses.
import type { Entry } from './entries.ts'

/** Returns the entries in file order. A name may occur more than once. */
export function readProperties(path: string, text: string): readonly Entry[] {
  const entries: Entry[] = []
  const lines = text.split(/\r\n?|\n/)
  for (let index = 0; index < lines.length; index++) {
    const where = `${path} line ${index + 1}`
    let line = (lines[index] as string).trimStart()
    if (line === '' || line.startsWith('#') || line.startsWith('!')) continue
    while (isContinued(line) && index + 1 < lines.length)
      line = line.slice(0, -1) + (lines[++index] as string).trimStart()
    const match = /^((?:\\.|[^\\=:\s])*)\s*[=:]?\s*(.*)$/s.exec(line)
    entries.push({ name: decodeEscapes(match?.[1] ?? ''), text: decodeEscapes(match?.[2] ?? '').trimEnd(), where })
  }
  return entries
}

/** Unescapes a variable's value as Kafka would, because the Kafka images copy variables into `server.properties`. */
export function propertyValue(text: string): string {
  return decodeEscapes(text.replaceAll(/\\\r?\n\s*/g, ''))
}

/** A line continues if it ends with an odd number of backslashes. */
function isContinued(line: string): boolean {
  return (/\\*$/.exec(line)?.[0].length ?? 0) % 2 === 1
}

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' }

function decodeEscapes(text: string): string {
  return text.replace(/\\(?:u([0-9A-Fa-f]{4})|(.?))/gs, (_, code: string | undefined, character: string) =>
    code === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16))
  )
}
