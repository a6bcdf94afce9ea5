// Copies the values of prom-client's collectors for CPU, memory, heap and active resources into the broker's metrics.
import { createRequire } from 'node:module'
import type { Registry } from 'prom-client'
import type { Cells } from './catalogue.ts'
import type { Gauge } from './cells.ts'
import type { Family } from './family.ts'

/** Files of `prom-client/lib/metrics`. `collectDefaultMetrics` would also start those that RuntimeMonitor replaces. */
const COLLECTORS = [
  'processCpuTotal',
  'processStartTime',
  'osMemoryHeap',
  'processMaxFileDescriptors',
  'processResources',
  'heapSizeAndUsed',
  'heapSpacesSizeAndUsed'
]

interface Sample {
  readonly value: number
  readonly labels: Partial<Record<string, string | number>>
}

interface CollectorState {
  readonly registry: Registry
  /** The CPU time used before prom-client's collector was created, which that collector does not count. */
  readonly cpuBefore: NodeJS.CpuUsage
}

/** prom-client is loaded by the first scrape, so it adds nothing to the startup time. */
export class ProcessCollectors {
  readonly #cells: Cells
  #state: CollectorState | null = null

  constructor(cells: Cells) {
    this.#cells = cells
  }

  async collect(): Promise<void> {
    const { registry, cpuBefore } = (this.#state ??= load())
    const samples = new Map<string, readonly Sample[]>()
    for (const { name, values } of await registry.getMetricsAsJSON()) samples.set(name, values)
    // A metric that this platform lacks is NaN, which is not served.
    const valueOf = (name: string): number => samples.get(name)?.[0]?.value ?? Number.NaN
    const cells = this.#cells
    cells.processCpuUser.value = cpuBefore.user / 1e6 + valueOf('process_cpu_user_seconds_total')
    cells.processCpuSystem.value = cpuBefore.system / 1e6 + valueOf('process_cpu_system_seconds_total')
    cells.processCpu.value = cells.processCpuUser.value + cells.processCpuSystem.value
    cells.processStart.set(valueOf('process_start_time_seconds'))
    cells.processResidentMemory.set(valueOf('process_resident_memory_bytes'))
    cells.processVirtualMemory.set(valueOf('process_virtual_memory_bytes'))
    cells.processMaxDescriptors.set(valueOf('process_max_fds'))
    cells.heapTotal.set(valueOf('nodejs_heap_size_total_bytes'))
    cells.heapUsed.set(valueOf('nodejs_heap_size_used_bytes'))
    cells.externalMemory.set(valueOf('nodejs_external_memory_bytes'))
    // Restore the `_space` suffix that prom-client strips, so that the label values stay V8's heap space names, as in
    // earlier releases.
    const spaceLabel = ({ labels }: Sample): string => `${labels['space']}_space`
    replaceSeries(cells.heapSpaceUsed, samples.get('nodejs_heap_space_size_used_bytes'), spaceLabel)
    replaceSeries(cells.heapSpaceTotal, samples.get('nodejs_heap_space_size_total_bytes'), spaceLabel)
    replaceSeries(cells.activeResources, samples.get('nodejs_active_resources'), ({ labels }) => String(labels['type']))
  }
}

function load(): CollectorState {
  const require = createRequire(import.meta.url)
  const registry = new (require('prom-client/lib/registry.js') as typeof Registry)()
  const collectors = COLLECTORS.map(name => require(`prom-client/lib/metrics/${name}.js`) as (into: Registry) => void)
  const cpuBefore = process.cpuUsage()
  for (const register of collectors) register(registry)
  return { registry, cpuBefore }
}

function replaceSeries<Label extends string>(
  family: Family<Gauge, readonly [Label]>,
  samples: readonly Sample[] = [],
  labelOf: (sample: Sample) => string
): void {
  const newFamily = family.blank()
  for (const sample of samples) newFamily.child(labelOf(sample)).set(sample.value)
  family.become(newFamily)
}
