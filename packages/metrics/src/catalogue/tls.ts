// Defines the metrics of TLS: handshakes, connections and certificates.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const request = { unit: 'seconds', buckets: 'requestSeconds' } as const

export const tlsMetrics = ownedBy('tls', {
  tlsHandshakes: counter('streambus_tls_handshakes_total', 'TLS handshakes, by result.', {
    labels: ['listener', 'result'],
    whenEmpty: ['', '']
  }),
  tlsHandshakeDuration: histogram('streambus_tls_handshake_seconds', 'Duration of a TLS handshake.', {
    ...request,
    labels: ['listener'],
    whenEmpty: ['']
  }),
  tlsConnections: gauge('streambus_tls_connections', 'Open TLS connections, by protocol version and cipher.', {
    labels: ['protocol', 'cipher'],
    whenEmpty: ['', '']
  }),
  tlsReloads: counter('streambus_tls_reloads_total', 'Certificate reloads, by result.', {
    labels: ['result'],
    whenEmpty: ['']
  }),
  tlsCertificateExpiry: gauge(
    'streambus_tls_certificate_expiry_timestamp_seconds',
    'Unix time of the earliest certificate expiry on a listener: in the broker\'s chain (role="server") or among the trusted CAs (role="truststore").',
    { unit: 'seconds', labels: ['listener', 'role'] }
  )
})
