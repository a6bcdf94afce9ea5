// A corrupt replica that leads while the intact one is down serves no wrong data, and recovers when that one returns.

import { coordinatorOf } from '@streambus/client'
import { errorByCode, offsetCommitApi, offsetFetchApi } from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { retrying } from '../../faults/safety/session.ts'
import type { Leadership } from '../broker-parts.ts'
import { createPartition, startServing, valuesOf } from './partition-script.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const settings = { 'offsets.topic.num.partitions': '1', 'min.insync.replicas': '1' }
const SEGMENT = `/data/__consumer_offsets-0/${'0'.repeat(20)}.log`

async function commit(cluster: SimCluster, groupId: string, committedOffset: number): Promise<void> {
  const session = cluster.session()
  const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
  await retrying(session, async () => {
    const connection = await coordinatorOf(session.client, groupId)
    const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics }
    const response = await connection.send(offsetCommitApi, request, { version: 8 })
    if (response.topics[0]?.partitions[0]?.errorCode !== 0) throw new Error('not committed')
  })
}

/** The committed offset, or the name of the error. */
async function fetchOffset(cluster: SimCluster, groupId: string): Promise<number | string | undefined> {
  const connection = await coordinatorOf(cluster.session().client, groupId)
  const groups = [{ groupId, topics: [{ name: 'orders', partitionIndexes: [0] }] }]
  const [group] = (await connection.send(offsetFetchApi, { groups, requireStable: false }, { version: 8 })).groups
  return group?.errorCode === 0 ? group.topics[0]?.partitions[0]?.committedOffset : errorByCode(group!.errorCode)?.name
}

/** Flips the lowest bit of the first committed offset, which still decodes. */
function corruptFirstOffset(cluster: SimCluster, id: number): void {
  const file = cluster.machine(id).disk.open(SEGMENT)
  const bytes = Buffer.alloc(200)
  file.read(bytes, 0)
  file.close()
  const position = bytes.indexOf(Buffer.of(0, 0, 0, 0, 0, 0, 0, 42), 61) + 7
  cluster.damage(id, { kind: 'flip', path: SEGMENT, position, bit: 0 })
}

test('a coordinator with a corrupt log is unavailable until the intact replica is back', () =>
  withSimCluster({ brokers: 5, settings }, async cluster => {
    await cluster.admin.createTopic({ name: 'orders', assignment: [[1]] })
    await commit(cluster, 'billing', 42)
    await commit(cluster, 'audit', 7)
    const offsets = { topic: cluster.image.topicByName('__consumer_offsets')!, index: 0 }
    await cluster.healed()
    const [intact, corrupt, third] = cluster.partition(offsets)!.replicas as [number, number, number]
    await cluster.stop('graceful', corrupt)
    corruptFirstOffset(cluster, corrupt)
    cluster.start(corrupt)
    await cluster.until(() => (cluster.partition(offsets)?.isr.includes(corrupt) ? null : 'not in the ISR'))
    await cluster.stop('graceful', intact, third)
    await cluster.sleep(2_000)
    expect(cluster.partition(offsets)).toMatchObject({ leader: corrupt, isr: [corrupt] })
    expect(await fetchOffset(cluster, 'billing')).toBe('COORDINATOR_NOT_AVAILABLE')

    cluster.start(intact, third)
    await cluster.sleep(10_000)
    await cluster.healed()
    expect([await fetchOffset(cluster, 'billing'), await fetchOffset(cluster, 'audit')]).toEqual([42, 7])
  }))

test('without another replica, a coordinator skips a corrupt batch instead of applying it', () =>
  withSimCluster({ brokers: 1, settings }, async cluster => {
    await cluster.admin.createTopic({ name: 'orders', assignment: [[1]] })
    await commit(cluster, 'billing', 42)
    await commit(cluster, 'audit', 7)
    await cluster.stop('graceful', 1)
    corruptFirstOffset(cluster, 1)
    cluster.start(1)
    await cluster.sleep(2_000)
    expect([await fetchOffset(cluster, 'billing'), await fetchOffset(cluster, 'audit')]).toEqual([-1, 7])
  }))

test('a leader with a corrupt uncommitted batch, which no follower can copy, yields to an eligible replica', () =>
  withSimCluster({ brokers: 3 }, async cluster => {
    const orders = await createPartition(cluster, 'orders', [2, 3], { 'min.insync.replicas': '2' })
    await cluster.produce(orders, ['committed'])
    await cluster.stop('graceful', 3)
    const { running, disk } = cluster.machine(2)
    const batch = new RecordBatchBuilder().append({ value: Buffer.from('tail'), timestamp: 0 }).build()
    ;(running!.partitions.leaderById(orders.topic.id, 0) as Leadership).appendFromClient(batch, 13)
    // A follower joins the ISR only once it has all records of earlier epochs.
    await cluster.stop('graceful', 2)
    await startServing(cluster, 2)
    const path = `/data/orders-0/${'0'.repeat(20)}.log`
    disk.flipBit(path, cluster.machine(2).readFile(path).indexOf('tail'), 0)
    cluster.start(3)
    await cluster.healed()
    expect(await valuesOf(cluster, orders, 2)).toEqual(['committed'])
  }))
