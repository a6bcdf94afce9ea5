// Sets up tracing from the settings, and reports exported and lost spans to the metrics.
import type { Clock } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import { clientText, type Log } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'
import { openSpanExporter, type SpanSink } from './span-exporter.ts'
import type { SpanProbe } from './span-queue.ts'
import { tracingFailure } from './tracing-packages.ts'

export interface TracingOptions {
  /** Of OTLP over HTTP; empty: no tracing. */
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

/** What OTLP calls that of which spans are parts; metrics are scraped, logs are read from where they are written. */
const SIGNAL = 'traces'
const REASON_LENGTH_MAX = 500
const RESULTS = ['exported', 'dropped', 'failed', 'left_out'] as const

/** Null when tracing is off. Rejects with what to install when OpenTelemetry is missing. */
export async function openTracing(options: TracingOptions): Promise<SpanSink | null> {
  const { endpoint, version, environment, brokerId, clusterId, clock, metrics, log, repeated } = options
  // At zero from the start, so that the first one is seen as a rise.
  const [exported, dropped, failed, leftOut] = RESULTS.map(result => metrics.cells.otelSpans.child(result))
  const exports = bindExports(metrics)
  if (endpoint === '') return null
  // Without its path: some collectors are told apart, and guarded, by one that nobody can guess.
  const collector = new URL(endpoint).origin
  const sink = await openSpanExporter({
    endpoint,
    version,
    resource: {
      'service.name': 'streambus',
      'service.version': version,
      // Of a single broker the id is always 0.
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
        // Not the error itself: it holds the whole answer of the collector, whatever that says.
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

/** The HTTP status that the collector answered with; undefined: it did not. */
function statusOf(error: Error | null): number | undefined {
  const code = error !== null && 'code' in error ? error.code : undefined
  return typeof code === 'number' ? code : undefined
}
