// Sets up tracing from the settings, and samples the requests to trace.
import type { BrokerMetrics } from '@streambus/metrics'
import type { TraceExport } from '../../config/otel/trace-export.ts'
import { clientText } from '../logs/log.ts'
import type { Telemetry } from '../telemetry.ts'
import { openSpanExporter, type SpanReporter, type SpanSink } from './span-exporter.ts'

export interface TracingOptions extends Telemetry {
  /** Undefined if tracing is disabled. */
  readonly traceExport: TraceExport | undefined
  readonly version: string
  readonly environment: string
  readonly brokerId: number
  readonly clusterId: string
}

/** The OTLP signal type. Metrics and logs are not exported over OTLP. */
const SIGNAL = 'traces'
const REASON_LENGTH_MAX = 500
const RESULTS = ['exported', 'dropped', 'failed', 'left_out'] as const

/**
 * Opens the span exporter, or resolves with null if tracing is disabled. If the OpenTelemetry packages are missing,
 * rejects with installation instructions.
 */
export async function openTracing(options: TracingOptions): Promise<SpanSink | null> {
  const { traceExport, version, environment, brokerId, clusterId, clock, metrics, log, repeated } = options
  // The series start at zero, so that Prometheus sees the first event as an increase.
  const [exportedSpans, droppedSpans, failedSpans, skippedSpans] = RESULTS.map(result =>
    metrics.cells.otelSpans.child(result)
  )
  const exportReporter = bindExports(metrics)
  if (traceExport === undefined) return null
  // Only the origin is logged, because the rest of the URL may contain a secret.
  const collector = new URL(traceExport.urls[0]).origin
  const sink = await openSpanExporter({
    traceExport,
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
    reporter: {
      exported: count => exportedSpans?.add(count),
      dropped: count => droppedSpans?.add(count),
      leftOut: count => skippedSpans?.add(count),
      ...exportReporter,
      failed(count, error) {
        failedSpans?.add(count)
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

function bindExports({ cells }: BrokerMetrics): Pick<SpanReporter, 'waiting' | 'exportEnded'> {
  const queue = cells.otelQueueSize.child(SIGNAL)
  const duration = cells.otelExport.child(SIGNAL)
  const errors = cells.otelExportErrors.child(SIGNAL)
  return {
    waiting: count => queue.set(count),
    exportEnded(durationMs, isAccepted) {
      duration.observe(durationMs / 1000)
      if (!isAccepted) errors.add(1)
    }
  }
}

/** The HTTP status of the collector's response, if there was one. */
function statusOf(error: Error | null): number | undefined {
  const code = error !== null && 'code' in error ? error.code : undefined
  return typeof code === 'number' ? code : undefined
}

/**
 * The optional packages for tracing. They are not installed by default, because they would more than double the
 * installed size. A test compares the versions with this package's manifest.
 */
export const TRACING_PACKAGES: Readonly<Record<string, string>> = {
  '@opentelemetry/api': '1.10.0',
  '@opentelemetry/otlp-exporter-base': '0.303.0',
  '@opentelemetry/otlp-transformer': '0.303.0',
  '@opentelemetry/resources': '3.2.0',
  '@opentelemetry/sdk-trace': '3.2.0'
}

/** Turns a missing OpenTelemetry package into installation instructions. Returns any other error unchanged. */
export function tracingFailure(error: unknown): unknown {
  const { code, message } = error as NodeJS.ErrnoException
  if (code !== 'ERR_MODULE_NOT_FOUND' || !message.includes('@opentelemetry/')) return error
  const packages = Object.entries(TRACING_PACKAGES).map(([name, version]) => `${name}@${version}`)
  return new Error(
    `tracing.otlp.endpoint is set, and tracing needs OpenTelemetry, which is not installed. Install it beside StreamBus (npm install ${packages.join(' ')}), or remove the setting`,
    { cause: error }
  )
}

/** Deterministically samples every n-th request, where n = 1 / ratio. The ratio may change between calls. */
export class RatioSampler {
  #accumulatedRatio = 0

  /** Whether to sample the next request. `ratio` is between 0 and 1. */
  admits(ratio: number): boolean {
    this.#accumulatedRatio += ratio
    if (this.#accumulatedRatio < 1) return false
    this.#accumulatedRatio -= 1
    return true
  }
}

/** The trace rate limit. It suffices to diagnose slow requests, and a collector keeps up at six spans per trace. */
const TRACES_PER_SECOND = 100

/** Admits the first traces of each second, so that a burst of slow requests cannot overflow the export queue. */
export class TraceRateLimit {
  #windowStartMs = Number.NEGATIVE_INFINITY
  #remainingTraces = 0

  /** Whether another trace is within the rate limit. `nowMs` is the monotonic time. */
  admits(nowMs: number): boolean {
    if (nowMs - this.#windowStartMs >= 1000) {
      this.#windowStartMs = nowMs
      this.#remainingTraces = TRACES_PER_SECOND
    }
    if (this.#remainingTraces === 0) return false
    this.#remainingTraces--
    return true
  }
}
