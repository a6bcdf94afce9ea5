// Defines the metrics of requests: duration, phases, errors, sizes, SLOs and delayed requests.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const perApi = { labels: ['api'] } as const

export const requestMetrics = ownedBy('requests', {
  requestDuration: histogram(
    'streambus_request_duration_seconds',
    'Time from reading a request until its response is ready, including long polls and rebalance waits. Fetch is split into FetchConsumer and FetchFollower.',
    { ...perApi, buckets: 'requestSeconds' }
  ),
  requestPhase: histogram(
    'streambus_request_phase_seconds',
    'Time per request phase for Produce, Fetch and OffsetCommit; all other APIs share api="other".',
    { labels: ['api', 'phase'], buckets: 'requestSeconds' }
  ),
  requestPhaseTime: counter(
    'streambus_request_phase_time_seconds_total',
    'Request time by phase: queue (behind an earlier request on the connection), local (processing), commit (fsync and replication), remote (long poll or rebalance), response_queue (behind earlier responses), send (writing to the socket).',
    // Every API has a series for each of the six phases, which exceeds the default limit.
    { labels: ['api', 'phase'], childrenMax: 1000, appears: 'withApi' }
  ),
  requestsInFlight: gauge(
    'streambus_requests_in_flight',
    'Requests without a response yet, including long polls and rebalance waits.',
    { ...perApi, appears: 'withApi' }
  ),
  requestFailures: counter(
    'streambus_request_failures_total',
    'Requests whose handler threw an exception, which is a bug. The connection is closed.',
    perApi
  ),
  requestErrors: counter(
    'streambus_request_errors_total',
    'Error codes in responses, counted per topic, partition or group, also for acks=0. class is server, client or retriable.',
    { labels: ['api', 'error', 'class'], whenEmpty: ['', '', ''] }
  ),
  requestResults: counter(
    'streambus_request_results_total',
    'Results in responses, counted per topic, partition or group, or once for a response without them; also for acks=0. bad: a server error or a handler failure. good: all others.',
    { labels: ['api', 'outcome'], appears: 'withApi' }
  ),
  requestVersions: counter('streambus_request_versions_total', 'Requests by API version.', {
    labels: ['api', 'version']
  }),
  requestSize: histogram('streambus_request_size_bytes', 'Size of requests, excluding the length prefix.', {
    ...perApi,
    buckets: 'sizeBytes'
  }),
  responseSize: histogram('streambus_response_size_bytes', 'Size of responses, including the length prefix.', {
    ...perApi,
    buckets: 'sizeBytes'
  }),
  slowRequests: counter(
    'streambus_slow_requests_total',
    'Requests slower than slow.request.ms, excluding long polls and rebalance waits.',
    { ...perApi, appears: 'withApi' }
  ),
  requestParseErrors: counter(
    'streambus_request_parse_errors_total',
    'Malformed requests, and requests for an unknown API or an unsupported version.',
    { labels: ['reason'] }
  ),
  requestSurplus: counter(
    'streambus_request_surplus_total',
    'Requests with trailing bytes, which some clients send and the broker ignores.',
    { ...perApi, whenEmpty: [''] }
  ),
  sliEvents: counter(
    'streambus_sli_events_total',
    'Good and bad events for SLOs. Availability: partition results without a server error, also for acks=0. Latency: requests within slo.produce.latency.ms or slo.fetch.latency.ms. Follower fetches are excluded.',
    { labels: ['sli', 'outcome'] }
  )
})

const operation = { labels: ['operation'] } as const

export const waitMetrics = ownedBy('waits', {
  purgatorySize: gauge(
    'streambus_purgatory_size',
    'Delayed client requests that are waiting now, by operation.',
    operation
  ),
  purgatoryWatchKeys: gauge(
    'streambus_purgatory_watch_keys',
    'Watch keys of delayed requests, one for each partition that can complete one. Fetch sessions and remembered sessionless fetches keep theirs between requests.',
    operation
  ),
  purgatoryCompleted: counter(
    'streambus_purgatory_completed_total',
    'Delayed requests that completed (satisfied) or timed out (expired).',
    { labels: ['operation', 'result'] }
  ),
  purgatoryWait: histogram('streambus_purgatory_wait_seconds', 'Time that delayed requests waited.', {
    ...operation,
    buckets: 'requestSeconds'
  })
})
