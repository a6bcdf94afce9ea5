// Parses the options that select topics or groups by a regular expression.
import { listAsPattern, patternAmbiguity } from '@streambus/base'
import { UsageError } from '../usage-error.ts'

/** Returns the pattern. Throws UsageError if it could be a list or a glob. */
export function parsePattern(text: string, option: string): string {
  const ambiguity = patternAmbiguity(text)
  if (ambiguity !== null) throw new UsageError(`${option} is '${text}'; ${ambiguity}`)
  return text
}

/** Like `parsePattern`, but reads a list as its alternatives. */
export function parseTopicPattern(text: string, option: string): string {
  return parsePattern(listAsPattern(text), option)
}
