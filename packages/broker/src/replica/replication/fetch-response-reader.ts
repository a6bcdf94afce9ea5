// Reads a leader's Fetch responses into pooled buffers. All replicated records pass through here.
import type { BufferPool, ReadInto } from '@streambus/base'
import { checkFrameLength, FRAME_LENGTH_BYTES } from '@streambus/protocol'
import type { ResponseSource } from '@streambus/wire-client'

const READ_BYTES_MIN = 64 * 1024

/**
 * The caller uses a response after the socket read has returned and before the next read returns. So a buffer that was
 * handed out goes back to the pool when the next bytes arrive.
 */
export class FetchResponseReader implements ReadInto, ResponseSource {
  readonly #pool: BufferPool
  readonly #frameBytesMax: number
  #onResponse: (frame: Buffer) => void = () => {}
  #onError: (error: Error) => void = () => {}
  #readBuffer: Buffer | null = null
  #bufferedBytes = 0
  #consumedBuffer: Buffer | null = null

  constructor(pool: BufferPool, frameBytesMax: number) {
    this.#pool = pool
    this.#frameBytesMax = frameBytesMax
  }

  listen(onResponse: (frame: Buffer) => void, onError: (error: Error) => void): void {
    this.#onResponse = onResponse
    this.#onError = onError
  }

  buffer(): Buffer {
    this.#readBuffer ??= this.#pool.take(READ_BYTES_MIN)
    return this.#readBuffer.subarray(this.#bufferedBytes)
  }

  callback(count: number): boolean {
    this.#releaseConsumedBuffer()
    this.#bufferedBytes += count
    try {
      this.#emitFrames()
    } catch (error) {
      this.#onError(error as Error)
    }
    return true
  }

  /** Called after the connection has closed. */
  close(): void {
    this.#releaseConsumedBuffer()
    if (this.#readBuffer !== null) this.#pool.give(this.#readBuffer)
    this.#readBuffer = null
  }

  #emitFrames(): void {
    const buffer = this.#readBuffer as Buffer
    const end = this.#bufferedBytes
    let position = 0
    let frameBytes = this.#frameBytesAt(buffer, position)
    while (frameBytes <= end - position) {
      this.#onResponse(buffer.subarray(position + FRAME_LENGTH_BYTES, position + frameBytes))
      position += frameBytes
      frameBytes = this.#frameBytesAt(buffer, position)
    }
    if (position === 0 && frameBytes <= buffer.length) return
    this.#readBuffer = this.#pool.take(Math.max(READ_BYTES_MIN, frameBytes))
    this.#bufferedBytes = buffer.copy(this.#readBuffer, 0, position, end)
    if (position === 0) this.#pool.give(buffer)
    else this.#consumedBuffer = buffer
  }

  /**
   * The frame's size, including its length prefix. If the prefix is incomplete, a size above the buffered bytes, so
   * that the caller waits for more.
   */
  #frameBytesAt(buffer: Buffer, position: number): number {
    if (this.#bufferedBytes - position < FRAME_LENGTH_BYTES) return FRAME_LENGTH_BYTES + 1
    const length = buffer.readInt32BE(position)
    checkFrameLength(length, this.#frameBytesMax)
    return FRAME_LENGTH_BYTES + length
  }

  #releaseConsumedBuffer(): void {
    if (this.#consumedBuffer !== null) this.#pool.give(this.#consumedBuffer)
    this.#consumedBuffer = null
  }
}
