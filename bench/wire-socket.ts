// The client side of a benchmark connection, which reads responses without allocating memory for each.
import net from 'node:net'
import tls from 'node:tls'
import { FrameBuffer, type OnFrame } from './frame-buffer.ts'

export interface Address {
  readonly host: string
  readonly port: number
  /** The CA certificate in PEM format. Without it, the connection is plaintext. */
  readonly ca?: string
}

/** Reads all responses into one reused buffer. */
export class WireSocket {
  readonly #socket: net.Socket
  readonly #closed: Promise<void>
  #onFailure: ((error: Error) => void) | null = null
  #failure: Error | null = null
  #isClosing = false

  private constructor(socket: net.Socket) {
    this.#socket = socket
    this.#closed = new Promise(resolve => {
      socket.once('close', () => {
        this.#fail(new Error('the peer closed the connection'))
        resolve()
      })
    })
    socket.on('error', error => this.#fail(error))
  }

  static async connect(address: Address, onFrame: OnFrame): Promise<WireSocket> {
    const frames = new FrameBuffer(onFrame)
    let wire: WireSocket | null = null
    const options = {
      host: address.host,
      port: address.port,
      noDelay: true,
      onread: {
        buffer: () => frames.target(),
        callback: (count: number) => {
          try {
            frames.received(count)
          } catch (error) {
            if (wire === null) throw error
            wire.#fail(error as Error)
          }
          return true
        }
      }
    }
    const socket = address.ca === undefined ? net.connect(options) : tls.connect({ ...options, ca: address.ca })
    await new Promise<void>((resolve, reject) => {
      socket.once(address.ca === undefined ? 'connect' : 'secureConnect', resolve)
      socket.once('error', reject)
    })
    wire = new WireSocket(socket)
    return wire
  }

  /** The callback runs once if the connection is lost before `close`, and immediately if it is already lost. */
  set onFailure(onFailure: (error: Error) => void) {
    this.#onFailure = onFailure
    if (this.#failure !== null) onFailure(this.#failure)
  }

  /** Returns false under backpressure. The caller can continue once the last write has called `done`. */
  write(frame: Buffer, done?: () => void): boolean {
    return done === undefined ? this.#socket.write(frame) : this.#socket.write(frame, () => done())
  }

  cork(): void {
    this.#socket.cork()
  }

  uncork(): void {
    this.#socket.uncork()
  }

  async close(): Promise<void> {
    this.#isClosing = true
    this.#socket.destroy()
    await this.#closed
  }

  #fail(error: Error): void {
    if (this.#isClosing) return
    this.#isClosing = true
    this.#failure = error
    this.#socket.destroy()
    this.#onFailure?.(error)
  }
}

/** A simple promise-based client, which matches responses to requests in order. */
export class Caller {
  #wire: WireSocket | null = null
  readonly #waiting: { resolve: (body: Buffer) => void; reject: (error: Error) => void }[] = []

  static async connect(address: Address): Promise<Caller> {
    const caller = new Caller()
    const wire = await WireSocket.connect(address, (buffer, start, end) => {
      caller.#waiting.shift()?.resolve(Buffer.from(buffer.subarray(start, end)))
    })
    wire.onFailure = error => {
      for (const { reject } of caller.#waiting.splice(0)) reject(error)
    }
    caller.#wire = wire
    return caller
  }

  /** Resolves with the response frame without its length field, so that it starts with the correlation id. */
  call(frame: readonly Buffer[]): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject })
      for (const chunk of frame) this.#wire?.write(chunk)
    })
  }

  async close(): Promise<void> {
    await this.#wire?.close()
  }
}
