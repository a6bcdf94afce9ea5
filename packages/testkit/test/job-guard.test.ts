import { setTimeout as sleep } from 'node:timers/promises'
import { Queue, type QueueOptions } from '@streambus/client/queue'
import { expect, onTestFinished, test, vi } from 'vitest'
import { SpawnedBroker, startBroker, startCluster, type TestSetup } from '../src/index.ts'

const LONG = { timeout: 120_000 }
const inMemory = (): Promise<TestSetup> => startBroker({ memory: true })
/** The queue's topic exists already, so its retention deletes unfinished jobs. */
const withPlainTopic = (): Promise<TestSetup> =>
  startBroker({ memory: true, topics: { jobs: { partitions: 1, config: { 'retention.ms': 14 * 86_400_000 } } } })

async function open(start: () => Promise<TestSetup>, options: QueueOptions<number> = {}) {
  const target = await start()
  const queue = new Queue<number>('jobs', { ...target.clients.queue, onError: () => {}, ...options })
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(async () => {
    emitWarning.mockRestore()
    await queue.close({ timeout: 0 })
    await target.stop()
  })
  const warnings = (): string[] =>
    emitWarning.mock.calls.map(([text]) => String(text)).filter(text => text.startsWith('advanceTime'))
  return { target, queue, warnings }
}

test.each<[string, () => Promise<TestSetup>]>([
  ['a broker', inMemory],
  ['a spawned broker', () => SpawnedBroker.start({ memory: true })],
  ['a cluster', () => startCluster(5, { memory: true })]
])('%s runs delayed jobs and their retries before retention deletes them', LONG, async (_, start) => {
  const { target, queue, warnings } = await open(start, { partitions: 2, backoff: '1h', attempts: 4 })
  const done: number[] = []
  const worker = queue.work(async ({ data, attempt }) => {
    await sleep(10)
    if (data % 6 === 0 && attempt < 4) throw new Error('not yet')
    done.push(data)
  })
  await worker.ready()
  for (let n = 0; n < 6; n++) await queue.add(n, { key: `key ${n}`, delay: '2 days' })
  await queue.add(6, { runAt: Date.now() + 200 * 86_400_000 })
  // A sixteenth of the duration, the usual step, is longer than the retention.
  await target.advanceTime('400 days')
  expect(done.toSorted((a, b) => a - b)).toEqual([0, 1, 2, 3, 4, 5, 6])
  expect([await target.records('jobs'), warnings()]).toEqual([[], []])
})

test('a worker that is still joining runs its jobs, and those that they add', LONG, async () => {
  const { target, queue } = await open(inMemory)
  await queue.add(1, { delay: '5 days' })
  const done: number[] = []
  queue.work(async ({ data }) => {
    if (data < 4) await queue.add(data + 1, { delay: '5 days' })
    done.push(data)
  })
  await target.advanceTime('100 days')
  expect(done).toEqual([1, 2, 3, 4])
})

test('a handler that waits for the test keeps the jobs behind it', LONG, async () => {
  const { target, queue, warnings } = await open(withPlainTopic)
  const gate = Promise.withResolvers<void>()
  const done: number[] = []
  await queue.work(({ data }) => gate.promise.then(() => done.push(data))).ready()
  for (let n = 0; n < 3; n++) await queue.add(n)
  await target.advanceTime('13 days')
  expect(warnings()).toEqual([])
  await target.advanceTime('2 days')
  // This call outlasts the first pause.
  await target.advanceTime('30 days')
  expect(warnings()).toEqual(Array(2).fill(expect.stringContaining('paused retention of topic jobs')))
  gate.resolve()
  await target.waitForLag('jobs', { timeoutMs: 60_000 })
  expect(done).toEqual([0, 1, 2])
  await target.advanceTime('25h')
  expect(await target.records('jobs')).toEqual([])
})

test('the jobs of a group without a worker are deleted with a warning', LONG, async () => {
  const { target, queue, warnings } = await open(withPlainTopic)
  await queue.add(1)
  await target.advanceTime('13 days')
  expect(warnings()).toEqual([])
  await target.advanceTime('2 days')
  expect([await target.records('jobs'), warnings()]).toEqual([[], [expect.stringContaining('it has no worker')]])
})

test('a new queue keeps the jobs that have no worker or a waiting one, without a warning', LONG, async () => {
  const { target, queue, warnings } = await open(inMemory)
  await queue.add(1)
  await target.advanceTime('30 days')
  const gate = Promise.withResolvers<void>()
  await queue.work(() => gate.promise).ready()
  await target.advanceTime('30 days')
  expect([(await target.records('jobs')).length, warnings()]).toEqual([1, []])
  gate.resolve()
  await target.waitForLag('jobs', { timeoutMs: 60_000 })
  await target.advanceTime('1s')
  expect(await target.records('jobs')).toEqual([])
})

test('a job whose backoff outlasts the retention is deleted with a warning', LONG, async () => {
  const topics = { jobs: { config: { 'retention.ms': 3_600_000 } } }
  const { target, queue, warnings } = await open(() => startBroker({ memory: true, topics }), { backoff: '1d' })
  const handler = vi.fn(() => Promise.reject(new Error('always')))
  await queue.work(handler).ready()
  await queue.add(1)
  await target.advanceTime('30 days')
  expect([handler.mock.calls.length, warnings()]).toEqual([1, [expect.stringContaining('they cannot run yet')]])
})

test('every occurrence of a schedule runs', LONG, async () => {
  const { target, queue, warnings } = await open(inMemory)
  const handler = vi.fn(() => sleep(5))
  await queue.work(handler).ready()
  // The hour is far from now, so that the real time of the test adds no occurrence.
  await queue.schedule('daily', { cron: `0 ${(new Date().getUTCHours() + 12) % 24} * * *`, data: 1 })
  await target.advanceTime('60 days')
  await target.waitForLag('jobs', { timeoutMs: 60_000 })
  expect([handler.mock.calls.length, warnings()]).toEqual([60, []])
})

test('a worker that is still creating its group runs the jobs of an existing topic', LONG, async () => {
  const { target, queue } = await open(() => startBroker({ memory: true, topics: ['jobs'] }))
  await queue.add(1, { delay: '2 days' })
  const handler = vi.fn()
  queue.work(handler)
  await target.advanceTime('400 days')
  expect(handler).toHaveBeenCalledOnce()
})
