// Stores in the metadata how a transaction has ended whose topic was deleted, and so could not get its marker.

import type { Commands } from '../../controller/controller.ts'
import { isHidden } from '../../metadata/hidden-topics.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { RetainedTopic } from '../../metadata/retained-topics.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { OtherBrokers } from '../../rpc/other-brokers.ts'
import type { Transaction, WritingProducer } from './transaction.ts'

/** A topic that is being restored from a backup accepts neither transactions nor their markers. */
export function visibleTopic(image: MetadataImage, name: string): TopicImage | undefined {
  const topic = image.topicByName(name)
  return isHidden(topic) ? undefined : topic
}

/** One key for each visible topic of the transaction. It changes when the topic is re-created or undeleted. */
export function topicKeysOf(image: MetadataImage, transaction: Transaction): string[] {
  return [...transaction.partitions.keys()].flatMap(name => {
    const topic = visibleTopic(image, name)
    return topic === undefined ? [] : [`${topic.id}/${topic.undeletions?.at(-1)?.leaderEpoch ?? 0}`]
  })
}

/** A transaction knows its topics by name. It needs an id only to tell a topic from deleted ones of that name. */
export function topicIdToStore(image: MetadataImage, name: string): string | undefined {
  return image.retained.named(name).length > 0 ? visibleTopic(image, name)?.id : undefined
}

/** Keeps a transaction from beginning on a leader that has missed a deletion, because no marker would reach it. */
export function checkLeader(image: MetadataImage, { leaderEpochs }: WritingProducer): void {
  for (const [topicId, leaderEpoch] of leaderEpochs ?? []) {
    const undeletionEpoch = image.topicById(topicId)?.undeletions?.at(-1)?.leaderEpoch ?? 0
    if (image.retained.byId(topicId) !== undefined || leaderEpoch < undeletionEpoch)
      throw new CoordinatorError('NOT_LEADER_OR_FOLLOWER', `the leader has missed the deletion of topic ${topicId}`)
  }
}

/** The retained topics in whose logs the transaction may be open: those deleted after it added their name. */
export function interruptedTopics(image: MetadataImage, { partitions, topicIds = [] }: Transaction): RetainedTopic[] {
  return [...partitions.keys()].flatMap(name => {
    if (topicIds.includes(image.topicByName(name)?.id ?? '')) return []
    const namesakes = image.retained.named(name)
    const position = namesakes.findIndex(({ topic }) => topicIds.includes(topic.id))
    return namesakes.slice(Math.max(0, position))
  })
}

/** Whether a marker of the transaction may have missed a retained topic, or one whose restore has just ended. */
export function hasDeletedTopic(image: MetadataImage, transaction: Transaction): boolean {
  for (const name of transaction.partitions.keys()) if (isHidden(image.topicByName(name))) return true
  return image.retained.size > 0 && interruptedTopics(image, transaction).length > 0
}

function outcomeRecords(image: MetadataImage, transaction: Transaction): MetadataRecord[] {
  const { producerId, version, state } = transaction
  // With KIP-890, the end of a transaction has already bumped the epoch with which its records were written.
  const producerEpoch = transaction.producerEpoch - (version >= 2 ? 1 : 0)
  const outcome = { producerId, producerEpoch, isCommit: state === 'PrepareCommit' }
  // A producer's transactions are sequential, so only the first one to end after the deletion can be open there.
  return interruptedTopics(image, transaction)
    .filter(({ outcomes }) => !outcomes.has(producerId))
    .map(({ topic }) => ({ type: 'transaction-outcome', topicId: topic.id, ...outcome }))
}

/** One attempt, which also brings the image up to date. `isCurrent`: this broker is still the coordinator. */
export function storeOutcome(
  controller: Commands,
  transaction: Transaction,
  isCurrent: () => boolean
): Promise<boolean> {
  return controller.execute<boolean>(
    'delete_topic',
    () => ({ records: isCurrent() ? outcomeRecords(controller.image, transaction) : [], respond: () => true }),
    () => false
  )
}

/**
 * Whether the producer must be fenced; null if a live broker did not respond. Without KIP-890, its next transaction has
 * the same epoch. A leader that has missed the deletion would append it to this one without calling the coordinator.
 */
export async function mustFenceProducer(
  {
    controller,
    others,
    nodeId
  }: { readonly controller: Commands; readonly others: OtherBrokers; readonly nodeId: number },
  transaction: Transaction
): Promise<boolean | null> {
  if (transaction.version >= 2) return false
  const { image } = controller
  // A former leader may have missed its replacement too. Even outside the ISR and ELR, it can win the
  // election after an undeletion, if its log continues theirs.
  const replicaIds = interruptedTopics(image, transaction).flatMap(({ topic: { name, partitions } }) =>
    partitions.filter(({ index }) => transaction.partitions.get(name)?.has(index)).flatMap(({ replicas }) => replicas)
  )
  await controller.applied()
  const otherIds = [...new Set(replicaIds)].filter(id => id !== nodeId && image.brokers.has(id))
  if (otherIds.some(id => image.brokers.get(id)?.isFenced)) return true
  try {
    // A broker responds once it has applied the index. The empty topic id keeps its response small.
    await Promise.all(otherIds.map(id => others.call(id, 'describeRetained', [controller.appliedIndex, ''])))
    return false
  } catch (error) {
    if (!(error instanceof CoordinatorError)) throw error
    return null
  }
}
