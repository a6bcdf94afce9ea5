// Detects lists and globs that users type where a regular expression for names is expected.

/** An escape, a character class, a repetition count, or one other character. */
const TOKEN = /\\Q.*?(?:\\E|$)|\\[pPx]\{[^}]*\}|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]|\{\d+(?:,\d*)?\}|./gs
const SEPARATOR = /^[,\s]$/
/** A name with stars and no other syntax, in which some star does not follow a dot. */
const GLOB = /^(?=.*(?<!\.)\*)[\w.*-]+$/

/** The alternatives of a pattern outside its parentheses. */
export function patternAlternatives(pattern: string): string[] {
  const alternatives = ['']
  let depth = 0
  for (const token of tokensOf(pattern)) {
    depth += Number(token === '(') - Number(token === ')')
    if (token === '|' && depth === 0) alternatives.push('')
    else alternatives.push(`${alternatives.pop()}${token}`)
  }
  return alternatives
}

/** Reads commas and spaces as `|`. That is the only useful reading for topics, whose names contain neither. */
export function listAsPattern(text: string): string {
  let pattern = ''
  let previous = '|'
  let isSeparated = false
  for (const token of tokensOf(text)) {
    if (SEPARATOR.test(token)) isSeparated = true
    else {
      pattern += isSeparated && !/^[|(]$/.test(previous) && !/^[|)]$/.test(token) ? `|${token}` : token
      previous = token
      isSeparated = false
    }
  }
  return pattern
}

/** Replaces each alternative that is a glob, such as `orders*`, with its regular expression. */
export function globsAsPattern(pattern: string): string {
  const translate = (glob: string): string => glob.replaceAll('.', '[.]').replace(/\*+/g, '.*')
  return patternAlternatives(pattern)
    .map(each => (GLOB.test(each) ? translate(each) : each))
    .join('|')
}

/** Describes both readings of a pattern that contains a list or a glob; null for other text. */
export function patternAmbiguity(text: string): string | null {
  const list = listAsPattern(text)
  const meant = globsAsPattern(list)
  if (list !== text) {
    const literal = tokensOf(text).map(token => (SEPARATOR.test(token) ? `[${token}]` : token))
    return `it could be a list or one name: write '${meant}' for the list, or '${literal.join('')}' for the name`
  }
  if (meant === text) return null
  if (/(?:^|[|*])\*/.test(text)) return `it is a glob, not a regular expression: write '${meant}'`
  const repeated = patternAlternatives(text).map(each => (GLOB.test(each) ? each.replace(/(?<!\.)\*/g, '{0,}') : each))
  return (
    `it could be a glob or a regular expression: write '${meant}' for any text at the *, ` +
    `or '${repeated.join('|')}' to repeat the character before it`
  )
}

function tokensOf(pattern: string): string[] {
  return pattern.match(TOKEN) ?? []
}
