// Interface for the step between accepting a socket and its first request: nothing, or a TLS handshake.
import type net from 'node:net'
import type { ReadInto } from '@streambus/base'

/** Receives the result of the handshake. It is not called if the connection closes first. */
export interface HandshakeListener {
  /** `principal` comes from the client certificate, and is null without one. */
  entered(principal: string | null): void
  refused(reason: string): void
}

/** The step between accepting a socket and its first request, such as a TLS handshake. */
export interface Door {
  /** Takes over the accepted socket. What the peer sends is decrypted; what is written to the result is encrypted. */
  open(accepted: net.Socket, read: ReadInto, listener: HandshakeListener): net.Socket
}

/** Reports TLS handshakes and open TLS connections to the metrics. */
export interface HandshakeProbe {
  ended(result: 'success' | 'failure', tookMs: number): void
  connections(protocol: string, cipher: string, change: 1 | -1): void
}
