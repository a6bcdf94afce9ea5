// The members and the state of a share group survive the failover of its coordinator on five brokers.
import { coordinatorOf } from '@streambus/client'
import {
  alterShareGroupOffsetsApi,
  describeShareGroupOffsetsApi,
  shareAcknowledgeApi,
  shareFetchApi,
  shareGroupHeartbeatApi
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { errorName, finalError, retrying, type TopicRef } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const FIVE = { brokers: 5, settings: { 'offsets.topic.num.partitions': '1' } }
const groupId = 'g'

const coordinatorId = (cluster: SimCluster) => cluster.image.topicByName('__consumer_offsets')!.partitions[0]!.leader
const rpcs = (cluster: SimCluster, from: number, to: number) => cluster.machine(from).running!.data.broker(to)

function clientOf(cluster: SimCluster) {
  const session = cluster.session()
  const coordinator = () => coordinatorOf(session.client, groupId)
  return {
    heartbeat: (memberId: string, memberEpoch: number, subscribedTopicNames: string[] | null = null) =>
      retrying(session, async () => {
        const request = { groupId, memberId, memberEpoch, subscribedTopicNames }
        const response = await (await coordinator()).send(shareGroupHeartbeatApi, request)
        return { ...response, error: finalError(response.errorCode) }
      }),
    startAtZero: ({ name }: TopicRef) =>
      retrying(session, async () => {
        const topics = [{ topicName: name, partitions: [{ partitionIndex: 0, startOffset: 0 }] }]
        finalError((await (await coordinator()).send(alterShareGroupOffsetsApi, { groupId, topics })).errorCode)
      }),
    offsets: () =>
      retrying(session, async () => {
        const request = { groups: [{ groupId, topics: null }] }
        const [group] = (await (await coordinator()).send(describeShareGroupOffsetsApi, request)).groups
        finalError(group?.errorCode)
        return group?.topics[0]?.partitions[0]
      })
  }
}

/** The topic has 10 records on one broker, which has no replica of the group's partition. */
async function setUp(cluster: SimCluster) {
  const client = clientOf(cluster)
  await client.offsets()
  await cluster.healed()
  const { replicas } = cluster.image.topicByName('__consumer_offsets')!.partitions[0]!
  const leaderId = cluster.ids.find(id => !replicas.includes(id))!
  const topic = await cluster.admin.createTopic({ name: 'jobs', assignment: [[leaderId]] })
  await cluster.produce({ topic, index: 0 }, '0123456789'.split(''))
  await client.startAtZero(topic)
  const owner = { groupId, topicId: topic.id, partition: 0, ownerId: 'first' }
  const load = { ...owner, leaderEpoch: cluster.partition({ topic, index: 0 })!.leaderEpoch, fromSlot: 0 }
  const progress = { startOffset: 1, nextOffset: 6, unfinishedCount: 3, leaderEpoch: 0 }
  const write = { ...owner, sequence: 1, progress, pages: [{ slot: 3, bytes: Buffer.from('jobs') }] }
  const call = rpcs(cluster, leaderId, coordinatorId(cluster))
  await call('loadShareState', [load])
  expect(await call('writeShareStates', [[write]])).toEqual(['NONE'])
  return { client, leaderId, load, write }
}

test('a new coordinator has the members, the owner and the pages, and expires the silent member', () =>
  withSimCluster(FIVE, async cluster => {
    const { client, leaderId, load, write } = await setUp(cluster)
    const live = await client.heartbeat('live', 0, ['jobs'])
    const silent = await client.heartbeat('silent', 0, ['jobs'])
    await cluster.stop('kill', coordinatorId(cluster))
    for (let second = 0; second < 55; second += 5) {
      const { memberEpoch } = live
      expect(await client.heartbeat('live', memberEpoch)).toMatchObject({
        error: 'NONE',
        memberEpoch,
        assignment: null
      })
      await cluster.sleep(5_000)
    }
    expect((await client.heartbeat('silent', silent.memberEpoch)).error).toBe('UNKNOWN_MEMBER_ID')
    expect(await client.offsets()).toMatchObject({ startOffset: 1, lag: 7 })

    const call = rpcs(cluster, leaderId, coordinatorId(cluster))
    expect(await call('writeShareStates', [[{ ...write, pages: [{ slot: 3, bytes: null }] }]])).toEqual(['NONE'])
    const { pages } = await call('loadShareState', [{ ...load, ownerId: 'second' }])
    expect(pages.map(({ slot, bytes }) => `${slot} ${Buffer.from(bytes!).toString()}`)).toEqual(['3 jobs'])
    expect(await call('writeShareStates', [[{ ...write, sequence: 2 }]])).toEqual(['FENCED_STATE_EPOCH'])

    await cluster.stop('kill', leaderId)
    expect(await client.offsets()).toMatchObject({ startOffset: 1, lag: -1 })
  }))

test('an isolated coordinator confirms neither a new write nor a repeated one', () =>
  withSimCluster(FIVE, async cluster => {
    const { write } = await setUp(cluster)
    const id = coordinatorId(cluster)
    cluster.isolate(id)
    for (const sequence of [1, 2]) {
      const [error] = await rpcs(cluster, id, id)('writeShareStates', [[{ ...write, sequence }]])
      expect(['NOT_COORDINATOR', 'COORDINATOR_NOT_AVAILABLE']).toContain(error)
    }
  }))

test('a replaced owner does not reject an acknowledgement on the evidence of its stale state', () =>
  withSimCluster(FIVE, async cluster => {
    const { client, leaderId, load } = await setUp(cluster)
    await client.startAtZero({ name: 'jobs', id: load.topicId })
    const connection = await cluster.session().client.node(leaderId)
    const requestOf = (shareSessionEpoch: number, offsets: readonly number[]) => {
      const acknowledgementBatches = offsets.map(at => ({ firstOffset: at, lastOffset: at, acknowledgeTypes: [1] }))
      const topics = [{ topicId: load.topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
      return { groupId, memberId: 'worker', shareSessionEpoch, topics }
    }
    const errorOf = async (epoch: number) =>
      errorName(
        (await connection.send(shareAcknowledgeApi, requestOf(epoch, [50]))).responses[0]?.partitions[0]?.errorCode
      )
    const limits = { maxWaitMs: 500, minBytes: 1, maxRecords: 1, batchSize: 1, forgottenTopicsData: [] }
    await connection.send(shareFetchApi, { ...requestOf(0, []), ...limits })
    expect(await errorOf(1)).toBe('INVALID_REQUEST')
    await rpcs(cluster, leaderId, coordinatorId(cluster))('loadShareState', [{ ...load, ownerId: 'successor' }])
    expect(await errorOf(2)).toBe('NOT_LEADER_OR_FOLLOWER')
  }))
