import { createPartitionsApi } from '@streambus/protocol'
import { createTopics, startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test } from 'vitest'
import { withClient } from '../../src/connect.ts'
import { type JobReference, type QueueOptions, RetryError } from '../../src/queue/index.ts'
import { JobControl } from '../../src/queue/job-control.ts'
import { configure, openQueue, range, uniqueName, untilAborted } from './fixtures.ts'

const NO_JOBS = { ready: 0, inFlight: 0, delayed: 0, backingOff: 0, blocked: 0, deadLetterPending: 0, unclassified: 0 }

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true })
})
afterEach(() => broker.faults.clear())
afterAll(() => broker.stop())

const open = (options: QueueOptions = {}, name?: string) =>
  openQueue({ ...broker.clients.queue, ...options }, name).queue

test('a waiting job is found by its id or position, and does not run once it is cancelled', async () => {
  const queue = open({ partitions: 4 })
  const runAt = Date.now() + 3_600_000
  const named = await queue.add({ to: 'ada' }, { id: 'reminder', key: 'k', headers: { a: 'b' }, runAt })
  const plain = await queue.add('plain', { key: 'k' })
  expect(await queue.counts()).toEqual({ ...NO_JOBS, ready: 1, delayed: 1 })
  const job = await queue.getJob('reminder')
  expect(job).toMatchObject({ id: 'reminder', data: { to: 'ada' }, key: 'k', headers: { a: 'b' } })
  expect(job).toMatchObject({ partition: named.partition, offset: 0, state: 'delayed', attempts: 0, runAt })
  expect(await queue.getJob(named)).toEqual(job)
  expect(await queue.getJob(plain.id)).toMatchObject({ ...plain, state: 'ready', runAt: null })

  expect([await queue.cancel('reminder'), await queue.cancel(plain)]).toEqual([true, true])
  expect([await queue.cancel('reminder'), await queue.getJob(plain)]).toEqual([false, null])
  expect(await queue.counts()).toEqual(NO_JOBS)
  await queue.add('kept', { key: 'k' })
  expect(await new Promise(resolve => queue.work(({ data }) => resolve(data)))).toBe('kept')
})

test('a job is moved under its id, and the result says why another is not', async () => {
  const queue = open({ partitions: 2 })
  await queue.add('soon', { id: 'a' })
  const runAt = Date.now() + 3_600_000
  expect(await queue.move('a', { runAt: new Date(runAt) })).toBe('moved')
  expect(await queue.getJob('a')).toMatchObject({ state: 'delayed', runAt })
  await expect(queue.move('a', { runAt: Math.floor(runAt / 1000) })).rejects.toThrow('in seconds')
  await expect(queue.move('a', {} as never)).rejects.toThrow('either runAt or delay')
  const result = new Promise(resolve => queue.work(async ({ id }) => resolve(await queue.move(id, { delay: '1m' }))))
  expect(await queue.move('a', { delay: 0 })).toBe('moved')
  expect(await result).toBe('running')
  await expect.poll(() => queue.counts()).toEqual(NO_JOBS)
  expect(await queue.move('a', { delay: 0 })).toBe('notFound')
})

test('a job is not moved beyond the retention of its topic', async () => {
  const name = uniqueName()
  await createTopics(broker.bootstrap, { [name]: { partitions: 1 } })
  const queue = open({}, name)
  await expect(queue.move(await queue.add(1), { delay: '30d' })).rejects.toMatchObject({ code: 'RETENTION_TOO_SHORT' })
})

test('a job that is postponed, backs off or is unread is found by its id after the window', async () => {
  const queue = open({ partitions: 1, deduplicationWindow: '1m', backoff: '1d' })
  for (const id of ['postponed', 'done', 'failed']) await queue.add(id, { id })
  const worker = queue.work(({ id }) => {
    if (id !== 'done') throw id === 'failed' ? new Error('no') : new RetryError({ delay: '1d' })
  })
  await expect.poll(() => queue.counts()).toEqual({ ...NO_JOBS, delayed: 1, backingOff: 1 })
  await worker.close()
  await queue.add(0, { id: 'unread' })
  await broker.advanceTime('1h')
  const ids = ['postponed', 'done', 'failed', 'unread']
  const states = await Promise.all(ids.map(async id => (await queue.getJob(id))?.state))
  expect(states).toEqual(['delayed', undefined, 'backingOff', 'ready'])
  expect(await Promise.all(ids.map(id => queue.cancel(id)))).toEqual([true, false, true, true])
  expect(await queue.counts()).toEqual(NO_JOBS)
})

test('an id is added again after its window, and then stands for all its unfinished jobs', async () => {
  const queue = open({ partitions: 1, deduplicationWindow: '1m' })
  for (const offset of range(4)) {
    expect(await queue.add(offset, { id: 'a' })).toMatchObject({ offset, isDuplicate: false })
    expect(await queue.getJob('a')).toMatchObject({ offset })
    await broker.advanceTime('2m')
  }
  await queue.cancel('0:3')
  expect(await queue.getJob('a')).toMatchObject({ offset: 2 })
  expect([await queue.cancel('a'), await queue.counts()]).toEqual([true, NO_JOBS])
})

test('a lookup that cannot index all unfinished jobs fails, and works again once they are finished', async () => {
  const limited = await startBroker({ memory: true, config: { 'job.id.count.max': 600 } })
  onTestFinished(() => limited.stop())
  const queue = open({ ...limited.clients.queue, partitions: 1, deduplicationWindow: '1m' })
  for (const round of range(4)) {
    await Promise.all(range(600).map(n => queue.add(n, { id: `${round}-${n}` })))
    await limited.advanceTime('2m')
  }
  await expect(queue.getJob('3-0')).rejects.toMatchObject({ code: 'POLICY_VIOLATION' })
  await queue.add(0, { id: 'later', delay: '1d' })
  queue.work(() => {}, { concurrency: 500 })
  await expect.poll(() => queue.counts()).toEqual({ ...NO_JOBS, delayed: 1 })
  expect([await queue.getJob('3-0'), await queue.cancel('later')]).toEqual([null, true])
})

test('a running job cannot be cancelled, but a blocked one and one that backs off can', async () => {
  const queue = open({ ordered: true, backoff: '1h' })
  const jobs = [await queue.add('runs', { key: 'k' }), await queue.add('waits', { key: 'k' }), await queue.add('fails')]
  queue.work(({ data, signal }) => (data === 'fails' ? Promise.reject(new Error('no')) : untilAborted(signal)), {
    concurrency: 3
  })
  await expect.poll(() => queue.counts()).toEqual({ ...NO_JOBS, inFlight: 1, blocked: 1, backingOff: 1 })
  expect(await Promise.all(jobs.map(job => queue.getJob(job)))).toMatchObject([
    { state: 'inFlight', attempts: 1 },
    { state: 'blocked', attempts: 0 },
    { state: 'backingOff', attempts: 1, runAt: expect.any(Number) }
  ])
  expect(await Promise.all(jobs.map(job => queue.cancel(job)))).toEqual([false, true, true])
  expect(await queue.counts()).toEqual({ ...NO_JOBS, inFlight: 1 })
})

test('an id that was added to several partitions is cancelled in all', async () => {
  const queue = open({ partitions: 4 })
  await Promise.all(range(8).map(n => queue.add(n, { id: 'same', key: `key-${n}` })))
  expect((await queue.counts()).ready).toBeGreaterThan(1)
  expect(await queue.cancel('same')).toBe(true)
  expect(await queue.counts()).toEqual(NO_JOBS)
})

test('an unknown job is null, and an invalid reference or undecodable data is an error', async () => {
  const queue = open()
  for (const id of ['nothing', '', '0:7', '99:0'])
    expect([await queue.getJob(id), await queue.cancel(id)]).toEqual([null, false])
  for (const job of [17, undefined, { id: 'a' }]) await expect(queue.cancel(job as never)).rejects.toThrow(TypeError)
  const added = await open({ codec: 'bytes' }, queue.name).add(Buffer.from('{'))
  await expect(queue.getJob(added)).rejects.toMatchObject({ code: 'UNDECODABLE' })
  expect(await queue.cancel(added)).toBe(true)
})

test('a burst of delayed jobs is counted at once, and many can be cancelled concurrently', async () => {
  const queue = open({ partitions: 1 })
  const jobs = await Promise.all(range(30_000).map(n => queue.add(n, { delay: '1h' })))
  expect(await queue.counts()).toEqual({ ...NO_JOBS, delayed: 30_000 })
  expect(await Promise.all(jobs.slice(0, 500).map(job => queue.cancel(job)))).not.toContain(false)
  expect((await queue.counts()).delayed).toBe(29_500)
})

test('delayed and blocked jobs are counted behind thousands of ready ones', async () => {
  const queue = open({ partitions: 1, ordered: true, delays: true })
  await Promise.all(range(3_000).map(n => queue.add(n, { key: `key-${n}` })))
  await Promise.all([queue.add('delayed', { delay: '1h' }), queue.add('blocked', { key: 'key-0' })])
  expect(await queue.counts()).toEqual({ ...NO_JOBS, ready: 3_000, delayed: 1, blocked: 1 })
})

test('jobs beyond the read-ahead limit are unclassified, unless they cannot be delayed or blocked', async () => {
  const queue = open({ partitions: 1, delays: true })
  await Promise.all(range(101_000).map(n => queue.add(n)))
  const { ready, unclassified } = await queue.counts()
  expect(unclassified).toBeGreaterThan(0)
  expect(ready + unclassified).toBe(101_000)
  const withoutDelays = open({ group: uniqueName(), delays: false }, queue.name)
  expect(await withoutDelays.counts()).toEqual({ ...NO_JOBS, ready: 101_000 })
})

test('the result of add does not match a job with another id at its position', async () => {
  const [queue, other] = [open({ partitions: 1 }), open({ partitions: 1 })]
  const [own, foreign] = [await queue.add(1, { id: 'own' }), await other.add(2, { id: 'foreign' })]
  expect([await queue.getJob(foreign), await queue.cancel(foreign)]).toEqual([null, false])
  expect(await queue.cancel(own)).toBe(true)
})

test('without a worker, the jobs of an existing topic and of its new partitions are counted', async () => {
  const name = uniqueName()
  await createTopics(broker.bootstrap, { [name]: { partitions: 1 } })
  const queue = open({}, name)
  await queue.add('first')
  expect((await queue.counts()).ready).toBe(1)
  const request = { topics: [{ name, count: 4, assignments: null }], timeoutMs: 30_000, validateOnly: false }
  await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, c => c.sendToAny(createPartitionsApi, request))
  const producer = open({}, name)
  const jobs = await Promise.all(range(8).map(n => producer.add(n, { key: `key-${n}` })))
  expect(await queue.cancel(jobs.find(({ partition }) => partition > 0) ?? '')).toBe(true)
  expect((await queue.counts()).ready).toBe(8)
})

test('a group whose start is not decided yet has no counts', async () => {
  const name = uniqueName()
  await configure(broker.bootstrap, { type: 'group', name }, { 'share.auto.offset.reset': 'latest' })
  await expect(open({}, name).counts()).rejects.toThrow('start a worker')
})

test('close waits for a pending cancellation', async () => {
  const queue = open()
  const cancellation = queue.cancel(await queue.add('job'))
  await queue.close()
  expect(await cancellation).toBe(true)
  await expect(queue.counts()).rejects.toMatchObject({ code: 'CLOSED' })
})

test('a cancellation whose response is lost is unconfirmed, and one whose request is lost is retried', async () => {
  const queue = open({ partitions: 1 })
  const [first, second] = [await queue.add(1), await queue.add(2)]
  const cancel = (job: JobReference, fault: 'dropResponse' | 'disconnect'): Promise<boolean> =>
    withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, cluster => {
      let requestCount = 0
      const retry = async <T>(run: () => Promise<T>): Promise<T> => {
        // The first request is the lookup.
        if (++requestCount === 2) await broker.faults[fault]({ api: 'ControlJob', count: 1 })
        return cluster.retry(run)
      }
      return new JobControl({ cluster, topic: queue.name, groupId: queue.name, retry }).cancel(job)
    })
  await expect(cancel(first, 'dropResponse')).rejects.toMatchObject({ code: 'CANCEL_UNCONFIRMED' })
  expect(await queue.getJob(first)).toBeNull()
  expect(await cancel(second, 'disconnect')).toBe(true)
})
