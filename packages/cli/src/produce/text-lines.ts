// Reads lines of text saved on any system: handles byte-order marks, UTF-16, UTF-32 and CRLF.
import { isAscii, isUtf8 } from 'node:buffer'
import { textDecoding } from '@streambus/base'
import { type LineHandler, LineSplitter } from './line-splitter.ts'

const CARRIAGE_RETURN = 0x0d

export interface TextLinesOptions {
  readonly take: LineHandler
  /** Receives warnings about the input, each kind once. */
  readonly notice: (text: string) => void
  /** Passes lines on unchanged, without encoding or line-ending conversion. */
  readonly isBinary: boolean
}

/**
 * Splits a stream into lines. Removes a byte-order mark, and converts UTF-16 or UTF-32 with such a mark to UTF-8. If
 * the first line is text and ends in CRLF, removes the CR from all lines. Other bytes are unchanged.
 */
export class TextLines {
  readonly #options: TextLinesOptions
  readonly #splitter: LineSplitter
  readonly #decoding = textDecoding()
  #line = 0
  #usesCrlf = false
  /** The encoding check and the line-ending check each run until they have warned once or found binary input. */
  #checksEncoding = true
  #checksLineEndings = true
  /** Whether this chunk and the previous one are pure ASCII, in which case their lines need no encoding check. */
  #isAscii = true
  #wasAscii = true

  constructor(options: TextLinesOptions) {
    this.#options = options
    this.#splitter = new LineSplitter(
      options.isBinary ? options.take : (bytes, start, end) => this.#takeText(bytes, start, end)
    )
  }

  /** Throws RangeError for a line that is too long, TextError, and what `take` throws. */
  push(chunk: Buffer): void {
    if (this.#options.isBinary) this.#splitter.push(chunk)
    else this.#pushText(asBuffer(this.#decoding.write(chunk)))
  }

  end(): void {
    if (!this.#options.isBinary) this.#pushText(asBuffer(this.#decoding.end()))
    this.#splitter.end()
  }

  #pushText(text: Buffer): void {
    this.#wasAscii = this.#isAscii
    this.#isAscii = !this.#checksEncoding || (isAscii(text) && !text.includes(0))
    this.#splitter.push(text)
  }

  #takeText(bytes: Buffer, start: number, end: number): void {
    this.#line++
    const endsInReturn = end > start && bytes[end - 1] === CARRIAGE_RETURN
    if (this.#line === 1 && endsInReturn && !hasControls(bytes.subarray(start, end - 1))) {
      this.#usesCrlf = true
      this.#options.notice('lines end in CRLF; the CR is removed unless --binary is given')
    }
    if (this.#line === 1 && hasCrLineEndings(bytes.subarray(start, end))) {
      this.#options.notice('line 1 contains carriage returns; if they are line endings, convert the input to LF')
    }
    if (this.#checksEncoding && !(this.#isAscii && this.#wasAscii)) this.#checkEncoding(bytes.subarray(start, end))
    if (endsInReturn && this.#checksLineEndings && !this.#usesCrlf)
      this.#checkLineEnding(bytes.subarray(start, end - 1))
    this.#options.take(bytes, start, this.#usesCrlf && endsInReturn ? end - 1 : end)
  }

  #checkEncoding(line: Buffer): void {
    if (isUtf8(line) && !line.includes(0)) return
    this.#checksEncoding = false
    if (looksLikeUtf16(line)) {
      this.#options.notice(`line ${this.#line} looks like UTF-16 without a byte-order mark; save the input as UTF-8`)
    } else if (!hasControls(line)) {
      this.#options.notice(
        `line ${this.#line} is not UTF-8 and is sent byte for byte; if it is text, save the input as UTF-8`
      )
    }
  }

  #checkLineEnding(line: Buffer): void {
    this.#checksLineEndings = false
    if (hasControls(line)) return
    this.#options.notice(
      `line ${this.#line} ends in CRLF, unlike the first, and is sent with the CR; use consistent line endings`
    )
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/** Whether the line contains carriage returns, but no other control characters. */
function hasCrLineEndings(line: Buffer): boolean {
  const at = line.indexOf(CARRIAGE_RETURN)
  return at !== -1 && at < line.length - 1 && !hasControls(line.filter(byte => byte !== CARRIAGE_RETURN) as Buffer)
}

function hasControls(line: Buffer): boolean {
  return line.some((byte, at) => byte < 0x20 && byte !== 0x09 && !(byte === CARRIAGE_RETURN && at === line.length - 1))
}

/** Whether about half of the bytes are zero, as in UTF-16. Splitting at \n has removed one byte of the line ending. */
function looksLikeUtf16(line: Buffer): boolean {
  const zeros = line.reduce((count, byte) => (byte === 0 ? count + 1 : count), 0)
  return line.length >= 4 && Math.abs(zeros * 2 - line.length) <= 1 && !line.includes('\0\0')
}
