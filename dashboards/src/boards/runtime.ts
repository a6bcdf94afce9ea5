// The Runtime dashboard: CPU, event loop, memory and garbage collection of the broker process.
import { catalogue as m } from '@streambus/metrics'
import type { Board } from '../board.ts'
import {
  bucketsOf,
  countRate,
  gauge,
  increase,
  max,
  nonZero,
  observed,
  ofPrometheus,
  quantile,
  rate,
  ratio,
  sum,
  sumRate,
  TARGETS
} from '../expr.ts'
import { collapsed, section } from '../layout.ts'
import { to } from '../links.ts'
import { heatmap, table, timeseries } from '../panels.ts'
import { loopUtilization } from './shared.ts'

const byBroker = ['instance'] as const

const cpu = section('CPU and event loop', [
  timeseries('CPU', {
    description: '100 % is one core.',
    queries: [
      { expr: sum(rate(m.processCpuUser), byBroker), legend: 'user {{instance}}' },
      { expr: sum(rate(m.processCpuSystem), byBroker), legend: 'system {{instance}}' }
    ],
    width: 6
  }),
  timeseries('Event Loop Utilization', {
    description: 'Every request runs on the event loop. Latency rises steeply above 90 %.',
    queries: [{ expr: loopUtilization }],
    limits: { warn: 0.7, bad: 0.9 },
    max: 1,
    width: 6
  }),
  timeseries('Event Loop Delay', {
    description: 'How late timers fire. Requests wait equally long before they are read.',
    queries: [
      { expr: quantile(0.5, m.eventLoopDelay, { by: byBroker }), legend: 'p50 {{instance}}' },
      { expr: quantile(0.99, m.eventLoopDelay, { by: byBroker }), legend: 'p99 {{instance}}' }
    ],
    limits: { warn: 0.1, bad: 0.5 },
    width: 6
  }),
  heatmap('Event Loop Delay Distribution', {
    queries: [{ expr: bucketsOf(m.eventLoopDelay), legend: '{{le}}' }],
    width: 6
  })
])

const memory = section('Memory', [
  timeseries('Process', {
    description: 'Resident memory and its limit, at which the kernel kills the process.',
    queries: [
      { expr: sum(gauge(m.processResidentMemory), byBroker), legend: 'resident {{instance}}' },
      { expr: sum(gauge(m.memoryLimit), byBroker), legend: 'limit {{instance}}' }
    ],
    width: 6
  }),
  timeseries('Heap', {
    description: 'The V8 heap. The process crashes at the limit.',
    queries: [
      { expr: sum(gauge(m.heapUsed), byBroker), legend: 'used {{instance}}' },
      { expr: sum(gauge(m.heapTotal), byBroker), legend: 'allocated {{instance}}' },
      { expr: sum(gauge(m.heapLimit), byBroker), legend: 'limit {{instance}}' }
    ],
    width: 6
  }),
  timeseries('Buffers', {
    description: 'Off-heap memory, which holds record batches.',
    queries: [
      { expr: sum(gauge(m.externalMemory)), legend: 'external' },
      { expr: sum(gauge(m.arrayBuffers)), legend: 'buffers' },
      { expr: sum(gauge(m.bufferPool), ['state']), legend: 'pool {{state}}' }
    ],
    width: 6
  }),
  timeseries('Heap by Space', { queries: [{ expr: sum(gauge(m.heapSpaceUsed), ['space']) }], stack: true, width: 6 })
])

const collector = section('Garbage collection', [
  timeseries('Pauses, P99', {
    queries: [{ expr: observed(quantile(0.99, m.gcDuration, { by: ['kind'] })) }],
    noValue: 'none'
  }),
  timeseries('GC Time Ratio', {
    description: 'Above 10 %, the heap is too small or the allocation rate too high.',
    queries: [{ expr: sum(sumRate(m.gcDuration), byBroker) }],
    limits: { warn: 0.1 }
  }),
  timeseries('Collections', { queries: [{ expr: sum(countRate(m.gcDuration), ['kind']) }], unit: 'cps' })
])

const handles = section('Handles and files', [
  timeseries('Open Files', {
    queries: [
      { expr: sum(gauge(m.processOpenDescriptors), byBroker), legend: 'open {{instance}}' },
      { expr: sum(gauge(m.processMaxDescriptors), byBroker), legend: 'limit {{instance}}' }
    ],
    isLogarithmic: true
  }),
  timeseries('Active Resources', {
    description: 'Handles that keep the event loop alive. Unbounded growth of one type is a leak.',
    queries: [{ expr: sum(gauge(m.activeResources), ['type']) }]
  }),
  timeseries('Disk', { queries: [{ expr: sum(rate(m.processIo), ['direction']) }], links: to('streambus-storage') })
])

const host = collapsed('Container and machine', [
  timeseries('CPU Usage of Limit', {
    queries: [{ expr: ratio(sum(rate(m.processCpu), byBroker), sum(gauge(m.cpuLimit), byBroker)) }],
    max: 1,
    width: 6
  }),
  timeseries('Throttled', {
    description: 'Share of time in which the cgroup CPU quota throttled the broker.',
    queries: [{ expr: sum(rate(m.cpuThrottled), byBroker) }],
    width: 6
  }),
  timeseries('Pressure', {
    description: 'Pressure stall information (PSI): share of time in which a task waited for a resource.',
    queries: [{ expr: max(rate(m.pressureStalled), ['resource']) }],
    noValue: 'no PSI',
    width: 6
  }),
  timeseries('Address Space', {
    queries: [{ expr: sum(gauge(m.processVirtualMemory), byBroker) }],
    width: 6
  }),
  timeseries('Allocated Heap by Space', {
    queries: [{ expr: sum(gauge(m.heapSpaceTotal), ['space']) }],
    stack: true,
    width: 12
  }),
  table('Configured Limits', {
    description: 'Setting values that alert rules use.',
    queries: [{ expr: max(gauge(m.configValue), ['instance', 'key']) }],
    unit: 'none',
    columns: { instance: 'Broker', key: 'Setting', Value: 'Value' }
  })
])

const admin = section('Admin port, log and metrics', [
  timeseries('Admin Requests', {
    queries: [{ expr: nonZero(sum(rate(m.httpRequests), ['route', 'status'])) }],
    unit: 'reqps',
    legend: 'table'
  }),
  timeseries('P95 Admin Request Duration', {
    queries: [{ expr: observed(quantile(0.95, m.httpRequestDuration, { by: ['route'] })) }],
    legend: 'table'
  }),
  timeseries('Log Lines', {
    description: 'Log lines per second by level, and failures of periodic tasks, whose repetitions are not logged.',
    queries: [
      { expr: sum(rate(m.logMessages), ['level']) },
      { expr: sum(rate(m.logSuppressed)), legend: 'suppressed' },
      { expr: sum(rate(m.taskFailures), ['task']), legend: '{{task}} failed' }
    ],
    unit: 'cps',
    links: to('streambus-logs')
  }),
  timeseries('Scrape', {
    description: 'Scrape duration as Prometheus measures it, and the render time in the broker.',
    queries: [
      {
        expr: ofPrometheus(`max(scrape_duration_seconds{${TARGETS}})`, { unit: 's' }),
        legend: 'scrape'
      },
      { expr: quantile(0.99, m.metricsRender, { by: ['format'] }), legend: 'render p99 {{format}}' }
    ]
  }),
  timeseries('Series', {
    queries: [{ expr: sum(gauge(m.metricsSeries), byBroker) }],
    unit: 'short'
  }),
  timeseries('Dropped Series', {
    description:
      'Label values beyond a limit are aggregated under __other__. Raise metrics.topics.max, metrics.groups.max or metrics.series.max.',
    queries: [
      { expr: sum(increase(m.metricsSeriesDropped, { range: '1h' }), ['family']), legend: '{{family}} per hour' }
    ],
    unit: 'short'
  })
])

const http = collapsed('Admin port and tracing details', [
  timeseries('In Flight', {
    queries: [{ expr: sum(gauge(m.httpRequestsInFlight), byBroker) }],
    unit: 'none',
    width: 6
  }),
  timeseries('Body Size', {
    queries: [
      { expr: quantile(0.95, m.httpRequestSize), legend: 'requests p95' },
      { expr: quantile(0.95, m.httpResponseSize), legend: 'responses p95' }
    ],
    width: 6
  }),
  timeseries('P95 Health Check Duration', {
    queries: [{ expr: quantile(0.95, m.healthCheckDuration, { by: ['check'] }) }],
    width: 6
  }),
  timeseries('Spans', {
    description: 'Trace spans by export result.',
    queries: [{ expr: sum(rate(m.otelSpans), ['result']) }],
    noValue: 'no tracing',
    width: 6
  }),
  timeseries('Admin Port Rate Limiting', {
    description: 'requests: too many were in flight. connections: idle connections were closed for new ones.',
    queries: [{ expr: sum(rate(m.httpRateLimited), ['limiter']) }],
    unit: 'cps',
    width: 6
  }),
  timeseries('Span Queue', {
    description: 'Spans queued for export. New spans are dropped while the queue is full.',
    queries: [{ expr: sum(gauge(m.otelQueueSize), byBroker) }],
    unit: 'none',
    width: 6
  }),
  timeseries('P95 Export Duration', {
    description: 'Export time of one span batch, including retries.',
    queries: [{ expr: quantile(0.95, m.otelExport, { by: ['signal'] }) }],
    noValue: 'no tracing',
    width: 6
  }),
  timeseries('Failed Exports', {
    description: 'Span batches that the collector did not accept.',
    queries: [{ expr: sum(rate(m.otelExportErrors), ['signal']) }],
    unit: 'cps',
    width: 6
  })
])

export const runtime: Board = {
  uid: 'streambus-runtime',
  description: 'The broker process: CPU, event loop, memory, GC, file descriptors and monitoring overhead.',
  variables: [],
  sections: [cpu, memory, collector, handles, admin, host, http]
}
