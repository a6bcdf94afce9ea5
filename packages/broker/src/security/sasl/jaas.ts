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

const SKIPPED = /^(?:\s+|\/\/[^\r\n]*|\/\*.*?\*\/)+/s
const QUOTED = /^(["'])((?:\\.|(?!\1)[^\\\r\n])*)\1/s
/** An unquoted word. Unlike in Java, it may start with a digit or contain punctuation. */
const WORD = /^[^\s=;"'/#](?:[^\s;"'/=]|\/(?![/*]))*/
/** In a file, braces delimit the sections. */
const FILE_WORD = /^[^\s=;"'/#{}](?:[^\s;"'/={}]|\/(?![/*]))*/
const CONTROL_FLAG = /^(required|requisite|sufficient|optional)$/i
const ESCAPES: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }
const USER = 'user_'

/** `Module required name="value" …;` with comments, both kinds of quotes and Java's escapes. */
export function parseJaas(text: string): JaasEntry | JaasProblem {
  const tokens = tokenize(text)
  return 'problem' in tokens ? tokens : entryOf(tokens)
}

/** The entries of each section of a JAAS file: `KafkaServer { Module required …; };`. */
export function parseJaasFile(text: string): ReadonlyMap<string, readonly JaasEntry[]> | JaasProblem {
  const sections = new Map<string, JaasEntry[]>()
  const tokens = tokenize(text, FILE_WORD)
  if ('problem' in tokens) return tokens
  const symbolAt = (at: number): string => (tokens[at]?.kind === 'symbol' ? tokens[at].text : '')
  for (let at = 0; at < tokens.length; at += symbolAt(at + 1) === ';' ? 2 : 1) {
    if (symbolAt(at + 1) !== '{') return { problem: `section ${sections.size + 1} must begin with a name and {` }
    const entries: JaasEntry[] = []
    sections.set(tokens[at]?.text ?? '', entries)
    for (at += 2; symbolAt(at) !== '}'; at++) {
      const start = at
      while (at < tokens.length && symbolAt(at) !== ';') at++
      const entry = entryOf(tokens.slice(start, at))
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
  let at = 2
  for (; at < tokens.length && !isSymbol(tokens[at], ';'); at += 3) {
    const [name, equals, value] = tokens.slice(at, at + 3)
    if (!isText(name) || !isSymbol(equals, '=') || !isText(value)) {
      return { problem: `option ${(at + 1) / 3} must be name="value"` }
    }
    options.set(name.text, value.text)
  }
  if (at + 1 < tokens.length) return { problem: 'it must have one login module, and nothing after its semicolon' }
  return { module: module.text, options }
}

/** The users of PLAIN: `user_alice="secret"` for each. */
export function usersOfJaas(text: string): ReadonlyMap<string, string> | JaasProblem {
  const entry = parseJaas(text)
  if ('problem' in entry) return entry
  if (!entry.module.endsWith('.PlainLoginModule')) {
    return { problem: 'it must begin with org.apache.kafka.common.security.plain.PlainLoginModule required' }
  }
  const users = [...entry.options].filter(([name]) => name.startsWith(USER))
  return new Map(users.map(([name, password]) => [name.slice(USER.length), password]))
}

function tokenize(text: string, words: RegExp = WORD): readonly Token[] | JaasProblem {
  const tokens: Token[] = []
  for (let rest = text.replace(SKIPPED, ''); rest !== ''; ) {
    const quoted = QUOTED.exec(rest)
    const word = words.exec(rest)
    const [whole] = quoted ?? word ?? /^[=;{}]/.exec(rest) ?? []
    if (whole === undefined) {
      const position = text.length - rest.length + 1
      return { problem: `character ${position} begins an unclosed quote or comment, or is not allowed there` }
    }
    if (quoted !== null) tokens.push({ text: unescaped(quoted[2] as string), kind: 'quoted' })
    else tokens.push({ text: whole, kind: word === null ? 'symbol' : 'word' })
    rest = rest.slice(whole.length).replace(SKIPPED, '')
  }
  return tokens
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/gs, (_, octal: string | undefined, character: string) =>
    octal === undefined ? (ESCAPES[character] ?? character) : String.fromCharCode(Number.parseInt(octal, 8))
  )
}
