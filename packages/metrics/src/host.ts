// Updates the host metrics from /proc and /sys before each scrape.
import type { BrokerMetrics } from './broker-metrics.ts'
import type { Cells } from './catalogue.ts'
import { type ReadFile, readControlGroup } from './control-group.ts'

const RESOURCES = ['cpu', 'io', 'memory'] as const

export interface HostSources {
  readonly read: ReadFile
  readonly memoryBytes: number
  readonly processors: number
}

/** Reads the process's resource usage and limits from the operating system before each scrape. */
export function observeHost(metrics: BrokerMetrics, host: HostSources): void {
  metrics.beforeRender(() => {
    showProcess(metrics.cells, host.read)
    showPressure(metrics.cells, host.read)
    const { memoryBytesMax, cores, throttledSeconds } = readControlGroup(host.read)
    metrics.cells.memoryLimit.set(Math.min(memoryBytesMax ?? Number.POSITIVE_INFINITY, host.memoryBytes))
    metrics.cells.cpuLimit.set(Math.min(cores ?? Number.POSITIVE_INFINITY, host.processors))
    metrics.cells.cpuThrottled.value = throttledSeconds ?? 0
  })
}

function showProcess(cells: Cells, read: ReadFile): void {
  const limits = read('/proc/self/limits') ?? ''
  const isUnlimited = /^Max address space\s+unlimited/m.test(limits)
  const limit = numberIn(limits, /^Max address space\s+(\d+)/m)
  cells.processVirtualMemoryMax.set(isUnlimited ? Number.POSITIVE_INFINITY : limit)
  const io = read('/proc/self/io') ?? ''
  cells.processIo.child('read').value = numberIn(io, /^read_bytes: (\d+)$/m)
  cells.processIo.child('write').value = numberIn(io, /^write_bytes: (\d+)$/m)
}

function showPressure({ pressureStalled }: Cells, read: ReadFile): void {
  for (const resource of RESOURCES) {
    const microseconds = numberIn(read(`/proc/pressure/${resource}`) ?? '', /^some .*total=(\d+)$/m)
    pressureStalled.child(resource).value = microseconds / 1e6
  }
}

/** NaN if the pattern does not match. */
function numberIn(text: string, pattern: RegExp): number {
  return Number(pattern.exec(text)?.[1] ?? Number.NaN)
}
