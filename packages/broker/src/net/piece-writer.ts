// Sends a large response piece by piece, and reads each piece only when the client has taken the last.
import type net from 'node:net'
import type { MessagePart } from '@streambus/protocol'
import type { RequestClock } from './pipeline/request-clock.ts'
import type { Turns } from './turns.ts'

export interface PieceWriterOptions {
  readonly socket: net.Socket
  readonly parts: readonly MessagePart[]
  readonly turns: Turns
  readonly clock: RequestClock
  /** The socket has taken a piece within this time. */
  readonly onTaken: (tookMs: number) => void
  /** The socket has taken all, or will take nothing any more, maybe with an error. No part is used after it. Once. */
  readonly onEnd: (error: Error | null) => void
  /** The next piece cannot be read: the answer stays incomplete. */
  readonly onFailure: (error: unknown) => void
}

/** Writes up to one piece of a source, and goes on when the socket has taken it. */
export class PieceWriter {
  readonly #options: PieceWriterOptions
  #next = 0
  /** Bytes already written from the next source. */
  #givenBytes = 0
  #writtenMs = 0
  #sliceBeganMs = 0
  #isWriting = false
  #isClosed = false

  constructor(options: PieceWriterOptions) {
    this.#options = options
    this.#sliceBeganMs = options.clock.latestMs
  }

  /** Writes what can be written now. */
  readonly goOn = (): void => {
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

  /** Its connection is gone. */
  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    // Else the write under way ends first.
    if (!this.#isWriting) this.#options.onEnd(null)
  }

  /** One part that is there, or one piece. Waits for the socket behind a piece, and behind the last part. */
  #writeNext(): void {
    const { socket, parts } = this.#options
    const part = parts[this.#next] as MessagePart
    const bytes = Buffer.isBuffer(part) ? part : part.next()
    this.#givenBytes += bytes.length
    const isPartOver = this.#givenBytes === part.length
    this.#isWriting = !Buffer.isBuffer(part) || this.#next === parts.length - 1
    if (isPartOver) {
      this.#next++
      this.#givenBytes = 0
    }
    if (!this.#isWriting) socket.write(bytes)
    else socket.write(bytes, error => this.#taken(isPartOver ? part : null, error))
  }

  #taken(over: MessagePart | null, error?: Error | null): void {
    this.#isWriting = false
    const { parts, turns, clock, onTaken, onEnd } = this.#options
    if (error) this.#isClosed = true
    if (this.#isClosed) return onEnd(error ?? null)
    if (over !== null && !Buffer.isBuffer(over)) over.release()
    const nowMs = clock.arrive()
    onTaken(nowMs - this.#writtenMs)
    // Somebody may have needed its memory more.
    if (this.#isClosed) return
    if (this.#next === parts.length) {
      this.#isClosed = true
      onEnd(null)
    } else if (nowMs - this.#sliceBeganMs < turns.sliceMs) this.goOn()
    else
      turns.next(() => {
        this.#sliceBeganMs = clock.arrive()
        this.goOn()
      })
  }
}
