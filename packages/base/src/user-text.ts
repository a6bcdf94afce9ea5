// Decodes users' text files and input in any Unicode encoding. Invalid data is rejected with its position and a remedy.
// The broker's own files are plain UTF-8.
type Encoding = 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32le' | 'utf-32be'

interface Bom {
  readonly encoding: Encoding
  readonly bytes: readonly number[]
}

/** Byte-order marks (BOMs), longest first, because the UTF-32LE BOM starts with the UTF-16LE BOM. */
const BOMS: readonly Bom[] = [
  { encoding: 'utf-32le', bytes: [0xff, 0xfe, 0, 0] },
  { encoding: 'utf-32be', bytes: [0, 0, 0xfe, 0xff] },
  { encoding: 'utf-8', bytes: [0xef, 0xbb, 0xbf] },
  { encoding: 'utf-16le', bytes: [0xff, 0xfe] },
  { encoding: 'utf-16be', bytes: [0xfe, 0xff] }
]
const NO_BOM: Bom = { encoding: 'utf-8', bytes: [] }
/** Minimum fraction of Latin code units at which text without a BOM is detected as UTF-16. */
const LATIN_SHARE_MIN = 0.25
const EMPTY = new Uint8Array(0)

/** The input is not valid text. The message gives the reason and remedy, and is meant to follow `FILE: `. */
export class TextError extends Error {
  override readonly name = 'TextError'
}

/** Decodes a whole text file. Throws TextError. */
export function decodeText(bytes: Uint8Array): string {
  const bom = bomOf(bytes, true) ?? NO_BOM
  const encoding = bom === NO_BOM ? detectEncoding(bytes) : bom.encoding
  const content = bytes.subarray(bom.bytes.length)
  const text = encoding === 'utf-8' ? decodeUtf8(content, bom.bytes.length) : new WideDecoder(encoding).end(content)
  // Some tools write the BOM twice.
  return text.replace(/^\uFEFF+/, '')
}

export interface TextDecoding {
  /** Returns the newly decoded UTF-8 bytes, which may be empty or the chunk itself. */
  write(chunk: Uint8Array): Uint8Array
  /** Returns the remaining bytes. Throws TextError if the last character is truncated. */
  end(): Uint8Array
}

/**
 * Transcodes a stream to UTF-8 according to its BOM. With no BOM or a UTF-8 BOM, the content passes through without
 * copying or validation.
 */
export function textDecoding(): TextDecoding {
  let bom: Bom | null = null
  let wideDecoder: WideDecoder | null = null
  /** The first bytes, buffered while they could be the start of a BOM. */
  let head = EMPTY
  const decodeHead = (bytes: Uint8Array, isEndOfInput: boolean): Uint8Array => {
    bom = bomOf(bytes, isEndOfInput)
    head = bom === null ? Uint8Array.from(bytes) : EMPTY
    if (bom === null) return EMPTY
    if (bom.encoding !== 'utf-8') wideDecoder = new WideDecoder(bom.encoding)
    const content = bom === NO_BOM ? bytes : bytes.subarray(bom.bytes.length)
    return wideDecoder === null ? content : Buffer.from(wideDecoder.write(content))
  }
  return {
    write(chunk) {
      if (bom === null) return decodeHead(head.length === 0 ? chunk : Buffer.concat([head, chunk]), false)
      return wideDecoder === null ? chunk : Buffer.from(wideDecoder.write(chunk))
    },
    end() {
      const rest = bom === null ? decodeHead(head, true) : EMPTY
      return wideDecoder === null ? rest : Buffer.concat([rest, Buffer.from(wideDecoder.end(EMPTY))])
    }
  }
}

/** Returns the BOM that `bytes` starts with, NO_BOM, or null if more bytes are needed to decide. */
function bomOf(bytes: Uint8Array, isEndOfInput: boolean): Bom | null {
  for (const bom of BOMS) {
    const comparedBytes = Math.min(bytes.length, bom.bytes.length)
    if (bom.bytes.slice(0, comparedBytes).some((byte, offset) => byte !== bytes[offset])) continue
    if (comparedBytes === bom.bytes.length) return bom
    if (!isEndOfInput) return null
  }
  return NO_BOM
}

/** Detects UTF-16 and UTF-32 by the zero bytes in their Latin characters. UTF-8 text normally has none. */
function detectEncoding(bytes: Uint8Array): Encoding {
  if (bytes.length % 2 !== 0 || !bytes.includes(0)) return 'utf-8'
  const zeroCounts = [0, 0, 0, 0]
  for (let offset = 0; offset < bytes.length; offset++)
    if (bytes[offset] === 0) zeroCounts[offset % 4] = (zeroCounts[offset % 4] as number) + 1
  const [first = 0, second = 0, third = 0, fourth = 0] = zeroCounts
  const units = bytes.length / 2
  // In UTF-32, the highest byte is always zero, and the second highest is zero for most characters.
  if (fourth === units / 2 && third >= units / 4) return 'utf-32le'
  if (first === units / 2 && second >= units / 4) return 'utf-32be'
  const evenZeros = first + third
  const oddZeros = second + fourth
  if (oddZeros >= units * LATIN_SHARE_MIN && evenZeros < oddZeros / 10) return 'utf-16le'
  return evenZeros >= units * LATIN_SHARE_MIN && oddZeros < evenZeros / 10 ? 'utf-16be' : 'utf-8'
}

function decodeUtf8(bytes: Uint8Array, bomBytes: number): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    throw new TextError(invalidUtf8Message(bytes, bomBytes))
  }
}

function invalidUtf8Message(bytes: Uint8Array, bomBytes: number): string {
  const offset = firstInvalidOffset(bytes)
  let start = offset
  while (start > 0 && offset - start < 20 && isWordByte(bytes[start - 1] as number)) start--
  let end = offset
  while (end < bytes.length && end - offset < 20 && isWordByte(bytes[end] as number)) end++
  const word = new TextDecoder('windows-1252').decode(bytes.subarray(start, end))
  const line = bytes.subarray(0, offset).reduce((count, byte) => (byte === 0x0a ? count + 1 : count), 1)
  const value = (bytes[offset] as number).toString(16).padStart(2, '0')
  return (
    `not UTF-8 text: byte 0x${value} in line ${line} (offset ${offset + bomBytes}). ` +
    `In the code page Windows-1252 it would read "${word}": save the file as UTF-8`
  )
}

/** Letters and digits of ASCII, and everything above ASCII. */
function isWordByte(byte: number): boolean {
  return byte >= 0x80 || /\w/.test(String.fromCharCode(byte))
}

/** The offset of the first invalid UTF-8 sequence, which must exist. */
function firstInvalidOffset(bytes: Uint8Array): number {
  // Invalid bytes decode to U+FFFD, so the re-encoded text first differs there.
  const reencodedBytes = Buffer.from(new TextDecoder('utf-8', { ignoreBOM: true }).decode(bytes))
  let offset = reencodedBytes.findIndex((byte, index) => byte !== bytes[index])
  while (offset > 0 && ((reencodedBytes[offset] as number) & 0xc0) === 0x80) offset--
  return offset
}

const CODE_UNIT_BYTES = { 'utf-16le': 2, 'utf-16be': 2, 'utf-32le': 4, 'utf-32be': 4 } as const

/** A streaming decoder for UTF-16 and UTF-32. */
class WideDecoder {
  readonly #encoding: keyof typeof CODE_UNIT_BYTES
  readonly #utf16 = new TextDecoder('utf-16le', { fatal: true, ignoreBOM: true })
  #partialUnit: Uint8Array = EMPTY

  constructor(encoding: keyof typeof CODE_UNIT_BYTES) {
    this.#encoding = encoding
  }

  write(chunk: Uint8Array): string {
    return this.#decode(chunk, true)
  }

  end(chunk: Uint8Array): string {
    const text = this.#decode(chunk, false)
    if (this.#partialUnit.length > 0) throw new TextError(this.#problem('it ends within a character'))
    return text
  }

  #decode(chunk: Uint8Array, stream: boolean): string {
    const bytes = Buffer.concat([this.#partialUnit, chunk])
    const completeBytes = bytes.length - (bytes.length % CODE_UNIT_BYTES[this.#encoding])
    this.#partialUnit = bytes.subarray(completeBytes)
    const units = bytes.subarray(0, completeBytes)
    try {
      if (this.#encoding === 'utf-32le' || this.#encoding === 'utf-32be') return this.#decodeUtf32(units)
      return this.#utf16.decode(this.#encoding === 'utf-16be' ? units.swap16() : units, { stream })
    } catch (error) {
      if (error instanceof TypeError || error instanceof RangeError) {
        throw new TextError(this.#problem('it has bytes that are not characters'))
      }
      throw error
    }
  }

  #decodeUtf32(units: Buffer): string {
    const isLittleEndian = this.#encoding === 'utf-32le'
    const parts: string[] = []
    for (let offset = 0; offset < units.length; offset += 4) {
      parts.push(String.fromCodePoint(isLittleEndian ? units.readUInt32LE(offset) : units.readUInt32BE(offset)))
    }
    return parts.join('')
  }

  #problem(reason: string): string {
    return `invalid ${this.#encoding.slice(0, 6).toUpperCase()} text: ${reason}. Save the file as UTF-8`
  }
}
