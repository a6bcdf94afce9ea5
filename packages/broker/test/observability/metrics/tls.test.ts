import { createBrokerMetrics } from '@streambus/metrics'
import { expect, test } from 'vitest'
import { SILENT_LOG } from '../../../src/observability/logs/log.ts'
import { bindTls } from '../../../src/observability/metrics/security.ts'

test('handshakes, open connections and certificates are shown by listener', () => {
  const metrics = createBrokerMetrics()
  const { tlsHandshakes, tlsHandshakeDuration, tlsConnections, tlsReloads, tlsCertificateExpiry } = metrics.cells
  const probe = bindTls(metrics, SILENT_LOG, 'SSL')
  probe.ended('success', 20)
  probe.ended('failure', 5)
  expect([tlsHandshakes.child('SSL', 'success').value, tlsHandshakes.child('SSL', 'failure').value]).toEqual([1, 1])
  expect(tlsHandshakeDuration.child('SSL').sum).toBeCloseTo(0.025)
  probe.connections('TLSv1.3', 'AES', 1)
  probe.connections('TLSv1.3', 'AES', 1)
  probe.connections('TLSv1.3', 'AES', -1)
  expect(tlsConnections.child('TLSv1.3', 'AES').value).toBe(1)
  probe.reloadFailed('the password is wrong')
  expect(tlsReloads.child('failure').value).toBe(1)
  probe.certificates({ server: 5_000, truststore: null })
  expect([...tlsCertificateExpiry.children()].map(({ cell }) => cell.value)).toEqual([5])
})
