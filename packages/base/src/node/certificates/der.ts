// Reads and writes ASN.1 in DER, as far as certificates need it.

/** Encodes one DER value: tag, length and content. */
export function der(tag: number, ...content: readonly Uint8Array[]): Buffer {
  const body = Buffer.concat(content)
  return Buffer.concat([Buffer.from([tag]), lengthOf(body.length), body])
}

export const sequence = (...content: readonly Uint8Array[]): Buffer => der(0x30, ...content)
export const set = (...content: readonly Uint8Array[]): Buffer => der(0x31, ...content)
export const octets = (bytes: Uint8Array): Buffer => der(0x04, bytes)
export const utf8 = (text: string): Buffer => der(0x0c, Buffer.from(text, 'utf8'))
export const booleanTrue = (): Buffer => der(0x01, Buffer.from([0xff]))

/** Encodes a non-negative INTEGER from big-endian bytes. */
export function integer(bytes: Uint8Array): Buffer {
  const firstNonZero = bytes.findIndex(byte => byte !== 0)
  const significantBytes = firstNonZero === -1 ? Buffer.from([0]) : bytes.subarray(firstNonZero)
  return der(0x02, ...((significantBytes[0] as number) >= 0x80 ? [Buffer.from([0])] : []), significantBytes)
}

export function bits(bytes: Uint8Array, unusedBits = 0): Buffer {
  return der(0x03, Buffer.from([unusedBits]), bytes)
}

/** Encodes an object identifier such as `2.5.29.19`. */
export function oid(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split('.').map(Number)
  return der(0x06, Buffer.from([first * 40 + second, ...rest.flatMap(base128)]))
}

/** Encodes UTCTime until 2049 and GeneralizedTime from 2050 (RFC 5280). */
export function time(atMs: number): Buffer {
  const digits = new Date(atMs).toISOString().replaceAll(/[-:T]|\.\d+/g, '')
  const isUtcTime = digits < '2050'
  return der(isUtcTime ? 0x17 : 0x18, Buffer.from(isUtcTime ? digits.slice(2) : digits, 'latin1'))
}

function base128(value: number): number[] {
  const groups = [value & 0x7f]
  for (let rest = value >>> 7; rest > 0; rest >>>= 7) groups.unshift((rest & 0x7f) | 0x80)
  return groups
}

function lengthOf(bytes: number): Buffer {
  if (bytes < 0x80) return Buffer.from([bytes])
  const hex = bytes.toString(16)
  const digits = Buffer.from(hex.padStart(hex.length + (hex.length % 2), '0'), 'hex')
  return Buffer.concat([Buffer.from([0x80 | digits.length]), digits])
}

export interface DerElement {
  readonly tag: number
  readonly content: Buffer
  readonly whole: Buffer
}

/** Splits `bytes` into consecutive DER values. The input must already have been validated by OpenSSL. */
export function elementsOf(bytes: Buffer): DerElement[] {
  const elements: DerElement[] = []
  for (let position = 0; position < bytes.length;) {
    const lengthByte = bytes[position + 1] as number
    const digits = lengthByte < 0x80 ? 0 : lengthByte & 0x7f
    const contentStart = position + 2 + digits
    const end = contentStart + (digits === 0 ? lengthByte : bytes.readUIntBE(position + 2, digits))
    elements.push({
      tag: bytes[position] as number,
      content: bytes.subarray(contentStart, end),
      whole: bytes.subarray(position, end)
    })
    position = end
  }
  return elements
}
