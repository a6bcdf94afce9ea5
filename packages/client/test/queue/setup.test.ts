// What a queue's setup does to its group, and which job options `add` accepts.
import { startBroker, type TestBroker } from '@streambus/testkit'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { alterShareOffsets, createTopic, fetchShareOffsets, withClient } from '../../src/index.ts'
import { type AddOptions, type Job, type Queue, type QueueOptions, RejectError } from '../../src/queue/index.ts'
import { configure, openQueue, ownConfigs, uniqueName } from './fixtures.ts'

let broker: TestBroker
beforeAll(async () => {
  broker = await startBroker({ memory: true })
})
afterAll(() => broker.stop())

const open = (options: QueueOptions = {}, name?: string) => openQueue({ ...broker.clients.queue, ...options }, name)
const connection = () => ({ bootstrap: broker.bootstrap, clientId: 'test' })
const offsetsOf = (group: string) => withClient(connection(), cluster => fetchShareOffsets(cluster, [group]))
const settingsOf = (name: string) => ownConfigs(broker.bootstrap, { type: 'group', name })

async function existingTopic(): Promise<string> {
  const name = uniqueName()
  await withClient(connection(), cluster => createTopic(cluster, { name }))
  await broker.produce(name, '"old"')
  return name
}

test('a queue that creates its topic has a backlog before its first worker', async () => {
  const { queue, name } = open()
  await queue.add(1)
  expect(await offsetsOf(name)).toMatchObject([{ startOffset: 0, lag: 1 }])
})

test('a producer on an existing topic creates the group only if it has group options', async () => {
  const name = await existingTopic()
  await open({}, name).queue.add(1)
  expect(await offsetsOf(name)).toEqual([])
  await open({ attempts: 3 }, name).queue.ready()
  await open({ group: `${name}-other` }, name).queue.ready()
  for (const group of [name, `${name}-other`]) expect(await offsetsOf(group)).toMatchObject([{ lag: 2 }])
})

test("setup keeps the group's progress and its own reset policy", async () => {
  const [started, latest] = [await existingTopic(), await existingTopic()]
  await withClient(connection(), cluster =>
    alterShareOffsets(cluster, started, [{ topic: started, partition: 0, offset: 1 }])
  )
  await configure(broker.bootstrap, { type: 'group', name: latest }, { 'share.auto.offset.reset': 'latest' })
  for (const name of [started, latest]) await open({ attempts: 3 }, name).queue.ready()
  expect(await offsetsOf(started)).toMatchObject([{ startOffset: 1 }])
  expect(await offsetsOf(latest)).toEqual([])
})

test("a worker enables delays in its group, unless the options or the group's settings disable them", async () => {
  const { queue: producer, name } = open()
  await producer.add('late', { delay: '1h' })
  await producer.add('now')
  const { queue } = open({ group: `${name}-senders` }, name)
  expect(await new Promise(resolve => queue.work(resolve))).toMatchObject({ data: 'now' })
  const [byOption, bySetting] = [open({ delays: false }), open()]
  await configure(broker.bootstrap, { type: 'group', name: bySetting.name }, { 'share.delay.enable': 'false' })
  for (const each of [byOption, bySetting]) {
    await each.queue.work(() => {}).ready()
    expect(await settingsOf(each.name)).toMatchObject({ 'share.delay.enable': 'false' })
  }
})

test('backoff raises the maximum that it has stored, but not an explicit one', async () => {
  const { queue, name } = open({ backoff: '10m' })
  await queue.ready()
  await open({ backoff: '6h' }, name).queue.ready()
  expect(await settingsOf(name)).toMatchObject({ 'share.retry.backoff.max.ms': '21600000' })
  await open({ backoffMax: '7h' }, name).queue.ready()
  await expect(open({ backoff: '8h' }, name).queue.ready()).rejects.toThrow('share.retry.backoff.max.ms')
})

test('add accepts a null key and a Map of headers, and drops the reserved headers', async () => {
  const { queue } = open()
  const headers = { trace: 'abc', 'streambus.delay.ms': '60000', 'streambus.redriven.from': 'jobs-0@1' }
  await queue.add(1, { key: null, headers: new Map(Object.entries(headers)) })
  const job = await new Promise<Job>(resolve => queue.work(resolve))
  expect([job.key, job.headers]).toEqual([null, { trace: 'abc' }])
})

test.for(['ab', ['a'], new Set(['a']), new Map([[1, 'a']]), 7])('add rejects the headers %o', async headers => {
  await expect(open().queue.add(1, { headers } as unknown as AddOptions)).rejects.toThrow(TypeError)
})

const BACKOFF = 'share.retry.backoff.ms'
const DEAD_LETTER = 'errors.deadletterqueue.topic.name'

async function rejectOne(queue: Queue): Promise<void> {
  queue.work(() => Promise.reject(new RejectError('no')), { onFailed() {} })
  await queue.add('job')
}

test('a new queue backs off and keeps its failed jobs, also if a producer came first', async () => {
  for (const name of [uniqueName(), await existingTopic()]) {
    await open({}, name).queue.ready()
    const { queue, errors } = open({}, name)
    await rejectOne(queue)
    await expect.poll(async () => (await broker.records(`dlq.${name}`, { as: 'string' })).at(-1)?.value).toBe('"job"')
    expect([(await settingsOf(name))[BACKOFF], errors]).toEqual(['1000', []])
  }
})

test('a queue of an earlier release keeps its behavior', async () => {
  const name = await existingTopic()
  await configure(broker.bootstrap, { type: 'group', name }, { 'share.auto.offset.reset': 'earliest' })
  await withClient(connection(), cluster =>
    alterShareOffsets(cluster, name, [{ topic: name, partition: 0, offset: 0 }])
  )
  await open({}, name)
    .queue.work(() => {})
    .ready()
  expect(Object.keys(await settingsOf(name))).toEqual(['share.auto.offset.reset', 'share.delay.enable'])
})

test('defaults never replace the options of a process that starts at the same time', async () => {
  const name = uniqueName()
  await Promise.all([{}, { backoff: 7, deadLetter: false }].map(options => open(options, name).queue.ready()))
  expect(await settingsOf(name)).toMatchObject({ [BACKOFF]: '7', [DEAD_LETTER]: '' })
})

test.for([{}, { deadLetter: true }])('any dead-letter reader may start before a queue with %o', async options => {
  const readers = [
    (name: string) => open({}, name).queue.ready(),
    (name: string) => withClient(connection(), cluster => createTopic(cluster, { name }))
  ]
  for (const startReader of readers) {
    const { queue, name } = open(options)
    await startReader(`dlq.${name}`)
    await rejectOne(queue)
    await expect.poll(() => broker.records(`dlq.${name}`)).toHaveLength(1)
    expect(await ownConfigs(broker.bootstrap, { type: 'topic', name: `dlq.${name}` })).toHaveProperty([
      'max.message.bytes'
    ])
  }
})

test('a topic with other records does not become the dead-letter topic, and the queue warns once', async () => {
  const { queue, name, errors } = open()
  await broker.produce(`dlq.${name}`, 'other')
  await Promise.all([queue.work(() => {}).ready(), queue.work(() => {}).ready()])
  expect(errors).toMatchObject([{ code: 'DEFAULTS_NOT_APPLIED', message: expect.stringContaining('discard') }])
  expect(await settingsOf(name)).not.toHaveProperty([DEAD_LETTER])
  expect(await settingsOf(name)).toHaveProperty([BACKOFF])
})

test('each start warns of a missing dead-letter topic, until an option accepts that', async () => {
  const name = uniqueName()
  await broker.produce(`dlq.${name}`, 'other')
  const warningCounts = []
  for (const options of [{}, {}, { deadLetter: false }, {}]) {
    const { queue, errors } = open(options, name)
    await queue.work(() => {}).ready()
    warningCounts.push(errors.filter(error => String(error).includes('may discard failed jobs')).length)
  }
  expect(warningCounts).toEqual([1, 1, 0, 0])
})

test('a late initialization by another process does not undo a cancellation', async () => {
  const { queue, name } = open()
  expect(await queue.cancel(await queue.add('job'))).toBe(true)
  const offsets = [{ topic: name, partition: 0, offset: 0 }]
  await withClient(connection(), cluster => alterShareOffsets(cluster, name, offsets, { ifUnset: true }))
  expect(await offsetsOf(name)).toMatchObject([{ startOffset: 1 }])
})

test('a producer that is the first to configure the group stores the defaults', async () => {
  const { queue, name } = open({}, await existingTopic())
  await queue.schedule('yearly', { cron: '@yearly' })
  expect(await settingsOf(name)).toMatchObject({ [BACKOFF]: '1000', [DEAD_LETTER]: `dlq.${name}` })
})

test.for([0, 1])('a group without settings is new only if it has finished no job: offset %i', async offset => {
  const { queue, name, errors } = open({}, await existingTopic())
  await withClient(connection(), cluster => alterShareOffsets(cluster, name, [{ topic: name, partition: 0, offset }]))
  await queue.work(() => {}).ready()
  expect([BACKOFF in (await settingsOf(name)), errors.length]).toEqual([offset === 0, offset])
})

test('a dead-letter reader may start first in the same group', async () => {
  const group = uniqueName()
  const { queue, name } = open({ group })
  await open({ group }, `dlq.${name}`).queue.ready()
  await queue.ready()
  expect(await settingsOf(group)).toMatchObject({ [DEAD_LETTER]: `dlq.${name}` })
})

test('a new queue warns if its group is in use without the defaults', async () => {
  const group = await existingTopic()
  await withClient(connection(), cluster =>
    alterShareOffsets(cluster, group, [{ topic: group, partition: 0, offset: 1 }])
  )
  const { queue, errors } = open({ group })
  await queue.work(() => {}).ready()
  expect(errors).toMatchObject([{ code: 'DEFAULTS_NOT_APPLIED', message: expect.stringContaining('other topics') }])
  expect(await settingsOf(group)).not.toHaveProperty([BACKOFF])
})

test.for([true, false])('backoffMax lowers the default backoff; a producer came first: %s', async isSecond => {
  const { queue, name, errors } = open({ backoffMax: 200 })
  if (isSecond) await open({}, name).queue.ready()
  await queue.ready()
  expect([(await settingsOf(name))[BACKOFF], errors]).toEqual(['200', []])
})

test('a queue does not lower the limits that an existing dead-letter topic inherits', async () => {
  const topics = { small: { config: { 'max.message.bytes': 1000 } }, 'dlq.small': {} }
  await using other = await startBroker({ memory: true, config: { 'log.retention.ms': -1 }, topics })
  await openQueue(other.clients.queue, 'small').queue.counts()
  const names = Object.keys(await ownConfigs(other.bootstrap, { type: 'topic', name: 'dlq.small' }))
  expect(names).toEqual(['cleanup.policy', 'errors.deadletterqueue.group.enable'])
})

test.for([true, false])('a dead job keeps its data for 30 days; its reader came first: %s', async isSecond => {
  const { queue, name } = open({})
  if (isSecond) await open({ deadLetter: false }, `dlq.${name}`).queue.ready()
  await queue.ready()
  const configs = await ownConfigs(broker.bootstrap, { type: 'topic', name: `dlq.${name}` })
  expect(configs['retention.ms']).toBe(String(30 * 86_400_000))
})
