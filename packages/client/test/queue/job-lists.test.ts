// Lists, outcomes, retries and pauses, through the Kafka protocol.
import { deleteRecordsApi } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { withClient } from '../../src/connect.ts'
import { type ListJobsOptions, type Queue, type QueueOptions, RejectError } from '../../src/queue/index.ts'
import { configure, openQueue, range } from './fixtures.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true, config: { 'offsets.topic.num.partitions': 1 } })
})
afterAll(() => broker.stop())

const open = (options: QueueOptions = {}) => openQueue({ ...broker.clients.queue, partitions: 1, ...options }).queue

async function dataOf(queue: Queue, options: ListJobsOptions): Promise<unknown[]> {
  const { jobs, cursor } = await queue.listJobs(options)
  return [...jobs.map(({ data }) => data), ...(cursor === null ? [] : await dataOf(queue, { ...options, cursor }))]
}

/** Runs all jobs. Those whose data `fails` selects become dead. */
async function run(queue: Queue, fails: (data: unknown) => boolean = () => true): Promise<void> {
  const handler = ({ data }: { data: unknown }): void => {
    if (fails(data)) throw new RejectError(`cannot send ${String(data)}`)
  }
  const worker = queue.work(handler, { concurrency: 10, onFailed() {} })
  await expect.poll(async () => Object.values(await queue.counts()).some(Boolean), { timeout: 30_000 }).toBe(false)
  await worker.close()
}

function deleteRecords(name: string, offset: number): Promise<unknown> {
  const request = { topics: [{ name, partitions: [{ partitionIndex: 0, offset }] }], timeoutMs: 30_000 }
  return withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, each =>
    each.sendToAny(deleteRecordsApi, request)
  )
}

test('pages have each waiting job once, in the order of its partition', async () => {
  const queue = open({ partitions: 3 })
  const added = await Promise.all(range(40).map(n => queue.add(n, { key: `${n}`, delay: n % 4 === 0 ? '1h' : 0 })))
  const ready = (await dataOf(queue, { state: 'ready', limit: 7 })) as number[]
  expect(ready.toSorted((a, b) => a - b)).toEqual(range(40).filter(n => n % 4 !== 0))
  const firstPartition = ready.filter(n => added[n]?.partition === 0)
  expect(firstPartition).toEqual(firstPartition.toSorted((a, b) => a - b))
  // A count makes the leader track the jobs that it has only read from the log so far.
  await queue.counts()
  expect(new Set(await dataOf(queue, { state: 'ready', limit: 7 }))).toEqual(new Set(ready))
  expect(await dataOf(queue, { state: 'delayed', limit: 3 })).toHaveLength(10)
  expect(await dataOf(queue, { state: 'delayed', search: '28' })).toEqual([28])
  const { cursor } = await queue.listJobs({ state: 'ready', limit: 1 })
  await expect(queue.listJobs({ state: 'dead', cursor })).rejects.toThrow('the cursor is not from')
})

test('an ordered queue lists the jobs that wait for their key as blocked', async () => {
  const queue = open({ ordered: true })
  for (const data of ['a1', 'a2', 'b1', 'a3']) await queue.add(data, { key: data[0] })
  expect(await dataOf(queue, { state: 'blocked', limit: 1 })).toEqual(['a2', 'a3'])
  expect(await dataOf(queue, { state: 'ready' })).toEqual(['a1', 'b1'])
})

test('a job shows its last error while it backs off, and its worker while it runs', async () => {
  const queue = open({ backoff: '1h', clientId: 'mailer' })
  const job = await queue.add('mail', { id: 'a' })
  const done = Promise.withResolvers<void>()
  queue.work(({ attempt }) => (attempt === 1 ? Promise.reject(new Error('timeout')) : done.promise), { onFailed() {} })
  const failed = { state: 'backingOff', attempts: 1, error: { message: expect.stringContaining('timeout') } }
  await expect.poll(() => queue.findJob('a')).toMatchObject({ ...failed, worker: null, runAt: expect.any(Number) })
  await queue.move(job, { delay: 0 })
  const running = { ...failed, state: 'inFlight', attempts: 2, worker: { clientId: 'mailer', host: '127.0.0.1' } }
  await expect.poll(() => queue.listJobs({ state: 'inFlight' })).toMatchObject({ jobs: [running], cursor: null })
  expect((await queue.findJob(job))?.lockedAt).toBeGreaterThanOrEqual((await queue.findJob(job))?.timestamp ?? NaN)
  done.resolve()
  await expect.poll(() => queue.findJob('a')).toMatchObject({ state: 'completed', data: 'mail' })
})

test('outcomes tell completed, dead, cancelled and unknown jobs apart', async () => {
  const queue = open()
  for (const n of range(8)) await queue.add(n, { id: `job-${n}`, delay: n === 5 ? '1h' : 0 })
  await queue.cancel('job-5')
  await run(queue, n => n === 2 || n === 3 || n === 7)
  await queue.add(8, { delay: '1h' })
  await queue.counts()
  expect(await dataOf(queue, { state: 'completed', limit: 2 })).toEqual([6, 4, 1, 0])
  expect(await dataOf(queue, { state: 'dead', limit: 2 })).toEqual([7, 3, 2])
  expect(await dataOf(queue, { state: 'dead', search: 'cannot send 3' })).toEqual([3])
  const states = await Promise.all(['job-1', '0:5', '0:8', 'job-9', '0:9', '7:0'].map(id => queue.findJob(id)))
  expect(states.map(job => job?.state ?? null)).toEqual(['completed', 'cancelled', 'delayed', null, null, null])
  expect(await queue.findJob('job-3')).toMatchObject({
    state: 'dead',
    attempts: 1,
    error: { message: expect.stringContaining('cannot send 3'), stack: expect.stringContaining('job-lists.test') },
    deadLetter: { topic: `dlq.${queue.name}` }
  })
  expect([await queue.getJob('job-3'), await queue.deadCount()]).toEqual([null, 3])
})

test('concurrent retries add a dead job once, and the list of dead jobs can become empty', async () => {
  const queue = open()
  await Promise.all(range(6).map(n => queue.add(n, { id: `job-${n}` })))
  await run(queue)
  const other = openQueue(broker.clients.queue, queue.name).queue
  expect((await Promise.all([queue.retry('job-1'), other.retry('job-1')])).toSorted((a, b) => a - b)).toEqual([0, 1])
  expect(await queue.findJob('0:1')).toMatchObject({ state: 'retried', retriedAs: { partition: 0, offset: 6 } })
  expect(await queue.discard(['job-0', 'job-1', 'job-2', 'job-9'])).toBe(2)
  expect(await queue.findJob('job-2')).toMatchObject({ state: 'discarded', error: { message: expect.any(String) } })
  expect(await queue.retryAll()).toEqual({ count: 3, remaining: 0, problem: null })
  expect(await dataOf(queue, { state: 'ready' })).toEqual([1, 3, 4, 5])
  await run(queue, n => n === 4)
  expect(await queue.findJob('job-1')).toMatchObject({ state: 'completed', offset: 6 })
  expect(await queue.discardAll()).toEqual({ count: 1, remaining: 0, problem: null })
  expect(await queue.listJobs({ state: 'dead' })).toEqual({ jobs: [], cursor: null, unlisted: 0 })
})

test('a retry needs the record or the letter, and leaves a job dead that has neither or is rejected', async () => {
  const queue = open()
  for (const data of ['gone', 'in its letter', 'in its topic', crypto.getRandomValues(new Uint8Array(600)).join()]) {
    await queue.add(data)
    await run(queue)
  }
  await deleteRecords(queue.name, 2)
  await deleteRecords(`dlq.${queue.name}`, 1)
  expect(await queue.findJob('0:0')).toMatchObject({ state: 'dead', data: undefined, error: null })
  await expect(queue.retry('0:0')).rejects.toMatchObject({ code: 'NOT_RETRIED' })
  expect(await queue.retry('0:1')).toBe(1)
  await deleteRecords(`dlq.${queue.name}`, 3)
  await configure(broker.bootstrap, { type: 'topic', name: queue.name }, { 'max.message.bytes': '400' })
  expect(await queue.retryAll()).toMatchObject({ count: 1, remaining: 2, problem: expect.stringContaining('job 0:0') })
  await expect(queue.retry('0:3')).rejects.toThrow('rejects job 0:3')
  expect(await dataOf(queue, { state: 'ready' })).toEqual(['in its letter', 'in its topic'])
})

test('without a dead-letter topic, a failed job is discarded, and can be retried by itself', async () => {
  const queue = open({ deadLetter: false })
  const job = await queue.add('mail')
  await run(queue)
  expect(await dataOf(queue, { state: 'discarded' })).toEqual(['mail'])
  expect([(await queue.retryAll()).count, await queue.retry(job)]).toEqual([0, 1])
})

test('a paused queue lets a running job finish, and delivers no other until it is resumed', async () => {
  const queue = open()
  const started: unknown[] = []
  const done = Promise.withResolvers<void>()
  queue.work(({ data }) => started.push(data) && done.promise, { concurrency: 2 })
  await queue.add('first')
  await expect.poll(() => started).toEqual(['first'])
  await queue.pause()
  await queue.add('second')
  done.resolve()
  await expect.poll(() => queue.counts()).toMatchObject({ ready: 1, inFlight: 0 })
  expect([started, await queue.isPaused()]).toEqual([['first'], true])
  await queue.resume()
  await expect.poll(() => started, { timeout: 30_000 }).toEqual(['first', 'second'])
})
