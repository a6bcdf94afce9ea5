// Frames on a connection: four bytes of length, then the body.

export class FrameTooLarge extends Error {
  override readonly name = 'FrameTooLarge'
}

const LENGTH_BYTES = 4

export function frame(body: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(LENGTH_BYTES + body.length)
  bytes.writeUInt32BE(body.length)
  bytes.set(body, LENGTH_BYTES)
  return bytes
}

/** Reassembles frames from received chunks. It allocates no memory based on a frame's declared length. */
export class FrameReader {
  /** Maximum body size; the peer may not be identified yet. */
  bytesMax: number
  #chunks: Buffer[] = []
  #bytes = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#bytes += chunk.length
  }

  /** Returns the next complete body as a view of the received bytes, or null. Throws FrameTooLarge. */
  next(): Buffer | null {
    if (this.#bytes < LENGTH_BYTES) return null
    const first = this.#chunks[0] as Buffer
    const length = (first.length >= LENGTH_BYTES ? first : this.#joined()).readUInt32BE()
    if (length > this.bytesMax)
      throw new FrameTooLarge(`a frame of ${length} bytes exceeds the limit of ${this.bytesMax}`)
    const end = LENGTH_BYTES + length
    if (this.#bytes < end) return null
    const bytes = (this.#chunks[0] as Buffer).length >= end ? (this.#chunks[0] as Buffer) : this.#joined()
    if (bytes.length === end) this.#chunks.shift()
    else this.#chunks[0] = bytes.subarray(end)
    this.#bytes -= end
    return bytes.subarray(LENGTH_BYTES, end)
  }

  #joined(): Buffer {
    const bytes = Buffer.concat(this.#chunks)
    this.#chunks = [bytes]
    return bytes
  }
}
