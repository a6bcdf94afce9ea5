// Handles OffsetForLeaderEpoch v2–4: tells clients where a leader epoch ended, so that they notice lost records. Needs
// no more than Describe; v3 adds the replica id, which only followers set.
import {
  Errors,
  type Input,
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochResponse,
  offsetForLeaderEpochApi
} from '@streambus/protocol'
import type { PartitionSet } from '../partition/partition-set.ts'
import type { Access } from '../security/access.ts'
import { confirmLeaders, type Unconfirmed } from './confirm-leaders.ts'
import type { Handler } from './handler.ts'

type PartitionRequest = OffsetForLeaderEpochRequest['topics'][number]['partitions'][number]
type PartitionAnswer = Input<OffsetForLeaderEpochResponse>['topics'][number]['partitions'][number]

/** Where an epoch ended in our log: clients find out by it whether what they read was truncated (KIP-101, 320). */
export function offsetForLeaderEpochHandler(dependencies: {
  readonly partitions: PartitionSet
}): Handler<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse> {
  const answer = (
    access: Access,
    topic: string,
    request: PartitionRequest,
    unconfirmed: Unconfirmed[]
  ): PartitionAnswer => {
    const { partition, currentLeaderEpoch } = request
    const leader = access.isAllowed('DESCRIBE', 'TOPIC', topic)
      ? dependencies.partitions.leader(topic, partition, currentLeaderEpoch)
      : 'TOPIC_AUTHORIZATION_FAILED'
    if (typeof leader === 'string') return { partition, errorCode: Errors[leader].code, leaderEpoch: -1, endOffset: -1 }
    const { epoch, endOffset } = leader.replica.epochEndForConsumers(request.leaderEpoch)
    const response = { partition, errorCode: Errors.NONE.code, leaderEpoch: epoch, endOffset }
    // A newer leader may know the epoch.
    if (request.leaderEpoch > leader.epoch && leader.inSync !== null) unconfirmed.push({ leader, response })
    return response
  }
  return {
    api: offsetForLeaderEpochApi,
    handle(request, { access }) {
      const unconfirmed: Unconfirmed[] = []
      const topics = request.topics.map(({ topic, partitions }) => ({
        topic,
        partitions: partitions.map(part => answer(access, topic, part, unconfirmed))
      }))
      return unconfirmed.length === 0 ? { topics } : confirmLeaders(unconfirmed).then(() => ({ topics }))
    }
  }
}
