// The documented limits on stored values, at their boundaries: through replication, a full restart and deletion.
import { coordinatorOf } from '@streambus/client'
import {
  consumerGroupHeartbeatApi,
  deleteGroupsApi,
  describeTransactionsApi,
  endTxnApi,
  joinGroupApi,
  leaveGroupApi,
  offsetCommitApi,
  offsetFetchApi,
  syncGroupApi
} from '@streambus/protocol'
import { RecordBatchBuilder } from '@streambus/protocol/records'
import { expect, test } from 'vitest'
import { initProducerId, produce } from '../../faults/safety/producers.ts'
import { errorName, finalError, retrying, type Session } from '../../faults/safety/session.ts'
import { withSimCluster } from './scripted.ts'
import type { SimCluster } from './sim-cluster.ts'

const TEXT_BYTES_MAX = 32_767
const BATCH_BYTES_MAX = 1_048_588
const LONGEST_TOPIC = 'n'.repeat(249)
const settings = {
  'offsets.topic.num.partitions': '2',
  'transaction.state.log.num.partitions': '2',
  'log.segment.bytes': String(4 * BATCH_BYTES_MAX)
}

type Connection = Awaited<ReturnType<typeof coordinatorOf>>

function limitTest(name: string, script: (cluster: SimCluster, session: Session) => Promise<void>): void {
  test(name, { timeout: 60_000 }, () =>
    withSimCluster({ brokers: 3, settings, linesMax: 30 }, cluster => script(cluster, cluster.session()))
  )
}

async function restart(cluster: SimCluster, options: { isBusy?: boolean } = {}): Promise<void> {
  await cluster.stop('power', ...cluster.ids)
  cluster.start(...cluster.ids)
  await cluster.healed(options)
}

function inGroup<T>(session: Session, groupId: string, request: (connection: Connection) => Promise<T>): Promise<T> {
  return retrying(session, async () => request(await coordinatorOf(session.client, groupId)))
}

function deleteGroup(session: Session, groupId: string): Promise<string> {
  return inGroup(session, groupId, async connection => {
    const { results } = await connection.send(deleteGroupsApi, { groupsNames: [groupId] })
    return finalError(results[0]?.errorCode)
  })
}

limitTest('the longest group id, topic name and offset metadata', async (cluster, session) => {
  await cluster.admin.createTopic({ name: LONGEST_TOPIC, assignment: [[1, 2, 3]] })
  const groupId = 'g'.repeat(TEXT_BYTES_MAX)
  const commit = (committedMetadata: string) =>
    inGroup(session, groupId, async connection => {
      const topics = [
        { name: LONGEST_TOPIC, partitions: [{ partitionIndex: 0, committedOffset: 7, committedMetadata }] }
      ]
      const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics }
      const response = await connection.send(offsetCommitApi, request, { version: 8 })
      return finalError(response.topics[0]?.partitions[0]?.errorCode)
    })
  const committed = () =>
    inGroup(session, groupId, async connection => {
      const request = { groups: [{ groupId, topics: null }], requireStable: false }
      const [group] = (await connection.send(offsetFetchApi, request, { version: 8 })).groups
      finalError(group?.errorCode)
      return group?.topics[0]?.partitions[0]?.metadata
    })
  const metadata = '€'.repeat(4_096)
  expect([await commit(metadata), await commit(`${metadata}x`)]).toEqual(['NONE', 'OFFSET_METADATA_TOO_LARGE'])
  await restart(cluster)
  expect(await committed()).toBe(metadata)
  expect(await deleteGroup(session, groupId)).toBe('NONE')
  await restart(cluster)
  expect(await committed()).toBeUndefined()
})

limitTest('a classic group whose every text is as long as allowed', async (cluster, session) => {
  const [groupId = '', protocolType = '', name = ''] = ['g', 't', 'p'].map(each => each.repeat(TEXT_BYTES_MAX))
  // The coordinator derives a static member's id from its instance id.
  const groupInstanceId = 'i'.repeat(TEXT_BYTES_MAX)
  const { memberId, generationId } = await inGroup(session, groupId, async connection => {
    const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 1_000 }
    const protocols = [{ name, metadata: Buffer.of(1) }]
    const request = { groupId, ...timeouts, memberId: '', groupInstanceId, protocolType, protocols, reason: null }
    const response = await connection.send(joinGroupApi, request, { version: 9 })
    expect(finalError(response.errorCode)).toBe('NONE')
    return response
  })
  const sync = () =>
    inGroup(session, groupId, async connection => {
      const assignments = [{ memberId, assignment: Buffer.of(2) }]
      const request = {
        groupId,
        generationId,
        memberId,
        groupInstanceId,
        protocolType,
        protocolName: name,
        assignments
      }
      return finalError((await connection.send(syncGroupApi, request, { version: 5 })).errorCode)
    })
  expect(await sync()).toBe('NONE')
  await restart(cluster)
  expect(await sync()).toBe('NONE')
  await inGroup(session, groupId, async connection => {
    const members = [{ memberId, groupInstanceId, reason: null }]
    finalError((await connection.send(leaveGroupApi, { groupId, members }, { version: 5 })).errorCode)
  })
  expect(await deleteGroup(session, groupId)).toBe('NONE')
  await restart(cluster)
})

limitTest("a classic group whose assignment exceeds one batch of the coordinator's log", async (_, session) => {
  const groupId = 'large'
  let memberId = ''
  const rebalance = (assignment: Buffer) =>
    inGroup(session, groupId, async connection => {
      const member = { groupId, groupInstanceId: 'one', protocolType: 'consumer' }
      const protocols = [{ name: 'range', metadata: Buffer.of(1) }]
      const join = { ...member, memberId, protocols, sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 1_000, reason: null }
      const joined = await connection.send(joinGroupApi, join, { version: 9 })
      expect(finalError(joined.errorCode)).toBe('NONE')
      memberId = joined.memberId
      const assignments = [{ memberId, assignment }]
      const sync = { ...member, memberId, generationId: joined.generationId, protocolName: 'range', assignments }
      return finalError((await connection.send(syncGroupApi, sync, { version: 5 })).errorCode)
    })
  expect(await rebalance(Buffer.alloc(BATCH_BYTES_MAX))).toBe('RECORD_LIST_TOO_LARGE')
  expect(await rebalance(Buffer.alloc(BATCH_BYTES_MAX - 1_000))).toBe('NONE')
})

limitTest('a consumer group with the longest ids and topic pattern', async (cluster, session) => {
  await cluster.admin.createTopic({ name: LONGEST_TOPIC, assignment: [[1, 2, 3]] })
  const [groupId = '', memberId = '', rackId = ''] = ['g', 'm', 'r'].map(each => each.repeat(TEXT_BYTES_MAX))
  const heartbeat = (memberEpoch: number, subscribedTopicRegex: string | null) =>
    inGroup(session, groupId, async connection => {
      const unchanged = { instanceId: null, subscribedTopicNames: null, serverAssignor: null, topicPartitions: [] }
      const member = { groupId, memberId, memberEpoch, rackId, rebalanceTimeoutMs: 1_000, subscribedTopicRegex }
      const response = await connection.send(consumerGroupHeartbeatApi, { ...unchanged, ...member }, { version: 1 })
      return { error: finalError(response.errorCode), epoch: response.memberEpoch }
    })
  const pattern = (length: number): string => `[${'n'.repeat(length - 3)}]+`
  expect((await heartbeat(0, pattern(4_097))).error).toBe('INVALID_REGULAR_EXPRESSION')
  const joined = await heartbeat(0, pattern(4_096))
  expect(joined.error).toBe('NONE')
  await restart(cluster)
  expect((await heartbeat(joined.epoch, null)).error).toBe('NONE')
  expect((await heartbeat(-1, null)).error).toBe('NONE')
  expect(await deleteGroup(session, groupId)).toBe('NONE')
  await restart(cluster)
})

function batchOfSize(sizeBytes: number, producer: object = {}): Buffer {
  const build = (valueBytes: number): Buffer => {
    const builder = new RecordBatchBuilder()
    builder.append({ key: null, value: Buffer.alloc(valueBytes, 'v'), timestamp: 1 })
    return builder.build(producer)
  }
  return build(2 * (sizeBytes - 100) + 100 - build(sizeBytes - 100).length)
}

limitTest('the largest batch, in a transaction with the longest id', async (cluster, session) => {
  const topic = await cluster.admin.createTopic({ name: LONGEST_TOPIC, assignment: [[1, 2, 3]] })
  const partition = { topic, index: 0 }
  const transactionalId = 't'.repeat(TEXT_BYTES_MAX)
  const id = await initProducerId(session, transactionalId)
  const send = async (sizeBytes: number) => {
    const records = batchOfSize(sizeBytes, { ...id, baseSequence: 0, isTransactional: true })
    expect(records.length).toBe(sizeBytes)
    return (await retrying(session, () => produce(session, partition, { records, transactionalId }))).error
  }
  expect([await send(BATCH_BYTES_MAX + 1), await send(BATCH_BYTES_MAX)]).toEqual(['MESSAGE_TOO_LARGE', 'NONE'])
  await restart(cluster, { isBusy: true })
  const state = await retrying(session, async () => {
    const connection = await coordinatorOf(session.client, transactionalId, 'transaction')
    finalError(
      (await connection.send(endTxnApi, { transactionalId, ...id, committed: true }, { version: 5 })).errorCode
    )
    const [described] = (await connection.send(describeTransactionsApi, { transactionalIds: [transactionalId] }))
      .transactionStates
    return errorName(described?.errorCode)
  })
  expect(state).toBe('NONE')
  await restart(cluster)
  for (const broker of cluster.ids) expect((await cluster.read(partition, broker)).records).toHaveLength(1)
  expect(await cluster.admin.deleteTopic(topic)).toBe('NONE')
  await restart(cluster)
})

limitTest('a metadata batch as large as the failover of 100,000 partitions', async cluster => {
  const quorums = cluster.ids.flatMap(id => cluster.machine(id).running?.quorum ?? [])
  const name = 'x'.repeat(300 * 100_000)
  const leader = quorums.find(({ status }) => status.role === 'leader') ?? expect.fail('there is a controller')
  await leader.propose([{ type: 'config', resource: 'group', name, key: 'k', value: null }])
  await restart(cluster)
})
