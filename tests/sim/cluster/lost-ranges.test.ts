// When all replicas have lost an offset range, the other records can still be read and replicated.
import { expect, test } from 'vitest'
import type { PartitionRef } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const segment = (offset: number) => `/data/orders-0/${String(offset).padStart(20, '0')}.log`

async function create(cluster: SimCluster, replicas: readonly number[]): Promise<PartitionRef> {
  const configs = { 'segment.bytes': '1024' }
  return { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [replicas], configs }), index: 0 }
}

/** One batch per letter, and two batches per segment. */
async function write(cluster: SimCluster, orders: PartitionRef, letters: string): Promise<void> {
  for (const letter of letters) await cluster.produce(orders, [letter.repeat(400)])
}

async function expectEverywhere(cluster: SimCluster, orders: PartitionRef, letters: string): Promise<void> {
  await cluster.healed()
  for (const id of cluster.partition(orders)!.replicas) {
    expect((await cluster.read(orders, id)).records.map(({ value }) => value?.[0]).join('')).toBe(letters)
  }
}

test.for([
  { lost: 0, left: 'cdef' },
  { lost: 2, left: 'abef' }
])('the only replica is reassigned after it has lost segment $lost, also across a restart', ({ lost, left }) =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await create(cluster, [1])
    await write(cluster, orders, 'abcdef')
    await cluster.stop('graceful', 1)
    cluster.damage(1, { kind: 'delete', path: segment(lost) })
    await cluster.admin.reassign(orders, [1, 2, 3])
    cluster.start(1)
    await expectEverywhere(cluster, orders, left)
  })
)

test('records at reused offsets are replicated after the operator has accepted the loss of a tail', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await create(cluster, [1, 2])
    await cluster.stop('graceful', 2)
    await write(cluster, orders, 'abcd')
    await cluster.stop('graceful', 1)
    cluster.damage(1, { kind: 'truncate', path: segment(2), sizeBytes: 500 })
    cluster.start(1)
    await cluster.sleep(2_000)
    await cluster.stop('graceful', 1)
    cluster.damage(1, { kind: 'delete', path: `${segment(2)}.corrupt` })
    cluster.start(1)
    await cluster.sleep(2_000)
    expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
    await write(cluster, orders, 'xyz')
    cluster.start(2)
    await expectEverywhere(cluster, orders, 'abxyz')
  }))

test.for([0, 2])('lost segment %i is not skipped while a replica that may have it is down', lost =>
  withSimCluster({ brokers: 5 }, async cluster => {
    const orders = await create(cluster, [3, 4, 5])
    await cluster.admin.setConfig(orders.topic, 'min.insync.replicas', '1')
    await cluster.stop('graceful', 5)
    await write(cluster, orders, 'abcdef')
    await cluster.stop('graceful', 4)
    await cluster.stop('graceful', 3)
    cluster.damage(3, { kind: 'delete', path: segment(lost) })
    cluster.start(3, 5)
    await cluster.sleep(5_000)
    expect(await cluster.admin.elect(orders, 'unclean')).toBe('NONE')
    await cluster.sleep(5_000)
    expect(cluster.partition(orders)?.isr).toEqual([3])
    expect(await cluster.read(orders, 3)).toMatchObject({ startOffset: 0, problem: 'KAFKA_STORAGE_ERROR' })
    cluster.start(4)
    await expectEverywhere(cluster, orders, 'abcdef')
  })
)
