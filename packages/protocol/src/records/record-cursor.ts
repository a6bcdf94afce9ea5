// Reads the variable-length integers inside records, and throws on malformed ones.
/** The bytes violate the record format. */
export class MalformedRecords extends Error {
  override readonly name = 'MalformedRecords'
  /** Position of the record in its batch; −1 when no single record is at fault. */
  readonly index: number

  constructor(reason: string, index: number) {
    super(index < 0 ? reason : `record ${index}: ${reason}`)
    this.index = index
  }
}

const TWO_POW_32 = 2 ** 32

/**
 * Reads the varints of one batch's records without allocating. Padded encodings are accepted, as in Kafka; truncated
 * and overlong ones are rejected.
 */
export class RecordCursor {
  readonly bytes: Buffer
  readonly end: number
  at: number
  /** The index of the current record, which is used only in errors. */
  index = -1

  constructor(bytes: Buffer, start: number, end: number) {
    this.bytes = bytes
    this.at = start
    this.end = end
  }

  /** Reads a zigzag-encoded 32-bit integer. Throws MalformedRecords when it is truncated or longer than 32 bits. */
  varint(): number {
    // Small enough for V8 to inline, so the common one-byte case needs no call.
    const byte = this.at < this.end ? (this.bytes[this.at] as number) : 0x80
    if (byte >= 0x80) return this.#longVarint()
    this.at++
    return (byte >>> 1) ^ -(byte & 1)
  }

  /** A zig-zag coded 64-bit integer, exact within ±(2^53 − 1) and rounded outside of it. Throws MalformedRecords. */
  varlong(): number {
    const byte = this.at < this.end ? (this.bytes[this.at] as number) : 0x80
    if (byte >= 0x80) return this.#longVarlong()
    this.at++
    return (byte >>> 1) ^ -(byte & 1)
  }

  byte(): number {
    if (this.at >= this.end) this.fail('the record is truncated')
    return this.bytes[this.at++] as number
  }

  /** Skips the key, value or header value of `length` bytes, −1 for null, which must not reach beyond `recordEnd`. */
  skip(length: number, recordEnd: number): void {
    if (length < -1 || this.at + length > recordEnd)
      this.fail(`length ${length} is below −1 or beyond the record's end`)
    if (length > 0) this.at += length
  }

  /** Skips the `count` headers that follow. */
  skipHeaders(count: number, recordEnd: number): void {
    this.#checkHeaderCount(count, recordEnd)
    for (let header = 0; header < count; header++) {
      this.skipHeaderKey(recordEnd)
      this.skip(this.varint(), recordEnd)
    }
  }

  headerCount(recordEnd: number): number {
    const count = this.varint()
    this.#checkHeaderCount(count, recordEnd)
    return count
  }

  skipHeaderKey(recordEnd: number): void {
    const keyBytes = this.varint()
    if (keyBytes < 0) this.fail(`the key of a header has length ${keyBytes}; it must not be null`)
    this.skip(keyBytes, recordEnd)
  }

  fail(reason: string): never {
    throw new MalformedRecords(reason, this.index)
  }

  /** Rejects a header count that cannot fit in the rest of the record. Each header takes at least two bytes. */
  #checkHeaderCount(count: number, recordEnd: number): void {
    if (count < 0 || count * 2 > recordEnd - this.at) this.fail(`it cannot hold ${count} headers`)
  }

  #longVarint(): number {
    const { at, bytes } = this
    const secondByte = at + 1 < this.end ? (bytes[at + 1] as number) : 0x80
    if (secondByte < 0x80) {
      this.at = at + 2
      const zigzag = ((bytes[at] as number) & 0x7f) | (secondByte << 7)
      return (zigzag >>> 1) ^ -(zigzag & 1)
    }
    let unsigned = 0
    for (let shift = 0; shift < 35; shift += 7) {
      const byte = this.byte()
      if (shift === 28 && byte > 0x0f) break
      unsigned |= (byte & 0x7f) << shift
      if (byte < 0x80) return (unsigned >>> 1) ^ -(unsigned & 1)
    }
    return this.fail('a varint has more than 32 bits')
  }

  #longVarlong(): number {
    let low = 0
    let high = 0
    for (let shift = 0; shift < 70; shift += 7) {
      const byte = this.byte()
      const bits = byte & 0x7f
      if (shift === 63 && byte > 1) break
      if (shift < 32) low |= bits << shift
      if (shift > 25) high |= shift < 32 ? bits >>> (32 - shift) : bits << (shift - 32)
      if (byte < 0x80) {
        const sign = -(low & 1)
        const shiftedLow = (low >>> 1) | (high << 31)
        return ((high >>> 1) ^ sign) * TWO_POW_32 + ((shiftedLow ^ sign) >>> 0)
      }
    }
    return this.fail('a varlong has more than 64 bits')
  }
}
