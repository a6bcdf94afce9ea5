// `add` with ids, due times, timeouts and invalid jobs.
import { getEventListeners } from 'node:events'
import { ADDED_HEADER, addJobsApi, JOB_ID_HEADER } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { Connection } from '@streambus/wire-client'
import { afterAll, afterEach, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { AddOptions, AddResult, Job, Queue, QueueError, QueueOptions } from '../../src/queue/index.ts'
import { configure, openQueue, ownConfigs, range } from './fixtures.ts'

const DAY_MS = 86_400_000

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true })
})
afterEach(() => broker.faults.clear())
afterAll(() => broker.stop())

async function open(configs: Record<string, string> = {}, options: QueueOptions = {}): Promise<Queue> {
  const { queue, name } = openQueue({ ...broker.clients.queue, partitions: 1, ...options })
  await queue.ready()
  await configure(broker.bootstrap, { type: 'topic', name }, configs)
  return queue
}

/** The job's offset, `=offset` for a duplicate, or the error code. */
function outcomeOf(result: Promise<AddResult>): Promise<number | string> {
  return result.then(
    ({ offset, isDuplicate }) => (isDuplicate ? `=${offset}` : offset),
    (error: QueueError) => error.code
  )
}

/** Uses its own connection, because that of `queue` waits for a delayed response. */
async function untilAppended({ name }: Queue, count: number): Promise<void> {
  const { queue } = openQueue(broker.clients.queue, name)
  await expect.poll(async () => (await queue.counts()).ready).toBe(count)
}

const addAll = (queue: Queue, ...jobs: AddOptions[]) => Promise.all(jobs.map(job => outcomeOf(queue.add(0, job))))
const [a, b, c] = [{ id: 'a' }, { id: 'b' }, { id: 'c' }]

describe('ids', () => {
  test('duplicates within and across batches are dropped, and the other jobs keep their order', async () => {
    const queue = await open()
    expect(await addAll(queue, a, {}, a, b)).toEqual([0, 1, '=0', 2])
    expect(await addAll(queue, {}, b, c, b, c, {})).toEqual([3, '=2', 4, '=2', '=4', 5])
    expect(await queue.add(0, a)).toStrictEqual({ id: 'a', partition: 0, offset: 0, isDuplicate: true })
    expect(await queue.add(0)).toStrictEqual({ id: '0:6', partition: 0, offset: 6 })
  })

  test('exactly one of several producers adds each id', async () => {
    const { name } = await open({}, { partitions: 3 })
    const queues = range(3).map(() => openQueue(broker.clients.queue, name).queue)
    const results = await Promise.all(queues.flatMap(queue => range(200).map(n => queue.add(n, { id: `${n}` }))))
    expect(results.filter(({ isDuplicate }) => !isDuplicate)).toHaveLength(200)
    expect(new Set(results.map(({ id, partition, offset }) => `${id} ${partition} ${offset}`)).size).toBe(200)
  })

  test('a retry after a lost response is not a duplicate, and adds nothing twice', async () => {
    const queue = await open()
    await broker.faults.dropResponse({ api: 'AddJobs', count: 1 })
    expect(await addAll(queue, {}, a, {})).toEqual([0, 1, 2])
    expect(await addAll(queue, {})).toEqual([3])
  })

  test('the window counts from the due time, and a longer window brings back earlier ids', async () => {
    const queue = await open({}, { deduplicationWindow: '1h' })
    await addAll(queue, a, { ...b, delay: '2h' }, c)
    await broker.advanceTime('170m')
    expect(await addAll(queue, a, b)).toEqual([3, '=1'])
    await broker.advanceTime('20m')
    expect(await addAll(queue, a, b)).toEqual(['=3', 4])
    const longer = openQueue({ ...broker.clients.queue, deduplicationWindow: '1d' }, queue.name).queue
    expect(await addAll(longer, a, c)).toEqual(['=3', '=2'])
  })

  test('the window must fit into the retention', async () => {
    const { name } = await open({}, { deduplicationWindow: '30d' })
    expect((await ownConfigs(broker.bootstrap, { type: 'topic', name }))['retention.ms']).toBe(`${30 * DAY_MS}`)
    const { queue } = openQueue({ ...broker.clients.queue, deduplicationWindow: '31d' }, name)
    await expect(queue.ready()).rejects.toMatchObject({ code: 'RETENTION_TOO_SHORT' })
  })

  test('at the limit only new ids fail, until earlier ones expire', async () => {
    const queue = await open({ 'streambus.job.id.count.max': '2' })
    expect(await addAll(queue, a, b, c, {})).toEqual([0, 1, 'POLICY_VIOLATION', 2])
    expect(await addAll(queue, c, a)).toEqual(['POLICY_VIOLATION', '=0'])
    await expect(queue.add(0, c)).rejects.toThrow('streambus.job.id.count.max')
    await broker.advanceTime('25h')
    expect(await addAll(queue, c)).toEqual([3])
  })

  test('a retry succeeds although the index is unavailable by then', async () => {
    const queue = await open()
    await addAll(queue, a, b, c)
    await broker.faults.delay({ api: 'AddJobs', count: 1, ms: 600_000 })
    await broker.faults.dropResponse({ api: 'AddJobs', count: 1 })
    const adding = addAll(queue, { id: 'd' }, {})
    await untilAppended(queue, 5)
    await configure(broker.bootstrap, { type: 'topic', name: queue.name }, { 'streambus.job.id.count.max': '1' })
    await broker.faults.clear()
    expect(await adding).toEqual([3, 4])
    expect(await addAll(queue, { id: 'e' }, { delay: '8d' })).toEqual(['POLICY_VIOLATION', 5])
  })

  test("the broker's limit spares small partitions, and idle partitions free their expired ids", async () => {
    const limited = await startBroker({ memory: true, config: { 'job.id.count.max': 1000 } })
    onTestFinished(() => limited.stop())
    const large = openQueue({ ...limited.clients.queue, partitions: 1, deduplicationWindow: '1h' }).queue
    const small = openQueue({ ...limited.clients.queue, partitions: 1 }).queue
    await addAll(large, ...range(1000).map(n => ({ id: `${n}` })))
    await expect(large.add(0, a)).rejects.toThrow("broker's job.id.count.max")
    // The gauge jobIdUsage.
    expect(await limited.registry.metrics()).toMatch(/^streambus_job_id_usage_ratio\S* 1$/m)
    expect(await addAll(small, a, b, {})).toEqual([0, 'POLICY_VIOLATION', 1])
    await limited.advanceTime('2h')
    expect(await addAll(small, a, b)).toEqual(['=0', 2])
  })

  test('a fault selects AddJobs requests by topic', async () => {
    const [failing, other] = [await open(), await open()]
    await broker.faults.error({ api: 'AddJobs', topic: failing.name, error: 'POLICY_VIOLATION' })
    expect([await addAll(failing, a), await addAll(other, a)]).toEqual([['POLICY_VIOLATION'], [0]])
  })

  test("a handler can pass on its job's headers", async () => {
    const queue = await open()
    await queue.add(0, { headers: { [JOB_ID_HEADER]: 'a', [ADDED_HEADER]: '1', trace: 'x' } })
    expect((await new Promise<Job>(resolve => queue.work(resolve))).headers).toEqual({ trace: 'x' })
  })
})

test('runAt may be past, near or months away', async () => {
  const queue = await open()
  const ran: unknown[] = []
  await queue.add('far', { runAt: new Date(Date.now() + 400 * DAY_MS) })
  await queue.add('near', { runAt: Date.now() + DAY_MS })
  await queue.add('past', { runAt: 0 })
  queue.work(() => {}, { onCompleted: ({ data }) => ran.push(data) })
  await expect.poll(() => ran).toEqual(['past'])
  await broker.advanceTime('399d')
  await expect.poll(() => ran).toEqual(['past', 'near'])
  await broker.advanceTime('1d')
  await expect.poll(() => ran).toEqual(['past', 'near', 'far'])
})

test("the topic's own timestamp limit, which a restore or `apply` may have stored, allows due times", async () => {
  const queue = await open({ 'message.timestamp.after.max.ms': '3600000' })
  expect(await addAll(queue, { ...a, delay: '2h' }, { delay: '400d' })).toEqual([0, 1])
})

test('a job is unconfirmed if its retry is denied after a lost response', async () => {
  const queue = await open()
  const delay = await broker.faults.delay({ api: 'Produce', count: 1, ms: 600_000 })
  await broker.faults.dropResponse({ api: 'Produce', count: 1 })
  const adding = addAll(queue, {})
  await untilAppended(queue, 1)
  await broker.faults.error({ api: 'Produce', error: 'TOPIC_AUTHORIZATION_FAILED' })
  await delay.clear()
  expect(await adding).toEqual(['ADD_UNCONFIRMED'])
  expect(await addAll(queue, {})).toEqual(['TOPIC_AUTHORIZATION_FAILED'])
})

describe('an invalid job fails alone', () => {
  test('and costs no producer id', async () => {
    const clientId = 'invalid-jobs'
    const queue = await open({ 'cleanup.policy': 'compact' }, { clientId })
    for (const offset of range(3)) expect(await addAll(queue, {}, { key: 'k' })).toEqual(['INVALID_RECORD', offset])
    expect(await broker.requests({ api: 'InitProducerId', clientId })).toHaveLength(1)
  })

  test.each<[string, Record<string, string>, AddOptions]>([
    ['MESSAGE_TOO_LARGE', { 'max.message.bytes': '1000' }, { ...a, key: 'k'.repeat(2000) }],
    ['RECORD_LIST_TOO_LARGE', { 'segment.bytes': '1024' }, { key: 'k'.repeat(2000) }],
    ['INVALID_RECORD', { 'cleanup.policy': 'compact' }, {}],
    ['POLICY_VIOLATION', { 'cleanup.policy': 'compact' }, { ...a, key: 'k' }],
    ['POLICY_VIOLATION', { 'retention.ms': '3600000' }, a],
    ['INVALID_TIMESTAMP', { 'message.timestamp.type': 'LogAppendTime' }, { delay: '8d' }]
  ])('%s with %o', async (code, configs, job) => {
    const valid = { key: 'k' }
    expect(await addAll(await open(configs), valid, job, valid, job, valid)).toEqual([0, code, 1, code, 2])
  })

  test.each([false, true])('on a broker without AddJobs (after a failover: %s)', async isFailover => {
    const queue = await open()
    const supporting = new Set<Connection>()
    await broker.faults.disconnect({ api: 'AddJobs' })
    const versionOf = Reflect.get(Connection.prototype, 'versionOf')
    const spy = vi.spyOn(Connection.prototype, 'versionOf').mockImplementation(function (this: Connection, api) {
      if (api === addJobsApi && isFailover && supporting.size === 0) supporting.add(this)
      return api === addJobsApi && !supporting.has(this) ? null : versionOf.call(this, api)
    })
    onTestFinished(() => spy.mockRestore())
    expect(await addAll(queue, {}, a, { delay: '8d' }, { delay: '7d' })).toEqual([0, 'UNSUPPORTED', 'UNSUPPORTED', 1])
  })

  test.each<[object, string]>([
    [{ id: '' }, 'non-empty'],
    [{ id: '\ud800' }, 'well-formed'],
    [{ id: 7 }, 'a string'],
    [{ id: '0:17' }, 'prefix'],
    [{ id: 'é'.repeat(129) }, 'the maximum is 256'],
    [{ runAt: new Date('never') }, 'a Date'],
    [{ runAt: 2 ** 50 }, '400 days'],
    [{ runAt: 1_800_000_000 }, 'in seconds it is 2027-01-15T08:00:00.000Z'],
    [{ runAt: new Date(1_800_000_000) }, 'multiply seconds by 1000'],
    [{ runAt: 0, delay: 0 }, 'not both'],
    [{ signal: {} }, 'an AbortSignal']
  ])('for invalid options (%#)', async (options, message) => {
    await expect(openQueue(broker.clients.queue).queue.add(0, options)).rejects.toThrow(message)
  })
})

test('a timeout or signal reports whether the job was sent, and an unsent job is never added', async () => {
  const queue = await open()
  const controller = new AbortController()
  const { signal } = controller
  expect(await addAll(queue, { signal, timeout: '1h' })).toEqual([0])
  expect(getEventListeners(signal, 'abort')).toEqual([])
  await broker.faults.delay({ api: 'Produce', ms: 600_000 })
  const sent = addAll(queue, { signal })
  await expect.poll(() => broker.requests({ api: 'Produce', topic: queue.name })).toHaveLength(2)
  const unsent = addAll(queue, { signal })
  expect(await addAll(queue, { timeout: 1 })).toEqual(['ADD_ABORTED'])
  controller.abort()
  expect([...(await sent), ...(await unsent)]).toEqual(['ADD_UNCONFIRMED', 'ADD_ABORTED'])
  await broker.faults.clear()
  expect(await addAll(queue, { signal }, {})).toEqual(['ADD_ABORTED', 2])
})
