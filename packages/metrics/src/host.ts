// Updates the host metrics from /proc and /sys before each scrape.
import type { BrokerMetrics } from './broker-metrics.ts'
import type { Cells } from './catalogue.ts'

const RESOURCES = ['cpu', 'io', 'memory'] as const

export interface HostSources {
  readonly read: ReadFile
  readonly memoryBytes: number
  readonly processors: number
}

/** Reads the process's resource usage and limits from the operating system before each scrape. */
export function observeHost(metrics: BrokerMetrics, host: HostSources): void {
  metrics.beforeRender(() => {
    collectProcess(metrics.cells, host.read)
    collectPressure(metrics.cells, host.read)
    const group = readControlGroup(host.read)
    const { cores, throttledSeconds } = group
    metrics.cells.memoryLimit.set(usableMemoryBytes(host, group))
    metrics.cells.cpuLimit.set(Math.min(cores ?? Number.POSITIVE_INFINITY, host.processors))
    metrics.cells.cpuThrottled.value = throttledSeconds ?? 0
  })
}

/** The memory of the machine, or the limit of the process's cgroup if that is lower. */
export function usableMemoryBytes(host: HostSources, group: ControlGroup = readControlGroup(host.read)): number {
  return Math.min(group.memoryBytesMax ?? Number.POSITIVE_INFINITY, host.memoryBytes)
}

function collectProcess(cells: Cells, read: ReadFile): void {
  const limits = read('/proc/self/limits') ?? ''
  const isUnlimited = /^Max address space\s+unlimited/m.test(limits)
  const limit = numberIn(limits, /^Max address space\s+(\d+)/m)
  cells.processVirtualMemoryMax.set(isUnlimited ? Number.POSITIVE_INFINITY : limit)
  const io = read('/proc/self/io') ?? ''
  cells.processIo.child('read').value = numberIn(io, /^read_bytes: (\d+)$/m)
  cells.processIo.child('write').value = numberIn(io, /^write_bytes: (\d+)$/m)
}

function collectPressure({ pressureStalled }: Cells, read: ReadFile): void {
  for (const resource of RESOURCES) {
    const microseconds = numberIn(read(`/proc/pressure/${resource}`) ?? '', /^some .*total=(\d+)$/m)
    pressureStalled.child(resource).value = microseconds / 1e6
  }
}

/** NaN if the pattern does not match. */
function numberIn(text: string, pattern: RegExp): number {
  return Number(pattern.exec(text)?.[1] ?? Number.NaN)
}

/** Reads a small file; null if it does not exist. */
export type ReadFile = (path: string) => string | null

const CGROUP_ROOT = '/sys/fs/cgroup'
/** cgroup v1 reports "no limit" as a page-aligned value above this one. */
const NO_LIMIT_V1 = 2 ** 62

export interface ControlGroup {
  /** The memory and CPU limits are null if the cgroup has none. */
  readonly memoryBytesMax: number | null
  readonly cores: number | null
  /** Null if the kernel does not report throttling. */
  readonly throttledSeconds: number | null
}

interface Hierarchy {
  /** The directories of the cgroup and its ancestors, innermost first. */
  readonly memory: readonly string[]
  readonly cpu: readonly string[]
  readonly isV2: boolean
}

/**
 * Reads this process's cgroup (v1 or v2). The limits of its ancestors apply too. In a container, the root of the cgroup
 * file system is often the process's own cgroup, regardless of the path in /proc/self/cgroup.
 */
export function readControlGroup(read: ReadFile): ControlGroup {
  const hierarchy = findHierarchy(read('/proc/self/cgroup') ?? '')
  const { memory, cpu, isV2 } = hierarchy
  const memoryLimits = memory.map(directory => memoryLimit(read, directory, isV2))
  const coreLimits = cpu.map(directory => coreLimit(read, directory, isV2))
  return {
    memoryBytesMax: minLimit(memoryLimits),
    cores: minLimit(coreLimits),
    // Uses the innermost visible cgroup, because in a container the process's own path often does not exist.
    throttledSeconds:
      cpu.map(directory => readThrottledSeconds(read, directory, isV2)).find(each => each !== null) ?? null
  }
}

function findHierarchy(text: string): Hierarchy {
  const rows = text.split('\n').map(line => line.split(':'))
  const pathOf = (controller: string): string =>
    rows.find(([, controllers = '']) => controllers.split(',').includes(controller))?.[2] ?? '/'
  const isV2 = !rows.some(([, controllers = '']) => controllers.split(',').includes('memory'))
  if (isV2) {
    const cgroupPath = rows.find(([number]) => number === '0')?.[2] ?? '/'
    return { memory: withAncestors(CGROUP_ROOT, cgroupPath), cpu: withAncestors(CGROUP_ROOT, cgroupPath), isV2 }
  }
  return {
    memory: withAncestors(`${CGROUP_ROOT}/memory`, pathOf('memory')),
    cpu: withAncestors(`${CGROUP_ROOT}/cpu`, pathOf('cpu')),
    isV2
  }
}

function withAncestors(root: string, path: string): string[] {
  const names = path.split('/').filter(name => name !== '' && name !== '..')
  return Array.from({ length: names.length + 1 }, (_, at) => [root, ...names.slice(0, names.length - at)].join('/'))
}

function memoryLimit(read: ReadFile, directory: string, isV2: boolean): number | null {
  const text = read(`${directory}/${isV2 ? 'memory.max' : 'memory.limit_in_bytes'}`)
  const bytes = Number(text?.trim() || Number.NaN)
  return Number.isFinite(bytes) && bytes < NO_LIMIT_V1 ? bytes : null
}

function coreLimit(read: ReadFile, directory: string, isV2: boolean): number | null {
  const [quota, period] = isV2
    ? (read(`${directory}/cpu.max`) ?? '').trim().split(' ')
    : [read(`${directory}/cpu.cfs_quota_us`)?.trim(), read(`${directory}/cpu.cfs_period_us`)?.trim()]
  const cores = Number(quota || Number.NaN) / Number(period || Number.NaN)
  return Number.isFinite(cores) && cores > 0 ? cores : null
}

function readThrottledSeconds(read: ReadFile, directory: string, isV2: boolean): number | null {
  const text = read(`${directory}/cpu.stat`) ?? ''
  const match = isV2 ? /^throttled_usec (\d+)$/m.exec(text) : /^throttled_time (\d+)$/m.exec(text)
  return match === null ? null : Number(match[1]) / (isV2 ? 1e6 : 1e9)
}

function minLimit(limits: readonly (number | null)[]): number | null {
  const definedLimits = limits.filter(limit => limit !== null)
  return definedLimits.length === 0 ? null : Math.min(...definedLimits)
}
