// Runs inside a broker and records the events that can delay a record. It watches only Node's APIs on the main thread,
// so it works with any version of the broker. Needs Linux.
import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { PerformanceObserver, performance } from 'node:perf_hooks'

/** Shorter pauses of the main thread are normal under load. */
const PAUSE_MS = 5
/** Shorter journal writes and timer delays are normal under load. */
const STALL_MS = 15
const TICK_MS = 10

export const CAUSES = {
  segmentFsync: 'segment fsync',
  journalWrite: `journal write or fsync over ${STALL_MS} ms`,
  checkpoint: 'checkpoint, snapshot or index file',
  blockingFsync: 'fsync on the event loop',
  blockingCall: `blocking file call over ${PAUSE_MS} ms`,
  gc: `GC over ${PAUSE_MS} ms`,
  loopStall: `event loop stall over ${STALL_MS} ms`,
  coreWait: `wait for a core over ${PAUSE_MS} ms`
} as const

/** Times are on the monotonic clock that all processes share. */
export interface Interval {
  readonly startMs: number
  readonly endMs: number
}

export interface BrokerEvent extends Interval {
  readonly cause: string
}

/** Records an event. The times are those of `performance.now()`. */
type Emit = (cause: string, startMs: number, endMs: number) => void
type Unwatch = () => void
type FileCall = (...args: unknown[]) => unknown

const CALLS = ['fsync', 'fdatasync', 'open', 'close', 'read', 'write', 'writev', 'ftruncate', 'rename', 'unlink']
/** These calls are too frequent for a lookup of the file's name. */
const FREQUENT_CALLS = ['writeSync', 'writevSync', 'readSync']

/** Starts recording, and returns a function that stops and returns the events. */
export function startProbe(): () => BrokerEvent[] {
  const events: BrokerEvent[] = []
  const originMs = Number(process.hrtime.bigint()) / 1e6 - performance.now()
  const emit: Emit = (cause, startMs, endMs) => {
    events.push({ cause, startMs: originMs + startMs, endMs: originMs + endMs })
  }
  const calls = CALLS.flatMap(name => [name, `${name}Sync`])
  const watches = [watchEventLoop(emit), watchGc(emit), ...calls.map(name => watchFileCall(name, emit))]
  syncBuiltinESMExports()
  return () => {
    for (const unwatch of watches) unwatch()
    syncBuiltinESMExports()
    return events
  }
}

/** Classifies a call of the `fs` function `name`. */
export function causesOfCall(name: string, path: string, durationMs: number): string[] {
  const isFsync = name.startsWith('fsync') || name.startsWith('fdatasync')
  const isBlocking = name.endsWith('Sync')
  const causes: string[] = []
  if (isFsync && /\/\d{20}\.log$/.test(path) && !path.includes('/__cluster_metadata/')) causes.push(CAUSES.segmentFsync)
  if (durationMs > STALL_MS && /\/\.journal[^/]*$/.test(path)) causes.push(CAUSES.journalWrite)
  if (/(checkpoint|snapshot|index)[^/]*$/.test(path)) causes.push(CAUSES.checkpoint)
  if (isBlocking && isFsync) causes.push(CAUSES.blockingFsync)
  if (isBlocking && durationMs > PAUSE_MS) causes.push(CAUSES.blockingCall)
  return causes
}

/** An asynchronous call lasts until its callback, so it includes the waits for the thread pool and the event loop. */
function watchFileCall(name: string, emit: Emit): Unwatch {
  const calls = fs as unknown as Record<string, FileCall>
  const original = calls[name] as FileCall
  const isFrequent = FREQUENT_CALLS.includes(name)
  calls[name] = (...args) => {
    const path = isFrequent ? '' : pathOf(args[0])
    const startMs = performance.now()
    const end = (): void => {
      const endMs = performance.now()
      for (const cause of causesOfCall(name, path, endMs - startMs)) emit(cause, startMs, endMs)
    }
    const callback = args.at(-1)
    if (typeof callback === 'function') {
      return original(...args.slice(0, -1), (...results: unknown[]) => {
        end()
        callback(...results)
      })
    }
    try {
      return original(...args)
    } finally {
      end()
    }
  }
  return () => {
    calls[name] = original
  }
}

function pathOf(file: unknown): string {
  try {
    return typeof file === 'number' ? fs.readlinkSync(`/proc/self/fd/${file}`) : String(file)
  } catch {
    // The watched call reports the invalid descriptor.
    return ''
  }
}

function watchGc(emit: Emit): Unwatch {
  const observer = new PerformanceObserver(list => {
    for (const { startTime, duration } of list.getEntries()) {
      if (duration > PAUSE_MS) emit(CAUSES.gc, startTime, startTime + duration)
    }
  })
  observer.observe({ type: 'gc' })
  return () => observer.disconnect()
}

/** A timer measures its own delay, and how long the thread has waited in the kernel's run queue since the last tick. */
function watchEventLoop(emit: Emit): Unwatch {
  const sample = (): { atMs: number; waitedMs: number } => ({
    waitedMs: Number(fs.readFileSync('/proc/thread-self/schedstat', 'utf8').split(' ')[1]) / 1e6,
    atMs: performance.now()
  })
  let previous = sample()
  const timer = setInterval(() => {
    const current = sample()
    const dueMs = previous.atMs + TICK_MS
    if (current.atMs - dueMs > STALL_MS) emit(CAUSES.loopStall, dueMs, current.atMs)
    if (current.waitedMs - previous.waitedMs > PAUSE_MS) emit(CAUSES.coreWait, previous.atMs, current.atMs)
    previous = current
  }, TICK_MS)
  return () => clearInterval(timer)
}
