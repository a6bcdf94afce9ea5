// `doctor` check: how close the broker is to its limits on descriptors, connections, memory and heap.
import { formatBytes, formatCount } from '../format.ts'
import { gauge, type TimedScrape } from '../monitoring/metrics.ts'
import type { DoctorFacts } from './facts.ts'
import {
  type Finding,
  findingWithState,
  ok,
  skipped,
  stateAbove,
  type Thresholds,
  warning,
  withoutMetrics
} from './finding.ts'

const USAGE_THRESHOLDS: Thresholds = { warning: 0.8, failed: 0.95 }
/** The share of file descriptors that the broker reserves for files, and the minimum number. */
const FILES_SHARE = 0.25
const FILES_MIN = 64
/** Below this limit a broker works, but has no headroom. */
const DESCRIPTORS_MIN = 4_096

/** Descriptors, connections, memory and heap of the broker behind the admin port, each against its limit. */
export function checkLimits({ admin }: DoctorFacts): Finding[] {
  const now = admin?.metrics.value?.after
  if (!now) return [withoutMetrics('limits')]
  return [...checkDescriptors(now), ...checkConnections(now), ...checkMemory(now), checkHeap(now)]
}

function checkDescriptors(now: TimedScrape): Finding[] {
  const check = 'descriptors'
  const open = gauge(now, 'process_open_fds')
  const max = known(gauge(now, 'process_max_fds'))
  if (open === null || max === null) return [skipped(check, 'the broker does not report its file descriptors')]
  const wayOut = 'raise the open file limit (ulimit -n, LimitNOFILE=) and restart the broker'
  const share = findingWithState(check, stateAbove(open / max, USAGE_THRESHOLDS), {
    found: `${formatCount(open)} of at most ${formatCount(max)} open (${percent(open / max)}; expected below ${percent(USAGE_THRESHOLDS.warning)})`,
    wayOut
  })
  const segments = gauge(now, 'streambus_segments') ?? 0
  const files = Math.max(FILES_MIN, Math.ceil(max * FILES_SHARE)) - FILES_MIN / 2
  if (max >= DESCRIPTORS_MIN && segments <= files) return [share]
  const found =
    segments > files
      ? `${formatCount(segments)} segments share ${formatCount(files)} file descriptors, a quarter of the limit of ${formatCount(max)}: files are reopened frequently`
      : `the limit is ${formatCount(max)} (expected ${formatCount(DESCRIPTORS_MIN)} or more)`
  return [share, warning(check, found, wayOut)]
}

function checkConnections(now: TimedScrape): Finding[] {
  const check = 'connections'
  const limits = now.scrape.get('streambus_connections_limit') ?? []
  if (limits.length === 0) return [skipped(check, 'the broker does not report its connection limit')]
  const configured = gauge(now, 'streambus_config_value', ({ key }) => key === 'max.connections')
  const found = limits.flatMap(({ labels, value: max }): Finding[] => {
    const listener = labels['listener'] ?? ''
    const active = gauge(now, 'streambus_connections_active', each => each['listener'] === listener) ?? 0
    const share = findingWithState(check, stateAbove(active / max, { warning: USAGE_THRESHOLDS.warning, failed: 1 }), {
      found: `${listener}: ${formatCount(active)} of at most ${formatCount(max)} (expected below ${percent(USAGE_THRESHOLDS.warning)})`,
      wayOut: 'raise max.connections, or find the client that opens too many connections'
    })
    if (configured === null || max >= configured) return [share]
    const capped = `${listener}: the open file limit allows only ${formatCount(max)} of max.connections=${formatCount(configured)}`
    return [share, warning(check, capped, 'raise the open file limit (ulimit -n, LimitNOFILE=)')]
  })
  const rejected = (now.scrape.get('streambus_connections_rejected_total') ?? []).filter(({ value }) => value > 0)
  const rejections = rejected.map(({ labels, value }) =>
    warning(
      check,
      `${labels['listener']}: ${formatCount(value)} rejected since startup (${labels['reason']})`,
      'raise that limit, or find the client that opens too many connections'
    )
  )
  return [...found, ...rejections]
}

function checkMemory(now: TimedScrape): Finding[] {
  const check = 'memory'
  const resident = known(gauge(now, 'process_resident_memory_bytes'))
  const limit = known(gauge(now, 'streambus_memory_limit_bytes'))
  if (resident === null || limit === null) return [skipped(check, 'the broker does not report a memory limit')]
  const share = findingWithState(check, stateAbove(resident / limit, USAGE_THRESHOLDS), {
    found: `${formatBytes(resident)} of at most ${formatBytes(limit)} (${percent(resident / limit)}; expected below ${percent(USAGE_THRESHOLDS.warning)})`,
    wayOut: 'add memory to the container or machine, or lower queued.max.request.bytes and output.bytes.max'
  })
  const heap = known(gauge(now, 'nodejs_heap_limit_bytes')) ?? 0
  const setting = (name: string): number => gauge(now, 'streambus_config_value', ({ key }) => key === name) ?? 0
  const buffers = setting('queued.max.request.bytes') + setting('output.bytes.max')
  if (heap + buffers <= limit) return [share]
  const found = `heap (${formatBytes(heap)}) and buffers (${formatBytes(buffers)}) together can exceed the memory limit of ${formatBytes(limit)}: the kernel may OOM-kill the broker`
  const wayOut =
    'lower the heap limit (NODE_OPTIONS=--max-old-space-size=MIB), queued.max.request.bytes or output.bytes.max'
  return [share, warning(check, found, wayOut)]
}

function checkHeap(now: TimedScrape): Finding {
  const used = gauge(now, 'nodejs_heap_size_used_bytes')
  const limit = known(gauge(now, 'nodejs_heap_limit_bytes'))
  if (used === null || limit === null) return skipped('heap', 'the broker does not report its heap')
  const found = `${formatBytes(used)} of at most ${formatBytes(limit)} (${percent(used / limit)})`
  if (used / limit < USAGE_THRESHOLDS.warning) return ok('heap', found)
  return findingWithState('heap', stateAbove(used / limit, USAGE_THRESHOLDS), {
    found: `${found}; expected below ${percent(USAGE_THRESHOLDS.warning)}: the process crashes at the limit`,
    wayOut:
      'raise the limit (NODE_OPTIONS=--max-old-space-size=MIB), or take a heap snapshot to find what retains memory'
  })
}

/** Null for an unknown or absent limit, which metrics report as 0, NaN or +Inf. */
function known(value: number | null): number | null {
  return value !== null && value > 0 && Number.isFinite(value) ? value : null
}

function percent(share: number): string {
  return `${Math.round(share * 100)} %`
}
