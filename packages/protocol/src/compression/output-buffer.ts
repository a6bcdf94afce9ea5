// A buffer for decompressed bytes that grows as they arrive, up to a limit.
import { DecompressedTooLarge } from './compression-error.ts'

/** Outputs from this size are reported as garbage. Smaller ones are ordinary traffic, which V8 collects soon enough. */
export const REPORTED_BYTES_MIN = 4 * 1024 * 1024

/** A contiguous buffer that grows with the decompressed output, up to a limit. */
export class OutputBuffer {
  bytes: Buffer
  length = 0
  readonly #codec: string
  readonly #bytesMax: number

  constructor(codec: string, expectedBytes: number, bytesMax: number) {
    this.#codec = codec
    this.#bytesMax = bytesMax
    this.bytes = Buffer.allocUnsafe(Math.min(expectedBytes, bytesMax))
  }

  /** Ensures capacity for `count` more bytes. Throws DecompressedTooLarge. */
  reserve(count: number): void {
    const requiredBytes = this.length + count
    if (requiredBytes > this.#bytesMax) throw new DecompressedTooLarge(this.#codec, this.#bytesMax)
    if (requiredBytes <= this.bytes.length) return
    const newBuffer = Buffer.allocUnsafe(Math.min(Math.max(requiredBytes, this.bytes.length * 2), this.#bytesMax))
    this.bytes.copy(newBuffer, 0, 0, this.length)
    this.bytes = newBuffer
  }

  append(source: Buffer): void {
    this.reserve(source.length)
    this.length += source.copy(this.bytes, this.length)
  }

  get bytesLeft(): number {
    return this.#bytesMax - this.length
  }

  toBuffer(): Buffer {
    return this.bytes.subarray(0, this.length)
  }
}
