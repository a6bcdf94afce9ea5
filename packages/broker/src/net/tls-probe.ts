// The interface through which a TLS listener reports its handshakes and certificates.
import type { HandshakeProbe } from './acceptor.ts'

/** When the first certificate of each kind expires, in Unix milliseconds; null: there is none. */
export interface Expiries {
  readonly server: number | null
  readonly truststore: number | null
}

export interface TlsProbe extends HandshakeProbe {
  certificates(expiries: Expiries): void
  reloaded(): void
  reloadFailed(reason: string): void
}
