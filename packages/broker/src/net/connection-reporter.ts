// Interfaces through which listeners report traffic, errors, TLS handshakes and certificates to the metrics.
import type { ClientReporter } from '../security/client-reporter.ts'
import type { Session } from '../security/session.ts'
import type { NetworkErrorReason, NormalCloseReason } from './pipeline/exchange.ts'

export type RejectReason = 'connections-max' | 'connections-per-ip' | 'memory' | 'descriptors'

/** What the network layer reports. Called per socket event, never per record. */
export interface ConnectionReporter {
  opened(): void
  /** Starts client accounting for a new connection. Returns null if it is disabled. */
  track?(session: Session): ClientReporter | null
  closed(reason: NetworkErrorReason | NormalCloseReason): void
  rejected(reason: RejectReason): void
  bytesIn(count: number): void
  /** Bytes of responses that were completely written to the socket. */
  bytesOut(count: number): void
  /** A complete request frame was read. */
  requestFramed(): void
  /** Counts `streambus_network_errors_total`; never a Kafka error code and never a clean close. */
  networkError(reason: NetworkErrorReason): void
}

export const SILENT_CONNECTION_REPORTER: ConnectionReporter = {
  opened() {},
  closed() {},
  rejected() {},
  bytesIn() {},
  bytesOut() {},
  requestFramed() {},
  networkError() {}
}

/** The earliest expiry in the keystore and in the truststore, in Unix milliseconds; null without a certificate. */
export interface CertificateExpiries {
  readonly server: number | null
  readonly truststore: number | null
}

/** Reports TLS handshakes and open TLS connections to the metrics. */
export interface HandshakeReporter {
  ended(result: 'success' | 'failure', tookMs: number): void
  connections(protocol: string, cipher: string, change: 1 | -1): void
}

export interface TlsReporter extends HandshakeReporter {
  certificates(expiries: CertificateExpiries): void
  reloaded(): void
  reloadFailed(reason: string): void
}
