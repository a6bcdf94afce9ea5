// Reads consecutive varints from records that were validated when they arrived.
/** Reads consecutive zigzag varints from records that were validated on append. Past the end, it returns 0. */
export class VarintCursor {
  at = 0
  readonly #bytes: Buffer

  constructor(bytes: Buffer, at = 0) {
    this.#bytes = bytes
    this.at = at
  }

  get isAtEnd(): boolean {
    return this.at >= this.#bytes.length
  }

  /** Uses floating-point instead of 32-bit arithmetic, to be exact within ±2^53. */
  varint(): number {
    let unsigned = 0
    let scale = 1
    for (let count = 0; count < 10; count++) {
      const byte = this.#bytes[this.at++] ?? 0
      unsigned += (byte & 0x7f) * scale
      if (byte < 0x80) break
      scale *= 128
    }
    return unsigned % 2 === 0 ? unsigned / 2 : -(unsigned + 1) / 2
  }
}
