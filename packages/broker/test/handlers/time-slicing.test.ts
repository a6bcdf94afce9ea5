import { ManualClock } from '@streambus/testkit'
import { expect, test, vi } from 'vitest'
import { createTopicsHandler } from '../../src/handlers/19-create-topics.ts'
import { describeConfigsHandler } from '../../src/handlers/32-describe-configs.ts'
import { incrementalAlterConfigsHandler } from '../../src/handlers/44-incremental-alter-configs.ts'
import { mapConcurrently, mapSequentially } from '../../src/handlers/time-slicing.ts'
import { BusyClock } from '../busy-clock.ts'
import { newTopic } from '../controller/harness.ts'
import { call, openAdmin } from './admin-harness.ts'

/** Runs event loop turns until `work` is done, and returns their number. */
async function turnsOf(clock: BusyClock, work: Promise<unknown>): Promise<number> {
  let isDone = false
  let turns = 0
  void work.finally(() => (isDone = true))
  while (!isDone) {
    await new Promise(setImmediate)
    if (clock.waitingCount > 0) turns++
    clock.turn()
  }
  return turns
}

test('results are in order, and each item waits for the previous one', async () => {
  const clock = new BusyClock(new ManualClock())
  const began: number[] = []
  const request = async (item: number): Promise<string> => {
    began.push(item)
    await Promise.resolve()
    expect(began.at(-1)).toBe(item)
    return `answer ${item}`
  }
  const responses = mapSequentially(clock, [3, 1, 2], request)
  await turnsOf(clock, responses)
  expect(await responses).toEqual(['answer 3', 'answer 1', 'answer 2'])
})

test('an exception stops the iteration', async () => {
  const failing = mapSequentially(new ManualClock(), [1, 2], item => {
    throw new Error(`planted ${item}`)
  })
  await expect(failing).rejects.toThrow('planted 1')
})

test('a rejection while other items are being started fails only the request', async () => {
  const clock = new BusyClock(new ManualClock())
  const items = Array.from({ length: 100 }, (_, i) => i)
  const failing = mapConcurrently(clock, items, async item => {
    if (item === 0) throw new Error('planted')
  })
  await turnsOf(clock, expect(failing).rejects.toThrow('planted'))
})

test('thousands of topics are created and described in time slices, with the same results', async () => {
  const admin = await openAdmin()
  const clock = new BusyClock(admin.clock)
  const names = Array.from({ length: 1_000 }, (_, i) => `topic-${i}`)
  const topics = names.map(name => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }))
  const creation = call(createTopicsHandler({ ...admin, clock }), 7, { topics, timeoutMs: 1000, validateOnly: false })
  expect(await turnsOf(clock, creation)).toBeGreaterThan(50)
  expect((await creation).topics.map(({ name, errorCode }) => [name, errorCode])).toEqual(names.map(name => [name, 0]))
  const resources = names.map(resourceName => ({ resourceType: 2, resourceName, configurationKeys: ['retention.ms'] }))
  const body = { resources, includeSynonyms: false, includeDocumentation: false }
  const description = call(describeConfigsHandler({ ...admin, nodeId: 1, clock }), 4, body)
  expect(await turnsOf(clock, description)).toBeGreaterThan(50)
  expect((await description).results.map(({ resourceName }) => resourceName)).toEqual(names)
})

test('config changes of hundreds of topics share a few fsyncs, and fail independently', async () => {
  const admin = await openAdmin()
  const names = Array.from({ length: 450 }, (_, i) => `topic-${i}`)
  await admin.controller.createTopics(
    names.map(name => newTopic(name)),
    { validateOnly: false }
  )
  const propose = vi.spyOn(admin.log, 'propose')
  const resources = [...names, 'missing', 't'].map(resourceName => ({
    resourceType: 2,
    resourceName,
    configs: [{ name: 'retention.ms', configOperation: 0, value: resourceName === 't' ? 'never' : '1000' }]
  }))
  const handler = incrementalAlterConfigsHandler({ ...admin, nodeId: 1 })
  const { responses } = await call(handler, 1, { resources, validateOnly: false })
  expect(responses.map(({ errorCode }) => errorCode)).toEqual([...names.map(() => 0), 3, 40])
  expect(names.map(name => admin.image.topicByName(name)?.configs.get('retention.ms'))).toEqual(names.map(() => '1000'))
  expect(propose).toHaveBeenCalledTimes(3)
})

test('the partitions of one request are counted together, however many commands it takes', async () => {
  const admin = await openAdmin()
  const topics = Array.from({ length: 300 }, (_, i) => {
    return { name: `topic-${i}`, numPartitions: 40, replicationFactor: 1, assignments: [], configs: [] }
  })
  for (const validateOnly of [true, false]) {
    const response = await call(createTopicsHandler(admin), 7, { topics, timeoutMs: 1000, validateOnly })
    expect(response.topics.filter(({ errorCode }) => errorCode === 0)).toHaveLength(250)
    expect(response.topics.at(-1)?.errorCode).toBe(37)
  }
})
