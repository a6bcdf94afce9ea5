import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { SILENT_LOG } from '../../../src/observability/logs/log.ts'
import { bindTls } from '../../../src/observability/metrics/security.ts'

test('handshakes, open connections and certificates are shown by listener', () => {
  const metrics = createBrokerMetrics()
  const { tlsHandshakes, tlsHandshakeDuration, tlsConnections, tlsReloads, tlsCertificateExpiry } = metrics.cells
  const reporter = bindTls(metrics, SILENT_LOG, 'SSL')
  reporter.ended('success', 20)
  reporter.ended('failure', 5)
  expect([tlsHandshakes.child('SSL', 'success').value, tlsHandshakes.child('SSL', 'failure').value]).toEqual([1, 1])
  expect(tlsHandshakeDuration.child('SSL').sum).toBeCloseTo(0.025)
  reporter.connections('TLSv1.3', 'AES', 1)
  reporter.connections('TLSv1.3', 'AES', 1)
  reporter.connections('TLSv1.3', 'AES', -1)
  expect(tlsConnections.child('TLSv1.3', 'AES').value).toBe(1)
  reporter.reloadFailed('the password is wrong')
  expect(tlsReloads.child('failure').value).toBe(1)
  reporter.certificates({ server: 5_000, truststore: null })
  expect([...tlsCertificateExpiry.children()].map(({ cell }) => cell.value)).toEqual([5])
})
