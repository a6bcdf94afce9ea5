// Reads settings from Java `.properties` files, the format that Kafka uses.
import type { Entry } from './entries.ts'

/** Returns the entries in file order. A name may occur more than once. */
export function readProperties(path: string, text: string): readonly Entry[] {
  const entries: Entry[] = []
  const lines = text.split(/\r\n?|\n/)
  for (let at = 0; at < lines.length; at++) {
    const where = `${path} line ${at + 1}`
    let line = (lines[at] as string).trimStart()
    if (line === '' || line.startsWith('#') || line.startsWith('!')) continue
    while (isContinued(line) && at + 1 < lines.length) line = line.slice(0, -1) + (lines[++at] as string).trimStart()
    const match = /^((?:\\.|[^\\=:\s])*)\s*[=:]?\s*(.*)$/s.exec(line)
    entries.push({ name: unescaped(match?.[1] ?? ''), text: unescaped(match?.[2] ?? '').trimEnd(), where })
  }
  return entries
}

/** A value as Kafka reads it after its image has copied it from a variable into `server.properties`. */
export function propertyValue(text: string): string {
  return unescaped(text.replaceAll(/\\\r?\n\s*/g, ''))
}

/** A line continues if it ends with an odd number of backslashes. */
function isContinued(line: string): boolean {
  return (/\\*$/.exec(line)?.[0].length ?? 0) % 2 === 1
}

const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' }

function unescaped(text: string): string {
  return text.replace(/\\(?:u([0-9A-Fa-f]{4})|(.?))/gs, (_, code: string | undefined, character: string) =>
    code === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(Number.parseInt(code, 16))
  )
}
