// Validates length prefixes, and splits a byte stream into frames. The broker splits with net/frame-reader.ts instead.

/** A frame has an invalid length prefix. The connection must be closed, because the stream cannot be resynchronized. */
export class FrameError extends Error {
  override readonly name = 'FrameError'
  readonly length: number

  constructor(length: number, lengthMax: number) {
    super(`frame length ${length} is not within 1 … ${lengthMax} bytes${wrongProtocolHint(length)}`)
    this.length = length
  }
}

const HTTP_METHODS = ['GET ', 'HEAD', 'POST', 'PUT ', 'DELE', 'OPTI', 'PATC', 'CONN', 'HTTP']

/** Recognizes HTTP or TLS bytes that were read as a length prefix. */
function wrongProtocolHint(length: number): string {
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(length)
  if (HTTP_METHODS.includes(bytes.toString('latin1'))) return ': the peer speaks HTTP, which belongs on the admin port'
  return bytes[0] === 0x16 && bytes[1] === 0x03 ? ': the peer speaks TLS, this port does not' : ''
}

/** The size of a frame's length prefix, which the length does not include. */
export const FRAME_LENGTH_BYTES = 4

/** Call as soon as the length prefix has arrived, before allocating or waiting for the body. */
export function checkFrameLength(length: number, lengthMax: number): void {
  if (length <= 0 || length > lengthMax) throw new FrameError(length, lengthMax)
}

/** Smaller chunks are coalesced, so that a peer that sends single bytes does not cost one object per byte. */
const COALESCE_BELOW_BYTES = 1024
const COALESCE_BUFFER_BYTES = 8192

/**
 * Buffers only the bytes that have arrived, and never allocates for a declared length. A frame that lies within one
 * chunk is returned without copying.
 */
export class Framer {
  readonly #frameBytesMax: number
  readonly #pendingChunks: Buffer[] = []
  #pendingBytes = 0
  /** The length of the buffered frame; −1 while its length prefix is incomplete. */
  #frameBytes = -1
  /** The used bytes of the last pending chunk if it is a coalescing buffer; otherwise −1. */
  #coalescedBytes = -1

  constructor(frameBytesMax: number) {
    this.#frameBytesMax = frameBytesMax
  }

  /** Bytes that wait for the rest of their frame. */
  get pendingBytes(): number {
    return this.#pendingBytes
  }

  /** Adds a received chunk and returns the frames that it completes, without length prefixes. Throws FrameError. */
  push(chunk: Buffer): Buffer[] {
    const frames: Buffer[] = []
    let rest = this.#pendingBytes === 0 ? chunk : this.#completeFrame(chunk, frames)
    while (rest.length >= FRAME_LENGTH_BYTES) {
      const length = this.#lengthAt(rest)
      const end = FRAME_LENGTH_BYTES + length
      if (rest.length < end) break
      frames.push(rest.subarray(FRAME_LENGTH_BYTES, end))
      rest = rest.subarray(end)
    }
    if (rest.length > 0) this.#append(rest)
    return frames
  }

  /** Uses `chunk` to finish the pending frame; returns the rest of the chunk. */
  #completeFrame(chunk: Buffer, frames: Buffer[]): Buffer {
    let rest = chunk
    if (this.#frameBytes === -1) {
      rest = this.#appendUpTo(rest, FRAME_LENGTH_BYTES - this.#pendingBytes)
      if (this.#pendingBytes < FRAME_LENGTH_BYTES) return rest
      this.#frameBytes = this.#lengthAt(this.#concatPending())
    }
    const total = FRAME_LENGTH_BYTES + this.#frameBytes
    rest = this.#appendUpTo(rest, total - this.#pendingBytes)
    if (this.#pendingBytes < total) return rest
    frames.push(this.#concatPending().subarray(FRAME_LENGTH_BYTES))
    this.#clear()
    return rest
  }

  #appendUpTo(chunk: Buffer, byteCount: number): Buffer {
    this.#append(chunk.subarray(0, byteCount))
    return chunk.subarray(byteCount)
  }

  #append(bytes: Buffer): void {
    if (bytes.length === 0) return
    if (this.#pendingBytes === 0 && bytes.length >= FRAME_LENGTH_BYTES) this.#frameBytes = bytes.readInt32BE(0)
    this.#pendingBytes += bytes.length
    if (bytes.length < COALESCE_BELOW_BYTES) return this.#coalesce(bytes)
    this.#endCoalescing()
    this.#pendingChunks.push(bytes)
  }

  #coalesce(bytes: Buffer): void {
    const lastChunk = this.#pendingChunks.at(-1)
    if (
      lastChunk === undefined ||
      this.#coalescedBytes === -1 ||
      this.#coalescedBytes + bytes.length > lastChunk.length
    ) {
      this.#endCoalescing()
      const buffer = Buffer.allocUnsafe(COALESCE_BUFFER_BYTES)
      this.#pendingChunks.push(buffer)
      bytes.copy(buffer)
      this.#coalescedBytes = bytes.length
      return
    }
    bytes.copy(lastChunk, this.#coalescedBytes)
    this.#coalescedBytes += bytes.length
  }

  /** Trims the coalescing buffer to its used length. */
  #endCoalescing(): void {
    if (this.#coalescedBytes === -1) return
    const lastChunk = this.#pendingChunks.pop() as Buffer
    this.#pendingChunks.push(lastChunk.subarray(0, this.#coalescedBytes))
    this.#coalescedBytes = -1
  }

  #concatPending(): Buffer {
    this.#endCoalescing()
    return this.#pendingChunks.length === 1
      ? (this.#pendingChunks[0] as Buffer)
      : Buffer.concat(this.#pendingChunks, this.#pendingBytes)
  }

  #clear(): void {
    this.#pendingChunks.length = 0
    this.#pendingBytes = 0
    this.#frameBytes = -1
    this.#coalescedBytes = -1
  }

  #lengthAt(bytes: Buffer): number {
    const length = bytes.readInt32BE(0)
    checkFrameLength(length, this.#frameBytesMax)
    return length
  }
}
