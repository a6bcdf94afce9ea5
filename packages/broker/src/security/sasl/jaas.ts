// Parses sasl.jaas.config and JAAS files as Kafka does. Problems never quote the text, because it holds passwords.

export interface JaasEntry {
  /** The class name of the login module. */
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

export interface JaasProblem {
  readonly problem: string
}

interface Token {
  readonly text: string
  readonly kind: 'word' | 'quoted' | 'symbol'
}

const SPACE_AND_COMMENTS = /^(?:\s+|\/\/[^\r\n]*|\/\*.*?\*\/)+/s
const QUOTED_STRING = /^(["'])((?:\\.|(?!\1)[^\\\r\n])*)\1/s
/** An unquoted word. Unlike in Java, it may start with a digit or contain punctuation. */
const WORD = /^[^\s=;"'/#](?:[^\s;"'/=]|\/(?![/*]))*/
/** An unquoted word in a JAAS file. It excludes braces, which delimit the sections. */
const FILE_WORD = /^[^\s=;"'/#{}](?:[^\s;"'/={}]|\/(?![/*]))*/
const CONTROL_FLAG = /^(required|requisite|sufficient|optional)$/i
const ESCAPES: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }
const USER_OPTION_PREFIX = 'user_'

/** Parses `Module required name="value" …;`, allowing comments, both kinds of quotes and Java's escapes. */
export function parseJaas(text: string): JaasEntry | JaasProblem {
  const tokens = tokenize(text)
  return 'problem' in tokens ? tokens : entryOf(tokens)
}

/** The entries of each section of a JAAS file: `KafkaServer { Module required …; };`. */
export function parseJaasFile(text: string): ReadonlyMap<string, readonly JaasEntry[]> | JaasProblem {
  const sections = new Map<string, JaasEntry[]>()
  const tokens = tokenize(text, FILE_WORD)
  if ('problem' in tokens) return tokens
  const symbolAt = (index: number): string => (tokens[index]?.kind === 'symbol' ? tokens[index].text : '')
  for (let index = 0; index < tokens.length; index += symbolAt(index + 1) === ';' ? 2 : 1) {
    if (symbolAt(index + 1) !== '{') return { problem: `section ${sections.size + 1} must begin with a name and {` }
    const entries: JaasEntry[] = []
    sections.set(tokens[index]?.text ?? '', entries)
    for (index += 2; symbolAt(index) !== '}'; index++) {
      const start = index
      while (index < tokens.length && symbolAt(index) !== ';') index++
      const entry = entryOf(tokens.slice(start, index))
      if ('problem' in entry) return { problem: `an entry of section ${sections.size}: ${entry.problem}` }
      entries.push(entry)
    }
  }
  return sections
}

function entryOf(tokens: readonly Token[]): JaasEntry | JaasProblem {
  const isText = (token: Token | undefined): token is Token => token !== undefined && token.kind !== 'symbol'
  const isSymbol = (token: Token | undefined, symbol: string): boolean =>
    token?.kind === 'symbol' && token.text === symbol
  const [module, flag] = tokens
  if (!isText(module) || !isText(flag) || !CONTROL_FLAG.test(flag.text)) {
    return { problem: 'it must begin with a login module and a control flag, such as "…PlainLoginModule required"' }
  }
  const options = new Map<string, string>()
  let index = 2
  for (; index < tokens.length && !isSymbol(tokens[index], ';'); index += 3) {
    const [name, equals, value] = tokens.slice(index, index + 3)
    if (!isText(name) || !isSymbol(equals, '=') || !isText(value)) {
      return { problem: `option ${(index + 1) / 3} must be name="value"` }
    }
    options.set(name.text, value.text)
  }
  if (index + 1 < tokens.length) return { problem: 'it must have one login module, and nothing after its semicolon' }
  return { module: module.text, options }
}

/** Extracts the SASL PLAIN users and passwords from options such as `user_alice="secret"`. */
export function usersOfJaas(text: string): ReadonlyMap<string, string> | JaasProblem {
  const entry = parseJaas(text)
  if ('problem' in entry) return entry
  if (!entry.module.endsWith('.PlainLoginModule')) {
    return { problem: 'it must begin with org.apache.kafka.common.security.plain.PlainLoginModule required' }
  }
  const users = [...entry.options].filter(([name]) => name.startsWith(USER_OPTION_PREFIX))
  return new Map(users.map(([name, password]) => [name.slice(USER_OPTION_PREFIX.length), password]))
}

function tokenize(text: string, wordPattern: RegExp = WORD): readonly Token[] | JaasProblem {
  const tokens: Token[] = []
  for (let rest = text.replace(SPACE_AND_COMMENTS, ''); rest !== '';) {
    const quotedMatch = QUOTED_STRING.exec(rest)
    const word = wordPattern.exec(rest)
    const [tokenText] = quotedMatch ?? word ?? /^[=;{}]/.exec(rest) ?? []
    if (tokenText === undefined) {
      const position = text.length - rest.length + 1
      return { problem: `character ${position} begins an unclosed quote or comment, or is not allowed there` }
    }
    if (quotedMatch !== null) tokens.push({ text: decodeEscapes(quotedMatch[2] as string), kind: 'quoted' })
    else tokens.push({ text: tokenText, kind: word === null ? 'symbol' : 'word' })
    rest = rest.slice(tokenText.length).replace(SPACE_AND_COMMENTS, '')
  }
  return tokens
}

function decodeEscapes(text: string): string {
  return text.replaceAll(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/gs, (_, octal: string | undefined, character: string) =>
    octal === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(Number.parseInt(octal, 8))
  )
}
