// `doctor` checks: event loop load and delay, garbage collection, CPU throttling, and broker-side request errors.
import { formatCount } from '../format.ts'
import { quantile, rate } from '../monitoring/metrics.ts'
import type { DoctorFacts } from './facts.ts'
import { type Finding, findingWithState, ok, skipped, warning, withoutMetrics } from './finding.ts'

// Never worse than a warning: a one-second sample may be transient.
const BUSY_MAX = 0.8
const DELAY_SECONDS_MAX = 0.1
const GC_SHARE_MAX = 0.1
const THROTTLED_MAX = 0.05

/** Event loop utilization and delay, and GC time, between the two scrapes. */
export function checkRuntime({ admin }: DoctorFacts): Finding[] {
  const interval = admin?.metrics.value
  if (!interval) return [withoutMetrics('event loop')]
  const seconds = ((interval.after.atMs - interval.before.atMs) / 1000).toFixed(1)
  const during = `in the last ${seconds} s`
  const active = rate(interval, 'nodejs_eventloop_time_seconds_total', ({ state }) => state === 'active')
  const idle = rate(interval, 'nodejs_eventloop_time_seconds_total', ({ state }) => state === 'idle')
  if (active === null || idle === null || active + idle === 0) {
    return [skipped('event loop', 'the broker does not report event loop metrics')]
  }
  const busy = active / (active + idle)
  const delay = quantile(interval, 'nodejs_eventloop_delay_seconds', 0.99) ?? 0
  const throttled = rate(interval, 'streambus_cpu_throttled_seconds_total') ?? 0
  const collected = rate(interval, 'nodejs_gc_duration_seconds_sum') ?? 0
  const stopped: Finding[] = []
  if (throttled > THROTTLED_MAX) {
    const found = `throttled for ${percent(throttled)} of the time ${during}: the cgroup CPU quota is exhausted`
    stopped.push(warning('cpu', found, "raise the container's CPU limit"))
  }
  return [
    ...stopped,
    findingWithState('event loop', busy < BUSY_MAX ? 'ok' : 'warning', {
      found: `${percent(busy)} utilization ${during} (expected below ${percent(BUSY_MAX)})`,
      wayOut: '`streambus top` shows the load; each broker has one event loop, so spread partitions over more brokers'
    }),
    findingWithState('event loop', delay < DELAY_SECONDS_MAX ? 'ok' : 'warning', {
      found: `p99 delay ${(delay * 1000).toFixed(1)} ms ${during} (expected below ${DELAY_SECONDS_MAX * 1000} ms)`,
      wayOut: 'the event loop is blocked: take a CPU profile on the admin port'
    }),
    findingWithState('gc', collected < GC_SHARE_MAX ? 'ok' : 'warning', {
      found: `garbage collection took ${percent(collected)} of the time ${during} (expected below ${percent(GC_SHARE_MAX)})`,
      wayOut: 'the heap is too small for the load, or memory is leaking: take a heap snapshot on the admin port'
    })
  ]
}

function percent(share: number): string {
  return `${(share * 100).toFixed(share < 0.1 ? 1 : 0)} %`
}

const REQUESTS_CHECK = 'requests'
const READ_LOG = 'the broker log has the cause'

/** Reports handler failures since startup, and the current rate of broker-side errors. */
export function checkRequests({ admin }: DoctorFacts): Finding[] {
  const interval = admin?.metrics.value
  if (!interval) return [withoutMetrics(REQUESTS_CHECK)]
  const failures = (interval.after.scrape.get('streambus_request_failures_total') ?? []).filter(
    ({ value }) => value > 0
  )
  const broken = failures.map(({ labels, value }) => {
    const found = `${formatCount(value)} ${labels['api']} requests failed since startup and closed their connections`
    return warning(REQUESTS_CHECK, found, `${READ_LOG}; please report it`)
  })
  const errors = (interval.after.scrape.get('streambus_request_errors_total') ?? [])
    .filter(({ labels }) => labels['class'] === 'server')
    .flatMap(({ labels: { api, error } }) => {
      const now = rate(
        interval,
        'streambus_request_errors_total',
        each => each['api'] === api && each['error'] === error
      )
      if (now === null || now === 0) return []
      return [warning(REQUESTS_CHECK, `${api} fails with ${error} ${now.toFixed(1)} times per second`, READ_LOG)]
    })
  const found = [...broken, ...errors]
  return found.length > 0 ? found : [ok(REQUESTS_CHECK, 'no broker-side errors')]
}
