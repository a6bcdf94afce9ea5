// Reads lines of text saved on any system: handles byte-order marks, UTF-16, UTF-32 and CRLF.
import { isAscii, isUtf8 } from 'node:buffer'
import { textDecoding } from '@streambus/base'
import { LineSplitter, type LineTaker } from './line-splitter.ts'

const CARRIAGE_RETURN = 0x0d

export interface TextLinesOptions {
  readonly take: LineTaker
  /** Receives warnings about the input, each kind once. */
  readonly notice: (text: string) => void
  /** Lines are bytes: nothing is taken off or converted. */
  readonly isBinary: boolean
}

/**
 * Cuts a stream into lines. A byte-order mark goes, and what it marks as UTF-16 or UTF-32 becomes UTF-8. When the first
 * line is text, in whatever code page, and ends in CRLF, so do the others, and their carriage returns go. All other
 * bytes stay as they are.
 */
export class TextLines {
  readonly #options: TextLinesOptions
  readonly #splitter: LineSplitter
  readonly #decoding = textDecoding()
  #line = 0
  #isWindows = false
  /** Until it was said, or the input has shown that it is no text. */
  #looksForEncoding = true
  #looksForReturns = true
  /** Chunks of plain ASCII need no look at each line; one may have begun in the chunk before. */
  #isPlain = true
  #wasPlain = true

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
    this.#wasPlain = this.#isPlain
    this.#isPlain = !this.#looksForEncoding || (isAscii(text) && !text.includes(0))
    this.#splitter.push(text)
  }

  #takeText(bytes: Buffer, start: number, end: number): void {
    this.#line++
    const endsInReturn = end > start && bytes[end - 1] === CARRIAGE_RETURN
    if (this.#line === 1 && endsInReturn && !hasControls(bytes.subarray(start, end - 1))) {
      this.#isWindows = true
      this.#options.notice('lines end in CRLF; the CR is removed unless --binary is given')
    }
    if (this.#line === 1 && isOldMac(bytes.subarray(start, end))) {
      this.#options.notice('line 1 contains carriage returns; if they are line endings, convert the input to LF')
    }
    if (this.#looksForEncoding && !(this.#isPlain && this.#wasPlain)) this.#lookForEncoding(bytes.subarray(start, end))
    if (endsInReturn && this.#looksForReturns && !this.#isWindows) this.#lookForReturns(bytes.subarray(start, end - 1))
    this.#options.take(bytes, start, this.#isWindows && endsInReturn ? end - 1 : end)
  }

  #lookForEncoding(line: Buffer): void {
    if (isUtf8(line) && !line.includes(0)) return
    this.#looksForEncoding = false
    if (isWide(line)) {
      this.#options.notice(`line ${this.#line} looks like UTF-16 without a byte-order mark; save the input as UTF-8`)
    } else if (!hasControls(line)) {
      this.#options.notice(
        `line ${this.#line} is not UTF-8 and is sent byte for byte; if it is text, save the input as UTF-8`
      )
    }
  }

  #lookForReturns(line: Buffer): void {
    this.#looksForReturns = false
    if (hasControls(line)) return
    this.#options.notice(
      `line ${this.#line} ends in CRLF, unlike the first, and is sent with the CR; use consistent line endings`
    )
  }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/** Returns within the line, and no other control characters. */
function isOldMac(line: Buffer): boolean {
  const at = line.indexOf(CARRIAGE_RETURN)
  return at !== -1 && at < line.length - 1 && !hasControls(line.filter(byte => byte !== CARRIAGE_RETURN) as Buffer)
}

function hasControls(line: Buffer): boolean {
  return line.some((byte, at) => byte < 0x20 && byte !== 0x09 && !(byte === CARRIAGE_RETURN && at === line.length - 1))
}

/** Every other byte is zero. The first line has lost half of its \n. */
function isWide(line: Buffer): boolean {
  const zeros = line.reduce((count, byte) => (byte === 0 ? count + 1 : count), 0)
  return line.length >= 4 && Math.abs(zeros * 2 - line.length) <= 1 && !line.includes('\0\0')
}
