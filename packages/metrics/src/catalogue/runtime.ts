// Defines the metrics of the Node.js process, its event loop, its garbage collector and its host.
import { counter, gauge, histogram, ownedBy, summary } from '../definition.ts'

// The process and its runtime, under the names that Prometheus client libraries use. They describe the whole
// process: brokers that share one process report the same numbers.

export const runtimeMetrics = {
  ...ownedBy('process', {
    processCpuUser: counter('process_cpu_user_seconds_total', 'User CPU time.'),
    processCpuSystem: counter('process_cpu_system_seconds_total', 'System CPU time.'),
    processCpu: counter('process_cpu_seconds_total', 'User and system CPU time.'),
    processStart: gauge('process_start_time_seconds', 'Unix time at which the process started.'),
    processResidentMemory: gauge('process_resident_memory_bytes', 'Resident memory size.'),
    processVirtualMemory: gauge('process_virtual_memory_bytes', 'Virtual memory size.'),
    processMaxDescriptors: gauge('process_max_fds', 'Maximum number of open file descriptors.'),
    heapTotal: gauge('nodejs_heap_size_total_bytes', 'Heap allocated by V8.'),
    heapUsed: gauge('nodejs_heap_size_used_bytes', 'Heap in use.'),
    heapSpaceUsed: gauge('nodejs_heap_space_size_used_bytes', 'Heap in use, by space.', { labels: ['space'] }),
    heapSpaceTotal: gauge('nodejs_heap_space_size_total_bytes', 'Heap allocated by V8, by space.', {
      labels: ['space']
    }),
    externalMemory: gauge('nodejs_external_memory_bytes', 'Memory of objects outside the V8 heap, including buffers.'),
    activeResources: gauge(
      'nodejs_active_resources',
      'Resources that keep the event loop alive, by type: sockets, timers, requests.',
      {
        labels: ['type']
      }
    )
  }),
  ...ownedBy('runtime', {
    processOpenDescriptors: gauge('process_open_fds', 'Open file descriptors.'),
    arrayBuffers: gauge('nodejs_arraybuffers_bytes', 'Memory of Buffers and ArrayBuffers.'),
    heapLimit: gauge('nodejs_heap_limit_bytes', 'V8 heap limit, at which the process crashes.'),
    eventLoopDelay: histogram('nodejs_eventloop_delay_seconds', 'Event loop delay: how late a periodic timer fires.', {
      buckets: 'loopSeconds'
    }),
    eventLoopTime: counter(
      'nodejs_eventloop_time_seconds_total',
      'Event loop time, active or idle. The active fraction is the event loop utilization.',
      { labels: ['state'] }
    ),
    gcDuration: histogram('nodejs_gc_duration_seconds', 'Garbage collection pauses, by kind.', {
      labels: ['kind'],
      buckets: 'loopSeconds'
    })
  })
}

/** Linux only; absent where the value is not available. */
export const hostMetrics = ownedBy('host', {
  processVirtualMemoryMax: gauge(
    'process_virtual_memory_max_bytes',
    'Virtual memory limit; +Inf if unlimited. See streambus_memory_limit_bytes.'
  ),
  processIo: counter(
    'streambus_process_io_bytes_total',
    'Bytes that this process has read from and written to storage.',
    { labels: ['direction'] }
  ),
  memoryLimit: gauge(
    'streambus_memory_limit_bytes',
    "Memory available to this process: its cgroup limit, or else the machine's memory."
  ),
  cpuLimit: gauge(
    'streambus_cpu_limit_cores',
    "CPU cores available to this process: its cgroup quota, or else the machine's cores."
  ),
  cpuThrottled: counter(
    'streambus_cpu_throttled_seconds_total',
    'Time for which the cgroup was throttled by its CPU quota.'
  ),
  pressureStalled: counter(
    'streambus_pressure_stalled_seconds_total',
    'Time in which some task on this machine was stalled on a resource (PSI): cpu, io or memory.',
    { labels: ['resource'] }
  )
})

const compat = { stability: 'compat' } as const

function memoryHelp(label: string): string {
  return `Compatibility: ${label}, named after process.memoryUsage().`
}

function lagHelp(label: string): string {
  return `Compatibility: ${label} of nodejs_eventloop_delay_seconds over the last 250 samples (5 s under load), under prom-client's name.`
}

/** Names that dashboards for other software expect. `metrics.compat.enable` turns them off. */
export const compatMetrics = ownedBy('compat', {
  goGcDuration: summary(
    'go_gc_duration_seconds',
    'Compatibility: V8 garbage collection pauses, under the name that Go dashboards use.',
    compat
  ),
  eventLoopLagMs: gauge('event_loop_lag_milliseconds', 'Compatibility: the last event loop delay.', compat),
  eventLoopLag: gauge('nodejs_eventloop_lag_seconds', lagHelp('last value'), compat),
  eventLoopLagMin: gauge('nodejs_eventloop_lag_min_seconds', lagHelp('minimum'), compat),
  eventLoopLagMax: gauge('nodejs_eventloop_lag_max_seconds', lagHelp('maximum'), compat),
  eventLoopLagMean: gauge('nodejs_eventloop_lag_mean_seconds', lagHelp('mean'), compat),
  eventLoopLagP50: gauge('nodejs_eventloop_lag_p50_seconds', lagHelp('median'), compat),
  eventLoopLagP90: gauge('nodejs_eventloop_lag_p90_seconds', lagHelp('90th percentile'), compat),
  eventLoopLagP99: gauge('nodejs_eventloop_lag_p99_seconds', lagHelp('99th percentile'), compat),
  memoryRss: gauge('process_memory_rss_bytes', memoryHelp('resident memory'), compat),
  memoryHeapTotal: gauge('process_memory_heapTotal_bytes', memoryHelp('heap allocated by V8'), compat),
  memoryHeapUsed: gauge('process_memory_heapUsed_bytes', memoryHelp('heap in use'), compat),
  memoryExternal: gauge('process_memory_external_bytes', memoryHelp('memory outside the heap'), compat),
  memoryArrayBuffers: gauge('process_memory_arrayBuffers_bytes', memoryHelp('buffers'), compat)
})
