// A buffer for decompressed bytes that grows as they arrive, up to a limit.
import { DecompressedTooLarge } from './compression-error.ts'

/** Outputs from this size are reported as garbage. Smaller ones are ordinary traffic, which V8 collects soon enough. */
export const REPORTED_BYTES_MIN = 4 * 1024 * 1024

/** From this size, an output is written into a single buffer that glibc returns to the operating system. */
export const LARGE_OUTPUT_BYTES = 8 * 1024 * 1024
/** glibc maps a buffer of this size separately, but may keep a smaller one in its heap after it is freed. */
const MAPPED_BYTES_MIN = 32 * 1024 * 1024

/** The size to allocate for an output. Pages that are never written take no physical memory. */
export function capacityFor(outputBytes: number): number {
  return outputBytes < LARGE_OUTPUT_BYTES ? outputBytes : Math.max(outputBytes, MAPPED_BYTES_MIN)
}

/** An uninitialized buffer of `length` bytes. */
export function allocateOutput(length: number): Buffer {
  const capacity = capacityFor(length)
  return capacity === length ? Buffer.allocUnsafe(length) : Buffer.allocUnsafe(capacity).subarray(0, length)
}

/** A contiguous buffer that grows with the decompressed output, up to a limit. */
export class OutputBuffer {
  bytes: Buffer
  length = 0
  readonly #codec: string
  readonly #bytesMax: number

  constructor(codec: string, expectedBytes: number, bytesMax: number) {
    this.#codec = codec
    this.#bytesMax = bytesMax
    this.bytes = allocateOutput(Math.min(expectedBytes, bytesMax))
  }

  /** Ensures capacity for `count` more bytes. Throws DecompressedTooLarge. */
  reserve(count: number): void {
    const requiredBytes = this.length + count
    if (requiredBytes > this.#bytesMax) throw new DecompressedTooLarge(this.#codec, this.#bytesMax)
    if (requiredBytes <= this.bytes.length) return
    const newBuffer = allocateOutput(Math.min(Math.max(requiredBytes, this.bytes.length * 2), this.#bytesMax))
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
