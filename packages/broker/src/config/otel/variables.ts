// Reads `OTEL_*` environment variables, and keeps track of those that have no effect and why.
import { withoutQuotes } from '../entries.ts'
import { type Environment, isServiceVariable } from '../sources.ts'

/** The value of a variable, or the reason why it has no effect. A reason never quotes a value, which may be secret. */
type Parsed<Value> = { readonly value: Value } | { readonly reason: string }

export type Parser<Value> = (text: string, name: string) => Parsed<Value>

/**
 * The `OTEL_*` variables that are set. Each is either used or named in a note, so none is ignored silently. As the
 * OpenTelemetry specification requires, an empty variable is unset, and an invalid one is not an error.
 */
export class OtelVariables {
  readonly #unread = new Map<string, string>()
  readonly #namesByReason = new Map<string, string[]>()
  readonly #remarks: string[] = []

  constructor(environment: Environment) {
    for (const [name, rawText = ''] of Object.entries(environment)) {
      const text = withoutQuotes(rawText).trim()
      if (name.startsWith('OTEL_') && text !== '' && !isServiceVariable(name, text)) this.#unread.set(name, text)
    }
  }

  /** The value of the first valid variable, which overrides the later ones. Null if there is none. */
  read<Value>(names: readonly string[], parse: Parser<Value>): Value | null {
    for (const [index, name] of names.entries()) {
      const text = this.#unread.get(name)
      if (text === undefined) continue
      const parsed = parse(text, name)
      if ('reason' in parsed) {
        this.ignore([name], parsed.reason)
        continue
      }
      this.#unread.delete(name)
      this.ignore(names.slice(index + 1), `${name} has precedence`)
      return parsed.value
    }
    return null
  }

  /** Records why these variables have no effect, if they are set and have not been read. */
  ignore(names: readonly string[], reason: string): void {
    for (const name of names) {
      if (!this.#unread.delete(name)) continue
      this.#namesByReason.set(reason, [...(this.#namesByReason.get(reason) ?? []), name])
    }
  }

  /** Adds a note about a variable that is used, but has a partial or an unexpected effect. */
  remark(note: string): void {
    this.#remarks.push(note)
  }

  /** The notes for the log, one for each reason. `reasonOf` explains the variables that were not read. */
  notes(reasonOf: (name: string) => string): readonly string[] {
    for (const name of [...this.#unread.keys()].sort()) this.ignore([name], reasonOf(name))
    const ignored = [...this.#namesByReason].map(
      ([reason, names]) => `${names.join(', ')} ${names.length === 1 ? 'has' : 'have'} no effect: ${reason}`
    )
    return [...this.#remarks, ...ignored]
  }

  /**
   * Reads a list such as `a=1,b=x%20y`, whose keys and values are percent-encoded. An invalid entry is skipped, and is
   * named by its position.
   */
  pairs(name: string, isValid: (key: string, value: string) => boolean = () => true): Record<string, string> {
    const entries = this.read([name], text => ({ value: text.split(',') })) ?? []
    const pairs: (readonly [string, string])[] = []
    const invalidPositions: number[] = []
    for (const [index, entry] of entries.entries()) {
      const pair = parsePair(entry)
      if (pair !== null && isValid(...pair)) pairs.push(pair)
      else if (entry.trim() !== '') invalidPositions.push(index + 1)
    }
    if (invalidPositions.length > 0) {
      const expected = 'each must be key=value, with special characters percent-encoded'
      this.remark(`these entries of ${name} have no effect: ${invalidPositions.join(', ')}; ${expected}`)
    }
    return Object.fromEntries(pairs)
  }
}

function parsePair(entry: string): readonly [string, string] | null {
  const [, key = '', value = ''] = /^([^=]*)=(.*)$/s.exec(entry)?.map(part => part.trim()) ?? []
  if (key === '' || value === '') return null
  try {
    return [decodeURIComponent(key), decodeURIComponent(value)]
  } catch {
    return null
  }
}

/** The largest integer that the specification requires, which is also the longest delay of a Node.js timer. */
export const INTEGER_MAX = 2 ** 31 - 1

export function integer(min: number, max = INTEGER_MAX): Parser<number> {
  return text => {
    const value = /^\d+$/.test(text) ? Number(text) : -1
    return value >= min && value <= max ? { value } : { reason: `the value must be an integer, ${min} … ${max}` }
  }
}

/** Parses one of the given lower-case words, in any case. */
export function oneOf<const Word extends string>(
  words: readonly Word[],
  reason = `the value must be one of ${words.join(', ')}`
): Parser<Word> {
  return text => {
    const value = words.find(word => word === text.toLowerCase())
    return value === undefined ? { reason } : { value }
  }
}
