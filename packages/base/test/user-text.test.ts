import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { decodeText, TextError, textDecoding } from '../src/index.ts'

const TEXT = 'broker.rack: "Zürich 鉄 🚆"\r\n'

/** The text in each encoding, without a BOM. */
const ENCODED: Readonly<Record<string, { mark: readonly number[]; encode: (text: string) => Buffer }>> = {
  'UTF-8': { mark: [0xef, 0xbb, 0xbf], encode: text => Buffer.from(text) },
  'UTF-16LE': { mark: [0xff, 0xfe], encode: text => Buffer.from(text, 'utf16le') },
  'UTF-16BE': { mark: [0xfe, 0xff], encode: text => Buffer.from(text, 'utf16le').swap16() },
  'UTF-32LE': { mark: [0xff, 0xfe, 0, 0], encode: text => utf32(text) },
  'UTF-32BE': { mark: [0, 0, 0xfe, 0xff], encode: text => utf32(text).swap32() }
}

function utf32(text: string): Buffer {
  return Buffer.from(Uint32Array.from(Array.from(text), character => character.codePointAt(0) as number).buffer)
}

function problemOf(bytes: Uint8Array): string {
  try {
    return `read as ${decodeText(bytes)}`
  } catch (error) {
    expect(error).toBeInstanceOf(TextError)
    return (error as Error).message
  }
}

describe.each(Object.entries(ENCODED))('%s', (_, { mark, encode }) => {
  test('is read with and without a byte-order mark', () => {
    expect(decodeText(Buffer.concat([Buffer.from(mark), encode(TEXT)]))).toBe(TEXT)
    expect(decodeText(encode(TEXT))).toBe(TEXT)
    expect(decodeText(Buffer.from(mark))).toBe('')
  })

  test('with a BOM is transcoded to UTF-8 at any chunk boundaries', async () => {
    // UTF-16 that begins with a NUL character looks like the UTF-32 BOM.
    const whole = fc.string({ unit: 'binary', maxLength: 20 }).filter(text => !text.startsWith('\0'))
    await fc.assert(
      fc.property(whole, fc.array(fc.nat(9), { maxLength: 20 }), (text, cuts) => {
        const bytes = Buffer.concat([Buffer.from(mark), encode(text)])
        expect(streamed(bytes, cuts).toString()).toBe(text)
      })
    )
  })
})

/** Decodes `bytes` as a stream, in chunks of these lengths followed by the rest. */
function streamed(bytes: Buffer, lengths: readonly number[]): Buffer {
  const decoding = textDecoding()
  const out: Uint8Array[] = []
  let at = 0
  for (const length of [...lengths, bytes.length]) out.push(decoding.write(bytes.subarray(at, (at += length))))
  return Buffer.concat([...out, decoding.end()])
}

test('a stream without a BOM passes through unchanged and uncopied', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), fc.array(fc.nat(3)), (bytes, cuts) => {
      const isMarked = Object.values(ENCODED).some(({ mark }) => mark.every((byte, at) => byte === bytes[at]))
      fc.pre(!isMarked)
      expect(streamed(Buffer.from(bytes), cuts)).toEqual(Buffer.from(bytes))
    })
  )
  const decoding = textDecoding()
  const [first, second] = [Buffer.from('a'), Buffer.from([0xff, 0xfe])]
  expect(decoding.write(first)).toBe(first)
  expect(decoding.write(second)).toBe(second)
})

test('Windows-1252 text is rejected with its position and likely meaning', () => {
  expect(problemOf(Buffer.from('a: 1\nrack: Zürich\n', 'latin1'))).toBe(
    'not UTF-8 text: byte 0xfc in line 2 (offset 12). ' +
      'In the code page Windows-1252 it would read "Zürich": save the file as UTF-8'
  )
  expect(problemOf(Buffer.from([0xef, 0xbb, 0xbf, 0x61, 0xef, 0xbf]))).toContain('byte 0xef in line 1 (offset 4)')
})

test('truncated or corrupt UTF-16 and UTF-32 are rejected with the name of the encoding', () => {
  expect(problemOf(Buffer.from([0xff, 0xfe, 0x61]))).toBe(
    'invalid UTF-16 text: it ends within a character. Save the file as UTF-8'
  )
  expect(problemOf(Buffer.from([0xff, 0xfe, 0, 0xd8]))).toContain('it has bytes that are not characters')
  expect(problemOf(Buffer.from([0xff, 0xfe, 0, 0, 0, 0, 0x11, 0]))).toContain('invalid UTF-32 text')
})

test('NUL bytes do not make UTF-8 text UTF-16, and a duplicate BOM is removed', () => {
  expect(decodeText(Buffer.from('a\0plain text'))).toBe('a\0plain text')
  expect(decodeText(Buffer.from('\uFEFF\uFEFFa'))).toBe('a')
})
