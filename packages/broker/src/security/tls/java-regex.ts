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
const END_ANCHOR = String.raw`(?=(?:\r\n|[${LINE_TERMINATORS}])?$)`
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
/** The POSIX character classes, which are ASCII-only in Java. */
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
const ANCHORS: Readonly<Record<string, string>> = { A: '^', z: '$', Z: END_ANCHOR, b: '\\b', B: '\\B' }
const CONTROL_ESCAPES: Readonly<Record<string, number>> = { t: 9, n: 10, f: 12, r: 13, a: 7, e: 27 }

/** Throws SyntaxError. */
export function translateJavaRegex(pattern: string): JavaRegex {
  const expandedPattern = pattern.replaceAll(/\\Q(.*?)(?:\\E|$)|\\./gs, (match, quotedText: string | undefined) =>
    quotedText === undefined
      ? match
      : Array.from(quotedText, each => `\\x{${each.codePointAt(0)?.toString(16)}}`).join('')
  )
  const regex = new Translator(expandedPattern).run()
  void new RegExp(regex.source, 'v')
  return regex
}

class Translator {
  #remainingInput: string
  #groupCount = 0
  #atomicCount = 0
  readonly #groupNumbers = new Map<string, number>()

  constructor(pattern: string) {
    this.#remainingInput = pattern
  }

  run(): JavaRegex {
    const source = this.#sequence({ isCaseInsensitive: false, isDotAll: false })
    if (this.#remainingInput !== '') throw new SyntaxError('unmatched )')
    return { source, groupCount: this.#groupCount, groupNumbers: this.#groupNumbers }
  }

  #consume(pattern: RegExp): RegExpExecArray | null {
    const match = pattern.exec(this.#remainingInput)
    if (match !== null) this.#remainingInput = this.#remainingInput.slice(match[0].length)
    return match
  }

  /** Translates up to the end of the enclosing group, which is also where inline flags end. */
  #sequence(outerFlags: Flags): string {
    const flags = { ...outerFlags }
    let source = ''
    while (this.#remainingInput !== '' && !this.#remainingInput.startsWith(')')) {
      const inlineFlags = this.#consume(/^\(\?([a-zA-Z-]+)\)/)
      if (inlineFlags !== null) Object.assign(flags, withFlags(flags, inlineFlags[1] as string))
      else if (this.#consume(/^\|/)) source += '|'
      else source += this.#withQuantifier(this.#translateAtom(flags))
    }
    return source
  }

  #withQuantifier(atom: string): string {
    const [, quantifier, mode] = this.#consume(/^([*+?]|\{\d+(?:,\d*)?\})([?+]?)/) ?? []
    if (quantifier === undefined) return atom
    return mode === '+' ? this.#atomicGroup(`(?:${atom})${quantifier}`) : `(?:${atom})${quantifier}${mode}`
  }

  /** Emulates an atomic group with a lookahead, which never backtracks. */
  #atomicGroup(source: string): string {
    const name = `a${++this.#atomicCount}`
    return `(?:(?=(?<${name}>${source}))\\k<${name}>)`
  }

  #translateAtom(flags: Flags): string {
    if (/^[*+?{]/.test(this.#remainingInput))
      throw new SyntaxError(`nothing to repeat before ${this.#remainingInput[0]}`)
    if (this.#consume(/^\(/)) return this.#group(flags)
    if (this.#consume(/^\[/)) return this.#characterClass(flags)
    if (this.#consume(/^\./)) return flags.isDotAll ? '[^]' : `[^${LINE_TERMINATORS}]`
    if (this.#consume(/^\^/)) return '^'
    if (this.#consume(/^\$/)) return END_ANCHOR
    const [, anchor] = this.#consume(/^\\([AzZbB])/) ?? []
    if (anchor !== undefined) return ANCHORS[anchor] as string
    const reference = this.#consume(/^\\(?:([1-9])|k<(\w+)>)/)
    if (reference === null) return this.#predefinedClass(flags) ?? rangeOf(flags, this.#parseCharacter())
    if (flags.isCaseInsensitive) throw new SyntaxError('a case-insensitive back reference is not supported')
    return `\\k<g${reference[1] ?? this.#groupNumbers.get(reference[2] as string)}>`
  }

  #group(flags: Flags): string {
    const body = (innerFlags: Flags): string => {
      const source = this.#sequence(innerFlags)
      if (this.#consume(/^\)/) === null) throw new SyntaxError('unclosed group')
      return source
    }
    const [lookaround] = this.#consume(/^\?<?[=!]/) ?? []
    if (lookaround !== undefined) return `(${lookaround}${body(flags)})`
    if (this.#consume(/^\?>/)) return this.#atomicGroup(body(flags))
    const [, inlineFlags] = this.#consume(/^\?([a-zA-Z-]*):/) ?? []
    if (inlineFlags !== undefined) return `(?:${body(withFlags(flags, inlineFlags))})`
    const groupNumber = ++this.#groupCount
    const [, name] = this.#consume(/^\?<([a-zA-Z][a-zA-Z0-9]*)>/) ?? []
    if (name !== undefined) this.#groupNumbers.set(name, groupNumber)
    return `(?<g${groupNumber}>${body(flags)})`
  }

  #characterClass(flags: Flags): string {
    const negation = this.#consume(/^\^/) ? '^' : ''
    const operands: string[] = []
    let union = ''
    // A bracket in the first position is a literal.
    do {
      if (this.#consume(/^&&/)) {
        operands.push(union)
        union = ''
      } else union += this.#classMember(flags)
    } while (this.#consume(/^\]/) === null)
    return `[${negation}${[...operands, union].map(each => `[${each}]`).join('&&')}]`
  }

  #classMember(flags: Flags): string {
    if (this.#consume(/^\[/)) return this.#characterClass(flags)
    const classSource = this.#predefinedClass(flags)
    if (classSource !== null) return classSource
    const first = this.#parseCharacter()
    return rangeOf(flags, first, this.#consume(/^-(?![[\]])/) ? this.#parseCharacter() : first)
  }

  #predefinedClass({ isCaseInsensitive }: Flags): string | null {
    const [, letter, property = ''] = this.#consume(/^\\([dwshv]|p(?=[{A-Z]))((?<=p)(?:\{[\w=]+\}|[A-Z]))?/i) ?? []
    if (letter === undefined) return null
    const lowerLetter = letter.toLowerCase()
    const name = property.replaceAll(/[{}]/g, '')
    if (isCaseInsensitive && /(Lower|Upper|L[lut]$)/.test(name)) {
      throw new SyntaxError(`\\p{${name}} with (?i) is not supported`)
    }
    return `[${letter === lowerLetter ? '' : '^'}${CLASSES.get(lowerLetter) ?? POSIX_CLASSES.get(name) ?? unicodeProperty(name)}]`
  }

  /** The code point of a literal or an escape. */
  #parseCharacter(): number {
    const hex = this.#consume(/^\\(?:x\{([\da-fA-F]+)\}|x([\da-fA-F]{2})|u([\da-fA-F]{4}))/)
    if (hex !== null) return Number.parseInt(hex[1] ?? hex[2] ?? (hex[3] as string), 16)
    const [, octal] = this.#consume(/^\\0([0-3]?[0-7]{1,2})/) ?? []
    if (octal !== undefined) return Number.parseInt(octal, 8)
    const [, escapeLetter, literal] = this.#consume(/^(?:\\([a-zA-Z\d])|\\?(.))/su) ?? []
    const code = escapeLetter === undefined ? literal?.codePointAt(0) : CONTROL_ESCAPES[escapeLetter]
    if (code === undefined)
      throw new SyntaxError(escapeLetter ? `\\${escapeLetter} is not supported` : 'unclosed class')
    return code
  }
}

function withFlags(flags: Flags, text: string): Flags {
  const [unsupportedFlag] = /[^is-]/.exec(text) ?? []
  if (unsupportedFlag !== undefined) throw new SyntaxError(`the flag (?${unsupportedFlag}) is not supported`)
  const [enabledFlags = '', disabledFlags = ''] = text.split('-')
  const isSet = (flag: string, wasSet: boolean): boolean =>
    !disabledFlags.includes(flag) && (enabledFlags.includes(flag) || wasSet)
  return { isCaseInsensitive: isSet('i', flags.isCaseInsensitive), isDotAll: isSet('s', flags.isDotAll) }
}

/** Java's (?i) folds ASCII letters only, unlike JavaScript's flag. */
function rangeOf({ isCaseInsensitive }: Flags, first: number, last = first): string {
  const range = (from: number, to: number): string => `\\u{${from.toString(16)}}-\\u{${to.toString(16)}}`
  const foldedRange = (letterA: number, shift: number): string => {
    const from = Math.max(first, letterA)
    const to = Math.min(last, letterA + 25)
    return isCaseInsensitive && from <= to ? range(from + shift, to + shift) : ''
  }
  return `[${range(first, last)}${foldedRange(0x41, 32)}${foldedRange(0x61, -32)}]`
}

/** `IsAlphabetic` and `Lu` are properties; `IsLatin` is a script. */
function unicodeProperty(name: string): string {
  const propertyName = name.replace(/^Is/, '')
  for (const candidate of [`\\p{${propertyName}}`, `\\p{Script=${propertyName}}`]) {
    try {
      return new RegExp(candidate, 'v').source
    } catch {
      // JavaScript does not know the name in this form, so try the next candidate.
    }
  }
  throw new SyntaxError(`\\p{${name}} is not supported`)
}
