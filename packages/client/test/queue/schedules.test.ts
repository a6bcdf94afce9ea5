import { JOB_ID_HEADER } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { readPartition, withClient } from '../../src/index.ts'
import type { QueueOptions } from '../../src/queue/index.ts'
import { configure, openQueue, range } from './fixtures.ts'

const DAY_MS = 86_400_000
/** Half a day away, so that no occurrence is due in real time. */
const cron = `0 ${(new Date().getUTCHours() + 12) % 24} * * *`

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true })
})
afterEach(() => broker.reset())
afterAll(() => broker.stop())

const open = (options: QueueOptions = {}) =>
  openQueue({ ...broker.clients.queue, partitions: 1, ...options }, 'jobs').queue
const configureTopic = (values: Record<string, string>) =>
  configure(broker.bootstrap, { type: 'topic', name: 'jobs' }, values)

function addedIds(): Promise<string[]> {
  return withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, async cluster => {
    const records = await readPartition(cluster, { topic: 'jobs', partition: 0, offset: 0 })
    return records.map(({ headers }) => String(headers.find(({ key }) => key === JOB_ID_HEADER)?.value))
  })
}

test('a worker receives the job of a schedule in real time', async () => {
  const queue = open()
  const job = { data: { n: 1 }, key: 'k', headers: { a: 'b' } }
  await queue.schedule('tick', { cron: '* * * * * *', ...job })
  expect(await new Promise(resolve => queue.work(resolve))).toMatchObject(job)
})

test('advanceTime adds each occurrence once, however many queues declare it, until it is removed', async () => {
  const queue = open()
  const { nextRunAt } = await queue.schedule('report', { cron })
  await Promise.all(range(3).map(() => open().schedule('report', { cron })))
  expect(await queue.schedules()).toEqual([
    { name: 'report', cron, timeZone: 'UTC', data: null, key: null, headers: {}, nextRunAt, error: null }
  ])
  await broker.advanceTime('3 days')
  const ids = range(3).map(day => `report@${new Date(nextRunAt.getTime() + day * DAY_MS).toISOString()}`)
  expect(await addedIds()).toEqual(ids)
  expect([await queue.unschedule('report'), await queue.unschedule('report')]).toEqual([true, false])
  await broker.advanceTime('3 days')
  expect([await addedIds(), await queue.schedules()]).toEqual([ids, []])
})

test('a failing schedule shows its error, and catches up in batches that the topic accepts', async () => {
  const queue = open()
  const { nextRunAt } = await queue.schedule('large', { cron, data: 'x'.repeat(1000) })
  await configureTopic({ 'max.message.bytes': '500' })
  await broker.advanceTime('6 days')
  expect(await queue.schedules()).toMatchObject([{ nextRunAt, error: expect.stringContaining('MESSAGE_TOO_LARGE') }])
  await configureTopic({ 'max.message.bytes': '2500' })
  await broker.advanceTime(1)
  expect(await addedIds()).toHaveLength(6)
  expect(await queue.schedules()).toMatchObject([{ error: null }])
})

test('an invalid declaration is rejected', async () => {
  const queue = open()
  await queue.ready()
  await configureTopic({ 'max.message.bytes': '70000', 'cleanup.policy': 'compact' })
  for (const [options, message] of [
    [{ cron: '0 0 30 2 *' }, 'matches no date'],
    [{ cron: '61 * * * *' }, 'is invalid'],
    [{ cron: '* * * * * * *' }, 'is invalid'],
    [{ cron: '2099-01-01T00:00:00' }, 'five or six fields'],
    [{ timeZone: 'Mars/Olympus' }, 'Mars/Olympus'],
    [{ timeZone: '' }, 'time zone is empty'],
    [{ data: 'x'.repeat(66_000) }, 'the limit of a schedule'],
    [{ data: 'x'.repeat(70_000) }, 'max.message.bytes'],
    [{ key: null }, 'needs a key'],
    [{ every: 5 }, 'has no option every']
  ] as const)
    await expect(queue.schedule('bad', { cron, key: 'k', ...options })).rejects.toThrow(message)
  await expect(queue.schedule('', { cron, key: 'k' })).rejects.toMatchObject({ code: 'INVALID_REQUEST' })
  expect(await queue.schedules()).toEqual([])
})
