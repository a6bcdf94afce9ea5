// The metadata changes that give the replica balancer work: a broker joins or leaves, or partitions are unpinned.
import { type AlterBalanceRequest, PROBE_TOPIC } from '@streambus/protocol'
import type { MetadataImage, PartitionImage, TopicImage } from '../../metadata/image.ts'
import type { MetadataRecord } from '../../metadata/records.ts'
import { partitionRecord } from '../broker-changes.ts'
import { type ApiError, apiError } from '../command-queue.ts'
import { balanceVersionProblem } from './settings.ts'

/** Requests a round of balancing if the registering broker is new, and there are partitions that it could take. */
export function joinRecords(image: MetadataImage, nodeId: number): MetadataRecord[] {
  if (image.brokers.has(nodeId)) return []
  const hasMovable = [...image.topics()].some(({ partitions }) => partitions.some(({ isMovable }) => isMovable))
  return hasMovable ? [{ type: 'balance', ...image.balance, isPending: true, remaining: null }] : []
}

export function pinned(partition: PartitionImage): PartitionImage {
  const { isMovable = false, ...rest } = partition
  return isMovable ? rest : partition
}

/** The partitions that an operator can unpin. The end-to-end probe places those of its own topic. */
export function pinnedPartitions({ name, partitions }: TopicImage): readonly PartitionImage[] {
  return name === PROBE_TOPIC ? [] : partitions.filter(({ isMovable }) => isMovable !== true)
}

/** The records of an AlterBalance request, or the error that rejects all of it. */
export function alterBalance(image: MetadataImage, request: AlterBalanceRequest): MetadataRecord[] | ApiError {
  const { leavingBrokers, stayingBrokers, unpinnedTopics } = request
  const { balance, brokers } = image
  const error = requestError(image, request)
  if (error !== null) return error
  const leavingIds = [...new Set([...balance.leavingIds, ...leavingBrokers])].filter(id => !stayingBrokers.includes(id))
  if (leavingBrokers.length > 0 && leavingIds.length === brokers.size)
    return apiError('INVALID_REQUEST', 'no broker would stay in the cluster: add another broker first')
  const names = unpinnedTopics && new Set(unpinnedTopics)
  const records = [...image.topics()]
    .filter(({ name }) => names?.has(name) ?? true)
    .flatMap(topic => pinnedPartitions(topic).map(each => partitionRecord(topic, { ...each, isMovable: true })))
  const startsRound = records.length > 0 || stayingBrokers.some(id => balance.leavingIds.includes(id))
  if (!startsRound && leavingIds.length === balance.leavingIds.length) return []
  const isPending = balance.isPending || startsRound
  return [...records, { type: 'balance', ...balance, isPending, leavingIds, remaining: null }]
}

function requestError(image: MetadataImage, request: AlterBalanceRequest): ApiError | null {
  const { leavingBrokers, stayingBrokers, unpinnedTopics } = request
  const versionProblem = balanceVersionProblem(image)
  if (versionProblem !== null) return apiError('UNSUPPORTED_VERSION', versionProblem)
  const unknownId = [...leavingBrokers, ...stayingBrokers].find(id => !image.brokers.has(id))
  if (unknownId !== undefined)
    return apiError('BROKER_ID_NOT_REGISTERED', `broker ${unknownId} does not belong to the cluster`)
  const ambiguousId = [...new Set(leavingBrokers)].find(id => stayingBrokers.includes(id))
  if (ambiguousId !== undefined) return apiError('INVALID_REQUEST', `broker ${ambiguousId} cannot both leave and stay`)
  const unknownTopic = unpinnedTopics?.find(name => image.topicByName(name) === undefined)
  if (unknownTopic !== undefined) return apiError('UNKNOWN_TOPIC_OR_PARTITION', `topic ${unknownTopic} does not exist`)
  return null
}
