// Sends trace spans to an OpenTelemetry collector; loads the SDK only when tracing is configured.
import type { Link } from '@opentelemetry/api'
import type { Clock } from '@streambus/base'
import { openCollector } from './collector.ts'
import type { SpanSpec } from './request-spans.ts'
import { SPANS_WAITING_MAX, type SpanProbe, SpanQueue } from './span-queue.ts'
import type { TraceContext } from './trace-context.ts'

/** The destination of spans. No method throws. */
export interface SpanSink {
  /** Returns false if the queue is full, in which case all these spans are dropped. */
  emit(spans: readonly SpanSpec[], ids: SpanIds): boolean
  /** Counts spans that were skipped because of the rate limit. */
  leaveOut(count: number): void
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

const BATCH_MAX = 512
const DELAY_MS = 1_000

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
  const said = resources.detectResources({ detectors: [resources.envDetector] })
  const toLink = ({ traceId, spanId, isSampled }: TraceContext): Link => ({
    context: { traceId, spanId, traceFlags: isSampled ? TraceFlags.SAMPLED : TraceFlags.NONE, isRemote: true }
  })
  const ids = new PresetIds()
  const provider = new sdk.TracerProvider({
    resource: resources.resourceFromAttributes(options.resource).merge(said),
    idGenerator: ids,
    sampler: new sdk.AlwaysOnSampler(),
    spanProcessors: [
      new sdk.BatchSpanProcessor({
        exporter,
        maxQueueSize: SPANS_WAITING_MAX,
        maxExportBatchSize: BATCH_MAX,
        scheduledDelayMillis: DELAY_MS
      })
    ]
  })
  const tracer = provider.getTracer('streambus', options.version)
  return {
    emit(specs, { traceId, spanIds }) {
      if (!queue.enter(specs.length)) return false
      const zeroMs = clock.wallMs() - clock.monotonicMs()
      let parent = ROOT_CONTEXT
      for (const [i, { name, startMs, endMs, attributes, links, error }] of specs.entries()) {
        ids.next(traceId, spanIds[i] ?? '')
        const span = tracer.startSpan(
          name,
          {
            kind: i === 0 ? SpanKind.SERVER : SpanKind.INTERNAL,
            startTime: zeroMs + startMs,
            attributes: { ...attributes },
            links: links.map(toLink)
          },
          parent
        )
        if (i === 0) parent = trace.setSpan(ROOT_CONTEXT, span)
        if (error !== null) span.setStatus({ code: SpanStatusCode.ERROR, message: error })
        span.end(zeroMs + endMs)
      }
      return true
    },
    leaveOut: count => probe.leftOut(count),
    async close(graceMs) {
      // Export failures have already been reported to the probe, batch by batch.
      const sent = provider.shutdown().catch(() => {})
      await within(sent, graceMs, clock)
      queue.close(graceMs)
    }
  }
}

async function within(work: Promise<void>, limitMs: number, clock: Clock): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const timer = clock.after(limitMs, resolve)
  await Promise.race([work, promise])
  timer.cancel()
}

/** Gives the SDK ids that were generated in advance, because logs and exemplars need them too. */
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
