// Sends trace spans to an OpenTelemetry collector; loads the SDK only when tracing is configured.
import type { Link } from '@opentelemetry/api'
import type { OTLPExporterBase, OTLPExporterError } from '@opentelemetry/otlp-exporter-base'
import type { ReadableSpan, SpanExporter } from '@opentelemetry/sdk-trace'
import type { Clock } from '@streambus/base'
import { waitAtMost } from '@streambus/base/scheduling'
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
  /** The OTLP/HTTP endpoint. */
  readonly endpoint: string
  readonly resource: Readonly<Record<string, string>>
  readonly version: string
  readonly clock: Clock
  readonly probe: SpanProbe
}

const EXPORT_BATCH_SPANS_MAX = 512
const EXPORT_DELAY_MS = 1_000

/** Only this function loads the OpenTelemetry SDK, so it costs nothing while tracing is disabled. */
export async function openSpanExporter(options: SpanExporterOptions): Promise<SpanSink> {
  const [{ ROOT_CONTEXT, SpanKind, SpanStatusCode, TraceFlags, trace }, sdk, resources] = await Promise.all([
    import('@opentelemetry/api'),
    import('@opentelemetry/sdk-trace'),
    import('@opentelemetry/resources')
  ])
  const { probe, clock } = options
  const queue = new SpanQueue(probe)
  const exporter = await openCollector(options.endpoint, count => queue.send(count, clock))
  // OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override the broker's own attributes.
  const envResource = resources.detectResources({ detectors: [resources.envDetector] })
  const toLink = ({ traceId, spanId, isSampled }: TraceContext): Link => ({
    context: { traceId, spanId, traceFlags: isSampled ? TraceFlags.SAMPLED : TraceFlags.NONE, isRemote: true }
  })
  const ids = new PresetIds()
  const provider = new sdk.TracerProvider({
    resource: resources.resourceFromAttributes(options.resource).merge(envResource),
    idGenerator: ids,
    sampler: new sdk.AlwaysOnSampler(),
    spanProcessors: [
      new sdk.BatchSpanProcessor({
        exporter,
        maxQueueSize: QUEUED_SPANS_MAX,
        maxExportBatchSize: EXPORT_BATCH_SPANS_MAX,
        scheduledDelayMillis: EXPORT_DELAY_MS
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
    countSkipped: count => probe.leftOut(count),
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
export interface SpanProbe {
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

/** The capacity of the export queue: about 8 MB, or several seconds of slow and failed requests at the rate limit. */
const QUEUED_SPANS_MAX = 8_192

/** Counts the spans that are queued or being exported, and reports each span's outcome exactly once. */
class SpanQueue {
  readonly #probe: SpanProbe
  #pendingCount = 0
  #isClosed = false

  constructor(probe: SpanProbe) {
    this.#probe = probe
  }

  tryReserve(count: number): boolean {
    if (this.#isClosed || this.#pendingCount + count > QUEUED_SPANS_MAX) {
      this.#probe.dropped(count)
      return false
    }
    this.#setPendingCount(this.#pendingCount + count)
    return true
  }

  /** Starts timing the export of a batch. Returns the callback for its result. */
  send(count: number, clock: Pick<Clock, 'monotonicMs'>): ExportCallback {
    const startedMs = clock.monotonicMs()
    return (acceptedCount, error) => {
      this.#probe.exportEnded(clock.monotonicMs() - startedMs, acceptedCount === count)
      if (this.#isClosed) return
      this.#setPendingCount(this.#pendingCount - count)
      if (acceptedCount > 0) this.#probe.exported(acceptedCount)
      if (acceptedCount < count) this.#probe.failed(count - acceptedCount, error)
    }
  }

  close(graceMs: number): void {
    this.#isClosed = true
    if (this.#pendingCount === 0) return
    this.#probe.failed(
      this.#pendingCount,
      new Error(`the collector did not accept them within ${graceMs} ms of the shutdown`)
    )
    this.#setPendingCount(0)
  }

  #setPendingCount(count: number): void {
    this.#pendingCount = count
    this.#probe.waiting(count)
  }
}

/** The OTLP default path for traces. */
const TRACES_PATH = '/v1/traces'
const EXPORT_TIMEOUT_MS = 10_000
const NOT_FOUND = 404

/** Receives the result of one export: the number of accepted spans, and why the others were rejected. */
export type ExportCallback = (acceptedCount: number, error: Error | null) => void

/**
 * The URLs to try, in order. As in every OpenTelemetry SDK, the endpoint is a base URL. Operators sometimes configure
 * the full traces URL of their collector instead, so the endpoint itself is the fallback.
 */
export function addressesOf(endpoint: string): readonly string[] {
  const url = new URL(endpoint)
  const path = url.pathname.replace(/\/+$/, '')
  if (path.endsWith(TRACES_PATH)) return [url.href]
  const base = new URL(url)
  base.pathname = path + TRACES_PATH
  return path === '' ? [base.href] : [base.href, url.href]
}

/** Creates the OTLP exporter. `onExport` is called for each batch, and returns the callback for its result. */
async function openCollector(endpoint: string, onExport: (count: number) => ExportCallback): Promise<SpanExporter> {
  const [{ OTLPExporterBase: Exporter }, http, { ProtobufTraceSerializer, TraceExporterMetricsHelper }] =
    await Promise.all([
      import('@opentelemetry/otlp-exporter-base'),
      import('@opentelemetry/otlp-exporter-base/node-http'),
      import('@opentelemetry/otlp-transformer')
    ])
  // The exporter reports a partial success as a success, so the rejected spans are read from the response.
  let rejection: { readonly count: number; readonly message: string } | null = null
  const serializer: typeof ProtobufTraceSerializer = {
    serializeRequest: spans => ProtobufTraceSerializer.serializeRequest(spans),
    deserializeResponse(bytes) {
      const response = ProtobufTraceSerializer.deserializeResponse(bytes)
      const { rejectedSpans, errorMessage } = response.partialSuccess ?? {}
      // oxlint-disable-next-line typescript/no-unnecessary-type-conversion -- an int64 is a string in OTLP JSON
      const count = Number(rejectedSpans ?? 0)
      rejection = count === 0 ? null : { count, message: errorMessage || 'the collector gave no reason' }
      return response
    }
  }
  const exporterFor = (url: string): OTLPExporterBase<ReadableSpan[]> => {
    const headers = { 'Content-Type': 'application/x-protobuf' }
    const options = http.convertLegacyHttpOptions(
      { url, timeoutMillis: EXPORT_TIMEOUT_MS },
      'TRACES',
      'v1/traces',
      headers
    )
    const type = 'otlp_http_span_exporter'
    return new Exporter(
      http.createOtlpHttpExportDelegate(options, serializer, type, TraceExporterMetricsHelper, undefined)
    )
  }
  const exporters = addressesOf(endpoint).map(exporterFor)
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
