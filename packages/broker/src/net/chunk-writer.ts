// Streams a large response in chunks, and reads each chunk only after the previous one is written.
import type net from 'node:net'
import type { MessagePart } from '@streambus/protocol'
import type { ConnectionScheduler } from './connection-scheduler.ts'
import type { RequestClock } from './pipeline/request-clock.ts'

export interface ChunkWriterOptions {
  readonly socket: net.Socket
  readonly parts: readonly MessagePart[]
  readonly scheduler: ConnectionScheduler
  readonly clock: RequestClock
  /** Called after each chunk, with the duration of its write. */
  readonly onChunkWritten: (tookMs: number) => void
  /** Called once, when all parts are written or the socket has closed. No part is used afterwards. */
  readonly onEnd: (error: Error | null) => void
  /** Called if the next chunk cannot be read. The response stays incomplete. */
  readonly onFailure: (error: unknown) => void
}

export class ChunkWriter {
  readonly #options: ChunkWriterOptions
  #partIndex = 0
  /** The bytes of the current part that have already been written. */
  #partOffset = 0
  #writtenMs = 0
  #sliceBeganMs = 0
  #isWriting = false
  #isClosed = false

  constructor(options: ChunkWriterOptions) {
    this.#options = options
    this.#sliceBeganMs = options.clock.latestMs
  }

  /** Writes the parts up to and including the next chunk. */
  readonly resume = (): void => {
    if (this.#isClosed) return
    const { socket, clock, onFailure } = this.#options
    this.#writtenMs = clock.latestMs
    socket.cork()
    try {
      while (!this.#isWriting) this.#writeNext()
    } catch (error) {
      onFailure(error)
    } finally {
      socket.uncork()
    }
  }

  /** Called when the connection has closed. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    // If a write is in flight, its callback calls `onEnd`.
    if (!this.#isWriting) this.#options.onEnd(null)
  }

  /** Writes one buffer, or one chunk of a ByteSource. After a chunk or the last part, it waits for the callback. */
  #writeNext(): void {
    const { socket, parts } = this.#options
    const part = parts[this.#partIndex] as MessagePart
    const bytes = Buffer.isBuffer(part) ? part : part.next()
    this.#partOffset += bytes.length
    const isPartComplete = this.#partOffset === part.length
    this.#isWriting = !Buffer.isBuffer(part) || this.#partIndex === parts.length - 1
    if (isPartComplete) {
      this.#partIndex++
      this.#partOffset = 0
    }
    if (!this.#isWriting) socket.write(bytes)
    else socket.write(bytes, error => this.#onWritten(isPartComplete ? part : null, error))
  }

  #onWritten(completedPart: MessagePart | null, error?: Error | null): void {
    this.#isWriting = false
    const { parts, scheduler, clock, onChunkWritten, onEnd } = this.#options
    if (error) this.#isClosed = true
    if (this.#isClosed) return onEnd(error ?? null)
    if (completedPart !== null && !Buffer.isBuffer(completedPart)) completedPart.release()
    const nowMs = clock.refresh()
    onChunkWritten(nowMs - this.#writtenMs)
    // `onChunkWritten` may have closed this connection to enforce the response memory limit.
    if (this.#isClosed) return
    if (this.#partIndex === parts.length) {
      this.#isClosed = true
      onEnd(null)
    } else if (nowMs - this.#sliceBeganMs < scheduler.sliceMs) this.resume()
    else
      scheduler.next(() => {
        this.#sliceBeganMs = clock.refresh()
        this.resume()
      })
  }
}
