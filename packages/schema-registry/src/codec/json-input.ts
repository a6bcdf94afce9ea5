// Parses a record's JSON, and rejects what JSON.parse or UTF-8 would change silently.
import { type Json, parseJson } from '../schema/json-text.ts'

const TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[{}]/g

export function parseRecordJson(text: string): Json {
  const value = parseJson(text)
  const open: Set<string>[] = []
  for (const [token, quoted, colon] of text.matchAll(TOKEN)) {
    if (token === '{') open.push(new Set())
    else if (token === '}') open.pop()
    else if (colon !== undefined) {
      const name = JSON.parse(quoted ?? '') as string
      if (open.at(-1)?.has(name) === true) throw new Error(`an object has ${quoted} twice`)
      open.at(-1)?.add(name)
    }
  }
  return value
}

export function wellFormed(text: string): string {
  if (!text.isWellFormed()) throw new Error(`invalid string: ${JSON.stringify(text)} has an unpaired surrogate`)
  return text
}
