import { Kafka, logLevel, type Producer } from 'kafkajs'
import { expect, test, vi } from 'vitest'
import {
  ChaosError,
  type ChaosFault,
  type ChaosOptions,
  type ChaosRun,
  chaos,
  SpawnedBroker,
  startBroker,
  startCluster,
  type TestBroker
} from '../../src/index.ts'

const LOST_RESPONSE: ChaosFault = { api: 'Produce', nth: 2, fault: 'dropResponse' }
const SETUP = { topics: ['orders'], memory: true }

function clientOf({ bootstrap }: { readonly bootstrap: string }): Kafka {
  const retry = { initialRetryTime: 10, retries: 10 }
  return new Kafka({ brokers: bootstrap.split(','), logLevel: logLevel.NOTHING, retry })
}

async function send(target: { readonly bootstrap: string }, { defer }: ChaosRun, values: string): Promise<Producer> {
  const producer = clientOf(target).producer()
  defer(() => producer.disconnect())
  await producer.connect()
  for (const value of values) await producer.send({ topic: 'orders', messages: [{ value }] })
  return producer
}

test.each([
  ['a broker', () => startBroker(SETUP)],
  ['a spawned broker', () => SpawnedBroker.start({ topics: ['orders'] })],
  ['a cluster', () => startCluster(3, SETUP)]
])('on %s, each fault affects the request with its number', async (_, start) => {
  const schedule: ChaosFault[] = [
    LOST_RESPONSE,
    { api: 'Produce', nth: 4, fault: 'disconnect' },
    { api: 'Produce', nth: 5, fault: 'error', error: 'NOT_ENOUGH_REPLICAS' },
    { api: 'Produce', nth: 6, fault: 'delay', ms: 1 },
    { api: 'Produce', nth: 7, fault: 'throttle', ms: 1 }
  ]
  const unreached: ChaosFault = { ...LOST_RESPONSE, nth: 8 }
  type Target = Awaited<ReturnType<typeof start>>
  const { injected } = await chaos<Target>({ schedule: [...schedule, unreached], start }, async (target, run) => {
    // This ends the test's own faults only.
    await target.faults.clear()
    await send(target, run, 'abcd')
    expect((await target.records('orders')).map(({ value }) => value).join('')).toBe('abbcd')
    const faults = (await target.requests({ api: 'Produce' })).map(request => request.faults.join())
    expect(faults).toEqual(['', 'dropResponse', '', 'disconnect', 'error', 'delay', 'throttle'])
  })
  expect(injected).toEqual(schedule)
})

test('a cluster moves the leader and the coordinator, and rebalances the group', async () => {
  const schedule: ChaosFault[] = [
    { api: 'Produce', nth: 2, fault: 'moveLeader' },
    { api: 'Heartbeat', nth: 1, fault: 'rebalance' },
    { api: 'Heartbeat', nth: 3, fault: 'moveCoordinator' }
  ]
  const { injected } = await chaos({ schedule, start: () => startCluster(3, SETUP) }, async (cluster, run) => {
    const leader = await cluster.leaderOf('orders')
    await send(cluster, run, 'ab')
    await expect.poll(async () => (await cluster.leaderOf('orders')).nodeId).not.toBe(leader.nodeId)
    const consumer = clientOf(cluster).consumer({ groupId: 'billing', heartbeatInterval: 10, maxWaitTimeInMs: 10 })
    run.defer(() => consumer.disconnect())
    let rebalances = 0
    consumer.on(consumer.events.REBALANCING, () => void rebalances++)
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: async () => {} })
    const coordinators = async () => new Set((await cluster.requests({ api: 'Heartbeat' })).map(({ nodeId }) => nodeId))
    await expect.poll(async () => (await coordinators()).size).toBe(2)
    expect(rebalances).toBeGreaterThan(0)
  })
  expect(injected).toEqual(schedule)
})

test('with `secure`, a transaction whose commit response is lost is committed once', async () => {
  const schedule: ChaosFault[] = [{ api: 'EndTxn', nth: 1, fault: 'dropResponse' }]
  const start = (): Promise<TestBroker> => startBroker({ ...SETUP, secure: true })
  const { injected } = await chaos({ schedule, start }, async (broker, { defer }) => {
    const kafka = new Kafka({ ...broker.clients.kafkajs, logLevel: logLevel.NOTHING })
    const producer = kafka.producer({ transactionalId: 'orders', retry: { initialRetryTime: 10, retries: 10 } })
    defer(() => producer.disconnect())
    await producer.connect()
    const transaction = await producer.transaction()
    await transaction.send({ topic: 'orders', messages: [{ value: 'a' }] })
    // KafkaJS may not retry, and then the application cannot know the outcome.
    await transaction.commit().catch(() => {})
    expect(await broker.waitForRecords('orders', 1)).toHaveLength(1)
  })
  expect(injected).toEqual(schedule)
})

test('a fault that does not apply is not counted, and a test without any fault does not pass', async () => {
  const schedule: ChaosFault[] = [
    { api: 'Produce', nth: 1, fault: 'moveLeader' },
    { api: 'Produce', nth: 2, fault: 'crash' }
  ]
  await expect(chaos({ schedule }, (broker, run) => send(broker, run, 'ab'))).rejects.toThrow('no fault was injected')
})

test('a crash calls the hook and loses the response, and an error of the hook fails the run', async () => {
  const schedule: ChaosFault[] = [{ api: 'Produce', nth: 1, fault: 'crash' }]
  const restart = vi.fn()
  const crashing = async (broker: TestBroker, run: ChaosRun): Promise<void> => {
    run.onCrash(restart)
    await send(broker, run, 'a')
    expect(await broker.records('orders')).toHaveLength(2)
  }
  await chaos({ schedule }, crashing)
  expect(restart).toHaveBeenCalledOnce()
  const cause = new Error('cannot restart')
  restart.mockRejectedValue(cause)
  await expect(chaos({ schedule }, crashing)).rejects.toMatchObject({ cause, schedule })
})

test('each run has a new broker, which stops after the cleanups, also if one of them fails', async () => {
  const events: string[] = []
  const brokers: TestBroker[] = []
  const cause = new Error('cannot close')
  const running = chaos({ seed: 5, runs: 3, schedule: [] }, async (broker, { seed, defer }) => {
    brokers.push(broker)
    expect(await broker.produce('orders', 'a')).toEqual([{ partition: 0, offset: 0 }])
    defer(async () => events.push(`${seed}: ${(await broker.records('orders')).length} record`))
    defer(() => (seed === 6 ? Promise.reject(cause) : events.push(`${seed}: last registered`)))
  })
  await expect(running).rejects.toMatchObject({ name: 'ChaosError', seed: 6, cause })
  expect(events).toEqual(['5: last registered', '5: 1 record', '6: 1 record'])
  expect(brokers.map(({ agent }) => agent)).toEqual([null, null])
})

test('a hanging run and a hanging cleanup time out, and a late cleanup runs at once', async () => {
  const runs: { broker: TestBroker; run: ChaosRun }[] = []
  const never = (): Promise<never> => new Promise(() => {})
  const error = await chaos({ timeoutMs: 20 }, (broker, run) => {
    runs.push({ broker, run })
    run.defer(never)
    return never()
  }).catch((thrown: unknown) => thrown)
  expect(error).toBeInstanceOf(ChaosError)
  expect(String(error)).toMatch(/fails without any fault \(seed \d+\): the run timed out after 20 ms/)
  expect(runs.map(({ broker, run }) => [broker.agent, run.signal.aborted])).toEqual([[null, true]])
  const late = vi.fn()
  runs[0]?.run.defer(late)
  expect(late).toHaveBeenCalledOnce()
})

test('an aborted signal ends the run, and starts no other', async () => {
  const controller = new AbortController()
  const brokers: TestBroker[] = []
  const running = chaos({ signal: controller.signal }, broker => {
    brokers.push(broker)
    controller.abort(new Error('the test timed out'))
    return new Promise(() => {})
  })
  await expect(running).rejects.toThrow(/^the test timed out$/)
  expect(brokers.map(({ agent }) => agent)).toEqual([null])
})

test('STREAMBUS_TEST_SEED overrides the seed, and a spawned broker starts with it', async () => {
  vi.stubEnv('STREAMBUS_TEST_SEED', ' 42\n')
  const start = (): Promise<SpawnedBroker> => SpawnedBroker.start()
  expect(await chaos({ seed: 1, schedule: [], start }, () => {})).toMatchObject({ seed: 42 })
  vi.stubEnv('STREAMBUS_TEST_SEED', 'abc')
  await expect(chaos({}, () => {})).rejects.toThrow(
    "STREAMBUS_TEST_SEED must be an integer from 0 to 4294967295, not 'abc'"
  )
})

test.each([
  [{ seeds: 3 }, 'seeds'],
  [{ seed: -1 }, 'seed must be an integer'],
  [{ runs: 0 }, 'runs must be an integer'],
  [{ timeoutMs: '5s' }, 'timeoutMs must be an integer'],
  [{ schedule: [{ api: 'Produce' }] }, 'nth must be a positive integer']
])('rejects the options %o', async (options, message) => {
  await expect(chaos(options as ChaosOptions, () => {})).rejects.toThrow(message)
})
