// Every broker of five shows the same lag, topics and transactions, and names the brokers that are missing.

import { coordinatorOf } from '@streambus/client'
import { offsetCommitApi } from '@streambus/protocol'
import { expect, test } from 'vitest'
import { initProducerId } from '../../faults/safety/producers.ts'
import { retrying, type TopicRef } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const FIVE = { brokers: 5, settings: { 'offsets.topic.num.partitions': '5' } }
const GROUPS = ['a', 'b', 'c', 'd', 'e']

/** `rf1` is only on broker 1; `rf2` and `rf3` survive any one failure. Each has 10 records. */
async function createTopics(cluster: SimCluster): Promise<TopicRef[]> {
  const topics: TopicRef[] = []
  for (const [at, replicas] of [[1], [2, 3], [4, 5, 2]].entries()) {
    const topic = await cluster.admin.createTopic({ name: `rf${at + 1}`, assignment: [replicas] })
    await cluster.produce({ topic, index: 0 }, '0123456789'.split(''))
    topics.push(topic)
  }
  return topics
}

async function commit(cluster: SimCluster, groupId: string, offsets: Record<string, number | number[]>): Promise<void> {
  const session = cluster.session()
  const topics = Object.entries(offsets).map(([name, all]) => ({
    name,
    partitions: [all]
      .flat()
      .map((committedOffset, partitionIndex) => ({ partitionIndex, committedOffset, committedMetadata: '' }))
  }))
  await retrying(session, async () => {
    const connection = await coordinatorOf(session.client, groupId)
    const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics }
    const response = await connection.send(offsetCommitApi, request, { version: 8 })
    if (response.topics.some(({ partitions }) => partitions.some(({ errorCode }) => errorCode !== 0)))
      throw new Error('not committed')
  })
}

type View = NonNullable<ReturnType<SimCluster['machine']>['running']>['clusterView']

/** Asserts that all running brokers agree, and returns what they show. */
async function onAllBrokers<T>(cluster: SimCluster, read: (view: View) => Promise<T>, ids = cluster.ids): Promise<T> {
  const views = ids.flatMap(id => cluster.machine(id).running?.clusterView ?? [])
  const [first, ...others] = await Promise.all(views.map(read))
  for (const other of others) expect(other).toEqual(first)
  return first!
}

async function lags(view: View) {
  const { value, missingBrokers } = await view.groups()
  return { ...Object.fromEntries(value.map(({ group, lag }) => [group.groupId, lag])), missingBrokers }
}

const shownIn = (view: View, groupId: string) => view.group(groupId).then(({ value }) => value!.lag)
const offsetsLeaders = (cluster: SimCluster) =>
  cluster.image.topicByName('__consumer_offsets')!.partitions.map(({ leader }) => leader)

test('lag is exact wherever the replicas and the coordinator are, before and after each failover', () =>
  withSimCluster(FIVE, async cluster => {
    await createTopics(cluster)
    for (const [at, id] of GROUPS.entries()) await commit(cluster, id, { rf1: at, rf2: 5, rf3: 9 })
    await cluster.healed()
    expect(new Set(offsetsLeaders(cluster)).size).toBeGreaterThan(2)
    const exact = { a: 16, b: 15, c: 14, d: 13, e: 12, missingBrokers: [] }
    await cluster.sleep(30_000)
    expect(await onAllBrokers(cluster, lags)).toEqual(exact)
    for (const id of [2, 3, 4, 5]) {
      await cluster.stop('kill', id)
      await cluster.sleep(1_500)
      expect(await onAllBrokers(cluster, lags)).toEqual(exact)
      const { lagSeconds, headroomSeconds } = await shownIn(cluster.machine(1).running!.clusterView, 'a')
      expect(lagSeconds).toBeGreaterThan(30)
      expect(lagSeconds! + headroomSeconds!).toBeCloseTo(7 * 86_400, -1)
      cluster.start(id)
      await cluster.healed()
    }
  }))

test('lag is unknown, not 0, while a consumed partition is offline', () =>
  withSimCluster(FIVE, async cluster => {
    await createTopics(cluster)
    await commit(cluster, 'a', { rf1: 0, rf3: 4 })
    await commit(cluster, 'b', { rf3: 4 })
    await cluster.healed()
    await cluster.stop('kill', 1)
    await cluster.sleep(1_500)
    expect(await onAllBrokers(cluster, lags)).toEqual({ a: null, b: 6, missingBrokers: [1] })
    const sums = async (view: View) => {
      const { knownLag, unknownPartitions, lagSeconds, status } = await shownIn(view, 'a')
      return { knownLag, unknownPartitions, lagSeconds, status }
    }
    expect(await onAllBrokers(cluster, sums)).toEqual({
      knownLag: 6,
      unknownPartitions: 1,
      lagSeconds: null,
      status: null
    })
    const ends = async (view: View) => {
      const { value, missingBrokers } = await view.topics(['rf1', 'rf3', 'deleted'])
      return { ends: value.map(({ partitions }) => partitions[0]?.log?.highWatermark ?? null), missingBrokers }
    }
    expect(await onAllBrokers(cluster, ends)).toEqual({ ends: [null, 10], missingBrokers: [1] })
  }))

test('a hung broker that is not fenced yet costs only its own part, and is named', () =>
  withSimCluster({ ...FIVE, settings: { ...FIVE.settings, 'broker.session.timeout.ms': '60000' } }, async cluster => {
    await createTopics(cluster)
    for (const id of GROUPS) await commit(cluster, id, { rf1: 0 })
    await cluster.healed()
    const hung = offsetsLeaders(cluster).find(id => id !== 1)!
    const others = cluster.ids.filter(id => id !== hung)
    // 'a' to 'e' hash to the partitions 2, 3, 4, 0 and 1.
    const isHidden = (at: number) => offsetsLeaders(cluster)[(at + 2) % 5] === hung
    cluster.pause(hung)
    const visible = GROUPS.flatMap((id, at) => (isHidden(at) ? [] : [[id, 10]]))
    expect(await onAllBrokers(cluster, lags, others)).toEqual({
      ...Object.fromEntries(visible),
      missingBrokers: [hung]
    })
    const hidden = GROUPS.find((_, at) => isHidden(at))!
    expect(await onAllBrokers(cluster, view => view.group(hidden), others)).toEqual({
      value: null,
      missingBrokers: [hung]
    })
    const brokers = (view: View) => view.brokers({ withChecks: false }).then(({ missingBrokers }) => missingBrokers)
    expect(await onAllBrokers(cluster, brokers, others)).toEqual([hung])
  }))

test('records deleted before a commit count as lost, and records deleted right after it do not', () =>
  withSimCluster(FIVE, async cluster => {
    const [rf1] = await createTopics(cluster)
    const lost = (view: View) =>
      view.groups().then(({ value }) => value.map(({ newlyLostRecords }) => newlyLostRecords))
    for (const id of GROUPS) await commit(cluster, id, { rf1: 1 })
    await cluster.sleep(1_000)
    await Promise.all(GROUPS.map(id => commit(cluster, id, { rf1: 4 })))
    await cluster.admin.deleteRecords({ topic: rf1!, index: 0 }, 4)
    await cluster.sleep(1_000)
    expect(await onAllBrokers(cluster, lost)).toEqual([0, 0, 0, 0, 0])
    await cluster.admin.deleteRecords({ topic: rf1!, index: 0 }, 7)
    await cluster.sleep(100)
    for (const id of GROUPS) await commit(cluster, id, { rf1: 8 })
    await cluster.sleep(1_500)
    expect(await onAllBrokers(cluster, lost)).toEqual([3, 3, 3, 3, 3])
  }))

test('a stalled and a slow group get their status and trend from remote partitions, and a stall survives failover', () =>
  withSimCluster(FIVE, async cluster => {
    const [rf1] = await createTopics(cluster)
    for (let step = 0; step < 12; step++) {
      await cluster.produce({ topic: rf1!, index: 0 }, '0123456789'.split(''))
      for (const id of GROUPS) await commit(cluster, id, { rf1: 2 })
      for (const id of GROUPS) await commit(cluster, `slow-${id}`, { rf1: step })
      await cluster.sleep(7_000)
    }
    const lagStatuses = (view: View) =>
      view.groups().then(({ value }) => value.map(({ status, trend }) => [status, trend?.direction]))
    expect(await onAllBrokers(cluster, lagStatuses)).toEqual([
      ...GROUPS.map(() => ['STALL', 'growing']),
      ...GROUPS.map(() => ['WARN', 'growing'])
    ])
    await cluster.stop('kill', offsetsLeaders(cluster).find(id => id !== 1)!)
    await cluster.sleep(1_500)
    expect((await onAllBrokers(cluster, lagStatuses)).slice(0, 5).map(([status]) => status)).toEqual(
      GROUPS.map(() => 'STALL')
    )
  }))

test('records that compaction has removed are no lag', () =>
  withSimCluster({ ...FIVE, settings: { ...FIVE.settings, 'log.cleaner.backoff.ms': '500' } }, async cluster => {
    const configs = { 'cleanup.policy': 'compact', 'segment.bytes': '1024', 'min.cleanable.dirty.ratio': '0' }
    const states = { topic: await cluster.admin.createTopic({ name: 'states', assignment: [[1]], configs }), index: 0 }
    for (const key of 'abababababab') await cluster.produce(states, [{ key, value: 'x'.repeat(400) }])
    for (const id of GROUPS) await commit(cluster, id, { states: 1 })
    await cluster.sleep(5_000)
    const { length } = (await cluster.read(states)).records
    expect(length).toBeLessThan(11)
    expect(await onAllBrokers(cluster, lags)).toEqual({
      ...Object.fromEntries(GROUPS.map(id => [id, length])),
      missingBrokers: []
    })
  }))

test('more rows than fit one RPC arrive complete', () =>
  withSimCluster({ brokers: 2, settings: { 'offsets.topic.num.partitions': '1' } }, async cluster => {
    const assignment = Array.from({ length: 100 }, () => [2])
    const topic = await cluster.admin.createTopic({ name: 'wide', assignment })
    await cluster.produce({ topic, index: 99 }, ['x'])
    const ids = Array.from({ length: 90 }, (_, at) => `g${at}`)
    for (const id of ids) await commit(cluster, id, { wide: Array(100).fill(0) })
    expect(await onAllBrokers(cluster, lags)).toEqual({
      ...Object.fromEntries(ids.map(id => [id, 1])),
      missingBrokers: []
    })
  }))

test('every broker lists the transactional ids of all coordinators', () =>
  withSimCluster({ brokers: 5, settings: { 'transaction.state.log.num.partitions': '5' } }, async cluster => {
    for (const id of GROUPS) await initProducerId(cluster.session(), id)
    await cluster.healed()
    const ids = async (view: View) => {
      const { value, missingBrokers } = await view.transactions()
      return [value.all.map(({ transactionalId }) => transactionalId), missingBrokers]
    }
    expect(await onAllBrokers(cluster, ids)).toEqual([GROUPS, []])
  }))

test('a list of groups is never complete without the groups of a coordinator that has just moved', () =>
  withSimCluster(FIVE, async cluster => {
    await createTopics(cluster)
    for (const id of GROUPS) await commit(cluster, id, { rf3: 0 })
    await cluster.healed()
    const view = cluster.machine(1).running!.clusterView
    for (const id of [2, 3, 4, 5]) {
      await view.groups()
      const stopped = cluster.stop('graceful', id)
      for (let poll = 0; poll < 10; poll++) {
        await cluster.sleep(50)
        const { value, missingBrokers } = await view.groups()
        if (missingBrokers.length === 0) expect(value.map(({ group }) => group.groupId)).toEqual(GROUPS)
      }
      await stopped
      cluster.start(id)
      await cluster.healed()
    }
  }))

const WITH_METRICS = { ...FIVE, settings: { ...FIVE.settings, 'metrics.enabled': 'true' } }

async function exportedLags(cluster: SimCluster, groupId: string): Promise<number[]> {
  const pattern = new RegExp(`^streambus_consumer_group_lag\\{group="${groupId}".*\\} (\\S+)$`, 'gm')
  const texts = await Promise.all([...cluster.machines.values()].map(({ broker }) => broker!.metrics.render()))
  return Array.from(texts.join('\n').matchAll(pattern), ([, value]) => Number(value))
}

test('an isolated coordinator neither reports nor exports its stale lag', () =>
  withSimCluster(WITH_METRICS, async cluster => {
    const assignment = [[4, 5, 2]]
    const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment }), index: 0 }
    for (const id of GROUPS) await commit(cluster, id, { orders: 0 })
    await cluster.healed()
    const groupId = GROUPS[(offsetsLeaders(cluster).indexOf(4) + 3) % 5]!
    cluster.isolate(4)
    await cluster.sleep(5_000)
    await cluster.produce(orders, '0123456789'.split(''))
    await cluster.sleep(2_000)
    expect(await exportedLags(cluster, groupId)).toEqual([10])
    const view = cluster.machine(4).running!.clusterView
    expect(await view.group(groupId)).toEqual({ value: null, missingBrokers: [4] })
    expect(await view.topics(['orders'])).toMatchObject({
      value: [{ partitions: [{ log: null }] }],
      missingBrokers: [4]
    })
    cluster.reconnect()
    await cluster.healed()
    await cluster.sleep(2_000)
    expect(await onAllBrokers(cluster, lags)).toEqual({ a: 10, b: 10, c: 10, d: 10, e: 10, missingBrokers: [] })
  }))

test('the survivors of a lost quorum keep reporting their groups, which no other broker can have taken over', () =>
  withSimCluster(FIVE, async cluster => {
    await createTopics(cluster)
    for (const id of GROUPS) await commit(cluster, id, { rf1: 0 })
    await cluster.healed()
    const groupId = GROUPS[(offsetsLeaders(cluster).indexOf(2) + 3) % 5]!
    await cluster.stop('kill', 3, 4, 5)
    await cluster.sleep(10_000)
    expect(await onAllBrokers(cluster, lags)).toMatchObject({ [groupId]: 10, missingBrokers: [3, 4, 5] })
  }))
