import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, onTestFinished, test, vi } from 'vitest'
import { startCluster } from '../../src/index.ts'

/** Vitest, Jest and Sinon share one implementation. Node's own streams need `process.nextTick`. */
const VITEST = `(await import('vitest')).vi.useFakeTimers({ now: 0, toFake: ['setTimeout', 'clearTimeout', 'setInterval',
  'clearInterval', 'setImmediate', 'clearImmediate', 'Date', 'performance', 'hrtime', 'queueMicrotask'] })`
const NODE_TEST = `(await import('node:test')).mock.timers.enable()`

test('a cluster starts, fails over and times out under fake timers', async () => {
  const startedMs = Date.now()
  const toFake = ['setTimeout', 'clearTimeout', 'setImmediate', 'Date', 'performance', 'queueMicrotask'] as const
  vi.useFakeTimers({ now: 0, toFake: [...toFake] })
  onTestFinished(() => void vi.useRealTimers())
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

test.each([
  ['Vitest', VITEST],
  ['node:test', NODE_TEST]
])('the clock is real if the fake timers of %s are installed before it loads', async (_, install) => {
  const script = `
    const startedMs = Date.now();
    ${install}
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
