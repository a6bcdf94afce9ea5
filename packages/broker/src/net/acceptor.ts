// Interface for the step between accepting a socket and its first request: nothing, or a TLS handshake.
import type net from 'node:net'
import type { ReadInto } from '@streambus/base'

/** Hears once whether the peer may come in; not at all when its connection ends before. */
export interface Visitor {
  /** `principal`: whom its certificate names; null when it has shown none. */
  entered(principal: string | null): void
  refused(reason: string): void
}

/** One for each listener that speaks TLS. */
export interface Door {
  /** Takes over the accepted socket. What the peer sends is decrypted; what is written to the result is encrypted. */
  open(accepted: net.Socket, read: ReadInto, visitor: Visitor): net.Socket
}

/** What a door tells of its handshakes and of the connections behind them. */
export interface HandshakeProbe {
  ended(result: 'success' | 'failure', tookMs: number): void
  connections(protocol: string, cipher: string, change: 1 | -1): void
}
