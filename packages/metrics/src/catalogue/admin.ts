// Defines the metrics of the admin port, of trace export and of the broker's own log.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const signal = { labels: ['signal'] } as const

export const adminMetrics = {
  ...ownedBy('http', {
    httpRequests: counter(
      'streambus_http_requests_total',
      'Requests on the admin port. Malformed or timed-out requests (400, 408, 431) have method "other" and route "unmatched".',
      { labels: ['method', 'route', 'status'] }
    ),
    httpRequestDuration: histogram(
      'streambus_http_request_duration_seconds',
      'Duration of requests on the admin port.',
      { labels: ['method', 'route'], buckets: 'requestSeconds' }
    ),
    httpRequestsInFlight: gauge('streambus_http_requests_in_flight', 'Requests in flight on the admin port.'),
    httpRequestSize: histogram(
      'streambus_http_request_size_bytes',
      'Declared size of request bodies on the admin port.',
      { buckets: 'sizeBytes' }
    ),
    httpResponseSize: histogram('streambus_http_response_size_bytes', 'Size of responses on the admin port.', {
      buckets: 'sizeBytes'
    }),
    httpRateLimited: counter(
      'streambus_http_rate_limited_total',
      'Rejections by a limit of the admin port: too many concurrent requests (requests), or too many connections (connections).',
      { labels: ['limiter'] }
    )
  }),
  ...ownedBy('tracing', {
    otelSpans: counter(
      'streambus_otel_spans_total',
      'Spans by result: exported, failed, dropped (queue full) or left_out (over the budget for slow and failed requests). Zero without tracing.otlp.endpoint.',
      { labels: ['result'], whenEmpty: ['exported'] }
    ),
    otelQueueSize: gauge(
      'streambus_otel_queue_size',
      'Spans queued or being exported; new spans are dropped at OTEL_BSP_MAX_QUEUE_SIZE, by default 8,192.',
      signal
    ),
    otelExport: histogram('streambus_otel_export_seconds', 'Time to export one batch of spans, including retries.', {
      ...signal,
      buckets: 'requestSeconds'
    }),
    otelExportErrors: counter(
      'streambus_otel_export_errors_total',
      'Batches of spans that the collector did not accept.',
      signal
    )
  }),
  ...ownedBy('logging', {
    logMessages: counter('streambus_log_messages_total', 'Lines written to the broker log, by level.', {
      labels: ['level']
    }),
    logSuppressed: counter('streambus_log_suppressed_total', 'Repeated log lines suppressed by the rate limit.')
  }),
  ...ownedBy('tasks', {
    taskFailures: counter(
      'streambus_task_failures_total',
      'Runs of a periodic task that threw an exception, which is a bug. A task has no series until it fails.',
      { labels: ['task'] }
    )
  })
}
