// Quotes text for a POSIX shell and builds `streambus` command lines. Pure.
/** The CLI's default bootstrap addresses. */
const DEFAULT_BOOTSTRAP = ['127.0.0.1:9092', 'localhost:9092']
/** A leading = is expanded by zsh. */
const PLAIN = /^[\w.@%+:,/-][\w.@%+=:,/-]*$/
/** A terminal would act on these when they are pasted. A line feed inside quotes is safe. */
const CONTROL = /[^\n\x20-\x7e\u{80}-\u{10ffff}]/gu

/** One shell word, whatever the text contains. */
export function quoted(text: string): string {
  if (PLAIN.test(text)) return text
  if (text.search(CONTROL) === -1) return `'${text.replaceAll("'", `'\\''`)}'`
  const hex = (character: string): string => `\\x${character.charCodeAt(0).toString(16).padStart(2, '0')}`
  return `$'${text.replace(/[\\']/g, '\\$&').replace(CONTROL, hex)}'`
}

/** `streambus`, with the broker's address unless it is the default. */
export function program(bootstrap: string): string {
  return DEFAULT_BOOTSTRAP.includes(bootstrap) ? 'streambus' : `streambus -b ${quoted(bootstrap)}`
}

/** An option with a value; none for null. A value that begins with a dash is attached, or it would be an option. */
export function option(name: string, value: string | number | null): string[] {
  if (value === null) return []
  const text = String(value)
  return text.startsWith('-') ? [`${name}=${quoted(text)}`] : [name, quoted(text)]
}

/** A subcommand with its arguments and its already quoted options. */
export function subcommand(name: string, operands: readonly string[], options: readonly string[] = []): string {
  const words = operands.map(quoted)
  const isAmbiguous = operands.some(operand => /^-./s.test(operand))
  return [name, ...(isAmbiguous ? [...options, '--', ...words] : [...words, ...options])].join(' ')
}
