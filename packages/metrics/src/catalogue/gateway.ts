// Defines the metrics of the HTTP gateway.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

export const gatewayMetrics = ownedBy('gateway', {
  gatewayRequests: counter(
    'streambus_gateway_requests_total',
    'Requests on http.listener. A stream counts when it ends, with the status of the error that ends it.',
    { labels: ['method', 'route', 'status'] }
  ),
  gatewayPostDuration: histogram(
    'streambus_gateway_post_duration_seconds',
    'Duration of POST requests on http.listener, from their headers to the response.',
    { buckets: 'requestSeconds' }
  ),
  gatewayRecords: counter(
    'streambus_gateway_records_total',
    'Records that were stored (in) or sent to readers (out) over HTTP.',
    { labels: ['direction'] }
  ),
  gatewayReaders: gauge('streambus_gateway_readers', 'Open event streams, and requests for a page of records.'),
  gatewaySlowReaders: counter(
    'streambus_gateway_slow_readers_total',
    'HTTP clients that were disconnected because they had stopped reading.'
  )
})
