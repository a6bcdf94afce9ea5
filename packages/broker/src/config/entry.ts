// Type for one setting as the user wrote it, with the place where it was found.
/** One setting as the user wrote it, before validation. */
export interface Entry {
  readonly name: string
  /** The raw value. Numbers are not parsed yet. */
  readonly text: string
  /** The value in decimal notation, if YAML reads it as a number, such as 0x10 or 1e3. */
  readonly decimal?: string
  /** The location for messages, such as `broker.yaml line 3`. */
  readonly where: string
}

const QUOTES: ReadonlyMap<string, string> = new Map([
  ['"', '"'],
  ["'", "'"],
  ['“', '”'],
  ['„', '“'],
  ['‘', '’'],
  ['«', '»']
])

/**
 * Removes quotes around the whole text or around each item of a list. `docker run --env-file`, `.properties` files and
 * systemd-like lists keep them, and word processors make them curly, but they are never part of the value.
 */
export function withoutQuotes(text: string): string {
  const trimmed = text.trim()
  const whole = unwrapped(trimmed)
  if (whole !== null) return whole
  const items = trimmed.split(',').map(item => unwrapped(item.trim()))
  return items.length > 1 && items.every(item => item !== null) ? items.join(',') : text
}

/** The text inside one pair of enclosing quotes, or null if it is not quoted in that way. */
function unwrapped(text: string): string | null {
  const [open = ''] = text
  const close = QUOTES.get(open)
  if (close === undefined || text.length < 2 || !text.endsWith(close)) return null
  const inner = text.slice(1, -1)
  return inner.includes(close) || inner.includes(open) ? null : inner
}
