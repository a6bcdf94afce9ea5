import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type * as timers from '@streambus/base/timers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startCluster } from '../../src/index.ts'

/** Vitest, Jest and Sinon share one implementation. Node's own streams need `process.nextTick`. */
function useFakeTimers(): void {
  const toFake = ['setTimeout', 'clearTimeout', 'setImmediate', 'Date', 'performance', 'queueMicrotask'] as const
  vi.useFakeTimers({ now: 0, toFake: [...toFake] })
  onTestFinished(() => void vi.useRealTimers())
}

test('a cluster starts, fails over and times out under fake timers', async () => {
  const startedMs = Date.now()
  useFakeTimers()
  const cluster = await startCluster(3, { memory: true, topics: ['orders'] })
  onTestFinished(() => cluster.stop())
  await (await cluster.leaderOf('orders')).kill()
  await cluster.leaderOf('orders')
  await cluster.produce('orders', 'x')
  expect(Number((await cluster.records('orders'))[0]?.timestamp)).toBeGreaterThanOrEqual(startedMs)
  await expect(cluster.waitForRecords('orders', { count: 2, timeoutMs: 20 })).rejects.toThrow('orders')
  expect(await cluster.registry.metrics()).toContain('nodejs_heap_size_used_bytes{')
  expect(vi.getTimerCount()).toBe(0)
})

test("the timers are real if Vitest's fakes are installed before they load", async () => {
  const startedMs = Date.now()
  useFakeTimers()
  const fresh = `${import.meta.resolve('@streambus/base/timers')}?fresh`
  const { after, inNextTurn, monotonicMs, wallMs } = (await import(fresh)) as typeof timers
  const beforeMs = monotonicMs()
  await new Promise<void>(resolve => after(5, () => inNextTurn(resolve)))
  expect([Date.now(), wallMs() >= startedMs, monotonicMs() > beforeMs]).toEqual([0, true, true])
})

test('the clock is real if the fakes of node:test are installed before it loads', async () => {
  const script = `
    const startedMs = Date.now();
    (await import('node:test')).mock.timers.enable()
    const { nodeClock } = await import('@streambus/base/node')
    const { inNextTurn, nextTurn } = await import('@streambus/base/timers')
    const beforeMs = nodeClock.monotonicMs()
    nodeClock.after(1, () => console.log('cancelled')).cancel()
    await new Promise(resolve => nodeClock.after(5, resolve))
    await new Promise(inNextTurn).then(nextTurn)
    console.log(Date.now(), nodeClock.wallMs() >= startedMs, nodeClock.monotonicMs() > beforeMs)`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], {
    cwd: import.meta.dirname
  })
  expect(stdout).toBe('0 true true\n')
})
