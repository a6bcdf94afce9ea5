// Turns the subject of a client's certificate into a principal, by ssl.principal.mapping.rules.
import { type JavaRegex, translateJavaRegex } from './java-regex.ts'

/** Kafka's separators; a slash or a comma inside of a rule is written with a backslash. */
const RULE = /^RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?)$/s
const DEFAULT = 'DEFAULT'

/** Null: the rule does not match. */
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

/** The first rule whose pattern matches the whole subject decides. Null: none does, which Kafka rejects. */
export function principalMapper(text: string): (subject: string) => string | null {
  const rules = split(text.trim() || DEFAULT).map(parseRule)
  return subject => {
    for (const rule of rules) {
      const name = rule(subject)
      if (name !== null) return `User:${name}`
    }
    return null
  }
}

function parseRule(text: string): Rule {
  if (text === DEFAULT) return subject => subject
  const [, pattern, replacement = '', letters = ''] = RULE.exec(text) ?? []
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
  const whole = new RegExp(`^(?:${regex.source})$`, 'v')
  const each = new RegExp(regex.source, 'gv')
  const template = templateOf(replacement, regex)
  return subject => {
    if (!whole.test(subject)) return null
    // Kafka calls replaceAll, which also replaces a second, empty match of an unanchored pattern.
    const name = subject.replaceAll(each, template)
    return letters === 'L' ? name.toLowerCase() : letters === 'U' ? name.toUpperCase() : name
  }
}

/** Java's replacement syntax as JavaScript's. A reference to a missing group is literal text, as in Kafka. */
function templateOf(replacement: string, { groupCount, groupNumbers }: JavaRegex): string {
  return replacement.replaceAll(/\\(.)|\$(\d+)|\$\{(\w+)\}|\$/gs, (whole, ...groups: (string | undefined)[]) => {
    const [escaped, digits, name = ''] = groups
    if (escaped !== undefined) return escaped === '$' ? '$$' : escaped
    if (digits === undefined) {
      if (!groupNumbers.has(name)) throw new Error(`"${replacement}" has ${whole}, which refers to no group`)
      return `$<g${groupNumbers.get(name)}>`
    }
    let length = digits.length
    while (length > 1 && Number(digits.slice(0, length)) > groupCount) length--
    const number = Number(digits.slice(0, length))
    if (number > groupCount) return `$${whole}`
    return `${number === 0 ? '$&' : `$<g${number}>`}${digits.slice(length)}`
  })
}

/** Patterns may contain commas too, so only a comma before `RULE:` or `DEFAULT` separates rules. */
function split(text: string): readonly string[] {
  const rules = text.split(/,\s*(?=RULE:|DEFAULT\s*(?:,|$))/).map(rule => rule.trim())
  return rules.filter(rule => rule !== '')
}
