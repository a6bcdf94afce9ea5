// GET /api/v1/diagnostics/…: event loop delay, heap statistics, CPU profiles and heap snapshots.

import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8'
import type { Clock } from '@streambus/base'
import { type RouteInput, TEXT } from '@streambus/base/route-input'
import type { Log } from '../../observability/logs/log.ts'
import { cpuProfileText, DiagnosticsLock, heapSnapshot, profileCpu, watchEventLoop } from '../diagnostics.ts'
import { type AdminRequest, type AdminResponse, failure, json, type Route } from '../route.ts'

export const SECONDS_MAX = 60
export const DEFAULT_SECONDS = 10

export interface DiagnosticsOptions {
  readonly clock: Clock
  readonly log: Log
  readonly brokerId: number
  /** The largest heap for which a snapshot is allowed. */
  readonly heapSnapshotBytesMax: () => number
}

interface Diagnostic {
  readonly name: string
  readonly summary: string
  readonly input?: RouteInput
  run(request: AdminRequest): AdminResponse | Promise<AdminResponse>
}

/** Diagnostics require a token, run one at a time, and last at most a minute. */
export function diagnosticsRoutes(options: DiagnosticsOptions): readonly Route[] {
  const lock = new DiagnosticsLock()
  const diagnostics = [eventLoop(options), heapStatistics(), cpuProfile(options), snapshot(options)]
  return diagnostics.map(diagnostic => route(diagnostic, lock, options.log))
}

function route({ name, summary, input = {}, run }: Diagnostic, lock: DiagnosticsLock, log: Log): Route {
  return {
    method: 'GET',
    path: `/api/v1/diagnostics/${name}`,
    summary,
    input,
    access: 'token',
    clusterOperation: 'ALTER',
    hasNoHead: true,
    isAudited: true,
    async handle(request) {
      const { current } = lock
      const release = lock.tryAcquire(name)
      if (release === null)
        return failure(409, 'diagnosis_under_way', `${current} is in progress; retry when it has finished`)
      // The signal also fires if the response fails or the client disconnects.
      request.signal.addEventListener('abort', release, { once: true })
      if (request.signal.aborted) release()
      const { caller, correlationId } = request
      log.info('diagnostics requested', {
        event: 'diagnosis',
        diagnosis: name,
        ...caller,
        correlation_id: correlationId
      })
      return run(request)
    }
  }
}

function eventLoop({ clock }: DiagnosticsOptions): Diagnostic {
  return {
    name: 'event-loop',
    summary: `event loop delay and utilization; ?seconds=1…${SECONDS_MAX}`,
    input: { query: { seconds: TEXT } },
    async run({ query, signal }) {
      const seconds = secondsOf(query)
      if (typeof seconds !== 'number') return seconds
      const baseline = performance.eventLoopUtilization()
      const { ticks, delayMs } = await watchEventLoop(clock, seconds * 1000, signal)
      const { utilization } = performance.eventLoopUtilization(baseline)
      const counts = Object.fromEntries(countBy(process.getActiveResourcesInfo()))
      return json(200, { seconds, ticks, delay_ms: delayMs, utilization, active_resources: counts })
    }
  }
}

function heapStatistics(): Diagnostic {
  return {
    name: 'heap',
    summary: 'process memory and heap usage by space',
    run: () =>
      json(200, {
        process: process.memoryUsage(),
        heap: getHeapStatistics(),
        spaces: Object.fromEntries(getHeapSpaceStatistics().map(({ space_name: name, ...space }) => [name, space]))
      })
  }
}

function cpuProfile({ clock, brokerId }: DiagnosticsOptions): Diagnostic {
  return {
    name: 'cpu-profile',
    summary: `a .cpuprofile of the event loop; ?seconds=1…${SECONDS_MAX}`,
    input: { query: { seconds: TEXT } },
    async run({ query, signal }) {
      const seconds = secondsOf(query)
      if (typeof seconds !== 'number') return seconds
      const profile = await profileCpu(clock, seconds * 1000, signal)
      return fileResponse(`broker-${brokerId}.cpuprofile`, cpuProfileText(profile))
    }
  }
}

function snapshot({ brokerId, heapSnapshotBytesMax }: DiagnosticsOptions): Diagnostic {
  return {
    name: 'heap-snapshot',
    summary: 'a .heapsnapshot; pauses the broker for about a second per 100 MiB of heap',
    run({ signal }) {
      const { used_heap_size: usedBytes } = getHeapStatistics()
      const bytesMax = heapSnapshotBytesMax()
      if (usedBytes <= bytesMax) return fileResponse(`broker-${brokerId}.heapsnapshot`, heapSnapshot(signal))
      const message = `the heap has ${usedBytes} bytes, admin.heap.snapshot.max.bytes allows ${bytesMax}`
      return failure(409, 'heap_too_large', message)
    }
  }
}

function fileResponse(name: string, stream: AsyncIterable<Uint8Array | string>): AdminResponse {
  const headers = { 'Content-Disposition': `attachment; filename="${name}"` }
  return { status: 200, contentType: 'application/json; charset=utf-8', text: '', stream, headers }
}

function secondsOf(query: URLSearchParams): number | AdminResponse {
  const text = query.get('seconds') ?? String(DEFAULT_SECONDS)
  const seconds = /^\d{1,2}$/.test(text) ? Number(text) : 0
  if (seconds >= 1 && seconds <= SECONDS_MAX) return seconds
  return failure(400, 'invalid_seconds', `seconds must be a whole number from 1 to ${SECONDS_MAX}; got '${text}'`)
}

function countBy(names: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1)
  return counts
}
