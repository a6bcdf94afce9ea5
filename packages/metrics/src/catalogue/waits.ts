// Defines the metrics of requests that wait for data, for a commit or for their group.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

const operation = { labels: ['operation'] } as const

export const waitMetrics = ownedBy('waits', {
  purgatorySize: gauge(
    'streambus_purgatory_size',
    'Delayed client requests that are waiting now, by operation.',
    operation
  ),
  purgatoryWatchKeys: gauge(
    'streambus_purgatory_watch_keys',
    'Watch keys of delayed requests, one for each partition that can complete one. Fetch sessions keep theirs between requests.',
    operation
  ),
  purgatoryCompleted: counter(
    'streambus_purgatory_completed_total',
    'Delayed requests that completed (satisfied) or timed out (expired).',
    { labels: ['operation', 'result'] }
  ),
  purgatoryWait: histogram('streambus_purgatory_wait_seconds', 'Time that delayed requests waited.', {
    unit: 'seconds',
    ...operation,
    buckets: 'requestSeconds'
  })
})
