import { nodeClock } from '@streambus/base/node'
import { JOB_ID_HEADER } from '@streambus/protocol'
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, afterEach, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { alterSchedule } from '../../src/admin/schedules.ts'
import { fetchShareOffsets, readPartition, withClient } from '../../src/index.ts'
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

async function lagSeconds(): Promise<number> {
  const { metrics } = broker.broker
  await metrics.render()
  return metrics.cells.queueScheduleLag.value
}

function addedIds({ bootstrap } = broker): Promise<string[]> {
  return withClient({ bootstrap, clientId: 'test' }, async cluster => {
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

test('close waits for pending schedule calls', async () => {
  const [declaring, listing, removing] = [open(), open(), open()]
  const [declared] = await Promise.all([declaring.schedule('report', { cron }), declaring.close()])
  const [listed] = await Promise.all([listing.schedules(), listing.close()])
  const [wasRemoved] = await Promise.all([removing.unschedule('report'), removing.close()])
  expect([listed, wasRemoved]).toMatchObject([[declared], true])
  await expect(removing.unschedule('report')).rejects.toMatchObject({ code: 'CLOSED' })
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

test('a failing schedule shows its error and its lag, and catches up in batches that the topic accepts', async () => {
  const queue = open()
  const { nextRunAt } = await queue.schedule('large', { cron, data: 'x'.repeat(1000) })
  await configureTopic({ 'max.message.bytes': '500' })
  await broker.advanceTime('6 days')
  expect(await queue.schedules()).toMatchObject([{ nextRunAt, error: expect.stringContaining('MESSAGE_TOO_LARGE') }])
  expect(await lagSeconds()).toBeGreaterThan(5 * 86_400)
  await configureTopic({ 'max.message.bytes': '2500' })
  await broker.advanceTime(1)
  expect(await addedIds()).toHaveLength(6)
  expect(await queue.schedules()).toMatchObject([{ error: null }])
  expect(await lagSeconds()).toBe(0)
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

test('a schedule on an existing topic initializes its group, so that the CLI and the alerts see the queue', async () => {
  await open({ group: 'other' }).ready()
  await open().schedule('report', { cron })
  const offsets = await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, cluster =>
    fetchShareOffsets(cluster, ['jobs'])
  )
  expect(offsets).toMatchObject([{ topic: 'jobs' }])
})

test('an occurrence that becomes due during reset() leaves no job in a topic of the start options', async () => {
  // In the last millisecond of a second, the coordinator checks its schedules every millisecond.
  let wallMs = Math.ceil(Date.now() / 1000) * 1000 - 1
  const clock = { ...nodeClock, wallMs: () => wallMs }
  const seeded = await startBroker({ clock, topics: ['jobs'] })
  onTestFinished(() => seeded.stop())
  for (const delayMs of [1, 1, 1, 2, 2, 3]) {
    await open(seeded.clients.queue).schedule('tick', { cron: '* * * * * *' })
    wallMs += 1000
    await new Promise(resolve => setTimeout(resolve, delayMs))
    await seeded.reset()
    expect(await addedIds(seeded)).toEqual([])
  }
})

test.each([
  ['cron(0 12 ? * 2 *)', 'UTC', /^Mon.* 12:00:00/],
  ['0 15 10 ? * 6L *', '+01:00', /^Fri, [23].* 09:15:00/],
  ['0 0 9 1-7 * +MON', '-05:00', /^Mon, 0[1-7].* 14:00:00/]
])('%s in %s occurs as its dialect defines', async (expression, timeZone, expected) => {
  expect((await open().schedule('report', { cron: expression, timeZone })).nextRunAt.toUTCString()).toMatch(expected)
})

test.each([
  { cron: '0 0 9 ? * 2', timeZone: 'UTC' },
  { cron: '0 9 * * *', timeZone: 'EST' }
])('%j is rejected as ambiguous, unless the schedule already has it', async timing => {
  const queue = open()
  await queue.schedule('report', { cron })
  await expect(queue.schedule('report', timing)).rejects.toMatchObject({ code: 'INVALID_REQUEST' })
  const definition = { ...timing, key: null, value: Buffer.from('null'), headers: [] }
  const { nextMs } = await withClient({ bootstrap: broker.bootstrap, clientId: 'test' }, cluster =>
    alterSchedule(cluster, { groupId: 'jobs', topic: 'jobs' }, 'report', definition)
  )
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  expect((await queue.schedule('report', { ...timing, data: 1 })).nextRunAt.getTime()).toBe(nextMs)
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('the first of two readings'))
})

test('a zone that a machine can report as its own only causes a warning', async () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => warn.mockRestore())
  const { nextRunAt } = await open().schedule('report', { cron: '0 9 * * *', timeZone: 'Etc/GMT-9' })
  expect(nextRunAt.getUTCHours()).toBe(0)
  expect(warn).toHaveBeenCalledWith(expect.stringContaining("'+09:00' or '-09:00'"))
})
