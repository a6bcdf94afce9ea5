import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { RepeatedLines } from '../../../src/observability/logs/repeated-lines.ts'
import { bindAuthentication, bindScramUsers } from '../../../src/observability/metrics/security.ts'
import { AuthenticationError } from '../../../src/security/sasl/mechanism.ts'
import { capturedLog } from '../captured-log.ts'
import { ManualClock } from '../manual-clock.ts'

test('every authentication is counted, and a failure is logged with its reason', () => {
  const metrics = createBrokerMetrics()
  const { cells } = metrics
  const { log, lines } = capturedLog()
  const repeated = new RepeatedLines(new ManualClock())
  const reporter = bindAuthentication(
    metrics,
    { log, repeated, audit: null },
    { listener: 'L', host: '10.0.0.9', connectionId: 3, isUser: () => false }
  )
  reporter.succeeded('PLAIN', 'ann', { tookMs: 10, isReauthentication: false })
  reporter.succeeded('PLAIN', 'ann', { tookMs: 10, isReauthentication: true })
  const error = new AuthenticationError('unknown_user', 'there is no such user', 'eve\n')
  reporter.failed('PLAIN', error, { tookMs: 10, isReauthentication: false })
  reporter.expired()
  expect([cells.authenticationAttempts.value, cells.authenticationFailures.value]).toEqual([3, 1])
  expect(cells.saslAuthentications.child('L', 'PLAIN', 'success').value).toBe(2)
  expect(cells.saslFailures.child('PLAIN', 'unknown_user').value).toBe(1)
  expect(cells.saslHandshakeDuration.child('PLAIN').count).toBe(3)
  expect(cells.saslReauthentications.child('success').value).toBe(1)
  expect(cells.expiredConnections.value).toBe(1)
  bindScramUsers(metrics, () => 4)
  metrics.collect()
  expect(cells.scramUsers.value).toBe(4)
  const output = JSON.stringify(lines)
  expect(output).toContain('there is no such user')
  expect(output).not.toContain('eve\\n')
})
