import { expect, onTestFinished, test, vi } from 'vitest'
import { WorkerThread } from '../../src/node/worker-thread.ts'

const MODULE = `
  import { threadId } from 'node:worker_threads'
  import { postEvent, serveTasks } from '${new URL('../../src/node/worker-thread.ts', import.meta.url).href}'
  serveTasks({
    id: () => threadId,
    post: event => postEvent(event),
    flagExit: flag => void process.on('exit', () => Atomics.store(flag, 0, 1)),
    sleep: ms => new Promise(resolve => setTimeout(resolve, ms, threadId)),
    block: flag => Atomics.wait(flag, 1, 0),
    fail: code => Promise.reject(Object.assign(new RangeError('failed'), { code })),
    crash: () => new Promise(() => setImmediate(() => { throw new Error('bug') }))
  })`
const HOUR_MS = 3_600_000

type Tasks = Record<'id' | 'post' | 'flagExit' | 'sleep' | 'block' | 'fail' | 'crash', (input: unknown) => unknown>

function started(idleMs = HOUR_MS) {
  const events: string[] = []
  const thread = new WorkerThread<Tasks, string>({
    name: 'test',
    url: new URL(`data:text/javascript,${encodeURIComponent(MODULE)}`),
    errorOf: data => Object.assign(new Error(), data),
    onEvent: event => void events.push(event),
    idleMs,
    blockedMsMax: 60_000
  })
  onTestFinished(() => thread.stop())
  return { thread, events }
}

test('calls share a thread, deliver events and the fields of errors, and reject after a stop', async () => {
  const { thread, events } = started()
  const unfinished = thread.call('sleep', HOUR_MS)
  const id = await thread.call('id', null)
  await thread.call('post', 'event')
  expect(events).toEqual(['event'])
  await expect(thread.call('fail', 7)).rejects.toMatchObject({ name: 'RangeError', message: 'failed', code: 7 })
  const last = thread.call('id', null)
  thread.stop()
  await expect(unfinished).rejects.toThrow('the test thread was stopped')
  expect(await last).toBe(id)
  await expect(thread.call('id', null)).rejects.toThrow('the test thread was stopped')
})

test('a crash rejects all calls, and the next call starts a new thread', async () => {
  const { thread } = started()
  const calls = [thread.call('sleep', HOUR_MS), thread.call('crash', null)].map(call => call.catch(String))
  expect(await Promise.all(calls)).toEqual(Array(2).fill('Error: the test thread failed: Error: bug'))
  expect(await thread.call('id', null)).toBeGreaterThan(0)
})

test('a thread exits only when it is idle, and the next call starts a new one', async () => {
  const { thread } = started(1)
  const flag = new Int32Array(new SharedArrayBuffer(4))
  await thread.call('flagExit', flag)
  const id = await thread.call('sleep', 20)
  await expect.poll(() => Atomics.load(flag, 0), { timeout: 30_000 }).toBe(1)
  expect(await thread.call('id', null)).not.toBe(id)
})

test('a blocked thread is replaced and exits when it resumes, but a slow asynchronous task has no limit', async () => {
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] })
  onTestFinished(() => void vi.useRealTimers())
  const { thread } = started()
  const slow = thread.call('sleep', HOUR_MS).catch(String)
  const id = await thread.call('id', null)
  for (let minute = 0; minute < 3; minute++) {
    vi.advanceTimersByTime(60_000)
    expect(await thread.call('id', null)).toBe(id)
  }
  const flags = new Int32Array(new SharedArrayBuffer(8))
  await thread.call('flagExit', flags)
  const blocked = thread.call('block', flags).catch(String)
  vi.advanceTimersByTime(65_000)
  vi.useRealTimers()
  Atomics.store(flags, 1, 1)
  Atomics.notify(flags, 1)
  for (const call of [blocked, slow]) expect(await call).toBe('Error: the test thread was blocked for 60 s')
  expect(await thread.call('id', null)).not.toBe(id)
  await expect.poll(() => Atomics.load(flags, 0), { timeout: 30_000 }).toBe(1)
})
