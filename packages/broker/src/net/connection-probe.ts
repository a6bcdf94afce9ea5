// Interface through which connections report traffic and errors to the metrics.
import type { NetworkErrorReason, OrderlyEnd } from './pipeline/exchange.ts'

export type RejectReason = 'connections-max' | 'connections-per-ip' | 'memory' | 'descriptors'

/** What the network layer reports. Called per socket event, never per record. */
export interface ConnectionProbe {
  opened(): void
  closed(reason: NetworkErrorReason | OrderlyEnd): void
  rejected(reason: RejectReason): void
  bytesIn(count: number): void
  /** Bytes of responses that were completely written to the socket. */
  bytesOut(count: number): void
  /** A complete request frame was read. */
  requestFramed(): void
  /** Counts `streambus_network_errors_total`; never a Kafka error code and never a clean close. */
  networkError(reason: NetworkErrorReason): void
}

export const SILENT_CONNECTION_PROBE: ConnectionProbe = {
  opened() {},
  closed() {},
  rejected() {},
  bytesIn() {},
  bytesOut() {},
  requestFramed() {},
  networkError() {}
}
