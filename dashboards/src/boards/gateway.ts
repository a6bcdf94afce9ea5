// The HTTP Gateway section of the Performance dashboard.
import { catalogue as m } from '@streambus/metrics'
import { gauge, quantile, rate, sum } from '../expr.ts'
import { collapsed } from '../layout.ts'
import { timeseries } from '../panels.ts'

export const gateway = collapsed('HTTP Gateway', [
  timeseries('HTTP Requests', {
    queries: [{ expr: sum(rate(m.gatewayRequests), ['route', 'status']), legend: '{{route}} {{status}}' }],
    unit: 'reqps'
  }),
  timeseries('P99 POST Latency', {
    queries: [{ expr: quantile(0.99, m.gatewayPostDuration), legend: 'p99' }],
    noValue: 'no request'
  }),
  timeseries('HTTP Records', {
    queries: [{ expr: sum(rate(m.gatewayRecords), ['direction']), legend: '{{direction}}' }],
    unit: 'cps'
  }),
  timeseries('HTTP Readers', {
    queries: [{ expr: sum(gauge(m.gatewayReaders)), legend: 'readers' }],
    unit: 'none'
  }),
  timeseries('Disconnected Slow Readers', {
    queries: [{ expr: sum(rate(m.gatewaySlowReaders)), legend: 'disconnected' }],
    unit: 'cps'
  })
])
