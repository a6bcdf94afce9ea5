// Takes CPU profiles and heap snapshots of the running broker, and measures its event loop delay.
import type { Profiler } from 'node:inspector'
import { getHeapSnapshot } from 'node:v8'
import type { Clock, Timer } from '@streambus/base'
import { roundToThreeDecimals } from '../observability/telemetry.ts'

/** V8's default sampling interval, which costs a few percent of a busy event loop. */
const SAMPLE_US = 1_000
/** The number of array elements that are serialized in one chunk. */
const CHUNK_LENGTH = 2_000

/** Records a CPU profile for `ms`, or until `signal` is aborted. */
export async function profileCpu(clock: Clock, ms: number, signal: AbortSignal): Promise<Profiler.Profile> {
  // The inspector is loaded on first use.
  const { Session } = process.getBuiltinModule('node:inspector/promises')
  const session = new Session()
  session.connect()
  try {
    await session.post('Profiler.enable')
    await session.post('Profiler.setSamplingInterval', { interval: SAMPLE_US })
    await session.post('Profiler.start')
    await sleepUnlessAborted(clock, ms, signal)
    const { profile } = await session.post('Profiler.stop')
    return profile
  } finally {
    session.disconnect()
  }
}

/** Serializes a .cpuprofile file in chunks, so that a long profile does not block the event loop. */
export async function* cpuProfileText(profile: Profiler.Profile): AsyncGenerator<string> {
  const { startTime, endTime, nodes, samples = [], timeDeltas = [] } = profile
  yield `{"startTime":${startTime},"endTime":${endTime}`
  for (const [name, list] of Object.entries({ nodes, samples, timeDeltas })) {
    yield `,"${name}":[`
    for (let start = 0; start < list.length; start += CHUNK_LENGTH) {
      const part = JSON.stringify(list.slice(start, start + CHUNK_LENGTH)).slice(1, -1)
      yield start === 0 ? part : `,${part}`
    }
    yield ']'
  }
  yield '}\n'
}

/**
 * Streams a .heapsnapshot file. Taking it blocks the event loop for about a second per 100 MiB, and doubles the memory
 * usage until it is sent. It contains everything on the heap, including records, settings and tokens.
 */
export function heapSnapshot(signal: AbortSignal): AsyncIterable<Uint8Array> {
  const snapshot = getHeapSnapshot()
  // The client may disconnect before the stream is read.
  signal.addEventListener('abort', () => snapshot.destroy(), { once: true })
  return snapshot
}

const TICK_MS = 10

export interface EventLoopReport {
  readonly ticks: number
  /** How late the timers fired. */
  readonly delayMs: {
    readonly min: number
    readonly mean: number
    readonly p50: number
    readonly p90: number
    readonly p99: number
    readonly max: number
  }
}

/** Measures the event loop delay for `ms`. It stores 100 samples a second, so `ms` should be at most a minute. */
export async function watchEventLoop(clock: Clock, ms: number, signal: AbortSignal): Promise<EventLoopReport> {
  const delays: number[] = []
  const schedule = (): Timer => {
    const expectedMs = clock.monotonicMs() + TICK_MS
    return clock.after(TICK_MS, () => {
      delays.push(Math.max(0, clock.monotonicMs() - expectedMs))
      timer = schedule()
    })
  }
  let timer = schedule()
  await sleepUnlessAborted(clock, ms, signal)
  timer.cancel()
  return { ticks: delays.length, delayMs: delayStatistics(delays) }
}

/** Computes the statistics with nearest-rank quantiles. All are 0 if `delays` is empty. */
function delayStatistics(delays: readonly number[]): EventLoopReport['delayMs'] {
  const sortedDelays = delays.toSorted((a, b) => a - b)
  const delayAt = (quantile: number): number =>
    roundToThreeDecimals(sortedDelays[Math.max(0, Math.ceil(quantile * sortedDelays.length) - 1)] ?? 0)
  const sum = sortedDelays.reduce((total, delay) => total + delay, 0)
  const mean = roundToThreeDecimals(sum / Math.max(1, sortedDelays.length))
  return { min: delayAt(0), mean, p50: delayAt(0.5), p90: delayAt(0.9), p99: delayAt(0.99), max: delayAt(1) }
}

/** Resolves after `ms`, or at once when `signal` is aborted before that. */
function sleepUnlessAborted(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  if (signal.aborted) return Promise.resolve()
  const timer = clock.after(ms, resolve)
  const onAbort = (): void => {
    timer.cancel()
    resolve()
  }
  signal.addEventListener('abort', onAbort, { once: true })
  return promise.finally(() => signal.removeEventListener('abort', onAbort))
}

/** A non-blocking lock that allows one diagnostic at a time. */
export class DiagnosticsLock {
  #currentName: string | null = null

  /** The name of the running diagnostic, or null. */
  get current(): string | null {
    return this.#currentName
  }

  /** Returns an idempotent release function, or null if the lock is held. */
  tryAcquire(name: string): (() => void) | null {
    if (this.#currentName !== null) return null
    this.#currentName = name
    let isReleased = false
    return () => {
      if (!isReleased) this.#currentName = null
      isReleased = true
    }
  }
}
