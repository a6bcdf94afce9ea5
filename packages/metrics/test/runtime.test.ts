import { performance } from 'node:perf_hooks'
import type { Clock } from '@streambus/base'
import { describe, expect, it, vi } from 'vitest'
import { createBrokerMetrics } from '../src/broker-metrics.ts'
import { RuntimeMonitor } from '../src/runtime.ts'
import { parseScrape } from './support/text-format.ts'

/** A manual clock with at most one timer. */
class ManualClock implements Clock {
  nowMs = 0
  pending: { dueMs: number; run: () => void } | null = null
  monotonicMs = (): number => this.nowMs
  wallMs = (): number => 1_700_000_000_000 + this.nowMs

  after(delayMs: number, run: () => void): { cancel(): void } {
    const timer = { dueMs: this.nowMs + delayMs, run }
    this.pending = timer
    return { cancel: () => (this.pending = this.pending === timer ? null : this.pending) }
  }

  fire(lateMs: number): void {
    const timer = this.pending
    if (timer === null) throw new Error('no timer')
    this.pending = null
    this.nowMs = timer.dueMs + lateMs
    timer.run()
  }
}

function setup(): { clock: ManualClock; monitor: RuntimeMonitor; metrics: ReturnType<typeof createBrokerMetrics> } {
  const clock = new ManualClock()
  const metrics = createBrokerMetrics()
  const monitor = new RuntimeMonitor(metrics, { clock, openDescriptors: () => 17, maxDescriptors: null })
  return { clock, monitor, metrics }
}

describe('RuntimeMonitor', () => {
  it('serves the process metrics that dashboards query', async () => {
    const usedSeconds = process.cpuUsage().user / 1e6
    const { metrics } = setup()
    const { values, types } = parseScrape(await metrics.render())
    expect(values.get('process_resident_memory_bytes')).toBeGreaterThan(1e6)
    expect(values.get('go_gc_duration_seconds_count')).toBe(0)
    expect(types.get('go_gc_duration_seconds')).toBe('summary')
    expect(values.get('process_open_fds')).toBe(17)
    expect(values.has('process_max_fds')).toBe(false)
    expect(
      values.get('process_cpu_user_seconds_total'),
      'includes the time before the first scrape'
    ).toBeGreaterThanOrEqual(usedSeconds)
    if (process.platform === 'linux') expect(values.get('process_virtual_memory_bytes')).toBeGreaterThan(1e6)
  })

  it('reports the same start time at every scrape', async () => {
    const { clock, metrics } = setup()
    const started = async (): Promise<number | undefined> =>
      parseScrape(await metrics.render()).values.get('process_start_time_seconds')
    const first = await started()
    expect(first).toBeCloseTo(Date.now() / 1000 - process.uptime(), -1)
    clock.nowMs += 1
    expect(await started()).toBe(first)
  })

  it('samples the event loop delay less often the less busy the event loop is, unless it has stalled', () => {
    const clock = new ManualClock()
    const afterAbout: Clock['afterAbout'] = (delayMs, run) => clock.after(delayMs, () => run(0))
    const times = { active: 0, idle: 1_000, utilization: 0 }
    const spy = vi.spyOn(performance, 'eventLoopUtilization').mockImplementation(() => ({ ...times }))
    const options = { clock: Object.assign(clock, { afterAbout }), openDescriptors: () => null }
    const monitor = new RuntimeMonitor(createBrokerMetrics(), options)
    monitor.start()
    const delays = [0.005, 0.1, 0.03, 0.005, 0.5, 0.005].map(share => {
      const tickMs = (clock.pending?.dueMs ?? 0) - clock.nowMs
      times.active += share * tickMs
      times.idle += (1 - share) * tickMs
      clock.fire(0)
      return (clock.pending?.dueMs ?? 0) - clock.nowMs
    })
    times.idle += 60_000
    clock.fire(60_000)
    const afterCalmMinuteMs = (clock.pending?.dueMs ?? 0) - clock.nowMs
    monitor.stop()
    spy.mockRestore()
    expect([...delays, afterCalmMinuteMs]).toEqual([250, 20, 50, 250, 20, 50, 250])
  })

  it('measures the event loop delay independently of scrapes', async () => {
    const { clock, monitor, metrics } = setup()
    monitor.start()
    clock.fire(0)
    clock.fire(300)
    for (let scrape = 0; scrape < 2; scrape++) {
      const { values } = parseScrape(await metrics.render())
      expect(values.get('nodejs_eventloop_delay_seconds_count')).toBe(2)
      expect(values.get('nodejs_eventloop_delay_seconds_sum')).toBeCloseTo(0.3)
    }
    monitor.stop()
  })

  it('leaves no timer behind', () => {
    const { clock, monitor } = setup()
    monitor.start()
    clock.fire(0)
    monitor.stop()
    expect(clock.pending).toBeNull()
  })

  it('copies recent delays and memory usage to the compatibility names', async () => {
    const { clock, monitor, metrics } = setup()
    const { cells } = metrics
    monitor.start()
    for (let tick = 1; tick <= 350; tick++) clock.fire(tick <= 100 ? 900 : tick - 100)
    await metrics.refresh()
    monitor.stop()
    expect(cells.eventLoopLagMs.value).toBeCloseTo(250)
    expect([cells.eventLoopLagMin.value, cells.eventLoopLagMax.value]).toEqual([0.001, 0.25])
    expect(cells.eventLoopLagMean.value).toBeCloseTo(0.1255)
    expect(cells.eventLoopLagP50.value).toBeCloseTo(0.125)
    expect(cells.eventLoopLagP99.value).toBeCloseTo(0.248)
    expect(cells.memoryHeapUsed.value).toBe(cells.heapUsed.value)
    expect(cells.eventLoopDelay.count).toBe(350)
  })

  it('reports the current heap by space, and the active resources', async () => {
    const { metrics } = setup()
    const { cells } = metrics
    await metrics.refresh()
    const timer = setTimeout(() => {}, 60_000)
    await metrics.refresh()
    expect(cells.activeResources.child('Timeout').value).toBeGreaterThanOrEqual(1)
    clearTimeout(timer)
    const total = [...cells.heapSpaceTotal.children()].reduce((sum, { cell }) => sum + cell.value, 0)
    expect(total / cells.heapTotal.value).toBeCloseTo(1, 0)
    expect(cells.heapSpaceUsed.child('old_space').value).toBeGreaterThan(0)
  })
})
