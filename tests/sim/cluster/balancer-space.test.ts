// The replica balancer and brokers with little disk space: it starts no move that cannot complete, and says why.
import { describeBalanceApi } from '@streambus/protocol'
import { expect, test, vi } from 'vitest'
import type { TopicRef } from '../../faults/safety/session.ts'
import { CoordinatorError } from './parts.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const LIMIT = { timeout: 120_000 }
/** A partition of `createTopic` has about 20 kB. */
const DISK_BYTES = { small: 20_000, large: 200_000 }
const WAITING = { state: 'waiting', reason: 'disk-full', message: expect.stringContaining('the disk of broker 2') }

/** Creates a topic with two partitions of one replica, whose placement the controller chooses. */
async function createTopic(cluster: SimCluster, name: string, batches: number): Promise<TopicRef> {
  const topic = await cluster.admin.createTopic({ name, assignment: { numPartitions: 2, replicationFactor: 1 } })
  for (let i = 0; i < 2 * batches; i++) await cluster.produce({ topic, index: i % 2 }, ['x'.repeat(900)])
  return topic
}

async function join(cluster: SimCluster): Promise<void> {
  cluster.start(cluster.addMachine())
  await cluster.healed()
}

/** Makes a broker report a disk of this size, on which only the topics' segments take space. */
function resizeDisk(cluster: SimCluster, id: number, totalBytes: number): void {
  const { disk } = cluster.machine(id)
  vi.spyOn(disk, 'space').mockImplementation(() => {
    const logs = [...(cluster.machine(id).running?.partitions.all() ?? [])]
    const usedBytes = logs.reduce((sum, { log }) => sum + log.sizeBytes, 0)
    return { device: 'memory', totalBytes, availableBytes: Math.max(0, totalBytes - usedBytes), inodes: null }
  })
}

/** Returns a function that tells how often a broker has begun to copy a replica of the topic. */
function countAttempts(cluster: SimCluster, id: number, topic: TopicRef): () => number {
  let [count, wasAdding] = [0, false]
  cluster.loop.afterEach(() => {
    const isAdding = cluster.image.topicById(topic.id)?.partitions.some(({ adding }) => adding?.includes(id)) === true
    if (isAdding && !wasAdding) count++
    wasAdding = isAdding
  })
  return () => count
}

const hostsOf = (cluster: SimCluster, { id }: TopicRef) =>
  cluster.image
    .topicById(id)
    ?.partitions.flatMap(({ replicas }) => replicas)
    .toSorted((a, b) => a - b)
const status = async (cluster: SimCluster) => (await cluster.session().client.any()).send(describeBalanceApi, {})
const balanced = (cluster: SimCluster) =>
  cluster.until(() => (cluster.image.balance.isPending ? 'the round is pending' : null), 60_000)
const moving = (cluster: SimCluster) =>
  cluster.until(() => (cluster.image.balance.moves.length > 0 ? null : 'no move has started'))

test('a round moves what fits on a small disk, and the rest once there is space', LIMIT, () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const [large, small] = [await createTopic(cluster, 'large', 20), await createTopic(cluster, 'small', 1)]
    const attempts = countAttempts(cluster, 2, large)
    await join(cluster)
    resizeDisk(cluster, 2, DISK_BYTES.small)
    await cluster.sleep(40_000)
    expect([attempts(), hostsOf(cluster, small)]).toEqual([0, [1, 2]])
    expect(await status(cluster)).toMatchObject(WAITING)
    resizeDisk(cluster, 2, DISK_BYTES.large)
    await balanced(cluster)
    expect(hostsOf(cluster, large)).toEqual([1, 2])
  })
)

test('a drain avoids a small disk, and waits if there is no other', LIMIT, () =>
  withSimCluster({ brokers: 1, settings: { 'auto.replica.rebalance.enable': 'false' } }, async cluster => {
    const topic = await createTopic(cluster, 'large', 20)
    const attempts = countAttempts(cluster, 2, topic)
    await join(cluster)
    resizeDisk(cluster, 2, DISK_BYTES.small)
    await cluster.admin.alterBalance({ leavingBrokers: [1] })
    await cluster.sleep(5_000)
    expect(await status(cluster)).toMatchObject(WAITING)
    await join(cluster)
    await cluster.until(() => (hostsOf(cluster, topic)?.includes(1) ? 'broker 1 has a replica' : null))
    expect([attempts(), hostsOf(cluster, topic)]).toEqual([0, [3, 3]])
  })
)

test('a move that no longer fits is cancelled before the disk is full, and is not repeated', LIMIT, () =>
  withSimCluster({ brokers: 1, settings: { 'replica.rebalance.bytes.per.second': '2000' } }, async cluster => {
    const topic = await createTopic(cluster, 'large', 60)
    const attempts = countAttempts(cluster, 2, topic)
    await join(cluster)
    await moving(cluster)
    resizeDisk(cluster, 2, 50_000)
    cluster.loop.afterEach(() => expect(cluster.image.brokers.get(2)?.isFull).not.toBe(true))
    await cluster.sleep(60_000)
    expect([attempts(), hostsOf(cluster, topic)]).toEqual([1, [1, 1]])
    expect(await status(cluster)).toMatchObject(WAITING)
  })
)

test('a move that exceeds a disk quota is repeated at growing intervals, and after a restart', LIMIT, () =>
  withSimCluster({ brokers: 1, settings: { 'replica.rebalance.interval.ms': '100' } }, async cluster => {
    const topic = await createTopic(cluster, 'large', 1)
    const attempts = countAttempts(cluster, 2, topic)
    await join(cluster)
    const machine = cluster.machine(2)
    const ends = [0, 1].map(index => machine.disk.failAlways('write', { code: 'EDQUOT', path: `/large-${index}/` }))
    machine.hasDiskErrors = true
    await moving(cluster)
    await cluster.sleep(25_000)
    expect(attempts()).toBe(1)
    expect(await status(cluster)).toMatchObject(WAITING)
    await cluster.sleep(50_000)
    expect(attempts()).toBe(2)
    for (const end of ends) end()
    await cluster.stop('graceful', 2)
    cluster.start(2)
    await cluster.until(() => (cluster.image.balance.isPending ? 'the round is pending' : null), 15_000)
  })
)

test('a broker of an earlier release gets replicas, and one whose space is unknown does not', LIMIT, () =>
  withSimCluster({ brokers: 1 }, async cluster => {
    const topic = await createTopic(cluster, 'large', 1)
    await join(cluster)
    const space = vi.spyOn(cluster.machine(2).running?.diskWatch as { spareSpace(): unknown }, 'spareSpace')
    space.mockReturnValue(null)
    await cluster.sleep(20_000)
    expect(hostsOf(cluster, topic)).toEqual([1, 1])
    space.mockImplementation(() => {
      throw new CoordinatorError('UNSUPPORTED_VERSION', 'this release has no RPC spareSpace')
    })
    await balanced(cluster)
    expect(hostsOf(cluster, topic)).toEqual([1, 2])
  })
)
