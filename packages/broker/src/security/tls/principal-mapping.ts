// Turns the subject of a client's certificate into a principal, by ssl.principal.mapping.rules.
import { type JavaRegex, translateJavaRegex } from './java-regex.ts'

/** Kafka's rule syntax. A slash or a comma inside a rule is escaped with a backslash. */
const RULE_PATTERN = /^RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)$/s
const DEFAULT_RULE = 'DEFAULT'

/** Maps a certificate subject to a principal name. Returns null if the rule does not match. */
type Rule = (subject: string) => string | null

/** Returns the syntax error in the rules, or null if they are valid. */
export function mappingProblem(text: string): string | null {
  try {
    principalMapper(text)
    return null
  } catch (error) {
    return (error as Error).message
  }
}

/**
 * Builds a mapper that applies the first rule matching the whole subject. If none matches, the mapper returns null;
 * Kafka rejects such a client.
 */
export function principalMapper(text: string): (subject: string) => string | null {
  const rules = splitRules(text.trim() || DEFAULT_RULE).map(parseRule)
  return subject => {
    for (const rule of rules) {
      const name = rule(subject)
      if (name !== null) return `User:${name}`
    }
    return null
  }
}

function parseRule(text: string): Rule {
  if (text === DEFAULT_RULE) return subject => subject
  const [, pattern, replacement = '', caseFlag = ''] = RULE_PATTERN.exec(text) ?? []
  if (pattern === undefined) {
    throw new Error(`"${text}" is neither DEFAULT nor RULE:pattern/replacement/, optionally followed by L or U`)
  }
  let regex: JavaRegex
  try {
    regex = translateJavaRegex(pattern)
  } catch (error) {
    throw new Error(
      `"${pattern}" is not a valid regular expression: ${(error as Error).message.replace(/^.*\/v: /s, '')}`,
      { cause: error }
    )
  }
  const anchoredRegex = new RegExp(`^(?:${regex.source})$`, 'v')
  const globalRegex = new RegExp(regex.source, 'gv')
  const template = templateOf(replacement, regex)
  return subject => {
    if (!anchoredRegex.test(subject)) return null
    // Kafka calls replaceAll, which also replaces a second, empty match of an unanchored pattern.
    const name = subject.replaceAll(globalRegex, template)
    return caseFlag === 'L' ? name.toLowerCase() : caseFlag === 'U' ? name.toUpperCase() : name
  }
}

/** Converts a Java replacement string to JavaScript. As in Kafka, a reference to a missing group is literal text. */
function templateOf(replacement: string, { groupCount, groupNumbers }: JavaRegex): string {
  return replacement.replaceAll(/\\(.)|\$(\d+)|\$\{(\w+)\}|\$/gs, (match, ...groups: (string | undefined)[]) => {
    const [escapedChar, digits, name = ''] = groups
    if (escapedChar !== undefined) return escapedChar === '$' ? '$$' : escapedChar
    if (digits === undefined) {
      if (!groupNumbers.has(name)) throw new Error(`"${replacement}" has ${match}, which refers to no group`)
      return `$<g${groupNumbers.get(name)}>`
    }
    let length = digits.length
    while (length > 1 && Number(digits.slice(0, length)) > groupCount) length--
    const groupNumber = Number(digits.slice(0, length))
    if (groupNumber > groupCount) return `$${match}`
    return `${groupNumber === 0 ? '$&' : `$<g${groupNumber}>`}${digits.slice(length)}`
  })
}

/** Patterns may contain commas too, so only a comma before `RULE:` or `DEFAULT` separates rules. */
function splitRules(text: string): readonly string[] {
  const rules = text.split(/,\s*(?=RULE:|DEFAULT\s*(?:,|$))/).map(rule => rule.trim())
  return rules.filter(rule => rule !== '')
}
