// Definitions of the settings for sending traces to OpenTelemetry.
import { double, string } from '../setting.ts'

/** The user info and the query of a URL may contain secrets. */
function withoutSecrets(url: string): string {
  return url.includes('@') ? '…@…' : url.replace(/[?#].*$/s, '?…')
}

export const TRACING_SETTINGS = {
  'tracing.otlp.endpoint': string({
    default: '',
    pattern: /^(|https?:\/\/[^\s/?#@]+(\/[^\s?#@]*)?)$/,
    redact: withoutSecrets,
    allowed:
      'empty, or a URL such as http://localhost:4318 without user, password and query, because clients can read settings. Put credentials in the environment variable OTEL_EXPORTER_OTLP_HEADERS, such as "Authorization=Basic%20…"',
    doc: 'URL of an OpenTelemetry collector that accepts OTLP over HTTP; spans are sent to its /v1/traces. Empty: tracing is disabled. The environment variables OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES identify the broker, and OTEL_EXPORTER_OTLP_HEADERS supplies credentials.'
  }),
  'tracing.sample.ratio': double({
    default: 0.001,
    min: 0,
    max: 1,
    dynamic: 'cluster',
    doc: 'Fraction of requests that are traced. Slow requests and server errors are always traced, up to 100 of each per second.'
  })
} as const
