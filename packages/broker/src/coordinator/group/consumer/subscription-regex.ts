// Compiles the regular expressions of subscriptions, and rejects invalid ones with Kafka's error.
import { compilePattern, type NamePattern, PatternError, type PatternLimits } from '../../../config/name-pattern.ts'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'

/** A pattern of topic names, in the syntax of RE2 as with Kafka. */
export type TopicPattern = NamePattern

export type PatternCompiler = (text: string, limits?: PatternLimits) => TopicPattern

/** Maximum length of a pattern quoted in an error message. */
const SHOWN_MAX = 100

/**
 * Loads RE2 on the first call (7 ms), because few groups need it. The returned compiler throws CoordinatorError with
 * INVALID_REGULAR_EXPRESSION and the reason.
 */
export async function loadPatternCompiler(): Promise<PatternCompiler> {
  const re2 = await import('re2js')
  return (text, limits) => {
    try {
      return compilePattern(re2, text, limits)
    } catch (error) {
      throw error instanceof PatternError ? refused(text, error.message) : error
    }
  }
}

function refused(text: string, why: string): CoordinatorError {
  const shown = text.length > SHOWN_MAX ? `${text.slice(0, SHOWN_MAX)}…` : text
  const message = `SubscribedTopicRegex \`${shown}\` is not a valid regular expression: ${why}.`
  return new CoordinatorError('INVALID_REGULAR_EXPRESSION', message)
}
