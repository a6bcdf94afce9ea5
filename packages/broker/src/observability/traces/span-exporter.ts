// Sends trace spans to an OpenTelemetry collector; loads the SDK only when tracing is configured.
import type { Link } from '@opentelemetry/api'
import type { OTLPExporterBase, OTLPExporterError } from '@opentelemetry/otlp-exporter-base'
import type { ReadableSpan, SpanExporter } from '@opentelemetry/sdk-trace'
import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
import type { TraceExport } from '../../config/otel/trace-export.ts'
import type { SpanSpec } from './request-spans.ts'
import type { TraceContext } from './trace-context.ts'

/** The destination of spans. No method throws. */
export interface SpanSink {
  /** Returns false if the queue is full, in which case all these spans are dropped. */
  emit(spans: readonly SpanSpec[], ids: SpanIds): boolean
  /** Counts spans that were skipped because of the rate limit. */
  countSkipped(count: number): void
  /** Exports the queued spans. Those that remain after `graceMs` count as failed. */
  close(graceMs: number): Promise<void>
}

export interface SpanIds {
  readonly traceId: string
  /** One id for each span, starting with the root. */
  readonly spanIds: readonly string[]
}

export interface SpanExporterOptions {
  readonly traceExport: TraceExport
  /** The broker's own resource attributes. */
  readonly resource: Readonly<Record<string, string>>
  readonly version: string
  readonly clock: Clock
  readonly reporter: SpanReporter
}

/** The SDK's default for how long a batch may delay the next one. */
const PROCESSOR_TIMEOUT_MS = 30_000

/** Only this function loads the OpenTelemetry SDK, so it costs nothing while tracing is disabled. */
export async function openSpanExporter(options: SpanExporterOptions): Promise<SpanSink> {
  const [{ ROOT_CONTEXT, SpanKind, SpanStatusCode, TraceFlags, trace }, sdk, resources] = await Promise.all([
    import('@opentelemetry/api'),
    import('@opentelemetry/sdk-trace'),
    import('@opentelemetry/resources')
  ])
  const { reporter, clock, traceExport } = options
  const queue = new SpanQueue(reporter, traceExport.queuedSpansMax)
  const exporter = await openCollector(traceExport, count => queue.send(count, clock))
  const toLink = ({ traceId, spanId, isSampled }: TraceContext): Link => ({
    context: { traceId, spanId, traceFlags: isSampled ? TraceFlags.SAMPLED : TraceFlags.NONE, isRemote: true }
  })
  const ids = new PresetIds()
  const provider = new sdk.TracerProvider({
    resource: resources.resourceFromAttributes({ ...options.resource, ...traceExport.resource }),
    spanLimits: traceExport.spanLimits,
    idGenerator: ids,
    sampler: new sdk.AlwaysOnSampler(),
    spanProcessors: [
      new sdk.BatchSpanProcessor({
        exporter,
        maxQueueSize: traceExport.queuedSpansMax,
        maxExportBatchSize: traceExport.batchSpansMax,
        scheduledDelayMillis: traceExport.batchDelayMs,
        exportTimeoutMillis: Math.max(PROCESSOR_TIMEOUT_MS, traceExport.timeoutMs)
      })
    ]
  })
  const tracer = provider.getTracer('streambus', options.version)
  return {
    emit(specs, { traceId, spanIds }) {
      if (!queue.tryReserve(specs.length)) return false
      const wallClockOffsetMs = clock.wallMs() - clock.monotonicMs()
      let parent = ROOT_CONTEXT
      for (const [i, { name, startMs, endMs, attributes, links, error }] of specs.entries()) {
        ids.next(traceId, spanIds[i] ?? '')
        const span = tracer.startSpan(
          name,
          {
            kind: i === 0 ? SpanKind.SERVER : SpanKind.INTERNAL,
            startTime: wallClockOffsetMs + startMs,
            attributes: { ...attributes },
            links: links.map(toLink)
          },
          parent
        )
        if (i === 0) parent = trace.setSpan(ROOT_CONTEXT, span)
        if (error !== null) span.setStatus({ code: SpanStatusCode.ERROR, message: error })
        span.end(wallClockOffsetMs + endMs)
      }
      return true
    },
    countSkipped: count => reporter.leftOut(count),
    async close(graceMs) {
      // Ignore the error, because each failed export has already been reported.
      const shutdown = provider.shutdown().catch(() => {})
      await waitAtMost(clock, graceMs, shutdown)
      queue.close(graceMs)
    }
  }
}

/** An id generator for the SDK that returns trace and span ids chosen in advance, which logs and exemplars also use. */
class PresetIds {
  #traceId = ''
  #spanId = ''

  next(traceId: string, spanId: string): void {
    this.#traceId = traceId
    this.#spanId = spanId
  }

  generateTraceId(): string {
    return this.#traceId
  }

  generateSpanId(): string {
    return this.#spanId
  }
}

/** Receives the outcome of spans, for the metrics. */
export interface SpanReporter {
  exported(count: number): void
  /** Called for spans that were dropped because the export queue was full. */
  dropped(count: number): void
  failed(count: number, error: Error | null): void
  /** The spans exceeded the rate limit for slow or failed requests. */
  leftOut(count: number): void
  /** The number of spans that are queued or being exported. */
  waiting(count: number): void
  /** The export of one batch has succeeded or failed. */
  exportEnded(durationMs: number, isAccepted: boolean): void
}

/** Counts the spans that are queued or being exported, and reports each span's outcome exactly once. */
class SpanQueue {
  readonly #reporter: SpanReporter
  readonly #capacity: number
  #pendingCount = 0
  #isClosed = false

  constructor(reporter: SpanReporter, capacity: number) {
    this.#reporter = reporter
    this.#capacity = capacity
  }

  tryReserve(count: number): boolean {
    if (this.#isClosed || this.#pendingCount + count > this.#capacity) {
      this.#reporter.dropped(count)
      return false
    }
    this.#setPendingCount(this.#pendingCount + count)
    return true
  }

  /** Starts timing the export of a batch. Returns the callback for its result. */
  send(count: number, clock: Pick<Clock, 'monotonicMs'>): ExportCallback {
    const startedMs = clock.monotonicMs()
    return (acceptedCount, error) => {
      this.#reporter.exportEnded(clock.monotonicMs() - startedMs, acceptedCount === count)
      if (this.#isClosed) return
      this.#setPendingCount(this.#pendingCount - count)
      if (acceptedCount > 0) this.#reporter.exported(acceptedCount)
      if (acceptedCount < count) this.#reporter.failed(count - acceptedCount, error)
    }
  }

  close(graceMs: number): void {
    this.#isClosed = true
    if (this.#pendingCount === 0) return
    this.#reporter.failed(
      this.#pendingCount,
      new Error(`the collector did not accept them within ${graceMs} ms of the shutdown`)
    )
    this.#setPendingCount(0)
  }

  #setPendingCount(count: number): void {
    this.#pendingCount = count
    this.#reporter.waiting(count)
  }
}

/** The SDK's default. Only a shutdown exports several batches at once. */
const CONCURRENT_EXPORTS_MAX = 30
const NOT_FOUND = 404

/** Receives the result of one export: the number of accepted spans, and why the others were rejected. */
export type ExportCallback = (acceptedCount: number, error: Error | null) => void

/** Creates the OTLP exporter. `onExport` is called for each batch, and returns the callback for its result. */
async function openCollector(config: TraceExport, onExport: (count: number) => ExportCallback): Promise<SpanExporter> {
  const [{ OTLPExporterBase: Exporter }, http, transformer] = await Promise.all([
    import('@opentelemetry/otlp-exporter-base'),
    import('@opentelemetry/otlp-exporter-base/node-http'),
    import('@opentelemetry/otlp-transformer')
  ])
  const isJson = config.protocol === 'http/json'
  const format = isJson ? transformer.JsonTraceSerializer : transformer.ProtobufTraceSerializer
  // The exporter reports a partial success as a success, so the rejected spans are read from the response.
  let rejection: { readonly count: number; readonly message: string } | null = null
  const serializer: typeof format = {
    serializeRequest: spans => format.serializeRequest(spans),
    deserializeResponse(bytes) {
      const response = format.deserializeResponse(bytes)
      const { rejectedSpans, errorMessage } = response.partialSuccess ?? {}
      // oxlint-disable-next-line typescript/no-unnecessary-type-conversion -- an int64 is a string in OTLP JSON
      const count = Number(rejectedSpans ?? 0)
      rejection = count === 0 ? null : { count, message: errorMessage || 'the collector gave no reason' }
      return response
    }
  }
  const exporterFor = (url: string): OTLPExporterBase<ReadableSpan[]> => {
    const options = {
      url,
      headers: async () => ({ ...config.headers, 'content-type': `application/${isJson ? 'json' : 'x-protobuf'}` }),
      compression: config.compression,
      timeoutMillis: config.timeoutMs,
      concurrencyLimit: CONCURRENT_EXPORTS_MAX,
      agentFactory: http.httpAgentFactoryFromOptions({ keepAlive: true, ...config.tls })
    }
    const type = 'otlp_http_span_exporter'
    return new Exporter(
      http.createOtlpHttpExportDelegate(options, serializer, type, transformer.TraceExporterMetricsHelper, undefined)
    )
  }
  const exporters = config.urls.map(exporterFor)
  let exporterIndex = 0
  return {
    export(spans, done) {
      const onResult = onExport(spans.length)
      const attempt = (index: number): void => {
        exporters[index]?.export(spans, result => {
          const failure: OTLPExporterError | undefined = result.error
          const isNotFound = failure?.code === NOT_FOUND
          if (isNotFound && index + 1 < exporters.length) {
            exporterIndex = index + 1
            attempt(exporterIndex)
            return
          }
          const { count, message } = rejection ?? { count: 0, message: '' }
          rejection = null
          // oxlint-disable-next-line typescript/no-unsafe-enum-comparison -- the enum is in an optional dependency
          if (result.code !== 0) onResult(0, result.error ?? null)
          else onResult(spans.length - count, count === 0 ? null : new Error(message))
          done(result)
        })
      }
      attempt(exporterIndex)
    },
    async forceFlush() {
      await Promise.all(exporters.map(exporter => exporter.forceFlush()))
    },
    async shutdown() {
      await Promise.all(exporters.map(exporter => exporter.shutdown()))
    }
  }
}
