// One end of a simulated connection. Implements the part of `net.Socket` that the broker and clients use.
import { Duplex } from 'node:stream'
import type { Timer } from '@streambus/base'
import type { ProcessClock } from './process-clock.ts'

/** A TCP segment: data, FIN or RST. */
export type Segment = Buffer | 'end' | 'reset'

/** The kernel's table of open sockets, which outlives the process. */
export interface SocketTable {
  isKnown(end: SimSocket): boolean
  forget(end: SimSocket): void
}

export interface SimSocketOptions {
  readonly life: ProcessClock
  readonly system: SocketTable
  /** The machine at the other end. */
  readonly remote: string
  readonly port: number
}

export class SimSocket extends Duplex {
  readonly life: ProcessClock
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localAddress = ''
  bytesRead = 0
  readonly #system: SocketTable
  /** Segments written before the connection was established. Null afterwards. */
  #pendingSegments: Segment[] | null = []
  #send: ((segment: Segment) => void) | null = null
  /** Segments written after a blocking call that has not returned yet on the timeline. */
  readonly #heldSegments: Segment[] = []
  #hasSentEnd = false
  #timeoutMs = 0
  #lastActivityMs = 0
  #timeout: Timer | null = null

  constructor({ life, system, remote, port }: SimSocketOptions) {
    super({ allowHalfOpen: false })
    this.life = life
    this.#system = system
    this.remoteAddress = remote
    this.remotePort = port
  }

  /** Called when the connection is established. Flushes the pending segments. */
  connect(send: (segment: Segment) => void): void {
    this.#send = send
    for (const segment of this.#pendingSegments ?? []) send(segment)
    this.#pendingSegments = null
  }

  /** Called when a segment reaches this machine. The process reads it when it next runs. */
  arrived(segment: Segment): void {
    if (!this.#system.isKnown(this)) {
      // The socket no longer exists, so the kernel responds with a reset.
      if (segment !== 'reset') this.#send?.('reset')
      return
    }
    this.life.turn(() => {
      if (this.destroyed) return
      this.#recordActivity()
      if (typeof segment !== 'string') this.bytesRead += segment.length
      if (segment === 'end') this.push(null)
      else if (segment === 'reset') this.destroy(socketError(this.#send === null ? 'ECONNREFUSED' : 'ECONNRESET'))
      else this.push(segment)
    })
  }

  /** Sends the final FIN or RST, as the kernel does when the process exits. */
  sendLast(segment: Segment): void {
    const isEndHeld = this.life.isOver && this.#heldSegments.splice(0).includes('end')
    if (!this.#hasSentEnd || isEndHeld) this.#sendOrQueue(segment)
    this.#hasSentEnd = true
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.#recordActivity()
    // Copied, because the caller may reuse its buffer.
    this.#sendOrQueue(Buffer.from(chunk))
    done()
  }

  override _writev(chunks: { readonly chunk: Buffer }[], done: () => void): void {
    this.#recordActivity()
    this.#sendOrQueue(Buffer.concat(chunks.map(({ chunk }) => chunk)))
    done()
  }

  override _final(done: () => void): void {
    this.sendLast('end')
    done()
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this.#timeout?.cancel()
    this.sendLast('end')
    this.#system.forget(this)
    done(error)
  }

  /** As in Node, writes reset the idle timeout too. */
  setTimeout(ms: number, listener?: () => void): this {
    this.#timeoutMs = ms
    if (listener !== undefined && ms === 0) this.off('timeout', listener)
    else if (listener !== undefined) this.once('timeout', listener)
    this.#recordActivity()
    return this
  }

  setNoDelay(): this {
    return this
  }

  destroySoon(): void {
    if (this.writable) this.end()
    if (this.writableFinished) this.destroy()
    else this.once('finish', () => this.destroy())
  }

  #sendOrQueue(segment: Segment): void {
    const isHeld = !this.life.isOver && (this.life.blockedMs > 0 || this.#heldSegments.length > 0)
    if (!isHeld) return this.#transmit(segment)
    this.#heldSegments.push(segment)
    this.life.afterBlocking(() => this.#transmit(this.#heldSegments.shift() as Segment))
  }

  #transmit(segment: Segment): void {
    if (this.#send !== null) this.#send(segment)
    else this.#pendingSegments?.push(segment)
  }

  #recordActivity(): void {
    this.#lastActivityMs = this.life.monotonicMs()
    if (this.#timeout === null && this.#timeoutMs > 0) this.#scheduleTimeout(this.#timeoutMs)
  }

  #scheduleTimeout(ms: number): void {
    this.#timeout = this.life.after(ms, () => {
      this.#timeout = null
      if (this.#timeoutMs === 0 || this.destroyed) return
      const leftMs = this.#lastActivityMs + this.#timeoutMs - this.life.monotonicMs()
      if (leftMs > 0) this.#scheduleTimeout(leftMs)
      else this.emit('timeout')
    })
  }
}

function socketError(code: string): Error {
  // Avoids `new Error`, because capturing stack traces would slow the simulation noticeably.
  return Object.assign(Object.create(Error.prototype) as Error, { code, message: code })
}
