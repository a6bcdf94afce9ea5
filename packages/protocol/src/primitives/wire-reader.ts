// Reads the primitive values of one frame, and never allocates memory for an unverified length.
import { ownBytes } from '@streambus/base'
import { DecodeError } from './codec-error.ts'
import { joinInt64, readClampedInt64, readInt32, readInt64 } from './int64.ts'
import { UUID_BYTES, ZERO_UUID } from './uuid.ts'

/**
 * Limits the total array elements and tagged fields of a frame, at any depth (CVE-2026-111108: nested counts multiply;
 * CVE-2026-111115: 20 million tagged fields in one header). It is ten times what a request for all partitions of a
 * fully loaded broker needs. Each decoded object costs about 100 bytes and half a microsecond.
 */
export const OBJECTS_MAX = 1_000_000
/** A single structure's tagged fields may use the frame's entire object limit. */
export const TAGGED_FIELDS_MAX = OBJECTS_MAX
/** A tagged field has at least a tag byte and a size byte. */
const TAGGED_FIELD_BYTES_MIN = 2
/** Kafka rejects longer strings in either encoding. */
export const STRING_BYTES_MAX = 0x7fff
/** The UTF-8 length of U+FFFD. It may replace a single invalid byte, so decoding can triple a string's size. */
const REPLACEMENT_BYTES = 3

/**
 * Reads one frame body, and is as lenient as Kafka's parser: padded varints, any negative length for null, tags in any
 * order, broken UTF-8. Nothing is allocated from a declared length or count: both are checked against the bytes that
 * are really there, counts also against a budget for the whole frame. Throws DecodeError and nothing else.
 */
export class WireReader {
  readonly #buffer: Buffer
  #offset: number
  #end: number
  #objectsLeft: number

  /** Reads `buffer` from `start` up to `end` (exclusive). */
  constructor(buffer: Buffer, start = 0, end: number = buffer.length, objectsMax: number = OBJECTS_MAX) {
    if (start < 0 || end > buffer.length || start > end) {
      throw new DecodeError(`range ${start} … ${end} lies outside the buffer of ${buffer.length} bytes`, start)
    }
    this.#buffer = buffer
    this.#offset = start
    this.#end = end
    this.#objectsLeft = objectsMax
  }

  get buffer(): Buffer {
    return this.#buffer
  }

  get offset(): number {
    return this.#offset
  }

  get remaining(): number {
    return this.#end - this.#offset
  }

  /** Array elements that may still be read. */
  get objectsLeft(): number {
    return this.#objectsLeft
  }

  int8(): number {
    return ((this.#buffer[this.#consume(1)] as number) << 24) >> 24
  }

  int16(): number {
    const position = this.#consume(2)
    return (((this.#buffer[position] as number) << 24) >> 16) | (this.#buffer[position + 1] as number)
  }

  uint16(): number {
    const position = this.#consume(2)
    return ((this.#buffer[position] as number) << 8) | (this.#buffer[position + 1] as number)
  }

  int32(): number {
    return readInt32(this.#buffer, this.#consume(4))
  }

  uint32(): number {
    return readInt32(this.#buffer, this.#consume(4)) >>> 0
  }

  /** Reads an int64, and rejects values outside ±(2^53 − 1). */
  int64(): number {
    return readInt64(this.#buffer, this.#consume(8))
  }

  /** Reads an int64 and clamps it to ±(2^53 − 1). */
  clampedInt64(): number {
    return readClampedInt64(this.#buffer, this.#consume(8))
  }

  float64(): number {
    return this.#buffer.readDoubleBE(this.#consume(8))
  }

  /** Any byte but zero is true, as in Kafka. */
  boolean(): boolean {
    return this.#buffer[this.#consume(1)] !== 0
  }

  /** Reads a UUID as 22 characters of base64url. */
  uuid(): string {
    const position = this.#consume(UUID_BYTES)
    const buffer = this.#buffer
    let index = position
    while (index < position + UUID_BYTES && buffer[index] === 0) index++
    return index === position + UUID_BYTES ? ZERO_UUID : buffer.toString('base64url', position, position + UUID_BYTES)
  }

  /** Accepts only 0 … 2^31 − 1, because the protocol uses unsigned varints for lengths, counts and tags. */
  unsignedVarint(): number {
    const start = this.#offset
    const value = this.#varint32()
    if (value > 0x7fffffff) throw new DecodeError(`unsigned varint ${value} is above 2^31 − 1`, start)
    return value
  }

  /** Reads a zig-zag varint, −2^31 … 2^31 − 1. */
  varint(): number {
    const zigzag = this.#varint32()
    return (zigzag >>> 1) ^ -(zigzag & 1)
  }

  /** Reads a zig-zag varlong of at most 10 bytes, within ±(2^53 − 1). */
  varlong(): number {
    const start = this.#offset
    let low = 0
    let high = 0
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.#buffer[this.#consume(1)] as number
      const bits = byte & 0x7f
      if (shift < 32) low |= bits << shift
      if (shift > 25) high |= shift < 32 ? bits >>> (32 - shift) : bits << (shift - 32)
      if (byte < 0x80) {
        if (shift === 63 && byte > 1) break
        const sign = -(low & 1)
        const unsignedLow = (low >>> 1) | (high << 31)
        return joinInt64((high >>> 1) ^ sign, (unsignedLow ^ sign) >>> 0, start)
      }
    }
    throw new DecodeError('varlong is longer than 10 bytes or above 2^64 − 1', start)
  }

  string(): string {
    return this.nullableString() ?? this.#rejectNull('string')
  }

  nullableString(): string | null {
    const length = this.int16()
    return length < 0 ? null : this.#text(length)
  }

  compactString(): string {
    return this.compactNullableString() ?? this.#rejectNull('string')
  }

  compactNullableString(): string | null {
    const length = this.unsignedVarint() - 1
    return length === -1 ? null : this.#text(length)
  }

  /** Returns a copy that owns its memory, so it may be kept. */
  bytes(): Buffer {
    return this.nullableBytes() ?? this.#rejectNull('byte array')
  }

  nullableBytes(): Buffer | null {
    const view = this.nullableRecords()
    return view === null ? null : ownBytes(view)
  }

  compactBytes(): Buffer {
    return this.compactNullableBytes() ?? this.#rejectNull('byte array')
  }

  compactNullableBytes(): Buffer | null {
    const view = this.compactNullableRecords()
    return view === null ? null : ownBytes(view)
  }

  /** A view into the frame, not a copy: valid as long as the frame's buffer is. */
  records(): Buffer {
    return this.nullableRecords() ?? this.#rejectNull('records')
  }

  nullableRecords(): Buffer | null {
    const length = this.int32()
    return length < 0 ? null : this.#view(length)
  }

  compactRecords(): Buffer {
    return this.compactNullableRecords() ?? this.#rejectNull('records')
  }

  compactNullableRecords(): Buffer | null {
    const length = this.unsignedVarint() - 1
    return length === -1 ? null : this.#view(length)
  }

  /**
   * Element count of an array, −1 for null. Rejected unless that many elements of at least `elementBytesMin` bytes can
   * still follow and the frame's object budget allows them.
   */
  arrayCount(elementBytesMin: number): number {
    return this.#chargeObjects(this.int32(), elementBytesMin)
  }

  compactArrayCount(elementBytesMin: number): number {
    return this.#chargeObjects(this.unsignedVarint() - 1, elementBytesMin)
  }

  /** Reads the marker byte of a nullable structure. Any negative value means null; writers use −1 and 1. */
  structPresent(): boolean {
    return this.int8() >= 0
  }

  /** Reads the number of tagged fields of a structure. They count towards the frame's `OBJECTS_MAX`. */
  taggedFieldCount(): number {
    return this.#chargeObjects(this.unsignedVarint(), TAGGED_FIELD_BYTES_MIN)
  }

  /** Reads the next tag. Ascending order is not enforced. */
  tag(_previous?: number): number {
    return this.unsignedVarint()
  }

  /**
   * Narrows the reader to a tagged field's value, whose size comes next. Returns the end to restore with `leaveTag`.
   */
  enterTag(): number {
    const size = this.unsignedVarint()
    this.#requireBytes(size)
    const outerEnd = this.#end
    this.#end = this.#offset + size
    return outerEnd
  }

  /** Skips the unread rest of the tagged field, which a newer version may have extended. */
  leaveTag(outerEnd: number): void {
    this.#offset = this.#end
    this.#end = outerEnd
  }

  skip(byteCount: number): void {
    this.#consume(byteCount)
  }

  /** Skips a whole section of tagged fields, keeping none. */
  skipTaggedFields(): void {
    const count = this.taggedFieldCount()
    for (let index = 0; index < count; index++) {
      this.tag()
      this.skip(this.unsignedVarint())
    }
  }

  /** Throws if bytes remain. Not used for requests, which may have trailing bytes. */
  finish(): void {
    if (this.#offset !== this.#end) {
      throw new DecodeError(`${this.remaining} bytes after the end of the message`, this.#offset)
    }
  }

  #varint32(): number {
    const start = this.#offset
    const first = this.#buffer[this.#consume(1)] as number
    if (first < 0x80) return first
    let value = first & 0x7f
    for (let shift = 7; shift < 35; shift += 7) {
      const byte = this.#buffer[this.#consume(1)] as number
      value |= (byte & 0x7f) << shift
      if (byte < 0x80) {
        if (shift === 28 && byte > 0x0f) break
        return value >>> 0
      }
    }
    throw new DecodeError('varint is longer than 5 bytes or above 2^32 − 1', start)
  }

  #text(length: number): string {
    if (length > STRING_BYTES_MAX) {
      throw new DecodeError(`string of ${length} bytes, at most ${STRING_BYTES_MAX} are allowed`, this.#offset)
    }
    const buffer = this.#buffer
    const start = this.#consume(length)
    const end = start + length
    let index = start
    while (index < end && (buffer[index] as number) < 0x80) index++
    if (index === end) return buffer.toString('latin1', start, end)
    const text = buffer.toString('utf8', start, end)
    // As in Java, invalid UTF-8 is replaced by U+FFFD, which can lengthen the string. The result must still fit in a
    // response that echoes it.
    if (length > STRING_BYTES_MAX / REPLACEMENT_BYTES && Buffer.byteLength(text) > STRING_BYTES_MAX) {
      throw new DecodeError(
        'string is not valid UTF-8, and would exceed the length limit with replacement characters',
        start
      )
    }
    return text
  }

  #view(length: number): Buffer {
    const start = this.#consume(length)
    return this.#buffer.subarray(start, start + length)
  }

  #chargeObjects(count: number, elementBytesMin: number): number {
    if (count < 0) return -1
    if (count * elementBytesMin > this.#end - this.#offset) {
      throw new DecodeError(
        `count ${count} needs at least ${count * elementBytesMin} bytes, ${this.remaining} are left`,
        this.#offset
      )
    }
    if (count > this.#objectsLeft) {
      throw new DecodeError(
        `count ${count} exceeds the frame's remaining object limit of ${this.#objectsLeft}`,
        this.#offset
      )
    }
    this.#objectsLeft -= count
    return count
  }

  #requireBytes(byteCount: number): void {
    if (byteCount < 0) throw new DecodeError(`length ${byteCount} is negative`, this.#offset)
    if (byteCount > this.#end - this.#offset) {
      throw new DecodeError(`${byteCount} bytes are needed, ${this.remaining} are left`, this.#offset)
    }
  }

  #consume(byteCount: number): number {
    const start = this.#offset
    const next = start + byteCount
    if (byteCount < 0 || next > this.#end) this.#requireBytes(byteCount)
    this.#offset = next
    return start
  }

  #rejectNull(typeName: string): never {
    throw new DecodeError(`${typeName} is null, but must not be`, this.#offset)
  }
}
