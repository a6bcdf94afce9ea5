// Dead letters on five brokers, with the dead-letter topic on other brokers than its queue.
import { readPartition, ShareConsumer } from '@streambus/client'
import { countOf, type DeadLetterReport, redriveDeadLetters } from '@streambus/console/dead-letters'
import { incrementalAlterConfigsApi } from '@streambus/protocol'
import { readDeadLetterOrigin } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { retrying } from '../../faults/safety/session.ts'
import { KafkaStore } from './parts.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'
import { clientOf } from './workloads/queues/workers.ts'

const FIVE = { brokers: 5, settings: { 'offsets.topic.num.partitions': '1' } }
const OPT_IN = { 'errors.deadletterqueue.group.enable': 'true' }
const GROUP_RESOURCE = 32

const numbers = (count: number): string[] => Array.from({ length: count }, (_, n) => `${n}`)

/** The topic `jobs`, and a worker that rejects every job while `isBroken`. */
async function startQueue(cluster: SimCluster, replicas: number[], isCopied = true) {
  const queue = { topic: await cluster.admin.createTopic({ name: 'jobs', assignment: [replicas] }), index: 0 }
  const session = cluster.session()
  const configs = Object.entries({
    'share.auto.offset.reset': 'earliest',
    'errors.deadletterqueue.topic.name': 'dlq.jobs',
    'errors.deadletterqueue.copy.record.enable': `${isCopied}`
  }).map(([name, value]) => ({ name, value, configOperation: 0 }))
  const resources = [{ resourceType: GROUP_RESOURCE, resourceName: 'workers', configs }]
  const { responses } = await session.client.sendToAny(incrementalAlterConfigsApi, { resources, validateOnly: false })
  expect(responses).toMatchObject([{ errorCode: 0 }])
  await cluster.healed()
  const state = { isBroken: true, rejected: [] as string[], completed: [] as string[] }
  const consumer = new ShareConsumer({
    cluster: clientOf(session, cluster.ids),
    prng: session.random,
    groupId: 'workers',
    topic: 'jobs',
    capacity: () => 100,
    onDelivery(delivery) {
      const done = state.isBroken ? state.rejected : state.completed
      const value = String(delivery.value)
      void delivery.acknowledge(state.isBroken ? 'reject' : 'accept').then(ack => ack.isConfirmed && done.push(value))
    },
    onFatal: error => expect.fail(String(error))
  })
  const reaches = (list: readonly string[], count: number): Promise<void> =>
    cluster.until(() => (list.length >= count ? null : `${list.length} of ${count} jobs are acknowledged`))
  return { queue, state, consumer, reaches }
}

/** Waits until the first `count` jobs are dead-lettered. Returns the source offsets in dead-letter log order. */
async function lettersFor(cluster: SimCluster, count: number): Promise<number[]> {
  const session = cluster.session()
  return retrying(session, async () => {
    const records = await readPartition(session.client, { topic: 'dlq.jobs', partition: 0, offset: 0 })
    const offsets = records.map(({ headers }) => readDeadLetterOrigin(headers)?.offset ?? -1)
    if (new Set(offsets).size < count) throw new Error('letters are missing')
    return offsets
  })
}

async function redrive(cluster: SimCluster, onAppend = async (): Promise<void> => {}): Promise<DeadLetterReport> {
  const { client, clock } = cluster.session()
  const store = new KafkaStore(client)
  const { append } = store
  Object.assign(store, {
    append: (request: Parameters<typeof append>[0]) =>
      Promise.all([append(request), onAppend()]).then(([result]) => result)
  })
  const query = { topic: 'dlq.jobs', partition: null, start: { kind: 'oldest' }, find: '', place: 'anywhere' } as const
  const all = { until: null, ends: null, group: null, sourceTopic: null, includesUnverified: false, isDryRun: false }
  const host = { monotonicMs: () => clock.monotonicMs(), pause: () => cluster.sleep(0) }
  const reports: DeadLetterReport[] = []
  for await (const report of redriveDeadLetters({ query, ...all }, store, host)) reports.push(report)
  return reports.at(-1) as DeadLetterReport
}

test('a job stays in its queue while the dead-letter topic is offline, and through a failover of the queue', () =>
  withSimCluster(FIVE, async cluster => {
    await cluster.admin.createTopic({ name: 'dlq.jobs', assignment: [[5]], configs: OPT_IN })
    const { queue, state, consumer, reaches } = await startQueue(cluster, [4, 2, 3])
    await cluster.stop('power', 5)
    await cluster.produce(queue, numbers(10))
    await reaches(state.rejected, 10)
    state.isBroken = false
    await cluster.produce(queue, ['healthy'])
    await reaches(state.completed, 1)
    await cluster.sleep(20_000)
    await cluster.stop('power', 4)
    await cluster.sleep(10_000)
    cluster.start(4, 5)
    expect(await lettersFor(cluster, 10)).toEqual(numbers(10).map(Number))
    expect(state).toMatchObject({ rejected: { length: 10 }, completed: ['healthy'] })
    consumer.destroy()
  }))

test('more letters than one write takes stay in order while the dead-letter topic is missing', () =>
  withSimCluster(FIVE, async cluster => {
    const { queue, state, consumer, reaches } = await startQueue(cluster, [4])
    await cluster.produce(queue, numbers(510))
    await reaches(state.rejected, 510)
    await cluster.sleep(3_000)
    await cluster.admin.createTopic({ name: 'dlq.jobs', assignment: [[5]], configs: OPT_IN })
    expect(await lettersFor(cluster, 510)).toEqual(numbers(510).map(Number))
    consumer.destroy()
  }))

test('no letter is lost when the dead-letter topic fails over, and each job is redriven once through a failover', () =>
  withSimCluster({ ...FIVE, delayMsMax: 10, diskMsMax: 10 }, async cluster => {
    await cluster.admin.createTopic({ name: 'dlq.jobs', assignment: [[5, 4, 3]], configs: OPT_IN })
    const { queue, state, consumer, reaches } = await startQueue(cluster, [1, 2, 3], false)
    await cluster.produce(queue, numbers(20))
    const replica = (id: number) =>
      [...(cluster.machine(id).running?.partitions.all() ?? [])].find(each => each.topic === 'dlq.jobs')
    // Waits until the followers have dead letters that the leader has not acknowledged.
    while ([3, 4].some(id => replica(id)?.log.logEndOffset === 0)) await cluster.sleep(1)
    await cluster.stop('power', 5)
    await reaches(state.rejected, 20)
    await cluster.sleep(30_000)
    cluster.start(5)
    await cluster.healed()
    const letters = await lettersFor(cluster, 20)
    expect(letters.length).toBeGreaterThan(20)
    state.isBroken = false
    const report = await redrive(cluster, () => cluster.sleep(12).then(() => cluster.stop('power', 1)))
    expect([countOf(report, 'sent'), countOf(report, 'redriven')]).toEqual([20, letters.length - 20])
    expect(countOf(await redrive(cluster), 'redriven')).toBe(letters.length)
    await reaches(state.completed, 20)
    expect((await cluster.read(queue)).records.slice(20).map(({ value }) => value)).toEqual(numbers(20))
    consumer.destroy()
  }))

test('a broker that is not the active controller auto-creates the dead-letter topic', () => {
  const settings = { ...FIVE.settings, 'errors.deadletterqueue.auto.create.topics.enable': 'true' }
  return withSimCluster({ ...FIVE, settings }, async cluster => {
    const { queue, consumer } = await startQueue(cluster, [5])
    await cluster.produce(queue, ['0'])
    expect(await lettersFor(cluster, 1)).toEqual([0])
    expect(cluster.image.topicByName('dlq.jobs')?.partitions[0]?.replicas).toHaveLength(3)
    consumer.destroy()
  })
})
