// Defines the metrics of authentication, TLS, ACLs, quotas and the audit log.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const cluster = { scope: 'cluster' } as const
const request = { buckets: 'requestSeconds' } as const

export const securityMetrics = {
  ...ownedBy('authentication', {
    saslAuthentications: counter(
      'streambus_sasl_authentications_total',
      'Completed SASL authentication attempts, by result.',
      {
        labels: ['listener', 'mechanism', 'result'],
        whenEmpty: ['', '', '']
      }
    ),
    saslFailures: counter(
      'streambus_sasl_authentication_failures_total',
      'Failed authentication attempts, by reason.',
      {
        labels: ['mechanism', 'reason'],
        whenEmpty: ['', '']
      }
    ),
    saslHandshakeDuration: histogram(
      'streambus_sasl_handshake_seconds',
      'Duration of a SASL authentication, from its first request.',
      {
        ...request,
        labels: ['mechanism'],
        whenEmpty: ['']
      }
    ),
    saslReauthentications: counter(
      'streambus_sasl_reauthentications_total',
      'SASL re-authentications on open connections (KIP-368).',
      { labels: ['result'], whenEmpty: [''] }
    ),
    expiredConnections: counter(
      'streambus_expired_connections_closed_total',
      'Connections closed because their SASL session expired (KIP-368).'
    ),
    scramUsers: gauge('streambus_scram_users', 'Users with SCRAM credentials.', cluster)
  }),
  ...ownedBy('security', {
    delegationTokens: gauge('streambus_delegation_tokens', 'Valid delegation tokens.', cluster)
  })
}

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
    { labels: ['listener', 'role'] }
  )
})

const sink = { labels: ['sink'], whenEmpty: [''] } as const

export const accessMetrics = {
  ...ownedBy('authorization', {
    acls: gauge('streambus_acls', 'ACL entries in the cluster.', { scope: 'cluster' }),
    authorizationDecisions: counter(
      'streambus_authorization_decisions_total',
      'Authorization decisions by operation, resource type and result.',
      {
        labels: ['operation', 'resource', 'decision'],
        whenEmpty: ['', '', '']
      }
    )
  }),
  ...ownedBy('quotas', {
    quotas: gauge('streambus_quotas', 'Quota entities in the cluster: users, client ids, and pairs of both.', {
      scope: 'cluster'
    }),
    quotaThrottled: counter('streambus_quota_throttled_requests_total', 'Requests throttled by a quota.', {
      labels: ['quota']
    }),
    quotaThrottle: histogram('streambus_quota_throttle_seconds', 'Throttle time imposed by a quota.', {
      labels: ['quota'],
      buckets: 'longSeconds'
    })
  }),
  ...ownedBy('auditEvents', {
    auditEvents: counter('streambus_audit_events_total', 'Audit events by type and outcome.', {
      labels: ['event', 'outcome'],
      whenEmpty: ['', '']
    })
  }),
  ...ownedBy('audit', {
    auditDropped: counter('streambus_audit_dropped_total', 'Audit events that were not written to their sink.', sink),
    auditWriteErrors: counter('streambus_audit_write_errors_total', 'Failed writes to the audit log.', sink),
    auditQueueSize: gauge('streambus_audit_queue_size', 'Audit events written but not yet fsynced.', sink),
    auditLastEvent: gauge(
      'streambus_audit_last_event_timestamp_seconds',
      'Unix time of the last audit event written; 0 before the first.',
      sink
    )
  })
}
