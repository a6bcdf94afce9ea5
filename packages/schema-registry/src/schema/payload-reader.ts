// Reads a record payload, and reports a problem with the path of its field.

/** The nesting limit of a payload, which bounds recursion. */
export const DEPTH_MAX = 500

/**
 * Limits the number of values in a payload. Its size is no bound: values such as records of nulls take zero bytes, and
 * nesting them multiplies their number exponentially.
 */
const VALUES_BASE = 100_000
const VALUES_PER_BYTE = 20

export class PayloadProblem extends Error {
  override readonly name = 'PayloadProblem'

  constructor(path: readonly (string | number)[], reason: string) {
    super(path.length === 0 ? reason : `${path.join('.')}: ${reason}`)
  }
}

/** Validation exceeded its work limit on the event loop, and must be repeated in a worker thread. */
export class TooCostly extends Error {
  override readonly name = 'TooCostly'
}

const UTF8_DECODER = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** A sequential reader. Its errors name the field at `path`. */
export class PayloadReader {
  readonly path: (string | number)[] = []
  readonly #bytes: Uint8Array
  readonly #end: number
  position: number
  #valueCount = 0

  constructor(bytes: Uint8Array, position = 0, end = bytes.length) {
    this.#bytes = bytes
    this.position = position
    this.#end = end
  }

  get remaining(): number {
    return this.#end - this.position
  }

  fail(reason: string): never {
    throw new PayloadProblem(this.path, reason)
  }

  byte(): number {
    const value = this.position < this.#end ? this.#bytes[this.position++] : undefined
    return value ?? this.fail('unexpected end of data')
  }

  skip(count: number): void {
    if (count < 0) this.fail(`negative length ${count}`)
    if (count > this.remaining) this.fail(`unexpected end of data: ${count} bytes expected, ${this.remaining} left`)
    this.position += count
  }

  text(byteCount: number): string {
    const start = this.position
    this.skip(byteCount)
    try {
      return UTF8_DECODER.decode(this.#bytes.subarray(start, this.position))
    } catch {
      return this.fail('invalid UTF-8')
    }
  }

  /** A varint: seven bits for each byte, least significant first. */
  varint(): bigint {
    let value = 0n
    for (let shift = 0n; shift < 70n; shift += 7n) {
      const byte = this.byte()
      value |= BigInt(byte & 0x7f) << shift
      if (byte < 0x80) return value
    }
    return this.fail('a varint is longer than 10 bytes')
  }

  /** A zigzag-encoded varint. */
  zigZag(): bigint {
    const value = this.varint()
    return (value >> 1n) ^ -(value & 1n)
  }

  /** Runs `step` with the field appended to the error path. */
  withPath(name: string | number, step: () => void): void {
    if (this.path.length >= DEPTH_MAX) this.fail(`nested more than ${DEPTH_MAX} levels deep`)
    if (++this.#valueCount > VALUES_BASE + VALUES_PER_BYTE * this.#end)
      this.fail('too many values for the size of the payload')
    this.path.push(name)
    step()
    this.path.pop()
  }
}
