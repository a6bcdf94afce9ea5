// Accepts both TLS and plaintext connections on one port of an HTTP server.
import type { Server } from 'node:http'
import type { Socket } from 'node:net'
import type { Clock } from '@streambus/base'
import type { HandshakeListener } from '../net/acceptor.ts'

/** Performs the server side of a TLS handshake. */
export interface TlsHandshaker {
  openStream(tcpSocket: Socket, callbacks: Pick<HandshakeListener, 'accepted' | 'rejected'>): Socket
}

export interface TlsDetectingAcceptorOptions {
  readonly handshaker: TlsHandshaker
  readonly clock: Clock
  /** The time limit from accepting a connection to completing its handshake. */
  readonly limitMs: number
  /** Called after the handshake, with the TLS socket that wraps `tcpSocket`. */
  readonly onSecure: (tcpSocket: Socket, socket: Socket) => void
  readonly onHandshakeFailed: (tcpSocket: Socket, reason: string) => void
}

/** The first byte of a TLS handshake. No HTTP method starts with it. */
const TLS_HANDSHAKE_BYTE = 0x16

/** Intercepts the server's `connection` event. Create it before adding other listeners for that event. */
export class TlsDetectingAcceptor {
  readonly #options: TlsDetectingAcceptorOptions
  readonly #passToHttpServer: (socket: Socket) => void
  readonly #pendingSockets = new Set<Socket>()
  readonly #principals = new WeakMap<Socket, string>()

  constructor(server: Server, options: TlsDetectingAcceptorOptions) {
    this.#options = options
    const listeners = server.listeners('connection')
    server.removeAllListeners('connection')
    this.#passToHttpServer = socket => {
      for (const listener of listeners) listener.call(server, socket)
    }
    server.on('connection', (tcpSocket: Socket) => this.#onConnection(tcpSocket))
  }

  /** The principal of the client's certificate, if it has presented one. */
  principalOf(socket: Socket): string | undefined {
    return this.#principals.get(socket)
  }

  /** Closes the connections that have not been passed to the HTTP server yet. */
  close(): void {
    for (const socket of this.#pendingSockets) socket.destroy()
  }

  #onConnection(tcpSocket: Socket): void {
    const { clock, limitMs } = this.#options
    this.#pendingSockets.add(tcpSocket)
    const timer = clock.after(limitMs, () => tcpSocket.destroy())
    const stopWaiting = (): void => {
      timer.cancel()
      this.#pendingSockets.delete(tcpSocket)
    }
    tcpSocket.once('close', stopWaiting)
    // The HTTP server has no error listener on this socket yet, and the client may disconnect at any time.
    tcpSocket.on('error', () => tcpSocket.destroy())
    tcpSocket.once('readable', () => {
      const firstByte = tcpSocket.read(1) as Buffer | null
      if (firstByte === null) return void tcpSocket.destroy()
      tcpSocket.unshift(firstByte)
      if (firstByte[0] === TLS_HANDSHAKE_BYTE) return this.#handshake(tcpSocket, stopWaiting)
      stopWaiting()
      this.#passToHttpServer(tcpSocket)
    })
  }

  #handshake(tcpSocket: Socket, stopWaiting: () => void): void {
    const { handshaker, onSecure, onHandshakeFailed } = this.#options
    const socket = handshaker.openStream(tcpSocket, {
      accepted: principal => {
        if (principal !== null) this.#principals.set(socket, principal)
        stopWaiting()
        onSecure(tcpSocket, socket)
        this.#passToHttpServer(socket)
      },
      rejected: reason => {
        onHandshakeFailed(tcpSocket, reason)
        // Close the socket now, or the rejected client would wait until `limitMs` expires.
        tcpSocket.destroy()
      }
    })
  }
}

/** Whether a request came through TLS. */
export function isEncrypted(socket: Socket): boolean {
  return 'encrypted' in socket
}
