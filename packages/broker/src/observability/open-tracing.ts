// Sets up tracing from the settings, and reports exported and lost spans to the metrics.
import type { Clock } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import { clientText, type Log } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'
import { openSpanExporter, type SpanSink } from './span-exporter.ts'
import type { SpanProbe } from './span-queue.ts'
import { tracingFailure } from './tracing-packages.ts'

export interface TracingOptions {
  /** The OTLP/HTTP endpoint. Empty disables tracing. */
  readonly endpoint: string
  readonly version: string
  readonly environment: string
  readonly brokerId: number
  readonly clusterId: string
  readonly clock: Clock
  readonly metrics: BrokerMetrics
  readonly log: Log
  readonly repeated: RepeatedLines
}

/** The OTLP signal type. Metrics and logs are not exported over OTLP. */
const SIGNAL = 'traces'
const REASON_LENGTH_MAX = 500
const RESULTS = ['exported', 'dropped', 'failed', 'left_out'] as const

/** Null if tracing is disabled. Rejects with installation instructions if OpenTelemetry is missing. */
export async function openTracing(options: TracingOptions): Promise<SpanSink | null> {
  const { endpoint, version, environment, brokerId, clusterId, clock, metrics, log, repeated } = options
  // The series start at zero, so that Prometheus sees the first event as an increase.
  const [exported, dropped, failed, leftOut] = RESULTS.map(result => metrics.cells.otelSpans.child(result))
  const exports = bindExports(metrics)
  if (endpoint === '') return null
  // The URL's path is not logged, because some collectors use it as a secret.
  const collector = new URL(endpoint).origin
  const sink = await openSpanExporter({
    endpoint,
    version,
    resource: {
      'service.name': 'streambus',
      'service.version': version,
      // Includes the cluster id, because the node id of a single broker is always 0.
      'service.instance.id': `${clusterId}-${brokerId}`,
      'deployment.environment.name': environment,
      'streambus.cluster.id': clusterId
    },
    clock,
    probe: {
      exported: count => exported?.add(count),
      dropped: count => dropped?.add(count),
      leftOut: count => leftOut?.add(count),
      ...exports,
      failed(count, error) {
        failed?.add(count)
        // Only the message is logged: the error object holds the collector's whole response.
        const reason = clientText(error?.message ?? 'unknown', REASON_LENGTH_MAX)
        const fields = { event: 'spans_not_exported', collector, count, reason, status: statusOf(error) }
        repeated.remind('spans', { log, level: 'warn', message: 'failed to export spans', fields })
      }
    }
  }).catch(error => {
    throw tracingFailure(error)
  })
  log.info('tracing', { event: 'tracing_started', collector })
  return sink
}

function bindExports({ cells }: BrokerMetrics): Pick<SpanProbe, 'waiting' | 'exportEnded'> {
  const [queue, duration] = [cells.otelQueueSize.child(SIGNAL), cells.otelExport.child(SIGNAL)]
  const errors = cells.otelExportErrors.child(SIGNAL)
  return {
    waiting: count => queue.set(count),
    exportEnded(durationMs, isTaken) {
      duration.observe(durationMs / 1000)
      if (!isTaken) errors.add(1)
    }
  }
}

/** The HTTP status of the collector's response, if there was one. */
function statusOf(error: Error | null): number | undefined {
  const code = error !== null && 'code' in error ? error.code : undefined
  return typeof code === 'number' ? code : undefined
}
