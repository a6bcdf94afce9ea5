// Updates the metrics of the process, the event loop and the garbage collector.
import { constants, PerformanceObserver, performance } from 'node:perf_hooks'
import { getHeapStatistics } from 'node:v8'
import type { Clock, Timer } from '@streambus/base'
import type { BrokerMetrics } from './broker-metrics.ts'
import type { Cells } from './catalogue.ts'
import { ProcessCollectors } from './process-collectors.ts'

/** The sampling interval of event loop delay. It detects any stall that clients notice. */
const TICK_MS = 20
/** While the event loop is less busy than this, samples are rarer, and share their wakeups with other timers. */
const IDLE = { utilizationMax: 0.05, tickMs: 50 }
/** Below this, the broker serves next to no requests, and wakes only as often as its other timers need. */
const UNUSED = { utilizationMax: 0.01, tickMs: 250 }
/** Such rare samples would miss short stalls and overweight long ones, so they resume only a minute after a stall. */
const STALL = { activeMsMin: 50, watchMs: 60_000 }

const GC_KINDS: ReadonlyMap<number, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, 'minor'],
  [constants.NODE_PERFORMANCE_GC_MAJOR, 'major'],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, 'incremental'],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, 'weak_callbacks']
])

/** A performance entry of type 'gc'. Node's generic entry type omits `detail`. */
interface GcEntry {
  readonly duration: number
  readonly detail?: { readonly kind?: number }
}

export interface RuntimeOptions {
  readonly clock: Clock
  /** Counts the open file descriptors. Returns null if the system does not report them; the metric is then absent. */
  readonly openDescriptors: () => number | null
  /** The file descriptor limit. With null, the metric is absent. If omitted, prom-client reads the limit. */
  readonly maxDescriptors?: number | null
}

/**
 * Feeds `process_*` and `nodejs_*`. They come from prom-client, except for three of its collectors:
 * - event loop lag, which every scrape resets, so two scrapers take each other's data, and which cannot be stopped;
 * - garbage collection, which records only the first pause of each batch, and cannot be stopped either;
 * - open descriptors, which lists all of them and blocks for milliseconds with thousands of files and sockets.
 */
export class RuntimeMonitor {
  readonly #cells: Cells
  readonly #isEnabled: boolean
  readonly #options: RuntimeOptions
  readonly #observer: PerformanceObserver
  readonly #compatibility: CompatibilityMetrics
  #timer: Timer | null = null
  #watchUntilMs = Number.NEGATIVE_INFINITY
  #utilization = { active: 0, idle: 0 }

  constructor(metrics: BrokerMetrics, options: RuntimeOptions) {
    this.#cells = metrics.cells
    this.#isEnabled = metrics.isEnabled
    this.#options = options
    this.#compatibility = new CompatibilityMetrics(metrics.cells)
    this.#observer = new PerformanceObserver(list => this.#onPauses(list.getEntries()))
    for (const kind of GC_KINDS.values()) this.#cells.gcDuration.child(kind)
    const collectors = new ProcessCollectors(metrics.cells)
    metrics.beforeCollect(() => collectors.collect())
    metrics.beforeRender(() => this.#collect())
  }

  /** Event loop delay and GC pauses are measured until `stop`, unless metrics are disabled. */
  start(): void {
    if (!this.#isEnabled) return
    this.#observer.observe({ entryTypes: ['gc'] })
    this.#scheduleTick()
  }

  /** Cancels the timer and disconnects the GC observer. */
  stop(): void {
    this.#observer.disconnect()
    this.#timer?.cancel()
    this.#timer = null
  }

  #scheduleTick(): void {
    const { clock } = this.#options
    const expectedMs = clock.monotonicMs() + TICK_MS
    const tickMs = clock.afterAbout === undefined ? TICK_MS : this.#nextTickMs()
    this.#timer =
      (tickMs === TICK_MS ? null : clock.afterAbout?.(tickMs, lateMs => this.#onTick(lateMs))) ??
      clock.after(TICK_MS, () => this.#onTick(Math.max(0, clock.monotonicMs() - expectedMs)))
  }

  /** Depends on how much the event loop has done since the last call. */
  #nextTickMs(): number {
    const before = this.#utilization
    const { active, idle } = (this.#utilization = performance.eventLoopUtilization())
    const activeMs = active - before.active
    const nowMs = this.#options.clock.monotonicMs()
    if (activeMs >= STALL.activeMsMin) this.#watchUntilMs = nowMs + STALL.watchMs
    const isUnused = activeMs < (activeMs + idle - before.idle) * UNUSED.utilizationMax
    if (isUnused && nowMs >= this.#watchUntilMs) return UNUSED.tickMs
    return activeMs < IDLE.tickMs * IDLE.utilizationMax ? IDLE.tickMs : TICK_MS
  }

  #onTick(lateMs: number): void {
    this.#cells.eventLoopDelay.observe(lateMs / 1000)
    this.#compatibility.recordLoopDelay(lateMs / 1000)
    this.#scheduleTick()
  }

  #onPauses(entries: readonly GcEntry[]): void {
    for (const { detail, duration } of entries) {
      const kind = GC_KINDS.get(detail?.kind ?? 0) ?? 'other'
      this.#cells.gcDuration.child(kind).observe(duration / 1000)
      this.#compatibility.recordGcPause(duration / 1000)
    }
  }

  #collect(): void {
    const cells = this.#cells
    const { openDescriptors, maxDescriptors } = this.#options
    cells.processOpenDescriptors.set(openDescriptors() ?? Number.NaN)
    if (maxDescriptors !== undefined) cells.processMaxDescriptors.set(maxDescriptors ?? Number.NaN)
    cells.arrayBuffers.set(process.memoryUsage().arrayBuffers)
    cells.heapLimit.set(getHeapStatistics().heap_size_limit)
    this.#compatibility.collect()
    const { active, idle } = performance.eventLoopUtilization()
    cells.eventLoopTime.child('active').value = active / 1000
    cells.eventLoopTime.child('idle').value = idle / 1000
  }
}

/** Five seconds of event loop delay samples, or more while the broker is idle. */
const WINDOW_SAMPLES = 250

/** Copies runtime metrics to the names that dashboards for other software expect. */
class CompatibilityMetrics {
  readonly #cells: Cells
  readonly #delays: number[] = []
  #count = 0

  constructor(cells: Cells) {
    this.#cells = cells
  }

  recordLoopDelay(seconds: number): void {
    this.#delays[this.#count % WINDOW_SAMPLES] = seconds
    this.#count++
  }

  recordGcPause(seconds: number): void {
    this.#cells.goGcDuration.observe(seconds)
  }

  collect(): void {
    const cells = this.#cells
    cells.memoryRss.set(cells.processResidentMemory.value)
    cells.memoryHeapTotal.set(cells.heapTotal.value)
    cells.memoryHeapUsed.set(cells.heapUsed.value)
    cells.memoryExternal.set(cells.externalMemory.value)
    cells.memoryArrayBuffers.set(cells.arrayBuffers.value)
    const lastDelay = this.#delays[(this.#count - 1) % WINDOW_SAMPLES] ?? 0
    cells.eventLoopLag.set(lastDelay)
    cells.eventLoopLagMs.set(lastDelay * 1000)
    const sortedDelays = this.#delays.toSorted((a, b) => a - b)
    const quantile = (fraction: number): number =>
      sortedDelays[Math.max(0, Math.ceil(fraction * sortedDelays.length) - 1)] ?? 0
    const sum = sortedDelays.reduce((total, delay) => total + delay, 0)
    cells.eventLoopLagMin.set(quantile(0))
    cells.eventLoopLagMax.set(quantile(1))
    cells.eventLoopLagMean.set(sortedDelays.length === 0 ? 0 : sum / sortedDelays.length)
    cells.eventLoopLagP50.set(quantile(0.5))
    cells.eventLoopLagP90.set(quantile(0.9))
    cells.eventLoopLagP99.set(quantile(0.99))
  }
}
