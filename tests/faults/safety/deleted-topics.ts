// The requests of the undelete tests, each retried until the cluster has accepted or rejected it.
import { coordinatorOf } from '@streambus/client'
import {
  type ErrorName,
  endTxnApi,
  listDeletedTopicsApi,
  offsetCommitApi,
  offsetFetchApi,
  purgeTopicApi,
  txnOffsetCommitApi,
  undeleteTopicApi,
  ZERO_UUID
} from '@streambus/protocol'
import type { TopicImage } from '../../sim/broker-parts.ts'
import { initProducerId } from './producers.ts'
import { finalError, retrying, type Session, type TopicRef } from './session.ts'

export interface UndeleteChoice {
  readonly newName?: string
  readonly replacedId?: string
  readonly allowIncomplete?: boolean
}

/** Resolves with "NONE", or with the error's name and message. */
export function undelete(session: Session, { name, id }: TopicRef, choice: UndeleteChoice = {}): Promise<string> {
  const defaults = { newName: name, replacedId: ZERO_UUID, allowIncomplete: false, validateOnly: false }
  return retrying(session, async () => {
    const response = await (await session.client.any()).send(undeleteTopicApi, {
      name,
      topicId: id,
      ...defaults,
      ...choice
    })
    const error = finalError(response.errorCode)
    return error === 'NONE' ? error : `${error}: ${response.errorMessage}`
  })
}

/** Whether a partition of the deleted topic has no complete replica, although all of its brokers have responded. */
export function hasLostPartition(session: Session, { id, partitions }: TopicImage): Promise<boolean> {
  return retrying(session, async () => {
    const { errorCode, topics, missingBrokers } = await (await session.client.any()).send(listDeletedTopicsApi, {})
    finalError(errorCode)
    const { incompletePartitions = [] } = topics.find(({ topicId }) => topicId === id) ?? {}
    const incomplete = partitions.filter(({ index }) => incompletePartitions.includes(index))
    return incomplete.some(
      ({ isr, eligible = [] }) => !missingBrokers.some(each => [...isr, ...eligible].includes(each))
    )
  })
}

export function purge(session: Session, { name, id: topicId }: TopicRef): Promise<ErrorName> {
  return retrying(session, async () => {
    return finalError((await (await session.client.any()).send(purgeTopicApi, { name, topicId })).errorCode)
  })
}

/** Commits an offset for partition 0. */
export function commitOffset(session: Session, groupId: string, name: string, offset: number): Promise<ErrorName> {
  const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }] }]
  return retrying(session, async () => {
    const connection = await coordinatorOf(session.client, groupId)
    const request = { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics }
    return finalError(
      (await connection.send(offsetCommitApi, request, { version: 8 })).topics[0]?.partitions[0]?.errorCode
    )
  })
}

/**
 * Tries once to commit an offset for partition 0 in a transaction, whose id is the group id. Resolves with a function
 * that ends the transaction and waits until it is complete.
 */
export async function beginOffsetCommit(
  session: Session,
  groupId: string,
  name: string,
  offset: number
): Promise<(committed: boolean) => Promise<void>> {
  const producer = { transactionalId: groupId, ...(await initProducerId(session, groupId)) }
  const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }] }]
  await coordinatorOf(session.client, groupId)
    .then(connection => connection.send(txnOffsetCommitApi, { ...producer, groupId, topics }, { version: 5 }))
    .catch(() => null)
  return async committed => {
    await retrying(session, async () => {
      const connection = await coordinatorOf(session.client, groupId, 'transaction')
      finalError((await connection.send(endTxnApi, { ...producer, committed }, { version: 5 })).errorCode)
    })
    await initProducerId(session, groupId)
  }
}

/** All offsets of the group, each as "topic=offset", sorted. */
export function offsetsOf(session: Session, groupId: string): Promise<string[]> {
  return retrying(session, async () => {
    const connection = await coordinatorOf(session.client, groupId)
    const request = { groups: [{ groupId, topics: null }], requireStable: false }
    const [group] = (await connection.send(offsetFetchApi, request, { version: 8 })).groups
    finalError(group?.errorCode)
    return (group?.topics ?? [])
      .flatMap(({ name, partitions }) => partitions.map(each => `${name}=${each.committedOffset}`))
      .sort()
  })
}
