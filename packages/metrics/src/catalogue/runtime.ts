// Defines the metrics of the Node.js process, its event loop and garbage collector.
import { counter, gauge, histogram, ownedBy } from '../definition.ts'

// The process and its runtime, under the names that Prometheus client libraries use. They describe the whole
// process: brokers that share one process report the same numbers.

const seconds = { unit: 'seconds' } as const
const bytes = { unit: 'bytes' } as const

export const runtimeMetrics = {
  ...ownedBy('process', {
    processCpuUser: counter('process_cpu_user_seconds_total', 'User CPU time.', seconds),
    processCpuSystem: counter('process_cpu_system_seconds_total', 'System CPU time.', seconds),
    processCpu: counter('process_cpu_seconds_total', 'User and system CPU time.', seconds),
    processStart: gauge('process_start_time_seconds', 'Unix time at which the process started.', seconds),
    processResidentMemory: gauge('process_resident_memory_bytes', 'Resident memory size.', bytes),
    processVirtualMemory: gauge('process_virtual_memory_bytes', 'Virtual memory size.', bytes),
    processMaxDescriptors: gauge('process_max_fds', 'Maximum number of open file descriptors.'),
    heapTotal: gauge('nodejs_heap_size_total_bytes', 'Heap allocated by V8.', bytes),
    heapUsed: gauge('nodejs_heap_size_used_bytes', 'Heap in use.', bytes),
    heapSpaceUsed: gauge('nodejs_heap_space_size_used_bytes', 'Heap in use, by space.', {
      ...bytes,
      labels: ['space']
    }),
    heapSpaceTotal: gauge('nodejs_heap_space_size_total_bytes', 'Heap allocated by V8, by space.', {
      ...bytes,
      labels: ['space']
    }),
    externalMemory: gauge(
      'nodejs_external_memory_bytes',
      'Memory of objects outside the V8 heap, including buffers.',
      bytes
    ),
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
    arrayBuffers: gauge('nodejs_arraybuffers_bytes', 'Memory of Buffers and ArrayBuffers.', bytes),
    heapLimit: gauge('nodejs_heap_limit_bytes', 'V8 heap limit, at which the process crashes.', bytes),
    eventLoopDelay: histogram('nodejs_eventloop_delay_seconds', 'Event loop delay: how late a 20 ms timer fires.', {
      ...seconds,
      buckets: 'loopSeconds'
    }),
    eventLoopTime: counter(
      'nodejs_eventloop_time_seconds_total',
      'Event loop time, active or idle. The active fraction is the event loop utilization.',
      { ...seconds, labels: ['state'] }
    ),
    gcDuration: histogram('nodejs_gc_duration_seconds', 'Garbage collection pauses, by kind.', {
      ...seconds,
      labels: ['kind'],
      buckets: 'loopSeconds'
    })
  })
}
