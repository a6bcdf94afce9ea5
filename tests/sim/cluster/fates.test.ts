// The exact fates on a calm cluster, asked through a broker that has neither the records nor the groups' state.

import { commitOffsets, coordinatorOf, fetchCommitted, setConfigs } from '@streambus/client'
import { FATES, sumFates } from '@streambus/diagnosis/fates'
import {
  fetchApi,
  joinGroupApi,
  leaveGroupApi,
  offsetCommitApi,
  offsetDeleteApi,
  offsetFetchApi,
  syncGroupApi
} from '@streambus/protocol'
import { encodeAssignment, encodeSubscription } from '@streambus/protocol/consumer-protocol'
import { expect, test } from 'vitest'
import { undelete } from '../../faults/safety/deleted-topics.ts'
import { readReplica } from '../../faults/safety/read-replica.ts'
import type { PartitionRef } from '../../faults/safety/session.ts'
import { Watcher } from './incidents/watcher.ts'
import { deleteOnce } from './safety/undelete.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const SETTINGS = { 'offsets.topic.num.partitions': '1', 'delete.topic.retention.ms': '3600000' }
const OPTIONS = { brokers: 5, settings: SETTINGS }
const TEN = Array.from({ length: 10 }, () => 'order')

async function createOrders(cluster: SimCluster): Promise<PartitionRef> {
  const orders = { topic: await cluster.admin.createTopic({ name: 'orders', assignment: [[1, 2]] }), index: 0 }
  await cluster.produce(orders, TEN)
  return orders
}

/** Sends one Fetch request, and ignores its error. */
async function fetchOnce(client: ReturnType<SimCluster['session']>['client'], fetchOffset: number): Promise<void> {
  const topics = [{ topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 1 }] }]
  const { connection } = await client.leader('orders', 0)
  await connection.send(fetchApi, { maxWaitMs: 0, minBytes: 0, maxBytes: 1, topics }, { version: 12 })
}

/** The only member of a classic group that subscribes to `orders`. */
async function join(cluster: SimCluster, groupId: string, { client } = cluster.session()) {
  await fetchCommitted(client, [groupId])
  const coordinator = await coordinatorOf(client, groupId)
  const protocols = [{ name: 'range', metadata: encodeSubscription({ topics: ['orders'] }) }]
  const request = { groupId, memberId: '', sessionTimeoutMs: 300_000, protocolType: 'consumer', protocols }
  const { generationId, memberId } = await coordinator.send(joinGroupApi, request, { version: 3 })
  const assignment = encodeAssignment({ partitions: [{ topic: 'orders', partitions: [0] }] })
  const sync = { groupId, memberId, generationId, assignments: [{ memberId, assignment }] }
  await coordinator.send(syncGroupApi, sync, { version: 3 })
  return {
    async fetch(from: PartitionRef, fromOffset: number) {
      await readReplica((await client.leader('orders', from.index)).connection, from, { fromOffset })
    },
    async commit(committedOffset: number) {
      const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }]
      const commit = { groupId, memberId, generationIdOrMemberEpoch: generationId, topics }
      await coordinator.send(offsetCommitApi, commit, { version: 7 })
      await cluster.sleep(1_500)
    },
    leave: () => coordinator.send(leaveGroupApi, { groupId, memberId }, { version: 1 }),
    async startOffsets(partitionIndexes: number[]) {
      const fetch = { groupId, topics: [{ name: 'orders', partitionIndexes }], groups: [] }
      const { topics } = await coordinator.send(offsetFetchApi, fetch, { version: 7 })
      return topics[0]?.partitions.map(({ committedOffset }) => committedOffset)
    }
  }
}

function viewOf(cluster: SimCluster) {
  const { replicas = [] } = cluster.image.topicByName('__consumer_offsets')?.partitions[0] ?? {}
  const id = [3, 4, 5].find(each => each !== replicas[0]) as number
  return cluster.machine(id).running!.clusterView
}

async function fatesOf(cluster: SimCluster, offsets: number[]): Promise<Record<string, string[]>> {
  const records = offsets.map(offset => ({ partition: 0, offset }))
  const query = { topic: 'orders', topicId: cluster.image.topicByName('orders')?.id ?? null, records }
  const { value, missingBrokers } = await viewOf(cluster).fates(query)
  expect(missingBrokers).toEqual([])
  const texts = value.map(({ groupId, fates }) => [
    groupId,
    fates.map(each => `${each.fate} ${each.reason ?? ''}`.trim())
  ])
  return Object.fromEntries(texts)
}

async function countsOf(cluster: SimCluster, groupId: string): Promise<Record<string, number | null>> {
  await cluster.sleep(6_000)
  const counts = sumFates((await viewOf(cluster).group(groupId)).value?.lag.fates ?? [])
  return Object.fromEntries(FATES.filter(fate => counts[fate] !== 0).map(fate => [fate, counts[fate]]))
}

test('each group has its own fates, which outlast a full restart and the deletion of the topic', () =>
  withSimCluster(OPTIONS, async cluster => {
    const orders = await createOrders(cluster)
    const [billing, search] = [await join(cluster, 'billing'), await join(cluster, 'search')]
    const { client } = cluster.session()
    for (const offset of [0, 8]) await commitOffsets(client, 'audit', [{ topic: 'orders', partition: 0, offset }])
    await billing.fetch(orders, 0)
    await billing.commit(4)
    await search.commit(2)
    await search.fetch(orders, 6)
    await search.commit(10)
    await cluster.produce(orders, TEN)
    expect(await fatesOf(cluster, [1, 3, 7, 12])).toEqual({
      audit: ['skipped reset', 'skipped reset', 'skipped reset', 'waiting'],
      billing: ['finished', 'finished', 'inProgress', 'waiting'],
      search: ['none', 'skipped seek', 'finished', 'waiting']
    })
    expect(await countsOf(cluster, 'billing')).toEqual({ finished: 4, inProgress: 6, waiting: 10 })

    await cluster.stop('power', ...cluster.ids)
    cluster.start(...cluster.ids)
    await cluster.healed()
    expect(await countsOf(cluster, 'search')).toEqual({ skipped: 4, finished: 4, waiting: 10 })
    await cluster.until(async () => ((await cluster.admin.deleteRecords(orders, 12)) ? null : 'DeleteRecords fails'))
    expect(await countsOf(cluster, 'search')).toEqual({ skipped: 4, finished: 4, deleted: 2, waiting: 8 })

    await deleteOnce(cluster, orders.topic.id)
    expect(await countsOf(cluster, 'search')).toEqual({ skipped: 4, finished: 4, deleted: 10 })
    const before = ['skipped seek', 'finished', 'deleted delete-records']
    expect((await fatesOf(cluster, [3, 7, 11, 12]))['search']).toEqual([...before, 'deleted topic-deleted'])
    expect(await undelete(cluster.session(), orders.topic, {})).toBe('NONE')
    expect(await countsOf(cluster, 'search')).toEqual({ skipped: 4, finished: 4, deleted: 2, waiting: 8 })
  }))

test('a skipped record is finished once the group has gone back to it', () =>
  withSimCluster(OPTIONS, async cluster => {
    const orders = await createOrders(cluster)
    const billing = await join(cluster, 'billing')
    for (const offset of [0, 10]) await billing.commit(offset)
    expect(await fatesOf(cluster, [5])).toEqual({ billing: ['skipped seek'] })
    await billing.commit(5)
    expect(await fatesOf(cluster, [4, 5])).toEqual({ billing: ['skipped seek', 'waiting'] })
    await billing.fetch(orders, 5)
    await billing.commit(10)
    expect(await fatesOf(cluster, [4, 5])).toEqual({ billing: ['skipped seek', 'finished'] })
  }))

test.for([
  ['the running member', 10, 'no-offset'],
  ['a new member', 10, 'no-offset'],
  ['a new member whose client id another group uses', 10, 'no-offset'],
  ['a consumer with manual assignment', 10, 'no-offset'],
  ['a new member', 2, 'reset']
] as const)('%s commits the log end after OFFSET_OUT_OF_RANGE at offset %i: %s', ([committer, fetchOffset, reason]) =>
  withSimCluster(OPTIONS, async cluster => {
    const orders = await createOrders(cluster)
    const session = cluster.session()
    const { client } = session
    let member = await join(cluster, 'billing', session)
    await member.fetch(orders, 0)
    await member.commit(10)
    await cluster.produce(orders, TEN)
    await cluster.until(async () => ((await cluster.admin.deleteRecords(orders, 14)) ? null : 'DeleteRecords fails'))
    if (committer !== 'the running member') await member.leave()
    await cluster.sleep(15_000)
    if (committer.includes('another group')) {
      const search = await join(cluster, 'search', session)
      for (const offset of [14, 15]) await search.commit(offset)
    }
    if (committer.includes('new member')) member = await join(cluster, 'billing', session)
    await fetchOnce(client, fetchOffset)
    if (committer.includes('member')) await member.commit(20)
    else await commitOffsets(client, 'billing', [{ topic: 'orders', partition: 0, offset: 20 }])
    expect((await fatesOf(cluster, [13, 16]))['billing']).toEqual(['deleted delete-records', `skipped ${reason}`])
  })
)

test.for([
  ['resumes its earlier fetches', false],
  ['reconnects', true]
] as const)('a member that %s after OFFSET_OUT_OF_RANGE, and seeks later, has skipped by a seek', ([, reconnects]) =>
  withSimCluster(OPTIONS, async cluster => {
    const orders = await createOrders(cluster)
    const session = cluster.session()
    const member = await join(cluster, 'billing', session)
    await member.commit(0)
    await cluster.until(async () => ((await cluster.admin.deleteRecords(orders, 4)) ? null : 'DeleteRecords fails'))
    if (!reconnects) await member.fetch(orders, 4)
    await fetchOnce(session.client, 0)
    if (reconnects) await (await session.client.leader('orders', 0)).connection.close()
    await member.fetch(orders, 4)
    await cluster.produce(orders, TEN)
    await member.fetch(orders, 15)
    await member.commit(20)
    expect((await fatesOf(cluster, [9, 12, 15]))['billing']).toEqual(['finished', 'skipped seek', 'finished'])
  })
)

test('a group whose subscription is unknown is not a reader of every topic', () =>
  withSimCluster(OPTIONS, async cluster => {
    await createOrders(cluster)
    await join(cluster, 'billing')
    const coordinator = await coordinatorOf(cluster.session().client, 'other')
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const request = { groupId: 'other', memberId: '', sessionTimeoutMs: 300_000, protocolType: 'consumer', protocols }
    await coordinator.send(joinGroupApi, request, { version: 3 })
    expect(Object.keys(await fatesOf(cluster, [0]))).toEqual(['billing'])
  }))

test('a topic that is deleted in use is one incident for all its groups, until it is undeleted', () =>
  withSimCluster(OPTIONS, async cluster => {
    const orders = await createOrders(cluster)
    for (const [groupId, offset] of Object.entries({ billing: 4, search: 7, audit: 10 })) {
      const member = await join(cluster, groupId)
      await member.fetch(orders, 0)
      await member.commit(offset)
    }
    await deleteOnce(cluster, orders.topic.id)
    const watcher = new Watcher(cluster)
    const [incident] = (await watcher.run(25))[0]?.incidents ?? []
    expect([...watcher.seen]).toEqual(['topic-deleted topic orders'])
    expect(incident?.consequences.map(({ title }) => title)).toEqual([
      'Group billing: 6 records deleted unfinished',
      'Group search: 3 records deleted unfinished'
    ])
    expect(incident?.next).toContain('streambus topic undelete')
    expect(await undelete(cluster.session(), orders.topic, {})).toBe('NONE')
    const causes = (await watcher.run(90))[0]?.incidents.map(({ cause }) => cause)
    expect(causes).not.toContain('topic-deleted')
  }))

test('a commit stays pending while its fates cannot be stored', () =>
  withSimCluster({ ...OPTIONS, settings: { ...SETTINGS, 'offsets.topic.replication.factor': '1' } }, async cluster => {
    await createOrders(cluster)
    const { client } = cluster.session()
    const reset = (offset: number) => commitOffsets(client, 'audit', [{ topic: 'orders', partition: 0, offset }])
    await reset(0)
    await cluster.sleep(6_000)
    await reset(8)
    const leader = cluster.image.topicByName('__consumer_offsets')?.partitions[0]?.leader as number
    const repair = cluster.machine(leader).fillDisk('/data/__consumer_offsets')
    await cluster.sleep(3_000)
    repair()
    await cluster.sleep(10_000)
    expect(await fatesOf(cluster, [3])).toEqual({ audit: ['skipped reset'] })
  }))

test('a finished offset of a compacted topic is unknown once the log no longer shows whether it had a record', () =>
  withSimCluster(OPTIONS, async cluster => {
    const orders = await createOrders(cluster)
    await cluster.admin.setConfig(orders.topic, 'cleanup.policy', 'compact,delete')
    const billing = await join(cluster, 'billing')
    await billing.fetch(orders, 0)
    await billing.commit(10)
    await cluster.admin.setConfig(orders.topic, 'cleanup.policy', 'delete')
    await cluster.until(async () => ((await cluster.admin.deleteRecords(orders, 3)) ? null : 'DeleteRecords fails'))
    expect(await fatesOf(cluster, [2, 3])).toEqual({ billing: ['unknown possible-gap', 'finished'] })
    await deleteOnce(cluster, orders.topic.id)
    await cluster.sleep(6_000)
    expect(await fatesOf(cluster, [3])).toEqual({ billing: ['unknown possible-gap'] })
  }))

test('a subscriber starts an added partition at its beginning, unless its setting leaves that to the client', () =>
  withSimCluster(OPTIONS, async cluster => {
    const orders = await createOrders(cluster)
    const [billing, search] = [await join(cluster, 'billing'), await join(cluster, 'search')]
    const setting = new Map([['consumer.added.partitions.offset.reset', 'client']])
    await setConfigs(await cluster.session().client.any(), { type: 'group', name: 'search' }, setting)
    for (const member of [billing, search]) expect(await member.startOffsets([0])).toEqual([-1])
    for (const count of [2, 3]) await cluster.admin.addPartition(orders.topic, count, [count + 1])
    await cluster.healed()
    expect(await billing.startOffsets([0, 1, 2])).toEqual([-1, 0, 0])
    expect(await search.startOffsets([0, 1, 2])).toEqual([-1, -1, -1])
    expect(await (await join(cluster, 'new')).startOffsets([0, 1, 2])).toEqual([-1, -1, -1])
    expect((await fetchCommitted(cluster.session().client, ['billing']))[0]?.offsets).toEqual([])
  }))

test('an added partition waits for a stopped group from its log start, until the group’s offsets are deleted', () =>
  withSimCluster(OPTIONS, async cluster => {
    const orders = await createOrders(cluster)
    for (const groupId of ['billing', 'search']) {
      const member = await join(cluster, groupId)
      await member.commit(10)
      await member.leave()
    }
    await cluster.admin.addPartition(orders.topic, 2, [3])
    const added = { ...orders, index: 1 }
    await cluster.produce(added, TEN)
    for (const groupId of ['billing', 'search']) expect(await countsOf(cluster, groupId)).toEqual({ waiting: 10 })
    await cluster.until(async () => ((await cluster.admin.deleteRecords(added, 3)) ? null : 'DeleteRecords fails'))
    // Mirrors and offset resets use the list of all offsets.
    expect((await fetchCommitted(cluster.session().client, ['billing']))[0]?.offsets).toMatchObject([
      { partition: 0, offset: 10 },
      { partition: 1, offset: 3 }
    ])
    expect(await (await join(cluster, 'billing')).startOffsets([0, 1])).toEqual([10, 3])
    const deleteOffset = async (partitionIndex: number): Promise<unknown> => {
      const request = { groupId: 'search', topics: [{ name: 'orders', partitions: [{ partitionIndex }] }] }
      return (await coordinatorOf(cluster.session().client, 'search')).send(offsetDeleteApi, request)
    }
    await commitOffsets(cluster.session().client, 'search', [{ topic: 'orders', partition: 1, offset: 10 }])
    await deleteOffset(1)
    await cluster.sleep(6_000)
    expect((await fetchCommitted(cluster.session().client, ['search']))[0]?.offsets).toMatchObject([{ partition: 0 }])
    await deleteOffset(0)
    expect(await (await join(cluster, 'search')).startOffsets([0, 1])).toEqual([-1, -1])
  }))
