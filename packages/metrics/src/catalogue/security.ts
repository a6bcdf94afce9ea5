// Defines the metrics of authentication.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const cluster = { scope: 'cluster' } as const
const request = { unit: 'seconds', buckets: 'requestSeconds' } as const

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
