import {
  type ApiSchema,
  consumerGroupHeartbeatApi,
  errorByCode,
  type Input,
  initProducerIdApi,
  txnOffsetCommitApi
} from '@streambus/protocol'
import { expect, test } from 'vitest'
import { openDataPlane } from '../data-plane.ts'

/** A transactional producer, and the consumer protocol group `g`, whose only member has the partition t-0. */
async function setup(version: number) {
  const plane = await openDataPlane()
  await plane.createTopic('t')
  await Promise.all([plane.transactions.topic.ensure(), plane.groups.topic.ensure(), plane.settle()])
  async function send<Req, Res>(api: ApiSchema<Req, Res>, apiVersion: number, body: Input<Req>): Promise<Res> {
    const reply = plane.inject(api, apiVersion, body)
    for (let turn = 0; turn < 20 && reply.outcome === 'pending'; turn++) await plane.settle()
    if (reply.body === null) throw new Error(`${api.name}: ${reply.outcome}`)
    return reply.body
  }
  const [transactionalId, memberId] = ['tx', 'member']
  const { producerId, producerEpoch } = await send(initProducerIdApi, 4, {
    transactionalId,
    transactionTimeoutMs: 60_000
  })
  const { memberEpoch } = await send(consumerGroupHeartbeatApi, 1, {
    groupId: 'g',
    memberId,
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: ['t'],
    topicPartitions: []
  })
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }]
  const topics = [{ name: 't', topicId: plane.controller.image.topicByName('t')?.id ?? '', partitions }]
  const commit = async (groupId: string, generationIdOrMemberEpoch: number) => {
    const request = { transactionalId, producerId, producerEpoch, groupId, memberId, generationIdOrMemberEpoch, topics }
    const response = await send(txnOffsetCommitApi, version, request)
    return errorByCode(response.topics[0]?.partitions[0]?.errorCode ?? -1).name
  }
  return { commit, memberEpoch }
}

test.each([
  [5, 'ILLEGAL_GENERATION'],
  [6, 'STALE_MEMBER_EPOCH']
])('v%d returns %s for an older or a newer member epoch', async (version, error) => {
  const { commit, memberEpoch } = await setup(version)
  expect(await commit('g', memberEpoch)).toBe('NONE')
  expect(await commit('g', memberEpoch - 1)).toBe(error)
  expect(await commit('g', memberEpoch + 1)).toBe(error)
})

test.each([
  [5, 'ILLEGAL_GENERATION'],
  [6, 'GROUP_ID_NOT_FOUND']
])('v%d returns %s to a member of a group that does not exist', async (version, error) => {
  const { commit } = await setup(version)
  expect(await commit('missing', 1)).toBe(error)
})
