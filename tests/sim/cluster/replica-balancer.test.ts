// The replica balancer in whole simulated brokers: joins, drains, pins, the pause switch and the throttle.
import { decommissionBrokers, describeBalance } from '@streambus/admin'
import {
  type AlterBalanceRequest,
  alterBalanceApi,
  applyReplicaPlanApi,
  createTopicsApi,
  describeBalanceApi
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { errorName, finalError, retrying, type TopicRef } from '../../faults/safety/session.ts'
import { nextCut, restoreLastCut } from './remote/backup-script.ts'
import { withSimCluster } from './scripted.ts'
import { SimCluster } from './sim-cluster.ts'
import { STORE_URL, TieredPartition } from './tiered-topic.ts'

const LIMIT = { timeout: 120_000 }
const SWITCH = 'auto.replica.rebalance.enable'

/** Creates a topic whose replicas the controller places. */
async function placedTopic(cluster: SimCluster, name: string, numPartitions: number, replicationFactor: number) {
  const topics = [{ name, numPartitions, replicationFactor, assignments: [], configs: [] }]
  const response = await (await cluster.session().client.any()).send(createTopicsApi, { topics, timeoutMs: 5_000 })
  expect(response.topics[0]?.errorCode).toBe(0)
  return { name, id: response.topics[0]?.topicId ?? '' }
}

/** Creates a partition that a throttled replica needs several fetches to copy. */
async function largeTopic(cluster: SimCluster, replicas: readonly number[]): Promise<void> {
  const topic = await cluster.admin.createTopic({ name: 'large', assignment: [replicas] })
  for (let i = 0; i < 40; i++) await cluster.produce({ topic, index: 0 }, ['x'.repeat(900)])
}

async function alter(cluster: SimCluster, change: Partial<AlterBalanceRequest>): Promise<string> {
  const request = { leavingBrokers: [], stayingBrokers: [], unpinnedTopics: [], ...change }
  return errorName((await (await cluster.session().client.any()).send(alterBalanceApi, request)).errorCode)
}

function status(cluster: SimCluster) {
  const session = cluster.session()
  return retrying(session, async () => {
    const response = await (await session.client.any()).send(describeBalanceApi, {})
    finalError(response.errorCode)
    return response
  })
}

async function join(cluster: SimCluster, count = 1): Promise<void> {
  cluster.start(...Array.from({ length: count }, () => cluster.addMachine()))
  await cluster.healed()
}

const balanced = (cluster: SimCluster) =>
  cluster.until(() => (cluster.image.balance.isPending ? 'the round is pending' : null), 120_000)
const moving = (cluster: SimCluster) =>
  cluster.until(() => (cluster.image.balance.moves.length > 0 ? null : 'no move has started'))
const replicasOf = (cluster: SimCluster, { id }: TopicRef) =>
  cluster.image.topicById(id)?.partitions.map(({ replicas }) => replicas) ?? []
const countsOf = (cluster: SimCluster, topic: TopicRef) =>
  cluster.ids.map(id => replicasOf(cluster, topic).filter(each => each.includes(id)).length)

test('three brokers grow to five across a controller failover, and drain back to three', LIMIT, () =>
  withSimCluster({ brokers: 3, settings: { 'replica.rebalance.max.moves': '2' } }, async cluster => {
    const topic = await placedTopic(cluster, 't', 10, 3)
    for (let index = 0; index < 10; index++) await cluster.produce({ topic, index }, ['a'])
    cluster.loop.afterEach(() => expect(cluster.image.balance.moves.length).toBeLessThan(3))
    await join(cluster, 2)
    expect(await status(cluster)).toMatchObject({ state: 'waiting', reason: 'planning', movesLeft: -1 })
    await moving(cluster)
    const controllerId = cluster.controllerId as number
    await cluster.stop('kill', controllerId)
    await cluster.sleep(5_000)
    const whileDown = replicasOf(cluster, topic)
    await cluster.sleep(15_000)
    expect(replicasOf(cluster, topic)).toEqual(whileDown)
    expect(await status(cluster)).toMatchObject({ state: 'waiting', reason: 'broker-down' })
    cluster.start(controllerId)
    await balanced(cluster)
    await cluster.sleep(7_000)
    const brokers = cluster.ids.map(brokerId => ({ brokerId, replicas: 6, leaders: 2, sizeBytes: 6 * 69 }))
    expect(await status(cluster)).toMatchObject({ state: 'balanced', movesLeft: 0, bytesLeft: 0, brokers })
    const withoutSizes = await describeBalance(cluster.session().client, { omitsSizes: true })
    expect(withoutSizes.brokers).toMatchObject(brokers.map(broker => ({ ...broker, sizeBytes: null })))

    const explicit = await cluster.admin.createTopic({ name: 'explicit', assignment: [[1, 5]] })
    await cluster.stop('graceful', 4)
    expect(await alter(cluster, { leavingBrokers: [4, 5] })).toBe('NONE')
    await cluster.sleep(5_000)
    expect(countsOf(cluster, topic)).toEqual([6, 6, 6, 6, 6])
    cluster.start(4)
    await cluster.healed()
    expect(countsOf(cluster, await placedTopic(cluster, 'new', 6, 1))).toEqual([2, 2, 2, 0, 0])
    expect(await cluster.admin.reassign({ topic: explicit, index: 0 }, [4])).toBe('INVALID_REPLICA_ASSIGNMENT')
    expect(await cluster.admin.addPartition(explicit, 2, [1, 4])).toBe('INVALID_REPLICA_ASSIGNMENT')
    for (let i = 0; i < 30 && (await status(cluster)).drainingPartitions > 0; i++) await cluster.sleep(1_000)
    expect(countsOf(cluster, topic)).toEqual([10, 10, 10, 0, 0])
    expect(replicasOf(cluster, explicit)).toEqual([[1, 2]])
    for (const id of [5, 4]) expect(await cluster.leave(id)).toBe(true)
    expect(cluster.image.balance.leavingIds).toEqual([])
    for (let index = 0; index < 10; index++) expect(await cluster.produce({ topic, index }, ['b'])).toBe(1)
  })
)

test('a pause holds as soon as it is committed, although the controller is slow to apply metadata', LIMIT, () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const topic = await placedTopic(cluster, 'orders', 6, 1)
    await join(cluster)
    await cluster.until(() => (cluster.image.balance.remaining === null ? 'there is no plan' : null))
    const { metadata, controller } = cluster.machine(cluster.controllerId!).running!
    const stall = Promise.withResolvers<void>()
    metadata.onImage(() => stall.promise)
    // The listeners apply the first record, and then stall.
    for (const value of ['true', 'false']) {
      const records = [{ type: 'config', resource: 'broker', name: '', key: SWITCH, value }] as const
      void controller.execute(
        'alter_configs',
        () => ({ records, respond: () => null }),
        () => null
      )
      await cluster.sleep(100)
    }
    await cluster.sleep(3_000)
    stall.resolve()
    expect(countsOf(cluster, topic)).toEqual([6, 0])
  })
)

test('nothing moves during a pause, and explicit assignments stay until they are unpinned', LIMIT, () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const created = await cluster.admin.createTopic({ name: 'created', assignment: [[1], [1]] })
    const reassigned = await placedTopic(cluster, 'reassigned', 2, 1)
    const planned = await placedTopic(cluster, 'planned', 2, 1)
    const onNewBroker = () => [created, reassigned, planned].map(topic => countsOf(cluster, topic)[1])
    await cluster.admin.setConfig(null, SWITCH, 'false')
    await join(cluster)
    for (const index of [0, 1]) await cluster.admin.reassign({ topic: reassigned, index }, [1])
    const topics = [{ name: 'planned', partitions: [0, 1].map(partitionIndex => ({ partitionIndex, replicas: [1] })) }]
    await (await cluster.session().client.any()).send(applyReplicaPlanApi, { topics })
    await cluster.sleep(20_000)
    expect(await status(cluster)).toMatchObject({ state: 'paused', pinnedPartitions: 4 })
    expect(onNewBroker()).toEqual([0, 0, 0])
    await cluster.admin.setConfig(null, SWITCH, 'true')
    await balanced(cluster)
    expect(onNewBroker()).toEqual([0, 0, 1])
    expect(await alter(cluster, { unpinnedTopics: ['created', 'missing'] })).toBe('UNKNOWN_TOPIC_OR_PARTITION')
    expect(await alter(cluster, { leavingBrokers: [9] })).toBe('BROKER_ID_NOT_REGISTERED')
    expect(await alter(cluster, { leavingBrokers: [1, 2] })).toBe('INVALID_REQUEST')
    expect(await alter(cluster, { unpinnedTopics: ['reassigned'] })).toBe('NONE')
    await balanced(cluster)
    expect(onNewBroker()).toEqual([0, 1, 1])
  })
)

test(
  'the throttle rises until a move catches up with producers, and a move to a leaving broker is cancelled',
  LIMIT,
  () =>
    withSimCluster({ brokers: 1, settings: { 'replica.rebalance.bytes.per.second': '200' } }, async cluster => {
      const topic = await placedTopic(cluster, 't', 2, 1)
      const writeUntil = async (isDone: () => boolean): Promise<void> => {
        for (let second = 0; !isDone(); second++) {
          expect(second).toBeLessThan(200)
          for (const index of [0, 1]) await cluster.produce({ topic, index }, ['x'.repeat(500)])
          await cluster.sleep(1_000)
        }
      }
      await join(cluster)
      await writeUntil(() => cluster.image.balance.throttleFactor > 1)
      const progress = await status(cluster)
      expect(progress).toMatchObject({ state: 'moving', runningMoves: 1, movesLeft: 1, bytesPerSecond: 400 })
      expect(progress.bytesLeft).toBeGreaterThan(2_500)
      await alter(cluster, { leavingBrokers: [2] })
      await cluster.sleep(2_000)
      expect(replicasOf(cluster, topic)).toEqual([[1], [1]])
      await balanced(cluster)
      await alter(cluster, { stayingBrokers: [2] })
      await writeUntil(() => !cluster.image.balance.isPending)
      expect(countsOf(cluster, topic)).toEqual([1, 1])
      expect(await status(cluster)).toMatchObject({ state: 'balanced', bytesPerSecond: 200 })
    })
)

const THROTTLED = { 'replica.rebalance.bytes.per.second': '200', 'replica.rebalance.max.moves': '1' }

test('the throttle does not rise for a stalled move without producers', LIMIT, () =>
  withSimCluster({ brokers: 2, settings: { 'follower.replication.throttled.rate': '1' } }, async cluster => {
    await largeTopic(cluster, [2])
    await alter(cluster, { leavingBrokers: [2] })
    await cluster.sleep(25_000)
    expect(cluster.image.balance).toMatchObject({ moves: [{ replicas: [1] }], throttleFactor: 1 })
  })
)

test('the next move does not inherit a raised throttle', LIMIT, () =>
  withSimCluster({ brokers: 2, settings: THROTTLED }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 't', assignment: [[2], [2]] })
    for (let i = 0; i < 5; i++) await cluster.produce({ topic, index: 0 }, ['x'.repeat(500)])
    await alter(cluster, { leavingBrokers: [2] })
    for (let second = 0; cluster.image.balance.throttleFactor === 1; second++) {
      expect(second).toBeLessThan(60)
      await cluster.produce({ topic, index: 0 }, ['x'.repeat(500)])
      await cluster.sleep(1_000)
    }
    await cluster.until(() => (cluster.image.balance.moves[0]?.index === 1 ? null : 'the second move has not started'))
    expect(cluster.image.balance.throttleFactor).toBe(1)
  })
)

test('an upgraded cluster balances only after it is enabled and its partitions are unpinned', LIMIT, () => {
  const cluster = new SimCluster({ brokers: 1 })
  cluster.machine(1).maxVersion = 4
  return cluster.run(async () => {
    const topic = await placedTopic(cluster, 't', 4, 1)
    expect((await status(cluster)).errorMessage).toContain('metadata.version=30')
    expect(await alter(cluster, { unpinnedTopics: null })).toBe('UNSUPPORTED_VERSION')
    expect(await cluster.admin.setConfig(null, SWITCH, 'true')).toBe('INVALID_CONFIG')
    cluster.machine(1).maxVersion = null
    await cluster.stop('graceful', 1)
    cluster.start(1)
    await join(cluster)
    expect(await cluster.admin.raiseMetadataVersion(30)).toBe('NONE')
    expect(await status(cluster)).toMatchObject({ state: 'paused', pinnedPartitions: 4 })
    await cluster.admin.setConfig(null, SWITCH, 'true')
    await alter(cluster, { unpinnedTopics: null })
    await balanced(cluster)
    expect(countsOf(cluster, topic)).toEqual([2, 2])
  })
})

/** Starts `cluster leave`. The returned function waits for its outcome: `left`, or the error message. */
function startLeave(
  cluster: SimCluster,
  ids: readonly number[],
  isUnclean: boolean,
  restartWaitMs?: number
): () => Promise<string> {
  for (const id of ids) cluster.machine(id).isLeaving = true
  const options = { isUnclean, restartWaitMs, isDryRun: false, confirm: async () => true, notify: () => {} }
  let outcome = ''
  void decommissionBrokers(cluster.session().client, ids, options).then(
    () => (outcome = 'left'),
    (error: Error) => (outcome = error.message)
  )
  return () => cluster.until(() => (outcome === '' ? 'cluster leave hangs' : null)).then(() => outcome)
}

/** No move starts in the first minute of a drain. */
const SLOW_DRAIN = { 'replica.rebalance.interval.ms': '60000' }
const marked = (cluster: SimCluster) =>
  cluster.until(() => (cluster.image.balance.leavingIds.length > 0 ? null : 'no broker is leaving'))

test('--unclean keeps the records of a broker that stays down during its drain', LIMIT, () =>
  withSimCluster({ brokers: 3, settings: SLOW_DRAIN }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 't', assignment: [[3]] })
    await cluster.produce({ topic, index: 0 }, ['a'])
    const outcome = startLeave(cluster, [3], true, 2_000)
    await marked(cluster)
    await cluster.stop('graceful', 3)
    expect(await outcome()).toContain('no other broker has the records of t-0')
    cluster.start(3)
    expect(await cluster.produce({ topic, index: 0 }, ['b'])).toBe(1)
  })
)

test('cluster leave fails if a broker rejoins while another one is drained', LIMIT, () =>
  withSimCluster({ brokers: 4, settings: SLOW_DRAIN }, async cluster => {
    await cluster.admin.createTopic({ name: 't', assignment: [[4]] })
    const outcome = startLeave(cluster, [3, 4], false, 0)
    await marked(cluster)
    await cluster.stop('graceful', 3)
    await cluster.until(() => (cluster.image.brokers.has(3) ? 'broker 3 is registered' : null))
    await cluster.sleep(5_000)
    cluster.start(3)
    await cluster.until(() => (cluster.image.brokers.has(3) ? null : 'broker 3 has not rejoined'))
    await cluster.admin.setConfig(null, 'replica.rebalance.interval.ms', '1000')
    expect(await outcome()).toMatch(/broker 3.*joined again/)
  })
)

test('a broker that restarts during its drain is unregistered only when it is live again', LIMIT, () =>
  withSimCluster({ brokers: 3, settings: SLOW_DRAIN }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 't', assignment: [[3, 1]] })
    const outcome = startLeave(cluster, [3], false)
    await marked(cluster)
    await cluster.stop('kill', 3)
    await cluster.admin.setConfig(null, 'replica.rebalance.interval.ms', '1000')
    await cluster.sleep(10_000)
    expect(replicasOf(cluster, topic)).toEqual([[3, 1]])
    cluster.start(3)
    expect(await outcome()).toBe('left')
    const { disk, logDirs } = cluster.machine(3)
    await cluster.forget(3)
    expect(disk.exists(`${logDirs[0]}/left-the-cluster`)).toBe(true)
  })
)

test('--unclean decommissions a live broker with an offline partition', LIMIT, () =>
  withSimCluster({ brokers: 5, settings: { 'min.insync.replicas': '1' } }, async cluster => {
    const partition = { topic: await cluster.admin.createTopic({ name: 't', assignment: [[5, 4]] }), index: 0 }
    await cluster.produce(partition, ['a'])
    await cluster.stop('graceful', 4)
    await cluster.produce(partition, ['lost'])
    await cluster.stop('kill', 5)
    cluster.machine(5).wipe()
    cluster.start(4, 5)
    await cluster.healed({ isExempt: () => true })
    expect(await startLeave(cluster, [5], false)()).toContain('there is no leader for t-0')
    expect(await startLeave(cluster, [5], true)()).toBe('left')
    expect(await cluster.produce(partition, ['b'])).toBe(1)
  })
)

test.each([3, 4])('--cancel keeps broker 4 while its replicas move at once because broker %i is down', LIMIT, downId =>
  withSimCluster({ brokers: 4, settings: { 'follower.replication.throttled.rate': '1' } }, async cluster => {
    await largeTopic(cluster, [1, 4])
    await cluster.stop('graceful', downId)
    await cluster.sleep(3_000)
    const outcome = startLeave(cluster, [4], false)
    await cluster.sleep(3_000)
    expect(cluster.image.topicByName('large')?.partitions[0]?.removing).toEqual([4])
    await alter(cluster, { stayingBrokers: [4] })
    expect(await outcome()).toContain('was cancelled')
    expect(cluster.image.brokers.has(4)).toBe(true)
  })
)

test('a restored cluster resumes its round, and balances and drains tiered partitions', LIMIT, () => {
  const settings = {
    'remote.storage.url': STORE_URL,
    'remote.backup.interval.ms': '1000',
    'remote.log.manager.task.interval.ms': '1000',
    'log.retention.check.interval.ms': '1000'
  }
  return withSimCluster({ brokers: 1, settings }, async cluster => {
    await nextCut(cluster)
    await cluster.admin.setConfig(null, SWITCH, 'false')
    const partitions: TieredPartition[] = []
    for (const name of 'abc') {
      const partition = await TieredPartition.create(cluster, [1], {}, name)
      await partition.write('abcde')
      await partition.until(() => partition.localStarts(1), '4')
      partitions.push(partition)
    }
    await alter(cluster, { unpinnedTopics: null })
    await join(cluster, 2)
    await nextCut(cluster)
    await restoreLastCut(cluster)
    settings['remote.storage.url'] = `${STORE_URL}-restored`
    cluster.start(...cluster.ids)
    await cluster.healed()
    await cluster.admin.setConfig(null, SWITCH, 'true')
    await balanced(cluster)
    expect(new Set(partitions.map(({ leader }) => leader))).toEqual(new Set([1, 2, 3]))
    for (const partition of partitions) await partition.write('fg')
    expect(await cluster.leave(3)).toBe(true)
    for (const partition of partitions) {
      expect(await partition.readLetters()).toBe('abcdefg')
      await partition.until(() => (partition.remote?.segments.at(-1)?.endOffset ?? 0) > 4, true)
    }
  })
})

test('two dead brokers leave together although the replication factor must fall', LIMIT, () =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 't', assignment: [[1, 2, 3, 4]] })
    await cluster.stop('graceful', 4, 5)
    await cluster.sleep(3_000)
    expect(await startLeave(cluster, [4, 5], false)()).toBe('left')
    expect(replicasOf(cluster, topic)).toEqual([[1, 2, 3]])
  })
)

test('two leaving brokers leave although the second one dies during the drain', LIMIT, () =>
  withSimCluster({ brokers: 5, settings: SLOW_DRAIN }, async cluster => {
    const topic = await cluster.admin.createTopic({ name: 't', assignment: [[1, 4, 5]] })
    const outcome = startLeave(cluster, [4, 5], false, 2_000)
    await marked(cluster)
    await cluster.stop('kill', 5)
    await cluster.admin.setConfig(null, 'replica.rebalance.interval.ms', '1000')
    await cluster.sleep(15_000)
    expect(cluster.image.brokers.has(5)).toBe(false)
    expect(await outcome()).toBe('left')
    expect(new Set(replicasOf(cluster, topic)?.[0])).toEqual(new Set([1, 2, 3]))
  })
)

test.each([
  { ids: [4, 5], expected: /broker 5.*was cancelled/ },
  { ids: [4], expected: /^left$/ }
])('cluster leave $ids keeps the replicas of broker 5 after its --cancel', LIMIT, ({ ids, expected }) =>
  withSimCluster({ brokers: 5, settings: SLOW_DRAIN }, async cluster => {
    await cluster.admin.createTopic({ name: 'drained', assignment: [[4]] })
    const topic = await cluster.admin.createTopic({ name: 't', assignment: [[1, 2, 3, 4, 5]] })
    await alter(cluster, { leavingBrokers: [5] })
    await cluster.sleep(1_000)
    const outcome = startLeave(cluster, ids, false)
    await cluster.until(() => (cluster.image.balance.leavingIds.includes(4) ? null : 'broker 4 is not leaving'))
    await alter(cluster, { stayingBrokers: [5] })
    await cluster.admin.setConfig(null, 'replica.rebalance.interval.ms', '1000')
    expect(await outcome()).toMatch(expected)
    expect(new Set(replicasOf(cluster, topic)[0])).toEqual(new Set([1, 2, 3, 5]))
  })
)
