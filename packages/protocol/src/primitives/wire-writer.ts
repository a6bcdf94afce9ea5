// Writes the primitive values of one message, and passes large buffers on without copying them.
import type { ByteSource } from '@streambus/base'
import { EncodeError } from './codec-error.ts'
import { writeInt32, writeInt64 } from './int64.ts'
import { isUuid, UUID_BYTES, ZERO_UUID } from './uuid.ts'
import { STRING_BYTES_MAX } from './wire-reader.ts'

/** The initial size of the scratch buffer, which fits most responses for one or two partitions. */
const SCRATCH_BYTES = 512
const SCRATCH_BYTES_MAX = 65_536
/** Below this a copy is cheaper than one more entry in the socket's writev. */
const PASS_THROUGH_BYTES = 1024
/** Up to this length a JavaScript loop beats the call into native UTF-8 code. */
const ASCII_LOOP_CHARACTERS = 48

/** The value of a `records` field. */
export type RecordBytes = Buffer | readonly Buffer[] | ByteSource

/** A part of a message: a buffer, or a source that is read when the message is sent. */
export type MessagePart = Buffer | ByteSource

/**
 * Collects one message. Small fields go into scratch chunks that grow with what is written; large buffers are passed
 * through uncopied as chunks of their own, so they must not change until the chunks have been sent. Throws EncodeError
 * for values outside a field's range.
 */
export class WireWriter {
  readonly #parts: MessagePart[] = []
  #scratch: Buffer
  /** `#start` is the first scratch byte that is not yet in `#parts`, and `#offset` is the write position. */
  #start = 0
  #offset = 0
  /** Bytes in `#parts`. */
  #flushedBytes = 0

  constructor(scratchBytes: number = SCRATCH_BYTES) {
    this.#scratch = Buffer.allocUnsafe(scratchBytes)
  }

  get byteLength(): number {
    return this.#flushedBytes + this.#offset - this.#start
  }

  /** Flushes the scratch buffer and returns the message's parts in order. Call it once, at the end. */
  parts(): MessagePart[] {
    this.#flush()
    return this.#parts
  }

  /** Like `parts`, but throws EncodeError if any part is not an in-memory buffer. */
  chunks(): Buffer[] {
    const parts = this.parts()
    if (parts.every(part => Buffer.isBuffer(part))) return parts
    throw new EncodeError('this message cannot contain bytes that are read lazily from a file')
  }

  int8(value: number): void {
    if ((value << 24) >> 24 !== value) throw outOfRange(value, 'int8, −128 … 127')
    this.#byte(value)
  }

  int16(value: number): void {
    if ((value << 16) >> 16 !== value) throw outOfRange(value, 'int16, −32768 … 32767')
    const position = this.#reserve(2)
    this.#scratch[position] = value >>> 8
    this.#scratch[position + 1] = value
  }

  uint16(value: number): void {
    if ((value & 0xffff) !== value) throw outOfRange(value, 'uint16, 0 … 65535')
    const position = this.#reserve(2)
    this.#scratch[position] = value >>> 8
    this.#scratch[position + 1] = value
  }

  int32(value: number): void {
    if ((value | 0) !== value) throw outOfRange(value, 'int32, −2^31 … 2^31 − 1')
    const position = this.#reserve(4)
    writeInt32(this.#scratch, position, value)
  }

  uint32(value: number): void {
    if (value >>> 0 !== value) throw outOfRange(value, 'uint32, 0 … 2^32 − 1')
    const position = this.#reserve(4)
    writeInt32(this.#scratch, position, value)
  }

  int64(value: number): void {
    const position = this.#reserve(8)
    writeInt64(this.#scratch, position, value)
  }

  float64(value: number): void {
    if (typeof value !== 'number' || Number.isNaN(value)) throw outOfRange(value, 'float64')
    const position = this.#reserve(8)
    this.#scratch.writeDoubleBE(value, position)
  }

  boolean(value: boolean): void {
    const position = this.#reserve(1)
    this.#scratch[position] = value ? 1 : 0
  }

  uuid(value: string): void {
    if (!isUuid(value)) throw outOfRange(value, 'UUID, 22 characters of base64url')
    const position = this.#reserve(UUID_BYTES)
    if (value === ZERO_UUID) this.#scratch.fill(0, position, position + UUID_BYTES)
    else this.#scratch.write(value, position, UUID_BYTES, 'base64url')
  }

  /** Accepts values from 0 to 2^31 − 1. */
  unsignedVarint(value: number): void {
    if ((value & 0x7fffffff) !== value) throw outOfRange(value, 'unsigned varint, 0 … 2^31 − 1')
    this.#varint32(value)
  }

  varint(value: number): void {
    if ((value | 0) !== value) throw outOfRange(value, 'varint, −2^31 … 2^31 − 1')
    this.#varint32(((value << 1) ^ (value >> 31)) >>> 0)
  }

  varlong(value: number): void {
    if (!Number.isSafeInteger(value)) throw outOfRange(value, 'varlong, ±(2^53 − 1)')
    // Zig-zag without a 64-bit type: the first byte carries the sign and six bits, which leaves 47 bits or fewer.
    let magnitude = value < 0 ? -(value + 1) : value
    let byte = ((magnitude % 64) << 1) | (value < 0 ? 1 : 0)
    magnitude = Math.floor(magnitude / 64)
    while (magnitude > 0) {
      this.#byte(byte | 0x80)
      byte = magnitude % 128
      magnitude = Math.floor(magnitude / 128)
    }
    this.#byte(byte)
  }

  nullableString(value: string | null): void {
    if (value === null) this.int16(-1)
    else this.string(value)
  }

  string(value: string): void {
    this.#text(value, false)
  }

  compactNullableString(value: string | null): void {
    if (value === null) this.#varint32(0)
    else this.compactString(value)
  }

  compactString(value: string): void {
    this.#text(value, true)
  }

  nullableBytes(value: Buffer | null): void {
    this.records(value)
  }

  compactNullableBytes(value: Buffer | null): void {
    this.compactRecords(value)
  }

  /** Writes the bytes with an int32 length prefix. Several buffers are written as one value. */
  records(value: RecordBytes | null): void {
    if (value === null) return this.int32(-1)
    if (value.length === 0) return this.int32(0)
    this.int32(byteLengthOf(value))
    this.#writeRecordBytes(value)
  }

  compactRecords(value: RecordBytes | null): void {
    if (value === null) return this.#varint32(0)
    if (value.length === 0) return this.#byte(1)
    this.unsignedVarint(byteLengthOf(value) + 1)
    this.#writeRecordBytes(value)
  }

  /** Element count of an array, −1 for null. */
  arrayCount(count: number): void {
    this.int32(count)
  }

  compactArrayCount(count: number): void {
    this.unsignedVarint(count + 1)
  }

  structPresent(isPresent: boolean): void {
    this.int8(isPresent ? 1 : -1)
  }

  /** Writes bytes without a length prefix. Large buffers are passed through without copying. */
  raw(bytes: Buffer): void {
    if (bytes.length < PASS_THROUGH_BYTES) {
      const position = this.#reserve(bytes.length)
      this.#scratch.set(bytes, position)
      return
    }
    this.#passThrough(bytes)
  }

  #writeRecordBytes(value: RecordBytes): void {
    if (Buffer.isBuffer(value)) return this.raw(value)
    if ('next' in value) return this.#passThrough(value)
    for (const part of value) this.raw(part)
  }

  #passThrough(part: MessagePart): void {
    this.#flush()
    this.#parts.push(part)
    this.#flushedBytes += part.length
  }

  #varint32(value: number): void {
    if (value < 0x80) {
      this.#byte(value)
      return
    }
    let position = this.#reserve(5)
    const scratch = this.#scratch
    let rest = value
    while (rest >= 0x80) {
      scratch[position++] = (rest & 0x7f) | 0x80
      rest >>>= 7
    }
    scratch[position++] = rest
    this.#offset = position
  }

  #text(value: string, isCompact: boolean): void {
    const length = value.length
    if (length <= ASCII_LOOP_CHARACTERS) {
      // A string this short has a one-byte compact length. Write it as ASCII, and start over at a non-ASCII character.
      const position = this.#reserve(length + 2)
      const scratch = this.#scratch
      let next = position
      if (isCompact) scratch[next++] = length + 1
      else {
        scratch[next++] = 0
        scratch[next++] = length
      }
      let index = 0
      for (; index < length; index++) {
        const code = value.charCodeAt(index)
        if (code >= 0x80) break
        scratch[next++] = code
      }
      if (index === length) {
        this.#offset = next
        return
      }
      this.#offset = position
    }
    this.#longText(value, isCompact)
  }

  #longText(value: string, isCompact: boolean): void {
    const byteLength = Buffer.byteLength(value, 'utf8')
    if (byteLength > STRING_BYTES_MAX) {
      throw new EncodeError(`string of ${byteLength} bytes, at most ${STRING_BYTES_MAX} are allowed`)
    }
    if (!value.isWellFormed()) throw new EncodeError('string contains an unpaired surrogate, which UTF-8 cannot encode')
    if (isCompact) this.unsignedVarint(byteLength + 1)
    else this.int16(byteLength)
    const position = this.#reserve(byteLength)
    this.#scratch.write(value, position, byteLength, 'utf8')
  }

  #byte(value: number): void {
    const position = this.#reserve(1)
    this.#scratch[position] = value
  }

  /** Reserves `byteCount` bytes and returns their position. May replace `#scratch`, so read that field afterwards. */
  #reserve(byteCount: number): number {
    const position = this.#offset
    if (position + byteCount > this.#scratch.length) return this.#grow(byteCount)
    this.#offset = position + byteCount
    return position
  }

  #grow(byteCount: number): number {
    const size = Math.max(byteCount, Math.min(this.#scratch.length * 2, SCRATCH_BYTES_MAX))
    this.#flush()
    this.#scratch = Buffer.allocUnsafe(size)
    this.#start = 0
    this.#offset = byteCount
    return 0
  }

  #flush(): void {
    if (this.#offset === this.#start) return
    const part = this.#scratch.subarray(this.#start, this.#offset)
    this.#parts.push(part)
    this.#flushedBytes += part.length
    this.#start = this.#offset
  }
}

function byteLengthOf(value: RecordBytes): number {
  if (Buffer.isBuffer(value) || 'next' in value) return value.length
  let total = 0
  for (const part of value) total += part.length
  return total
}

function outOfRange(value: unknown, expectedType: string): EncodeError {
  return new EncodeError(`${String(value)} is not a value of ${expectedType}`)
}

/** Bytes that `value` (0 … 2^32 − 1) takes as an unsigned varint. */
export function unsignedVarintSize(value: number): number {
  if (value < 0x80) return 1
  if (value < 0x4000) return 2
  if (value < 0x200000) return 3
  return value < 0x10000000 ? 4 : 5
}

/** Bytes that a signed 32-bit `value` takes as a varint. */
export function varintSize(value: number): number {
  return unsignedVarintSize(((value << 1) ^ (value >> 31)) >>> 0)
}

/** Bytes that an integer within ±(2^53 − 1) takes as a varlong. */
export function varlongSize(value: number): number {
  // Zig-zag encodes a sign bit and a magnitude, which is −value − 1 for a negative value.
  let magnitude = value < 0 ? -(value + 1) : value
  let size = 1
  // 6 bits of magnitude fit into the first byte beside the sign bit, 7 into each further one.
  magnitude = Math.floor(magnitude / 64)
  while (magnitude > 0) {
    size++
    magnitude = Math.floor(magnitude / 128)
  }
  return size
}
