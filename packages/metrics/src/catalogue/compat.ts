// Defines metrics under the names that dashboards for other software expect; `metrics.compat.enable` turns them off.
import { gauge, ownedBy, summary } from '../definition.ts'

const compat = { stability: 'compat' } as const
const seconds = { ...compat, unit: 'seconds' } as const
const bytes = { ...compat, unit: 'bytes' } as const

function memory(what: string): string {
  return `Compatibility: ${what}, named after process.memoryUsage().`
}

function lag(what: string): string {
  return `Compatibility: ${what} of nodejs_eventloop_delay_seconds over the last 5 seconds, under prom-client's name.`
}

export const compatMetrics = ownedBy('compat', {
  goGcDuration: summary(
    'go_gc_duration_seconds',
    'Compatibility: V8 garbage collection pauses, under the name that Go dashboards use.',
    seconds
  ),
  eventLoopLagMs: gauge('event_loop_lag_milliseconds', 'Compatibility: the last event loop delay.', compat),
  eventLoopLag: gauge('nodejs_eventloop_lag_seconds', lag('last value'), seconds),
  eventLoopLagMin: gauge('nodejs_eventloop_lag_min_seconds', lag('minimum'), seconds),
  eventLoopLagMax: gauge('nodejs_eventloop_lag_max_seconds', lag('maximum'), seconds),
  eventLoopLagMean: gauge('nodejs_eventloop_lag_mean_seconds', lag('mean'), seconds),
  eventLoopLagP50: gauge('nodejs_eventloop_lag_p50_seconds', lag('median'), seconds),
  eventLoopLagP90: gauge('nodejs_eventloop_lag_p90_seconds', lag('90th percentile'), seconds),
  eventLoopLagP99: gauge('nodejs_eventloop_lag_p99_seconds', lag('99th percentile'), seconds),
  memoryRss: gauge('process_memory_rss_bytes', memory('resident memory'), bytes),
  memoryHeapTotal: gauge('process_memory_heapTotal_bytes', memory('heap allocated by V8'), bytes),
  memoryHeapUsed: gauge('process_memory_heapUsed_bytes', memory('heap in use'), bytes),
  memoryExternal: gauge('process_memory_external_bytes', memory('memory outside the heap'), bytes),
  memoryArrayBuffers: gauge('process_memory_arrayBuffers_bytes', memory('buffers'), bytes)
})
