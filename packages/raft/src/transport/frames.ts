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
  /** The maximum size of a frame body. Mutable, because the limit is lower until the peer is identified. */
  bytesMax: number
  #chunks: Buffer[] = []
  #bufferedBytes = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  push(chunk: Buffer): void {
    this.#chunks.push(chunk)
    this.#bufferedBytes += chunk.length
  }

  /** Returns the next complete body as a view of the received bytes, or null. Throws FrameTooLarge. */
  next(): Buffer | null {
    if (this.#bufferedBytes < LENGTH_BYTES) return null
    const first = this.#chunks[0] as Buffer
    const length = (first.length >= LENGTH_BYTES ? first : this.#concatChunks()).readUInt32BE()
    if (length > this.bytesMax)
      throw new FrameTooLarge(`a frame of ${length} bytes exceeds the limit of ${this.bytesMax}`)
    const end = LENGTH_BYTES + length
    if (this.#bufferedBytes < end) return null
    const bytes = (this.#chunks[0] as Buffer).length >= end ? (this.#chunks[0] as Buffer) : this.#concatChunks()
    if (bytes.length === end) this.#chunks.shift()
    else this.#chunks[0] = bytes.subarray(end)
    this.#bufferedBytes -= end
    return bytes.subarray(LENGTH_BYTES, end)
  }

  #concatChunks(): Buffer {
    const bytes = Buffer.concat(this.#chunks)
    this.#chunks = [bytes]
    return bytes
  }
}
