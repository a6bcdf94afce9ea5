// The interface through which a TLS listener reports its handshakes and certificates.
import type { HandshakeProbe } from './acceptor.ts'

/** The earliest expiry in the keystore and in the truststore, in Unix milliseconds; null without a certificate. */
export interface CertificateExpiries {
  readonly server: number | null
  readonly truststore: number | null
}

export interface TlsProbe extends HandshakeProbe {
  certificates(expiries: CertificateExpiries): void
  reloaded(): void
  reloadFailed(reason: string): void
}
