import { nodeClock, nodePrng } from '@streambus/base/node'
import { ADDED_HEADER, DELAY_HEADER } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { Connection } from '@streambus/wire-client'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { createClient, createTopic, type Delivery, ShareConsumer, withClient } from '../../src/index.ts'
import { type Job, type QueueError, RetryError } from '../../src/queue/index.ts'
import { openQueue, range, untilAborted } from './fixtures.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true })
})
afterEach(() => broker.faults.clear())
afterAll(() => broker.stop())

test.each(['a stall', 'a shutdown'])('prefetched jobs lose no attempt and get no backoff after %s', async cause => {
  const { queue } = openQueue<number>({ ...broker.clients.queue, backoff: '1h' })
  await Promise.all(range(310).map(n => queue.add(n)))
  const blocked = Promise.withResolvers<void>()
  const handler = ({ data, signal }: Job<number>): unknown => {
    if (data < 300) return null
    blocked.resolve()
    return untilAborted(signal)
  }
  const worker = queue.work(handler)
  await blocked.promise
  if (cause === 'a shutdown') await worker.close({ timeout: 0 })
  const attempts: number[] = []
  queue.work(job => attempts.push(job.attempt))
  // A shutdown also returns the job that was running.
  await expect.poll(() => attempts).toEqual(range(cause === 'a stall' ? 9 : 10).map(() => 1))
})

test('a later, shorter timeout ends a close although the broker does not respond', async () => {
  const { queue, name } = openQueue<string>(broker.clients.queue)
  await queue.add('running')
  const started = Promise.withResolvers<Job>()
  queue.work(job => {
    started.resolve({ ...job })
    return new Promise(() => {})
  })
  const { signal } = await started.promise
  for (const api of ['Produce', 'ShareAcknowledge'] as const) await broker.faults.delay({ api, ms: 600_000 })
  const sent = queue.add('sent').catch(error => error)
  await expect.poll(() => broker.requests({ api: 'Produce', topic: name })).toHaveLength(2)
  const unsent = queue.add('unsent').catch(error => error)
  await Promise.all([queue.close({ timeout: '1h' }), queue.close({ timeout: 0 })])
  expect(signal.reason).toMatchObject({ code: 'CLOSED' })
  expect(await sent).toMatchObject({ code: 'ADD_UNCONFIRMED', cause: { code: 'CLOSED' } })
  expect(await unsent).toMatchObject({ code: 'CLOSED' })
})

test('a worker reports once that its group delivers delayed jobs early', async () => {
  const { queue, errors, name } = openQueue({ ...broker.clients.queue, delays: false })
  let count = 0
  await queue.work(() => count++).ready()
  for (const expected of [1, 2]) {
    await broker.produce(name, { value: {}, headers: { [DELAY_HEADER]: '3600000' } })
    await expect.poll(() => [count, errors.length]).toEqual([expected, 1])
  }
  await queue.close()
  expect(errors).toMatchObject([{ code: 'DELAYS_DISABLED', message: expect.stringContaining('job 0:0') }])
})

test('a worker reports a job that arrives before its due time', async () => {
  const { queue, errors, name } = openQueue({ ...broker.clients.queue, delays: false })
  await queue.work(() => {}).ready()
  await broker.produce(name, {
    value: {},
    timestamp: Date.now() + 600_000,
    headers: { [ADDED_HEADER]: `${Date.now()}` }
  })
  await expect.poll(() => errors).toMatchObject([{ code: 'DELAYS_DISABLED' }])
})

test("each dead letter has its own job's error, and a retry time uses no attempt", async () => {
  const { queue, name } = openQueue<string>({ ...broker.clients.queue, attempts: 2, backoff: 0, deadLetter: true })
  // Unlike a topic that the queue creates, this one does not keep unfinished jobs.
  await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, cluster => createTopic(cluster, { name }))
  await Promise.all(['throws', 'hangs', 'too late', 'retries'].map(data => queue.add(data)))
  await broker.produce(name, { value: Buffer.from('not JSON') })
  const attempts: number[] = []
  const failures: string[] = []
  const handler = async ({ data, attempt }: Job<string>): Promise<void> => {
    if (data === 'throws') throw new Error(`attempt ${attempt}`, { cause: new Error('the cause') })
    if (data === 'hangs') await new Promise(() => {})
    if (data === 'too late') throw new RetryError({ delay: '100 days' })
    if (attempts.push(attempt) < 4) throw new RetryError({ delay: 10 })
  }
  queue.work(handler, {
    concurrency: 10,
    timeout: 50,
    onFailed: (_, error, { isFinal }) => failures.push(`${(error as QueueError).code ?? 'thrown'} ${isFinal}`)
  })
  const letters = await broker.waitForRecords(`dlq.${name}`, { count: 4, timeoutMs: 60_000, as: 'string' })
  const texts = (field: string) =>
    Object.fromEntries(letters.map(({ value, headers }) => [String(value), headers[`__dlq.errors.exception.${field}`]]))
  expect(texts('message')).toEqual({
    '"throws"': 'attempt 2',
    '"hangs"': expect.stringContaining('did not finish within 50 ms'),
    '"too late"': expect.stringContaining('retention'),
    'not JSON': expect.stringContaining('cannot be decoded')
  })
  expect(texts('stacktrace')['"throws"']).toMatch(/worker-faults.*Caused by: Error: the cause/s)
  await expect.poll(() => attempts).toEqual([1, 1, 1, 1])
  const codes = ['JOB_TIMEOUT', 'RETENTION_TOO_SHORT', 'thrown']
  await expect.poll(() => failures.toSorted()).toEqual(codes.flatMap(code => [`${code} false`, `${code} true`]))
})

test('all consumers renew and acknowledge between callbacks that block within one event loop turn', async () => {
  const { queue, name } = openQueue({ ...broker.clients.queue, partitions: 1 })
  await Promise.all(range(6).map(n => queue.add(n)))
  let blockedMs = 0
  const clock = {
    ...nodeClock,
    monotonicMs: () => nodeClock.monotonicMs() + blockedMs,
    // The block takes no real time, so a timer could otherwise expire the locks before the broker has responded.
    after: (delayMs: number, run: () => void) => nodeClock.after(delayMs, () => blockedMs === 0 && run()),
    nextTurn: (run: () => void) => void setImmediate(run)
  }
  const cluster = createClient({ bootstrap: broker.bootstrap, clientId: 'test', clock })
  const deliveries: Delivery[] = []
  onTestFinished(() => cluster.destroy())
  for (const capacity of [5, 1]) {
    const expectedCount = deliveries.length + capacity
    const consumer = new ShareConsumer({
      cluster,
      prng: nodePrng,
      groupId: name,
      topic: name,
      capacity: () => capacity,
      onDelivery: delivery => deliveries.push(delivery),
      onFatal: error => expect.fail(String(error))
    })
    onTestFinished(() => consumer.close())
    await expect.poll(() => deliveries).toHaveLength(expectedCount)
  }
  const send = vi.spyOn(Connection.prototype, 'send')
  const results = []
  for (const delivery of deliveries.splice(0, 4)) {
    blockedMs += 10_000
    results.push(delivery.acknowledge('accept'))
    await Promise.resolve()
  }
  const requests = send.mock.calls.map(([, body]) => body as { isRenewAck?: boolean; memberId?: string })
  const renewingMembers = new Set(requests.filter(({ isRenewAck }) => isRenewAck).map(({ memberId }) => memberId))
  expect(renewingMembers.size).toBe(2)
  blockedMs += 10_000
  expect(await Promise.all(results)).toEqual(range(4).map(() => ({ isConfirmed: true })))
  expect(deliveries[0]?.isLocked()).toBe(true)
})
