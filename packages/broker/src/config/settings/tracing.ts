// Definitions of the settings for sending traces to OpenTelemetry.
import { double, string } from '../setting.ts'

/** The user info and the query of a URL may contain secrets. */
function withoutSecrets(url: string): string {
  return url.includes('@') ? '…@…' : url.replace(/[?#].*$/s, '?…')
}

/** The value of `tracing.otlp.endpoint` that enables tracing, and takes the collector from the environment. */
export const ENDPOINT_FROM_ENVIRONMENT = 'env'

export const TRACING_SETTINGS = {
  'tracing.otlp.endpoint': string({
    default: '',
    pattern: /^(|env|https?:\/\/[^\s/?#@]+(\/[^\s?#@]*)?)$/,
    redact: withoutSecrets,
    allowed:
      'empty, env, or a URL such as http://localhost:4318 without user, password and query, because clients can read settings. Put credentials in the environment variable OTEL_EXPORTER_OTLP_HEADERS, such as "Authorization=Basic%20…"',
    doc: 'URL of an OpenTelemetry collector that accepts OTLP over HTTP; spans are sent to its /v1/traces. env: the collector that OTEL_EXPORTER_OTLP_TRACES_ENDPOINT or OTEL_EXPORTER_OTLP_ENDPOINT names. Empty: tracing is disabled. The other OTEL_* environment variables configure the export; OTEL_EXPORTER_OTLP_HEADERS supplies credentials.'
  }),
  'tracing.sample.ratio': double({
    default: 0.001,
    min: 0,
    max: 1,
    dynamic: 'cluster',
    doc: 'Fraction of requests that are traced. Slow requests and server errors are always traced, up to 100 of each per second. If this is not set, OTEL_TRACES_SAMPLER can replace the default.'
  })
} as const
