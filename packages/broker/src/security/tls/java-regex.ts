// Translates a regular expression from Java's syntax to JavaScript's. What has no exact translation is an error.

export interface JavaRegex {
  /** The pattern for a RegExp with the flag `v`. Java's group N is the named group `gN`. */
  readonly source: string
  readonly groupCount: number
  readonly groupNumbers: ReadonlyMap<string, number>
}

interface Flags {
  isCaseInsensitive: boolean
  isDotAll: boolean
}

const LINE_TERMINATORS = String.raw`\n\r\x85\u2028\u2029`
const END = String.raw`(?=(?:\r\n|[${LINE_TERMINATORS}])?$)`
const SPACE = String.raw`\x20\t-\r`
const PUNCTUATION = String.raw`\x21-\x2f\x3a-\x40\x5b-\x60\x7b-\x7e`
/** Character classes by their escape letter. The upper-case letter is the complement. */
const CLASSES: ReadonlyMap<string, string> = new Map([
  ['d', '0-9'],
  ['w', 'A-Za-z0-9_'],
  ['s', SPACE],
  ['h', String.raw`\x20\t\xa0\u1680\u180e\u2000-\u200a\u202f\u205f\u3000`],
  ['v', String.raw`\v\f${LINE_TERMINATORS}`]
])
/** These are ASCII-only in Java. */
const POSIX_CLASSES: ReadonlyMap<string, string> = new Map([
  ['Lower', 'a-z'],
  ['Upper', 'A-Z'],
  ['Alpha', 'A-Za-z'],
  ['Digit', '0-9'],
  ['Alnum', 'A-Za-z0-9'],
  ['XDigit', '0-9A-Fa-f'],
  ['Punct', PUNCTUATION],
  ['Graph', String.raw`\x21-\x7e`],
  ['Print', String.raw`\x20-\x7e`],
  ['Blank', String.raw`\x20\t`],
  ['Space', SPACE],
  ['Cntrl', String.raw`\x00-\x1f\x7f`]
])
const ANCHORS: Readonly<Record<string, string>> = { A: '^', z: '$', Z: END, b: '\\b', B: '\\B' }
const CONTROLS: Readonly<Record<string, number>> = { t: 9, n: 10, f: 12, r: 13, a: 7, e: 27 }

/** Throws SyntaxError. */
export function translateJavaRegex(pattern: string): JavaRegex {
  const unquoted = pattern.replaceAll(/\\Q(.*?)(?:\\E|$)|\\./gs, (whole, quoted: string | undefined) =>
    quoted === undefined ? whole : Array.from(quoted, each => `\\x{${each.codePointAt(0)?.toString(16)}}`).join('')
  )
  const translated = new Translator(unquoted).run()
  void new RegExp(translated.source, 'v')
  return translated
}

class Translator {
  #rest: string
  #groupCount = 0
  #atomicCount = 0
  readonly #groupNumbers = new Map<string, number>()

  constructor(pattern: string) {
    this.#rest = pattern
  }

  run(): JavaRegex {
    const source = this.#sequence({ isCaseInsensitive: false, isDotAll: false })
    if (this.#rest !== '') throw new SyntaxError('unmatched )')
    return { source, groupCount: this.#groupCount, groupNumbers: this.#groupNumbers }
  }

  #take(pattern: RegExp): RegExpExecArray | null {
    const match = pattern.exec(this.#rest)
    if (match !== null) this.#rest = this.#rest.slice(match[0].length)
    return match
  }

  /** Translates up to the end of the enclosing group, which is also where inline flags end. */
  #sequence(outer: Flags): string {
    const flags = { ...outer }
    let source = ''
    while (this.#rest !== '' && !this.#rest.startsWith(')')) {
      const inline = this.#take(/^\(\?([a-zA-Z-]+)\)/)
      if (inline !== null) Object.assign(flags, withFlags(flags, inline[1] as string))
      else if (this.#take(/^\|/)) source += '|'
      else source += this.#quantified(this.#atom(flags))
    }
    return source
  }

  #quantified(atom: string): string {
    const [, count, mode] = this.#take(/^([*+?]|\{\d+(?:,\d*)?\})([?+]?)/) ?? []
    if (count === undefined) return atom
    return mode === '+' ? this.#atomic(`(?:${atom})${count}`) : `(?:${atom})${count}${mode}`
  }

  /** Emulates an atomic group with a lookahead, which never backtracks. */
  #atomic(source: string): string {
    const name = `a${++this.#atomicCount}`
    return `(?:(?=(?<${name}>${source}))\\k<${name}>)`
  }

  #atom(flags: Flags): string {
    if (/^[*+?{]/.test(this.#rest)) throw new SyntaxError(`nothing to repeat before ${this.#rest[0]}`)
    if (this.#take(/^\(/)) return this.#group(flags)
    if (this.#take(/^\[/)) return this.#characterClass(flags)
    if (this.#take(/^\./)) return flags.isDotAll ? '[^]' : `[^${LINE_TERMINATORS}]`
    if (this.#take(/^\^/)) return '^'
    if (this.#take(/^\$/)) return END
    const [, anchor] = this.#take(/^\\([AzZbB])/) ?? []
    if (anchor !== undefined) return ANCHORS[anchor] as string
    const reference = this.#take(/^\\(?:([1-9])|k<(\w+)>)/)
    if (reference === null) return this.#predefinedClass(flags) ?? rangeOf(flags, this.#character())
    if (flags.isCaseInsensitive) throw new SyntaxError('a case-insensitive back reference is not supported')
    return `\\k<g${reference[1] ?? this.#groupNumbers.get(reference[2] as string)}>`
  }

  #group(flags: Flags): string {
    const body = (inner: Flags): string => {
      const source = this.#sequence(inner)
      if (this.#take(/^\)/) === null) throw new SyntaxError('unclosed group')
      return source
    }
    const [lookaround] = this.#take(/^\?<?[=!]/) ?? []
    if (lookaround !== undefined) return `(${lookaround}${body(flags)})`
    if (this.#take(/^\?>/)) return this.#atomic(body(flags))
    const [, inline] = this.#take(/^\?([a-zA-Z-]*):/) ?? []
    if (inline !== undefined) return `(?:${body(withFlags(flags, inline))})`
    const number = ++this.#groupCount
    const [, name] = this.#take(/^\?<([a-zA-Z][a-zA-Z0-9]*)>/) ?? []
    if (name !== undefined) this.#groupNumbers.set(name, number)
    return `(?<g${number}>${body(flags)})`
  }

  #characterClass(flags: Flags): string {
    const negation = this.#take(/^\^/) ? '^' : ''
    const operands: string[] = []
    let union = ''
    // A bracket in the first position is a literal.
    do {
      if (this.#take(/^&&/)) {
        operands.push(union)
        union = ''
      } else union += this.#classMember(flags)
    } while (this.#take(/^\]/) === null)
    return `[${negation}${[...operands, union].map(each => `[${each}]`).join('&&')}]`
  }

  #classMember(flags: Flags): string {
    if (this.#take(/^\[/)) return this.#characterClass(flags)
    const predefined = this.#predefinedClass(flags)
    if (predefined !== null) return predefined
    const first = this.#character()
    return rangeOf(flags, first, this.#take(/^-(?![[\]])/) ? this.#character() : first)
  }

  #predefinedClass({ isCaseInsensitive }: Flags): string | null {
    const [, letter, property = ''] = this.#take(/^\\([dwshv]|p(?=[{A-Z]))((?<=p)(?:\{[\w=]+\}|[A-Z]))?/i) ?? []
    if (letter === undefined) return null
    const lower = letter.toLowerCase()
    const name = property.replaceAll(/[{}]/g, '')
    if (isCaseInsensitive && /(Lower|Upper|L[lut]$)/.test(name)) {
      throw new SyntaxError(`\\p{${name}} with (?i) is not supported`)
    }
    return `[${letter === lower ? '' : '^'}${CLASSES.get(lower) ?? POSIX_CLASSES.get(name) ?? unicodeProperty(name)}]`
  }

  /** The code point of a literal or an escape. */
  #character(): number {
    const hex = this.#take(/^\\(?:x\{([\da-fA-F]+)\}|x([\da-fA-F]{2})|u([\da-fA-F]{4}))/)
    if (hex !== null) return Number.parseInt(hex[1] ?? hex[2] ?? (hex[3] as string), 16)
    const [, octal] = this.#take(/^\\0([0-3]?[0-7]{1,2})/) ?? []
    if (octal !== undefined) return Number.parseInt(octal, 8)
    const [, escaped, literal] = this.#take(/^(?:\\([a-zA-Z\d])|\\?(.))/su) ?? []
    const code = escaped === undefined ? literal?.codePointAt(0) : CONTROLS[escaped]
    if (code === undefined) throw new SyntaxError(escaped ? `\\${escaped} is not supported` : 'unclosed class')
    return code
  }
}

function withFlags(flags: Flags, text: string): Flags {
  const [unsupported] = /[^is-]/.exec(text) ?? []
  if (unsupported !== undefined) throw new SyntaxError(`the flag (?${unsupported}) is not supported`)
  const [on = '', off = ''] = text.split('-')
  const value = (flag: string, before: boolean): boolean => !off.includes(flag) && (on.includes(flag) || before)
  return { isCaseInsensitive: value('i', flags.isCaseInsensitive), isDotAll: value('s', flags.isDotAll) }
}

/** Java's (?i) folds ASCII letters only, unlike JavaScript's flag. */
function rangeOf({ isCaseInsensitive }: Flags, first: number, last = first): string {
  const range = (from: number, to: number): string => `\\u{${from.toString(16)}}-\\u{${to.toString(16)}}`
  const folded = (letterA: number, shift: number): string => {
    const [from, to] = [Math.max(first, letterA), Math.min(last, letterA + 25)]
    return isCaseInsensitive && from <= to ? range(from + shift, to + shift) : ''
  }
  return `[${range(first, last)}${folded(0x41, 32)}${folded(0x61, -32)}]`
}

/** `IsAlphabetic` and `Lu` are properties; `IsLatin` is a script. */
function unicodeProperty(name: string): string {
  const plain = name.replace(/^Is/, '')
  for (const candidate of [`\\p{${plain}}`, `\\p{Script=${plain}}`]) {
    try {
      return new RegExp(candidate, 'v').source
    } catch {
      // The next candidate may exist.
    }
  }
  throw new SyntaxError(`\\p{${name}} is not supported`)
}
