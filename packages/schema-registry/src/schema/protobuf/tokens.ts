// The tokenizer for .proto files. It skips comments.
import { SchemaInvalid } from '../parsed-schema.ts'

export interface Token {
  readonly kind: 'name' | 'number' | 'text' | 'symbol' | 'end'
  /** For a string literal, its value without quotation marks and escapes. */
  readonly text: string
  readonly line: number
}

const TOKEN = new RegExp(
  [
    /\s+|\/\/[^\n]*|\/\*[^]*?\*\//,
    /([A-Za-z_][\w.]*)/,
    /(\.?\d(?:[\w.]|(?<=[eE])[+-])*)/,
    /("(?:[^"\\\n]|\\[^])*"|'(?:[^'\\\n]|\\[^])*')/,
    /([^\s\w])/
  ]
    .map(({ source }) => source)
    .join('|'),
  'y'
)

/** Names are limited because the cost of resolving a type grows with the length of its scope's name. */
const NAME_CHARS_MAX = 1_024

export class Tokens {
  readonly #text: string
  #position = 0
  #line = 1
  #next: Token

  constructor(text: string) {
    this.#text = text
    this.#next = this.#read()
  }

  get next(): Token {
    return this.#next
  }

  consume(): Token {
    const token = this.#next
    this.#next = this.#read()
    return token
  }

  /** Consumes the next token if it is this symbol or word. */
  skip(text: string): boolean {
    const isNext = this.#next.text === text && (this.#next.kind === 'symbol' || this.#next.kind === 'name')
    if (isNext) this.consume()
    return isNext
  }

  expect(text: string): void {
    if (!this.skip(text)) this.fail(`expected '${text}'`)
  }

  name(description: string): string {
    if (this.#next.kind !== 'name') this.fail(`expected ${description}`)
    return this.consume().text
  }

  /** Reads a string. Adjacent string literals are concatenated. */
  string(description: string): string {
    if (this.#next.kind !== 'text') this.fail(`expected ${description} in quotation marks`)
    let text = ''
    while (this.#next.kind === 'text') text += this.consume().text
    return text
  }

  integer(description: string): number {
    const sign = this.skip('-') ? -1 : 1
    const value = this.#next.kind === 'number' ? integerOf(this.#next.text) : Number.NaN
    if (!Number.isSafeInteger(value)) this.fail(`expected ${description}`)
    this.consume()
    return sign * value
  }

  fail(message: string): never {
    const actualToken = this.#next.kind === 'end' ? 'the end' : `'${this.#next.text}'`
    throw new SchemaInvalid(`line ${this.#next.line}: ${message}, found ${actualToken}`)
  }

  #read(): Token {
    while (this.#position < this.#text.length) {
      TOKEN.lastIndex = this.#position
      const match = TOKEN.exec(this.#text)
      const line = this.#line
      if (match === null) throw new SchemaInvalid(`line ${line}: invalid token in the .proto file`)
      const [matchedText, name, number, text, symbol] = match
      this.#position += matchedText.length
      for (const char of matchedText) if (char === '\n') this.#line++
      if (name !== undefined && name.length > NAME_CHARS_MAX) {
        throw new SchemaInvalid(`line ${line}: a name has more than ${NAME_CHARS_MAX} characters`)
      }
      if (name !== undefined) return { kind: 'name', text: name, line }
      if (number !== undefined) return { kind: 'number', text: number, line }
      if (text !== undefined) return { kind: 'text', text: unescapeString(text.slice(1, -1)), line }
      if (symbol !== undefined) return { kind: 'symbol', text: symbol, line }
    }
    return { kind: 'end', text: '', line: this.#line }
  }
}

function integerOf(text: string): number {
  return /^0[0-7]+$/.test(text)
    ? Number.parseInt(text, 8)
    : /^(0[xX][\da-fA-F]+|\d+)$/.test(text)
      ? Number(text)
      : Number.NaN
}

const ESCAPES: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }

export function unescapeString(text: string): string {
  return text.replace(/\\(?:[xX][\da-fA-F]{1,2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|[0-7]{1,3}|[^])/g, escape => {
    const code = escape.slice(1)
    if (/^[xX]./.test(code)) return String.fromCharCode(Number.parseInt(code.slice(1), 16))
    if (/^[uU]./.test(code)) return String.fromCodePoint(Math.min(Number.parseInt(code.slice(1), 16), 0x10ffff))
    if (/^[0-7]/.test(code)) return String.fromCharCode(Number.parseInt(code, 8) & 0xff)
    return ESCAPES[code] ?? code
  })
}
