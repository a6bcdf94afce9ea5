// Sends batches of trace spans to an OpenTelemetry collector.
import type { OTLPExporterBase, OTLPExporterError } from '@opentelemetry/otlp-exporter-base'
import type { ReadableSpan, SpanExporter } from '@opentelemetry/sdk-trace'

/** The OTLP default path for traces. */
const TRACES_PATH = '/v1/traces'
const TIMEOUT_MS = 10_000
const NOT_FOUND = 404

/** Receives the result of one export: the number of accepted spans, and why the others were rejected. */
export type Sent = (taken: number, error: Error | null) => void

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

/** `begin` is called for each batch, and returns the callback for that batch's result. */
export async function openCollector(endpoint: string, begin: (count: number) => Sent): Promise<SpanExporter> {
  const [{ OTLPExporterBase: Exporter }, http, { ProtobufTraceSerializer, TraceExporterMetricsHelper }] =
    await Promise.all([
      import('@opentelemetry/otlp-exporter-base'),
      import('@opentelemetry/otlp-exporter-base/node-http'),
      import('@opentelemetry/otlp-transformer')
    ])
  // The exporter reports a partial success as a success, so the rejected spans are read from the response.
  let refusal: { readonly count: number; readonly message: string } | null = null
  const serializer: typeof ProtobufTraceSerializer = {
    serializeRequest: spans => ProtobufTraceSerializer.serializeRequest(spans),
    deserializeResponse(bytes) {
      const answer = ProtobufTraceSerializer.deserializeResponse(bytes)
      const { rejectedSpans, errorMessage } = answer.partialSuccess ?? {}
      // oxlint-disable-next-line typescript/no-unnecessary-type-conversion -- an int64 is a string in OTLP JSON
      const count = Number(rejectedSpans ?? 0)
      refusal = count === 0 ? null : { count, message: errorMessage || 'the collector gave no reason' }
      return answer
    }
  }
  const exporterFor = (url: string): OTLPExporterBase<ReadableSpan[]> => {
    const headers = { 'Content-Type': 'application/x-protobuf' }
    const options = http.convertLegacyHttpOptions({ url, timeoutMillis: TIMEOUT_MS }, 'TRACES', 'v1/traces', headers)
    const type = 'otlp_http_span_exporter'
    return new Exporter(
      http.createOtlpHttpExportDelegate(options, serializer, type, TraceExporterMetricsHelper, undefined)
    )
  }
  const exporters = addressesOf(endpoint).map(exporterFor)
  let current = 0
  return {
    export(spans, done) {
      const sent = begin(spans.length)
      const attempt = (index: number): void => {
        exporters[index]?.export(spans, result => {
          const failure: OTLPExporterError | undefined = result.error
          const isElsewhere = failure?.code === NOT_FOUND
          if (isElsewhere && index + 1 < exporters.length) {
            current = index + 1
            attempt(current)
            return
          }
          const { count, message } = refusal ?? { count: 0, message: '' }
          refusal = null
          // oxlint-disable-next-line typescript/no-unsafe-enum-comparison -- the enum is in an optional dependency
          if (result.code !== 0) sent(0, result.error ?? null)
          else sent(spans.length - count, count === 0 ? null : new Error(message))
          done(result)
        })
      }
      attempt(current)
    },
    async forceFlush() {
      await Promise.all(exporters.map(exporter => exporter.forceFlush()))
    },
    async shutdown() {
      await Promise.all(exporters.map(exporter => exporter.shutdown()))
    }
  }
}
