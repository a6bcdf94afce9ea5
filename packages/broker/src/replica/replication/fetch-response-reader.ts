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
  #current: Buffer | null = null
  #currentBytes = 0
  #used: Buffer | null = null

  constructor(pool: BufferPool, frameBytesMax: number) {
    this.#pool = pool
    this.#frameBytesMax = frameBytesMax
  }

  listen(onResponse: (frame: Buffer) => void, onError: (error: Error) => void): void {
    this.#onResponse = onResponse
    this.#onError = onError
  }

  buffer(): Buffer {
    this.#current ??= this.#pool.take(READ_BYTES_MIN)
    return this.#current.subarray(this.#currentBytes)
  }

  callback(count: number): boolean {
    this.#releaseUsed()
    this.#currentBytes += count
    try {
      this.#advance()
    } catch (error) {
      this.#onError(error as Error)
    }
    return true
  }

  /** Called after the connection has closed. */
  close(): void {
    this.#releaseUsed()
    if (this.#current !== null) this.#pool.give(this.#current)
    this.#current = null
  }

  #advance(): void {
    const current = this.#current as Buffer
    const end = this.#currentBytes
    let at = 0
    let frameBytes = this.#frameBytesAt(current, at)
    while (frameBytes <= end - at) {
      this.#onResponse(current.subarray(at + FRAME_LENGTH_BYTES, at + frameBytes))
      at += frameBytes
      frameBytes = this.#frameBytesAt(current, at)
    }
    if (at === 0 && frameBytes <= current.length) return
    this.#current = this.#pool.take(Math.max(READ_BYTES_MIN, frameBytes))
    this.#currentBytes = current.copy(this.#current, 0, at, end)
    if (at === 0) this.#pool.give(current)
    else this.#used = current
  }

  /** The frame's size, including its length prefix. While the prefix is incomplete, more than the bytes available. */
  #frameBytesAt(current: Buffer, at: number): number {
    if (this.#currentBytes - at < FRAME_LENGTH_BYTES) return FRAME_LENGTH_BYTES + 1
    const length = current.readInt32BE(at)
    checkFrameLength(length, this.#frameBytesMax)
    return FRAME_LENGTH_BYTES + length
  }

  #releaseUsed(): void {
    if (this.#used !== null) this.#pool.give(this.#used)
    this.#used = null
  }
}
