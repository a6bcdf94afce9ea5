// Shows handshakes, connections and certificates of TLS as metrics, and logs certificate reloads.
import type { BrokerMetrics } from '@streambus/metrics'
import type { TlsProbe } from '../net/tls-probe.ts'
import type { Log } from './log.ts'

/** Creates the probe for one TLS listener. */
export function bindTls({ cells }: BrokerMetrics, log: Log, listener: string): TlsProbe {
  const results = {
    success: cells.tlsHandshakes.child(listener, 'success'),
    failure: cells.tlsHandshakes.child(listener, 'failure')
  }
  const duration = cells.tlsHandshakeDuration.child(listener)
  // The series start at zero, so that Prometheus sees the first event as an increase.
  const reloads = { success: cells.tlsReloads.child('success'), failure: cells.tlsReloads.child('failure') }
  return {
    ended(result, tookMs) {
      results[result].add(1)
      duration.observe(tookMs / 1000)
    },
    connections: (protocol, cipher, change) => cells.tlsConnections.child(protocol, cipher).add(change),
    certificates(expiries) {
      for (const [role, atMs] of Object.entries(expiries)) {
        if (atMs !== null) cells.tlsCertificateExpiry.child(listener, role).set(atMs / 1000)
      }
    },
    reloaded() {
      reloads.success.add(1)
      log.info('new certificates are in use', { event: 'tls_reloaded', listener })
    },
    reloadFailed(reason) {
      reloads.failure.add(1)
      const fields = { event: 'tls_reload_failed', listener, reason }
      log.error('new certificates cannot be used: the listener keeps the previous ones', fields)
    }
  }
}
