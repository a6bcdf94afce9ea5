// Defines the metrics that the operating system provides about the process and its limits.
import { counter, gauge, ownedBy } from '../definition.ts'

// Linux only; NaN where the value is not available.

const seconds = { unit: 'seconds' } as const
const bytes = { unit: 'bytes' } as const

export const hostMetrics = ownedBy('host', {
  processVirtualMemoryMax: gauge(
    'process_virtual_memory_max_bytes',
    'Virtual memory limit; +Inf if unlimited. See streambus_memory_limit_bytes.',
    bytes
  ),
  processIo: counter(
    'streambus_process_io_bytes_total',
    'Bytes that this process has read from and written to storage.',
    {
      ...bytes,
      labels: ['direction']
    }
  ),
  memoryLimit: gauge(
    'streambus_memory_limit_bytes',
    "Memory available to this process: its cgroup limit, or else the machine's memory.",
    bytes
  ),
  cpuLimit: gauge(
    'streambus_cpu_limit_cores',
    "CPU cores available to this process: its cgroup quota, or else the machine's cores."
  ),
  cpuThrottled: counter(
    'streambus_cpu_throttled_seconds_total',
    'Time for which the cgroup was throttled by its CPU quota.',
    seconds
  ),
  pressureStalled: counter(
    'streambus_pressure_stalled_seconds_total',
    'Time in which some task on this machine was stalled on a resource (PSI): cpu, io or memory.',
    { ...seconds, labels: ['resource'] }
  )
})
