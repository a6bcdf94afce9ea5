// Writes records one after the other into a growing buffer.
import { varintSize, varlongSize } from '../primitives/wire-writer.ts'

export interface RecordInput {
  readonly key?: Uint8Array | null | undefined
  readonly value?: Uint8Array | null | undefined
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | null }[] | undefined
  /** Milliseconds since the Unix epoch, or −1 if the record has no timestamp. */
  readonly timestamp: number
}

const TWO_POW_32 = 2 ** 32
const INITIAL_BUFFER_BYTES = 16 * 1024

export class RecordWriter {
  #buffer = Buffer.allocUnsafe(INITIAL_BUFFER_BYTES)
  #position = 0

  get length(): number {
    return this.#position
  }

  /** Returns a view of the encoded records, which is valid until the next call to `record` or `reset`. */
  bytes(): Buffer {
    return this.#buffer.subarray(0, this.#position)
  }

  reset(): void {
    this.#position = 0
  }

  record(record: RecordInput, timestampDelta: number, offsetDelta: number): void {
    const bodyBytes = recordBodyBytes(record, timestampDelta, offsetDelta)
    this.#reserve(bodyBytes + 5)
    this.#writeVarint(bodyBytes)
    // The record's attributes byte, which is unused.
    this.#buffer[this.#position++] = 0
    this.#writeVarlong(timestampDelta)
    this.#writeVarint(offsetDelta)
    this.#writeNullableBytes(record.key)
    this.#writeNullableBytes(record.value)
    const headers = record.headers ?? []
    this.#writeVarint(headers.length)
    for (const { key, value } of headers) {
      const keyBytes = Buffer.byteLength(key)
      this.#writeVarint(keyBytes)
      this.#position += this.#buffer.write(key, this.#position, keyBytes, 'utf8')
      this.#writeNullableBytes(value)
    }
  }

  #writeNullableBytes(bytes: Uint8Array | null | undefined): void {
    if (bytes === null || bytes === undefined) return this.#writeVarint(-1)
    this.#writeVarint(bytes.length)
    this.#buffer.set(bytes, this.#position)
    this.#position += bytes.length
  }

  #writeVarint(value: number): void {
    this.#writeUnsignedVarint(((value << 1) ^ (value >> 31)) >>> 0)
  }

  #writeVarlong(value: number): void {
    // Zigzag-encode the value as two 32-bit halves, because the result may need 54 bits.
    const low = value | 0
    const high = Math.floor(value / TWO_POW_32)
    const sign = high >> 31
    let zigZagLow = ((low << 1) ^ sign) >>> 0
    let zigZagHigh = (((high << 1) | (low >>> 31)) ^ sign) >>> 0
    while (zigZagHigh !== 0) {
      this.#buffer[this.#position++] = (zigZagLow & 0x7f) | 0x80
      zigZagLow = ((zigZagLow >>> 7) | (zigZagHigh << 25)) >>> 0
      zigZagHigh >>>= 7
    }
    this.#writeUnsignedVarint(zigZagLow)
  }

  #writeUnsignedVarint(value: number): void {
    let remainingBits = value
    while (remainingBits >= 0x80) {
      this.#buffer[this.#position++] = (remainingBits & 0x7f) | 0x80
      remainingBits >>>= 7
    }
    this.#buffer[this.#position++] = remainingBits
  }

  #reserve(count: number): void {
    const requiredBytes = this.#position + count
    if (requiredBytes <= this.#buffer.length) return
    const largerBuffer = Buffer.allocUnsafe(Math.max(requiredBytes, this.#buffer.length * 2))
    this.#buffer.copy(largerBuffer, 0, 0, this.#position)
    this.#buffer = largerBuffer
  }
}

/** The encoded size of a record without its length prefix. */
export function recordBodyBytes(record: RecordInput, timestampDelta: number, offsetDelta: number): number {
  let bytes = 1 + varlongSize(timestampDelta) + varintSize(offsetDelta)
  bytes += nullableBytes(record.key) + nullableBytes(record.value)
  const headers = record.headers ?? []
  bytes += varintSize(headers.length)
  for (const { key, value } of headers) {
    const keyBytes = Buffer.byteLength(key)
    bytes += varintSize(keyBytes) + keyBytes + nullableBytes(value)
  }
  return bytes
}

function nullableBytes(bytes: Uint8Array | null | undefined): number {
  return bytes === null || bytes === undefined ? 1 : varintSize(bytes.length) + bytes.length
}
