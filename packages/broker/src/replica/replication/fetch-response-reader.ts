// Reads a leader's Fetch responses into pooled buffers. All replicated records pass through here.
import type { BufferPool, ReadInto } from '@streambus/base'
import { checkFrameLength, FRAME_LENGTH_BYTES } from '@streambus/protocol'
import type { AnswerSource } from '@streambus/wire-client'

const READ_BYTES_MIN = 64 * 1024

/**
 * The caller uses a response after the socket read has returned and before the next read returns. So a buffer that was
 * handed out goes back to the pool when the next bytes arrive.
 */
export class FetchResponseReader implements ReadInto, AnswerSource {
  readonly #pool: BufferPool
  readonly #frameBytesMax: number
  #onResponse: (frame: Buffer) => void = () => {}
  #onError: (error: Error) => void = () => {}
  #own: Buffer | null = null
  #ownBytes = 0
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
    this.#own ??= this.#pool.take(READ_BYTES_MIN)
    return this.#own.subarray(this.#ownBytes)
  }

  callback(count: number): boolean {
    this.#giveBack()
    this.#ownBytes += count
    try {
      this.#advance()
    } catch (error) {
      this.#onError(error as Error)
    }
    return true
  }

  /** Called after the connection has closed. */
  close(): void {
    this.#giveBack()
    if (this.#own !== null) this.#pool.give(this.#own)
    this.#own = null
  }

  #advance(): void {
    const own = this.#own as Buffer
    const end = this.#ownBytes
    let at = 0
    let frameBytes = this.#frameBytesAt(own, at)
    while (frameBytes <= end - at) {
      this.#onResponse(own.subarray(at + FRAME_LENGTH_BYTES, at + frameBytes))
      at += frameBytes
      frameBytes = this.#frameBytesAt(own, at)
    }
    if (at === 0 && frameBytes <= own.length) return
    this.#own = this.#pool.take(Math.max(READ_BYTES_MIN, frameBytes))
    this.#ownBytes = own.copy(this.#own, 0, at, end)
    if (at === 0) this.#pool.give(own)
    else this.#used = own
  }

  /** The frame's size, including its length prefix. While the prefix is incomplete, more than the bytes available. */
  #frameBytesAt(own: Buffer, at: number): number {
    if (this.#ownBytes - at < FRAME_LENGTH_BYTES) return FRAME_LENGTH_BYTES + 1
    const length = own.readInt32BE(at)
    checkFrameLength(length, this.#frameBytesMax)
    return FRAME_LENGTH_BYTES + length
  }

  #giveBack(): void {
    if (this.#used !== null) this.#pool.give(this.#used)
    this.#used = null
  }
}
