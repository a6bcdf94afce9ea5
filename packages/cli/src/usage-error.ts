// The error for invalid arguments, and parsers for option values: integers, name=value pairs and escape sequences.

/** An invalid command line. The message states what is expected. */
export class UsageError extends Error {
  override readonly name = 'UsageError'
}

/** Parses an integer within a range. Throws UsageError. */
export function parseInteger(text: string, option: string, range: { min: number; max: number }): number {
  const value = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN
  if (Number.isSafeInteger(value) && value >= range.min && value <= range.max) return value
  throw new UsageError(`${option} is '${text}'; expected an integer in the range ${range.min} … ${range.max}`)
}

/** `name=value` pairs, in order. Throws UsageError. The value may be empty and may contain '='. */
export function parsePairs(pairs: readonly string[], option: string): { name: string; value: string }[] {
  return pairs.map((pair, index) => {
    const equalsIndex = pair.indexOf('=')
    if (equalsIndex <= 0) throw new UsageError(`${option} ${describePair(pair, index)} is not NAME=VALUE`)
    return { name: pair.slice(0, equalsIndex), value: pair.slice(equalsIndex + 1) }
  })
}

/** Indexes settings by name. As in Kafka's tools the last value wins, because scripts append overrides. */
export function lastValues(
  pairs: readonly { readonly name: string; readonly value: string }[],
  source: string,
  warn?: (message: string) => void
): Map<string, string> {
  const values = new Map<string, string>()
  for (const [index, { name, value }] of pairs.entries()) {
    if ((values.get(name) ?? value) !== value)
      warn?.(`setting ${describePair(name, index)} is set twice (${source}): the last value is used`)
    values.set(name, value)
  }
  return values
}

/**
 * Identifies a pair in a message: by its text if that is a plain setting name, and otherwise by its position,
 * because the text may be a secret.
 */
export function describePair(pair: string, index: number): string {
  const isName = /^[a-z]+(\.[a-z]+)+$/.test(pair) && !/(password|secret|token|key|jaas)./.test(pair)
  return isName ? `'${pair}'` : `number ${index + 1}`
}

/** Converts an option's text to bytes, resolving the escapes \t, \n, \0, \\ and \xNN. */
export function unescape(text: string): Buffer {
  const bytes = Buffer.from(text).toString('latin1')
  const unescapedText = bytes.replace(/\\(?:([tn0\\])|x([0-9a-fA-F]{2}))/g, (_, letter?: string, hex?: string) => {
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16))
    return letter === 't' ? '\t' : letter === 'n' ? '\n' : letter === '0' ? '\0' : '\\'
  })
  return Buffer.from(unescapedText, 'latin1')
}
