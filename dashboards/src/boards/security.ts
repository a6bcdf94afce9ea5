// The Security dashboard: authentication, authorisation, encryption and audit events.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import { type Expr, gauge, inUnit, max, min, nonZero, promql, quantile, rate, share, sum, total } from '../expr.ts'
import { section } from '../layout.ts'
import { to } from '../links.ts'
import { stat, timeseries } from '../panels.ts'

const now = section(null, [
  timeseries('Authentication Failures', {
    queries: [{ expr: sum(rate(m.authenticationFailures)), legend: 'failures' }],
    unit: 'cps',
    height: 7
  }),
  timeseries('Authorization Denials', {
    queries: [{ expr: sum(rate(m.authorizationDenials)), legend: 'denials' }],
    unit: 'cps',
    height: 7
  }),
  stat('Failure Ratio', {
    description: 'Share of failed authentications. HighAuthFailureRate fires above 10 %.',
    queries: [{ expr: share(sum(rate(m.authenticationFailures)), sum(rate(m.authenticationAttempts))) }],
    limits: { warn: 0.05, bad: 0.1 },
    width: 4,
    height: 7
  }),
  stat('Plaintext Connections', {
    description: 'Open connections without TLS.',
    queries: [{ expr: sum(gauge(m.insecureConnections)) }],
    unit: 'none',
    limits: { warn: 1 },
    width: 4,
    height: 7
  })
])

const identities = section('Authentication', [
  timeseries('Authentication Attempts', {
    queries: [
      { expr: sum(rate(m.authenticationAttempts)), legend: 'attempts' },
      { expr: sum(rate(m.saslAuthentications), ['mechanism', 'result']), legend: 'SASL {{mechanism}} {{result}}' }
    ],
    unit: 'cps'
  }),
  timeseries('Failures by Reason', {
    description: 'A burst indicates password guessing or an incomplete credential rotation.',
    queries: [
      { expr: sum(rate(m.saslFailures), ['mechanism', 'reason']), legend: 'failures {{mechanism}} {{reason}}' }
    ],
    unit: 'cps'
  }),
  timeseries('TLS Handshakes', {
    queries: [
      { expr: sum(rate(m.tlsHandshakes), ['listener', 'result']), legend: 'handshakes {{listener}} {{result}}' }
    ],
    unit: 'cps'
  }),
  timeseries('P99 Handshake Duration', {
    description: 'Duration of SASL and TLS handshakes.',
    queries: [
      { expr: quantile(0.99, m.saslHandshakeDuration, { by: ['mechanism'] }), legend: 'SASL {{mechanism}}' },
      { expr: quantile(0.99, m.tlsHandshakeDuration, { by: ['listener'] }), legend: 'TLS {{listener}}' }
    ],
    noValue: 'none'
  }),
  timeseries('Re-authentications', {
    description: 'The broker closes a connection that does not re-authenticate before its session expires.',
    queries: [
      { expr: sum(rate(m.saslReauthentications), ['result']), legend: 're-authenticated {{result}}' },
      { expr: sum(rate(m.expiredConnections)), legend: 'closed' }
    ],
    unit: 'cps'
  }),
  timeseries('Encrypted Connections', {
    queries: [{ expr: sum(gauge(m.tlsConnections), ['protocol', 'cipher']), legend: '{{protocol}} {{cipher}}' }],
    unit: 'none',
    stack: true
  }),
  timeseries('Certificate Expiry', {
    description: 'Time until the first certificate of each listener expires.',
    noValue: 'no TLS',
    queries: [
      {
        expr: untilExpiry(),
        legend: '{{listener}} {{role}}'
      }
    ]
  }),
  timeseries('Certificate Reloads', {
    queries: [{ expr: sum(rate(m.tlsReloads), ['result']), legend: '{{result}}' }],
    unit: 'cps',
    width: 12,
    height: 6
  }),
  timeseries('Users and ACLs', {
    queries: [
      { expr: total(m.scramUsers), legend: 'SCRAM users' },
      { expr: total(m.delegationTokens), legend: 'delegation tokens' },
      { expr: total(m.acls), legend: 'ACLs' }
    ],
    unit: 'none',
    width: 12,
    height: 6
  })
])

function untilExpiry(): Expr<'listener' | 'role'> {
  const expiry = min(gauge(m.tlsCertificateExpiry), ['listener', 'role'])
  return inUnit('s', promql(expiry)`(${expiry} > 0) - time()`)
}

function sinceAudit(): Expr<'sink'> {
  const last = max(gauge(m.auditLastEvent), ['sink'])
  return inUnit('s', promql(last)`time() - (${last} > 0)`)
}

const authorization = section('Authorization and audit', [
  timeseries('Authorization Decisions', {
    queries: [
      { expr: sum(rate(m.authorizationChecks)), legend: 'checks' },
      {
        expr: sum(rate(m.authorizationDecisions), ['operation', 'resource', 'decision']),
        legend: 'decisions {{operation}} {{resource}} {{decision}}'
      }
    ],
    unit: 'cps'
  }),
  timeseries('Audit Events', {
    queries: [
      { expr: sum(rate(m.auditEventsLogged)), legend: 'logged' },
      { expr: sum(rate(m.auditEvents), ['event', 'outcome']), legend: 'events {{event}} {{outcome}}' }
    ],
    unit: 'cps'
  }),
  timeseries('Audit Events Lost', {
    description: 'Must stay at 0: lost events are recorded nowhere else.',
    queries: [
      { expr: sum(rate(m.auditDropped), ['sink']), legend: 'dropped {{sink}}' },
      { expr: sum(rate(m.auditWriteErrors), ['sink']), legend: 'failed writes {{sink}}' }
    ],
    unit: 'cps'
  }),
  timeseries('Audit Queue', {
    queries: [{ expr: sum(gauge(m.auditQueueSize), ['sink']), legend: '{{sink}}' }],
    unit: 'none',
    width: 12,
    height: 6
  }),
  timeseries('Time Since Last Audit Event', {
    description: 'Empty until a sink has received its first event.',
    queries: [{ expr: sinceAudit(), legend: 'since {{sink}}' }],
    noValue: 'no event yet',
    width: 12,
    height: 6
  })
])

const quotas = section('Quotas', [
  timeseries('Throttled Requests', {
    description: 'Requests from clients that exceeded a quota.',
    queries: [{ expr: sum(rate(m.quotaThrottled), ['quota']), legend: '{{quota}}' }],
    unit: 'cps',
    width: 8
  }),
  timeseries('Throttled Connections', {
    description: 'The broker stops reading from these connections until the throttle time has passed.',
    queries: [{ expr: sum(gauge(m.connectionsThrottled), ['listener']), legend: '{{listener}}' }],
    width: 8
  }),
  timeseries('P95 Throttle Time', {
    description: 'Throttle time returned to clients that exceeded a quota.',
    queries: [{ expr: quantile(0.95, m.quotaThrottle, { by: ['quota'] }), legend: '{{quota}}' }],
    unit: 's',
    width: 8
  })
])

const connections = section('Connections', [
  timeseries('Rejected Connections', {
    description: 'By the limit that was reached. Either a client leaks connections or the limit is too low.',
    queries: [{ expr: nonZero(sum(rate(m.connectionsRejected), ['listener', 'reason'])) }],
    unit: 'cps'
  }),
  timeseries('Network Errors', {
    description: 'Connection resets and malformed requests, for example from port scanners.',
    queries: [
      { expr: nonZero(sum(rate(m.networkErrorsByReason), ['reason'])) },
      { expr: sum(rate(m.requestParseErrors), ['reason']), legend: 'parse error: {{reason}}' }
    ],
    unit: 'cps',
    links: to('streambus-logs')
  }),
  timeseries('Plaintext Connections by Listener', {
    queries: [{ expr: sum(gauge(m.insecureConnections), ['listener', 'reason']) }],
    unit: 'none'
  })
])

export const security: Board = {
  uid: 'streambus-security',
  description: 'Authentication, authorization, and the audit log.',
  variables: [],
  sections: [now, identities, authorization, quotas, connections]
}
