// GET /metrics: all metrics in the text formats that Prometheus reads.
import type { BrokerMetrics } from '@streambus/metrics'
import { Compressed, takesGzip } from '../compressed.ts'
import { type AdminResponse, failure, type Route } from '../route.ts'

/** The status 404 fails the scrape, so Prometheus reports `up == 0`. */
export function metricsAreOff(): AdminResponse {
  const message = 'metrics are disabled because metrics.enabled is false; set it to true and restart the broker'
  return failure(404, 'metrics_off', message)
}

/** Negotiates OpenMetrics or text format 0.0.4, and gzip. */
export function metricsRoute(metrics: BrokerMetrics): Route {
  const compressed = new Compressed()
  const vary = { Vary: 'Accept, Accept-Encoding' }
  return {
    method: 'GET',
    path: '/metrics',
    clusterOperation: 'DESCRIBE',
    summary: 'Prometheus metrics, as text or OpenMetrics',
    async handle({ accept, acceptEncoding }) {
      if (!metrics.isEnabled) return metricsAreOff()
      const { contentType, pieces } = await metrics.expose(accept)
      const plain = { status: 200, contentType, text: '', pieces, headers: vary }
      if (!takesGzip(acceptEncoding)) return plain
      return { ...plain, pieces: await compressed.of(pieces), headers: { ...vary, 'Content-Encoding': 'gzip' } }
    }
  }
}
