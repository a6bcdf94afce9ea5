// Stores in the metadata how a transaction has ended whose topic was deleted, and so could not get its marker.

import type { Commands } from '../../controller/controller.ts'
import { isHidden } from '../../metadata/hidden-topics.ts'
import type { MetadataImage, TopicImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import type { RetainedTopic } from '../../metadata/retained-topics.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { OtherBrokers } from '../../rpc/other-brokers.ts'
import type { Transaction } from './transaction.ts'

/** How long after a deletion a leader that has not learned of it is assumed to begin transactions. */
const DELETION_DELAY_MS = 10_000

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

/** Whether the transaction may be open in the logs of the deleted topic. A transaction knows its topics by name. */
export function isInterrupted(image: MetadataImage, transaction: Transaction, retained: RetainedTopic): boolean {
  const { topic, deletedMs, outcomes } = retained
  // A producer's transactions are sequential, so only the first one to end after the deletion can be open there.
  if (!transaction.partitions.has(topic.name) || outcomes.has(transaction.producerId)) return false
  return visibleTopic(image, topic.name) === undefined || transaction.startedMs <= deletedMs + DELETION_DELAY_MS
}

export function isDeletedName(image: MetadataImage, name: string): boolean {
  return image.retained.named(name).length > 0 && visibleTopic(image, name) === undefined
}

/** Whether a marker of the transaction may have missed a retained topic, or one whose restore has just ended. */
export function hasDeletedTopic(image: MetadataImage, transaction: Transaction): boolean {
  for (const name of transaction.partitions.keys())
    if (isDeletedName(image, name) || isHidden(image.topicByName(name))) return true
  return image.retained.size > 0 && outcomeRecords(image, transaction).length > 0
}

function outcomeRecords(image: MetadataImage, transaction: Transaction): MetadataRecord[] {
  const { producerId, version, state, partitions } = transaction
  // With KIP-890, the end of a transaction has already bumped the epoch with which its records were written.
  const producerEpoch = transaction.producerEpoch - (version >= 2 ? 1 : 0)
  const outcome = { producerId, producerEpoch, isCommit: state === 'PrepareCommit' }
  return [...partitions.keys()]
    .flatMap(name => image.retained.named(name))
    .filter(retained => isInterrupted(image, transaction, retained))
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
 * Whether the live leaders of the transaction's deleted partitions have closed them. Until then, they would append the
 * producer's next transaction to this one, which has no marker.
 */
export async function haveLeadersClosed(
  {
    controller,
    others,
    nodeId
  }: { readonly controller: Commands; readonly others?: OtherBrokers; readonly nodeId?: number },
  transaction: Transaction
): Promise<boolean> {
  const { image } = controller
  const leaderIds = [...transaction.partitions].flatMap(([name, indexes]) =>
    image.retained
      .named(name)
      .flatMap(({ topic }) => Array.from(indexes, index => topic.partitions[index]?.leader ?? -1))
  )
  await controller.applied()
  const liveIds = [...new Set(leaderIds)].filter(id => id !== nodeId && image.brokers.get(id)?.isFenced === false)
  try {
    // A broker responds once it has applied the index. The empty topic id keeps its response small.
    await Promise.all(liveIds.map(async id => others?.call(id, 'describeRetained', [controller.appliedIndex, ''])))
    return true
  } catch (error) {
    if (!(error instanceof CoordinatorError)) throw error
    return false
  }
}
