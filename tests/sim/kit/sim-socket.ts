// One end of a simulated connection, with what the product uses of Node's sockets.
import { Duplex } from 'node:stream'
import type { Timer } from '@streambus/base'
import type { ProcessClock } from './process-clock.ts'

/** Bytes on their way, or the end of a connection. */
export type Segment = Buffer | 'end' | 'reset'

/** Of the machine: it outlives the process. */
export interface System {
  isKnown(end: SimSocket): boolean
  forget(end: SimSocket): void
}

export interface SimSocketOptions {
  readonly life: ProcessClock
  readonly system: System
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
  readonly #system: System
  /** Before there is a connection: what waits for it. */
  #early: Segment[] | null = []
  #send: ((segment: Segment) => void) | null = null
  #hasSentEnd = false
  #timeoutMs = 0
  #touchedMs = 0
  #timeout: Timer | null = null

  constructor({ life, system, remote, port }: SimSocketOptions) {
    super({ allowHalfOpen: false })
    this.life = life
    this.#system = system
    this.remoteAddress = remote
    this.remotePort = port
  }

  /** The other end is there. */
  connect(send: (segment: Segment) => void): void {
    this.#send = send
    for (const segment of this.#early ?? []) send(segment)
    this.#early = null
  }

  /** Something has come to the system of this end; the process reads it when it runs. */
  arrived(segment: Segment): void {
    if (!this.#system.isKnown(this)) {
      // Nobody has this connection any more.
      if (segment !== 'reset') this.#send?.('reset')
      return
    }
    this.life.turn(() => {
      if (this.destroyed) return
      this.#touch()
      if (typeof segment !== 'string') this.bytesRead += segment.length
      if (segment === 'end') this.push(null)
      else if (segment === 'reset') this.destroy(failure(this.#send === null ? 'ECONNREFUSED' : 'ECONNRESET'))
      else this.push(segment)
    })
  }

  /** From the system, whose process has ended. */
  sendLast(segment: Segment): void {
    if (!this.#hasSentEnd) this.#pass(segment)
    this.#hasSentEnd = true
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.#touch()
    // The caller may use its buffer again.
    this.#pass(Buffer.from(chunk))
    done()
  }

  override _writev(chunks: { readonly chunk: Buffer }[], done: () => void): void {
    this.#touch()
    this.#pass(Buffer.concat(chunks.map(({ chunk }) => chunk)))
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

  /** As Node has it: what is sent counts, too. */
  setTimeout(ms: number, listener?: () => void): this {
    this.#timeoutMs = ms
    if (listener !== undefined && ms === 0) this.off('timeout', listener)
    else if (listener !== undefined) this.once('timeout', listener)
    this.#touch()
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

  #pass(segment: Segment): void {
    if (this.#send !== null) this.#send(segment)
    else this.#early?.push(segment)
  }

  #touch(): void {
    this.#touchedMs = this.life.monotonicMs()
    if (this.#timeout === null && this.#timeoutMs > 0) this.#watch(this.#timeoutMs)
  }

  #watch(ms: number): void {
    this.#timeout = this.life.after(ms, () => {
      this.#timeout = null
      if (this.#timeoutMs === 0 || this.destroyed) return
      const leftMs = this.#touchedMs + this.#timeoutMs - this.life.monotonicMs()
      if (leftMs > 0) this.#watch(leftMs)
      else this.emit('timeout')
    })
  }
}

function failure(code: string): Error {
  // Not an Error: its stack trace would be a noticeable part of a simulation's time.
  return Object.assign(Object.create(Error.prototype) as Error, { code, message: code })
}
