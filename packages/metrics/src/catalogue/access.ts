// Defines the metrics of access control, quotas and the audit log.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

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
      unit: 'seconds',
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
      { ...sink, unit: 'seconds' }
    )
  })
}
