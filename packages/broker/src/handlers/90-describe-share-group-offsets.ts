// Handles DescribeShareGroupOffsets v0–1: the start offsets of share groups. v1: their lag (KIP-1226).
import { type DescribeShareGroupOffsetsRequest, describeShareGroupOffsetsApi, ZERO_UUID } from '@streambus/protocol'
import { asOutcome } from '../partition-access/partition-access.ts'
import type { ShareProgress } from '../rpc/share-state.ts'
import type { Access } from '../security/access.ts'
import { coordinatorErrorFields, GROUP_DENIED, NO_ERROR, TOPIC_DENIED } from './errors.ts'
import { type HandlerOf, handler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapConcurrently } from './time-slicing.ts'

const LAG_VERSION = 1
/** After this time without a response from a partition's leader, its lag is unknown. */
const LEADER_TIMEOUT_MS = 2_000
const UNKNOWN_OFFSETS = { startOffset: -1, leaderEpoch: -1, lag: -1, completedCount: 0 }

type RequestedGroup = DescribeShareGroupOffsetsRequest['groups'][number]
type RequestedTopic = NonNullable<RequestedGroup['topics']>[number]
type DescribedGroup = ResponseOf<typeof describeShareGroupOffsetsApi>['groups'][number]
type DescribedTopic = DescribedGroup['topics'][number]

type ShareOffsetsServices = Services<'groups' | 'reader' | 'image' | 'clock'>

export function describeShareGroupOffsetsHandler(
  services: ShareOffsetsServices
): HandlerOf<typeof describeShareGroupOffsetsApi> {
  const { clock } = services
  return handler(describeShareGroupOffsetsApi, async ({ groups }, { apiVersion, access }) => {
    const descriptions = await mapConcurrently(clock, groups, group =>
      describeGroup(services, group, access, apiVersion >= LAG_VERSION).catch((error: unknown) => {
        return { ...coordinatorErrorFields(error), groupId: group.groupId, topics: [] }
      })
    )
    return encodeSliced(clock, describeShareGroupOffsetsApi, apiVersion, { groups: descriptions })
  })
}

async function describeGroup(
  { groups, reader, image, clock }: ShareOffsetsServices,
  { groupId, topics }: RequestedGroup,
  access: Access,
  withLag: boolean
): Promise<DescribedGroup> {
  if (!access.isAllowed('DESCRIBE', 'GROUP', groupId)) return { ...GROUP_DENIED, groupId, topics: [] }
  const byTopic = Map.groupBy(await groups.share.partitions(groupId), ({ topic }) => topic)
  const requestedTopics =
    topics ??
    Array.from(byTopic, ([topicName, states]) => ({
      topicName,
      partitions: states.map(({ partition }) => partition)
    })).filter(({ topicName }) => access.wouldAllow('DESCRIBE', 'TOPIC', topicName))
  const describeTopic = async ({ topicName, partitions }: RequestedTopic): Promise<DescribedTopic> => {
    if (!access.isAllowed('DESCRIBE', 'TOPIC', topicName)) {
      const denials = partitions.map(partitionIndex => ({ ...TOPIC_DENIED, ...UNKNOWN_OFFSETS, partitionIndex }))
      return { topicName, topicId: ZERO_UUID, partitions: denials }
    }
    const topicId = image.topicByName(topicName)?.id ?? ZERO_UUID
    const initializedStates = (byTopic.get(topicName) ?? []).filter(({ progress }) => progress.startOffset >= 0)
    const progressOf = new Map(initializedStates.map(({ partition, progress }) => [partition, progress]))
    const lagPartitions = withLag ? [...new Set(partitions)].filter(partition => progressOf.has(partition)) : []
    const highWatermarks = await endOffsets(reader, topicName, lagPartitions)
    const responses = partitions.map(partitionIndex => {
      return {
        ...NO_ERROR,
        ...offsetsOf(progressOf.get(partitionIndex), highWatermarks.get(partitionIndex)),
        partitionIndex
      }
    })
    return { topicName, topicId, partitions: responses }
  }
  return { ...NO_ERROR, groupId, topics: await mapConcurrently(clock, requestedTopics, describeTopic) }
}

/** High watermarks by partition, without those whose leader is unavailable. */
async function endOffsets(
  reader: ShareOffsetsServices['reader'],
  topic: string,
  partitions: readonly number[]
): Promise<ReadonlyMap<number, number>> {
  const highWatermarks = new Map<number, number>()
  if (partitions.length === 0) return highWatermarks
  const request = { topic, partitions, timestamp: null }
  const outcomes = await reader.offsets(request, { timeoutMs: LEADER_TIMEOUT_MS }).catch(asOutcome)
  for (const [index, partition] of partitions.entries()) {
    const outcome = outcomes instanceof Error ? undefined : outcomes[index]
    if (outcome !== undefined && !(outcome instanceof Error)) highWatermarks.set(partition, outcome.highWatermark)
  }
  return highWatermarks
}

function offsetsOf(progress: ShareProgress | undefined, endOffset: number | undefined): typeof UNKNOWN_OFFSETS {
  if (progress === undefined) return UNKNOWN_OFFSETS
  const { startOffset, nextOffset, unfinishedCount, leaderEpoch } = progress
  const lag = endOffset === undefined ? -1 : Math.max(0, endOffset - nextOffset) + unfinishedCount
  return { startOffset, leaderEpoch, lag, completedCount: nextOffset - startOffset - unfinishedCount }
}
