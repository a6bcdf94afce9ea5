// Planned leader changes on five brokers, under a producer with acks=1.
import { createRequire } from 'node:module'
import { expect, test } from 'vitest'
import type { PartitionRef } from '../../faults/safety/session.ts'
import type * as producers from './acks-one-producer.ts'
import { createPartition, logged, replicaOn, untilIsr } from './partition-script.ts'
import { CoordinatorError } from './parts.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

// Loaded as in scripted.ts.
const { AcksOneProducer } = createRequire(import.meta.url)('./acks-one-producer.ts') as typeof producers
const FLAWLESS = { lost: [], reordered: [], storedDespiteError: [] }

interface Scene extends Readonly<Record<'controller' | 'leader' | 'successor' | 'follower' | 'spare', number>> {
  readonly cluster: SimCluster
  readonly orders: PartitionRef
  readonly producer: producers.AcksOneProducer
}

/** The successor is 100 ms away from the other brokers, so each commit takes 200 ms. */
function withScene(script: (scene: Scene) => Promise<void>, settings: Record<string, string> = {}): Promise<void> {
  const options = { brokers: 5, settings: { 'auto.leader.rebalance.enable': 'false', ...settings } }
  return withSimCluster(options, async cluster => {
    const controller = cluster.controllerId ?? -1
    const [leader = -1, successor = -1, follower = -1, spare = -1] = cluster.ids.filter(id => id !== controller)
    const orders = await createPartition(cluster, 'orders', [leader, successor, follower])
    await cluster.healed()
    cluster.tcp.distances.set(`n${successor}`, 100)
    const producer = new AcksOneProducer(cluster, orders, 10)
    await producer.progress()
    await script({ cluster, orders, producer, controller, leader, successor, follower, spare })
  })
}

function preferSuccessor({ cluster, orders, leader, successor, follower }: Scene): Promise<unknown> {
  return cluster.admin.reassign(orders, [successor, leader, follower])
}

/** Starts a preferred election that no client retries. */
async function elect(scene: Scene): Promise<void> {
  const { cluster, orders, controller } = scene
  await preferSuccessor(scene)
  void cluster.machine(controller).running?.cluster.electLeaders([{ topicId: orders.topic.id, index: 0 }], false)
}

async function untilHandover({ cluster, leader }: Scene): Promise<void> {
  const leadership = cluster.machine(leader).running?.partitions.leader('orders', 0)
  if (typeof leadership !== 'object') throw new Error('the leader has changed already')
  await cluster.until(() => (leadership.handover === null ? 'no handover begins' : null))
}

function untilReplaced(cluster: SimCluster, partition: PartitionRef, id: number, timeoutMs?: number): Promise<void> {
  return cluster.until(() => (cluster.partition(partition)?.leader === id ? `${id} still leads` : null), timeoutMs)
}

/** Until the leader changes, its records reach the successor only in bursts, and so later than the metadata. */
async function stallSuccessor({ cluster, orders, leader, successor }: Scene): Promise<void> {
  cluster.tcp.distances.clear()
  const isLeading = (): boolean => cluster.partition(orders)?.leader === leader
  const endOn = (id: number): number => replicaOn(cluster, orders, id)?.log.logEndOffset ?? 0
  while (isLeading()) {
    cluster.tcp.network.cuts.add(`n${leader}>n${successor}`)
    await cluster.sleep(100)
    cluster.reconnect()
    // The link stays open until TCP has retransmitted.
    const endOffset = endOn(leader)
    while (isLeading() && endOn(successor) < endOffset) await cluster.sleep(1)
  }
}

async function outcomeOf({ cluster, producer }: Scene): Promise<producers.ProducerOutcome> {
  await cluster.sleep(1_000)
  await producer.progress()
  await producer.stop()
  await cluster.sleep(1_000)
  return producer.outcome()
}

const AUTOMATIC = { 'auto.leader.rebalance.enable': 'true', 'leader.imbalance.check.interval.seconds': '1' }
const LONG_SESSION = { 'broker.session.timeout.ms': '9000' }

const CHANGES: [string, (scene: Scene) => unknown, Record<string, string>?][] = [
  ['a controlled shutdown', ({ cluster, leader }) => cluster.stop('graceful', leader)],
  ['a shutdown of the leader and its successor', each => each.cluster.stop('graceful', each.leader, each.successor)],
  ['a shutdown of the leader and the controller', each => each.cluster.stop('graceful', each.leader, each.controller)],
  ['ElectLeaders', scene => preferSuccessor(scene).then(() => scene.cluster.admin.elect(scene.orders))],
  ['an automatic preferred election', preferSuccessor, AUTOMATIC],
  ['a removal of the leader', each => each.cluster.admin.reassign(each.orders, [each.successor, each.follower])],
  ['a move to another broker', each => each.cluster.admin.reassign(each.orders, [each.successor, each.spare])],
  ['a decommission', ({ cluster, leader }) => cluster.leave(leader)],
  [
    'a full disk',
    ({ cluster, leader }) => cluster.machine(leader).running?.cluster.reportDiskFull({ nodeId: leader, isFull: true })
  ],
  [
    'a resignation',
    ({ cluster, leader }) => {
      const leadership = cluster.machine(leader).running?.partitions.leader('orders', 0)
      if (typeof leadership === 'object') leadership.inSync?.yieldLeadership()
    }
  ]
]

test.for(CHANGES)('%s loses, reorders and duplicates nothing', ([, change, settings]) =>
  withScene(async scene => {
    const { cluster, orders, leader } = scene
    await cluster.admin.setConfig(orders.topic, 'min.insync.replicas', '1')
    const stalls = stallSuccessor(scene)
    await cluster.sleep(50)
    await change(scene)
    await untilReplaced(cluster, orders, leader)
    await stalls
    expect(await outcomeOf(scene)).toEqual(FLAWLESS)
  }, settings)
)

test('planted: a handover does not wait for the successor', () =>
  withScene(async scene => {
    const { cluster, leader, successor } = scene
    cluster.tcp.network.cuts.add(`n${leader}>n${successor}`)
    await cluster.sleep(100)
    await elect(scene)
    await cluster.sleep(300)
    cluster.reconnect()
    expect((await outcomeOf(scene)).lost).toEqual([])
    expect(cluster.partition(scene.orders)?.leader).toBe(successor)
  }))

test('a controlled shutdown chooses another successor if the first one cannot fetch', () =>
  withScene(async scene => {
    const { cluster, orders, leader, successor, follower } = scene
    cluster.tcp.network.cuts.add(`n${leader}>n${successor}`)
    await cluster.sleep(300)
    await cluster.stop('graceful', leader)
    expect((await outcomeOf(scene)).lost).toEqual([])
    expect(cluster.partition(orders)?.leader).toBe(follower)
  }))

test('a cancelled reassignment that removes the leader loses nothing', () =>
  withScene(async scene => {
    const { cluster, orders, successor, leader, controller, spare } = scene
    await cluster.stop('graceful', controller)
    await cluster.admin.reassign(orders, [spare, successor, controller])
    await cluster.until(async () => ((await cluster.admin.elect(orders)) === 'NONE' ? null : `${leader} still leads`))
    await cluster.sleep(1_000)
    expect(await cluster.admin.reassign(orders, null)).toBe('NONE')
    await untilReplaced(cluster, orders, spare)
    expect(await outcomeOf(scene)).toEqual(FLAWLESS)
  }))

test('the leader resumes, in order, if the controller fails before the election', () =>
  withScene(async scene => {
    const { cluster, orders, producer, controller, leader } = scene
    await elect(scene)
    await untilHandover(scene)
    await cluster.stop('kill', controller)
    await producer.progress(1_500)
    const uncommittedCount = (): number =>
      producer.acknowledged.length - (replicaOn(cluster, orders, leader)?.highWatermark ?? 0)
    await cluster.sleep(1_000)
    expect(uncommittedCount()).toBeLessThanOrEqual(0)
    await cluster.sleep(10_000)
    expect(uncommittedCount()).toBeGreaterThan(0)
    expect(await outcomeOf(scene)).toEqual(FLAWLESS)
    expect([cluster.partition(orders)?.leader, producer.rejected]).toEqual([leader, []])
  }))

test('a leader that learns of its replacement late loses nothing', () =>
  withScene(async scene => {
    const { cluster, controller, leader } = scene
    await elect(scene)
    await untilHandover(scene)
    cluster.tcp.network.cuts.add(`n${controller}>n${leader}`)
    await cluster.sleep(4_000)
    cluster.reconnect()
    expect(await outcomeOf(scene)).toMatchObject({ lost: [], reordered: [] })
  }, LONG_SESSION))

test('a successor that does not catch up delays its election for a bounded time, and no failover', () =>
  withScene(
    async scene => {
      const { cluster, orders, leader, successor, follower, spare } = scene
      const other = await createPartition(cluster, 'other', [spare, follower])
      // A broker that has just started is not elected automatically.
      await cluster.sleep(5_000)
      // The session of this broker expires during the handover.
      cluster.pause(spare)
      await cluster.sleep(6_700)
      await preferSuccessor(scene)
      cluster.tcp.network.cuts.add(`n${leader}>n${successor}`)
      await untilHandover(scene)
      expect(cluster.partition(other)?.leader).toBe(spare)
      await untilReplaced(cluster, other, spare)
      expect(cluster.partition(orders)?.leader).toBe(leader)
      await untilReplaced(cluster, orders, leader, 2_300)
      await logged(cluster, 'the next leader has not caught up in time')
    },
    { ...AUTOMATIC, ...LONG_SESSION }
  ))

test('acks=1 is not acknowledged early while the followers are short of disk space', () =>
  withScene(async scene => {
    const { cluster, orders, leader, successor, follower } = scene
    const repairs = [successor, follower].map(id => cluster.machine(id).fillDisk('/nothing/'))
    await cluster.sleep(4_000)
    // From now on, the followers do not copy the topic.
    await cluster.admin.setConfig(orders.topic, 'streambus.retention.keep.unfinished.jobs', 'true')
    await cluster.sleep(6_000)
    await cluster.stop('graceful', leader)
    await cluster.sleep(3_000)
    for (const repair of repairs) repair()
    cluster.start(leader)
    expect((await outcomeOf(scene)).lost).toEqual([])
  }))

test('a leader warns if its only successor lacks records and does not fetch', () =>
  withScene(async ({ cluster, orders, leader, successor, follower }) => {
    await cluster.stop('graceful', follower)
    cluster.tcp.network.cuts.add(`n${successor}>n${leader}`)
    await untilIsr(cluster, orders, [leader])
    await cluster.stop('graceful', leader)
    await logged(cluster, 'the next leader has not caught up in time')
  }))

test('a leader of a release without handovers is replaced at once', () =>
  withScene(async scene => {
    const { cluster, orders, leader } = scene
    const unsupported = () => Promise.reject(new CoordinatorError('UNSUPPORTED_VERSION', 'unknown RPC'))
    cluster.machine(leader).running?.peers.serve(new Map([['prepareHandover', unsupported]]))
    await elect(scene)
    await untilReplaced(cluster, orders, leader, 200)
  }))
