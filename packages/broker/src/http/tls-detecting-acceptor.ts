// Accepts both TLS and plaintext connections on one port of an HTTP server.
import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '@streambus/base'
import type { HandshakeListener } from '../net/acceptor.ts'

/** Performs the server side of a TLS handshake. */
export interface TlsHandshaker {
  openStream(accepted: Socket, callbacks: Pick<HandshakeListener, 'accepted' | 'rejected'>): Socket
}

export interface TlsDetectingAcceptorOptions {
  readonly handshaker: TlsHandshaker
  readonly clock: Clock
  /** The time limit from accepting a connection to completing its handshake. */
  readonly limitMs: number
  /** Called after the handshake, with the TLS socket that wraps `accepted`. */
  readonly onSecure: (accepted: Socket, socket: Socket) => void
  readonly onHandshakeFailed: (accepted: Socket, reason: string) => void
}

/** The first byte of a TLS handshake. No HTTP method starts with it. */
const HANDSHAKE = 0x16

/** Intercepts the server's `connection` event. Create it before adding other listeners for that event. */
export class TlsDetectingAcceptor {
  readonly #options: TlsDetectingAcceptorOptions
  readonly #serve: (socket: Socket) => void
  readonly #waiting = new Set<Socket>()
  readonly #principals = new WeakMap<Socket, string>()

  constructor(server: Server, options: TlsDetectingAcceptorOptions) {
    this.#options = options
    const listeners = server.listeners('connection')
    server.removeAllListeners('connection')
    this.#serve = socket => {
      for (const listener of listeners) listener.call(server, socket)
    }
    server.on('connection', (accepted: Socket) => this.#receive(accepted))
  }

  /** The principal of the client's certificate, if it has presented one. */
  principalOf(socket: Socket): string | undefined {
    return this.#principals.get(socket)
  }

  /** Closes the connections that have not been passed to the HTTP server yet. */
  close(): void {
    for (const socket of this.#waiting) socket.destroy()
  }

  #receive(accepted: Socket): void {
    const { clock, limitMs } = this.#options
    this.#waiting.add(accepted)
    const timer = clock.after(limitMs, () => accepted.destroy())
    const stopWaiting = (): void => {
      timer.cancel()
      this.#waiting.delete(accepted)
    }
    accepted.once('close', stopWaiting)
    // The HTTP server has no error listener on this socket yet, and the client may disconnect at any time.
    accepted.on('error', () => accepted.destroy())
    accepted.once('readable', () => {
      const first = accepted.read(1) as Buffer | null
      if (first === null) return void accepted.destroy()
      accepted.unshift(first)
      if (first[0] === HANDSHAKE) return this.#handshake(accepted, stopWaiting)
      stopWaiting()
      this.#serve(accepted)
    })
  }

  #handshake(accepted: Socket, stopWaiting: () => void): void {
    const { handshaker, onSecure, onHandshakeFailed } = this.#options
    const socket = handshaker.openStream(accepted, {
      accepted: principal => {
        if (principal !== null) this.#principals.set(socket, principal)
        stopWaiting()
        onSecure(accepted, socket)
        this.#serve(socket)
      },
      rejected: reason => {
        onHandshakeFailed(accepted, reason)
        // Otherwise the rejected client would wait until `limitMs`.
        accepted.destroy()
      }
    })
  }
}

/** Whether a request came through TLS. */
export function isEncrypted(socket: Socket): boolean {
  return 'encrypted' in socket
}
