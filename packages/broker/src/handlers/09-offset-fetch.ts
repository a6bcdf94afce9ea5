// Handles OffsetFetch v1–10: returns the committed offsets of groups. v2: null topics mean all offsets of the group; a
// top-level error. v5: leader epochs. v7: require stable. v8: many groups. v9: members of the consumer protocol. v10:
// topic ids instead of names.
import { type ErrorName, Errors, offsetFetchApi } from '@streambus/protocol'
import type { OffsetRequestMember } from '../coordinator/group/group.ts'
import { errorNameOf, type FetchedOffset } from '../coordinator/group/group-coordinator.ts'
import { topicNames } from '../coordinator/group/group-gate.ts'
import { CoordinatorTimeout } from '../coordinator/runtime/shard-host.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { asOutcome, DataAccessError } from '../partition-access/partition-access.ts'
import type { Access } from '../security/access.ts'
import { memberHost } from '../security/session.ts'
import { type HandlerOf, handler } from './handler.ts'
import type { Services } from './services.ts'
import { encodeSliced, mapConcurrently } from './time-slicing.ts'

const TOP_LEVEL_ERROR_VERSION = 2
const BATCHED_VERSION = 8
const TOPIC_ID_VERSION = 10
/** The group's other partitions wait meanwhile. */
const LOG_START_TIMEOUT_MS = 1_000

/** The request for one group, in a form that is common to all versions. */
interface GroupRequest {
  readonly groupId: string
  readonly memberId: string | null
  readonly memberEpoch: number
  /** Null requests all offsets of the group. The version decides whether a topic's name or id is set. */
  readonly topics: readonly TopicRequest[] | null
}

interface TopicRequest {
  readonly name: string
  readonly topicId: string
  readonly partitionIndexes: readonly number[]
}

type TopicResponse = ({ readonly name: string } | { readonly topicId: string }) & {
  readonly partitions: readonly PartitionResponse[]
}

interface PartitionResponse {
  readonly partitionIndex: number
  readonly committedOffset: number
  readonly committedLeaderEpoch: number
  readonly metadata: string
  readonly errorCode: number
}

type OffsetFetchServices = Services<'groups' | 'image' | 'clock' | 'mayBeFenced' | 'reader'>

/** A requested topic: the name or id for the response, and either its resolved name or an error. */
interface ResolvedTopic {
  readonly nameOrId: { readonly name: string } | { readonly topicId: string }
  readonly topic: string | null
  readonly errorName: ErrorName | null
  readonly partitionIndexes: readonly number[]
}

export function offsetFetchHandler(services: OffsetFetchServices): HandlerOf<typeof offsetFetchApi> {
  return handler(offsetFetchApi, async (request, { apiVersion, access, clientId, session }) => {
    const client = { id: clientId, host: memberHost(session.host) }
    const { requireStable } = request
    const fetchOne = (group: GroupRequest) => fetchGroup(services, group, { apiVersion, access, requireStable, client })
    if (apiVersion >= BATCHED_VERSION) {
      const { clock } = services
      return encodeSliced(clock, offsetFetchApi, apiVersion, {
        groups: await mapConcurrently(clock, request.groups, fetchOne)
      })
    }
    const { groupId } = request
    const topics =
      request.topics?.map(({ name, partitionIndexes }) => ({ name, topicId: '', partitionIndexes })) ?? null
    const result = await fetchOne({ groupId, memberId: null, memberEpoch: -1, topics })
    const { errorCode } = result
    if (apiVersion >= TOP_LEVEL_ERROR_VERSION) return { topics: result.topics, errorCode }
    return { topics: errorCode === Errors.NONE.code ? result.topics : topicErrorResponses(topics ?? [], errorCode) }
  })
}

interface FetchOptions {
  readonly apiVersion: number
  readonly access: Access
  readonly client: NonNullable<OffsetRequestMember['client']>
  /** Whether an offset with a pending transactional commit gets UNSTABLE_OFFSET_COMMIT, which clients retry. */
  readonly requireStable: boolean
}

async function fetchGroup(
  { groups, image, mayBeFenced, reader }: OffsetFetchServices,
  { groupId, memberId, memberEpoch, topics }: GroupRequest,
  { apiVersion, access, requireStable, client }: FetchOptions
): Promise<{ groupId: string; topics: TopicResponse[]; errorCode: number }> {
  const caller: OffsetRequestMember = {
    memberId: memberId ?? '',
    instanceId: null,
    epoch: memberEpoch,
    apiVersion,
    client
  }
  const hasIds = apiVersion >= TOPIC_ID_VERSION
  const deniedResponse = { groupId, topics: [], errorCode: Errors.GROUP_AUTHORIZATION_FAILED.code }
  if (!access.isAllowed('DESCRIBE', 'GROUP', groupId)) return deniedResponse
  const fetchOffsets = async (partitions: Parameters<typeof groups.fetchOffsets>[2]) =>
    applyRequireStable(await withinLogs(reader, await groups.fetchOffsets(groupId, caller, partitions)), requireStable)
  try {
    if (topics === null) {
      const allOffsets = await fetchOffsets(null)
      const visibleOffsets = allOffsets.filter(({ topic }) => access.wouldAllow('DESCRIBE', 'TOPIC', topic))
      return {
        groupId,
        topics: byTopic(visibleOffsets, hasIds ? name => idOf(image, name) : null),
        errorCode: Errors.NONE.code
      }
    }
    const resolvedTopics = topics.map(({ name, topicId, partitionIndexes }): ResolvedTopic => {
      const nameOrId = hasIds ? { topicId } : { name }
      const topic = hasIds ? image.topicById(topicId)?.name : name
      if (topic === undefined) return { nameOrId, topic: null, errorName: 'UNKNOWN_TOPIC_ID', partitionIndexes }
      if (access.isAllowed('DESCRIBE', 'TOPIC', topic)) return { nameOrId, topic, errorName: null, partitionIndexes }
      return { nameOrId, topic: null, errorName: 'TOPIC_AUTHORIZATION_FAILED', partitionIndexes }
    })
    const validPartitions = resolvedTopics.flatMap(({ topic, partitionIndexes }) =>
      topic === null ? [] : partitionIndexes.map(partition => ({ topic, partition }))
    )
    // A client without the Read ACL can only be monitoring the group.
    if (groups.gate.isGated(groupId) && validPartitions.length > 0 && access.wouldAllow('READ', 'GROUP', groupId))
      await groups.gate.admit({ groupId, kind: 'fetch', topics: topicNames(validPartitions) })
    const fetchedOffsets = (await fetchOffsets(validPartitions)).values()
    // Offsets are read by name. If the topic was deleted meanwhile, they are missing or belong to a new topic.
    const hasLostName = ({ nameOrId, topic }: ResolvedTopic): boolean =>
      'topicId' in nameOrId && topic !== null && idOf(image, topic) !== nameOrId.topicId
    return {
      groupId,
      topics: resolvedTopics.map(topic => topicResponse(topic, fetchedOffsets, hasLostName(topic))),
      errorCode: Errors.NONE.code
    }
  } catch (error) {
    // librdkafka does not retry OffsetFetch after NOT_COORDINATOR or COORDINATOR_NOT_AVAILABLE, and never starts to
    // fetch the partitions. A slow coordinator therefore responds with an error that clients retry at the same broker.
    // A broker that has lost contact with the controller does not, because its clients must find the new coordinator.
    const isOnlySlow = error instanceof CoordinatorTimeout && !mayBeFenced()
    const errorName = isOnlySlow ? 'COORDINATOR_LOAD_IN_PROGRESS' : errorNameOf(error)
    return { groupId, topics: [], errorCode: Errors[errorName].code }
  }
}

function applyRequireStable(offsets: readonly FetchedOffset[], requireStable: boolean): readonly FetchedOffset[] {
  return requireStable
    ? offsets
    : offsets.map(offset => (offset.isUnstable ? { ...offset, isUnstable: false } : offset))
}

/** Consumes one entry of `fetchedOffsets` for each partition, unless the topic has an error. */
function topicResponse(
  { nameOrId, errorName, partitionIndexes }: ResolvedTopic,
  fetchedOffsets: Iterator<FetchedOffset>,
  isDeleted: boolean
): TopicResponse {
  const partitions = partitionIndexes.map(partitionIndex => {
    if (errorName !== null) return noOffset(partitionIndex, Errors[errorName].code)
    const fetched = fetchedOffsets.next().value as FetchedOffset
    return isDeleted ? noOffset(partitionIndex, Errors.UNKNOWN_TOPIC_ID.code) : partitionResponse(fetched)
  })
  return { ...nameOrId, partitions }
}

/** Identifies topics by name if `topicIdOf` is null. Otherwise it uses ids, and omits deleted topics. */
function byTopic(
  fetchedOffsets: readonly FetchedOffset[],
  topicIdOf: ((name: string) => string | undefined) | null
): TopicResponse[] {
  return [...Map.groupBy(fetchedOffsets, ({ topic }) => topic)].flatMap(([name, offsets]): TopicResponse[] => {
    const partitions = offsets.map(partitionResponse)
    if (topicIdOf === null) return [{ name, partitions }]
    const topicId = topicIdOf(name)
    return topicId === undefined ? [] : [{ topicId, partitions }]
  })
}

function partitionResponse({ partition: partitionIndex, committed, isUnstable }: FetchedOffset): PartitionResponse {
  if (isUnstable) return noOffset(partitionIndex, Errors.UNSTABLE_OFFSET_COMMIT.code)
  if (committed === null) return noOffset(partitionIndex, Errors.NONE.code)
  const { offset: committedOffset, leaderEpoch: committedLeaderEpoch, metadata } = committed
  return { partitionIndex, committedOffset, committedLeaderEpoch, metadata, errorCode: Errors.NONE.code }
}

function noOffset(partitionIndex: number, errorCode: number): PartitionResponse {
  return { partitionIndex, committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode }
}

/** Repeats the error for every partition, because version 1 has no top-level error code. */
function topicErrorResponses(topics: readonly TopicRequest[], errorCode: number): TopicResponse[] {
  return topics.map(({ name, partitionIndexes }) => {
    return { name, partitions: partitionIndexes.map(partition => noOffset(partition, errorCode)) }
  })
}

function idOf(image: MetadataImage, name: string): string | undefined {
  return image.topicByName(name)?.id
}

/** Moves the starts of added partitions up to their log starts, or the consumer would apply `auto.offset.reset`. */
async function withinLogs(
  reader: OffsetFetchServices['reader'],
  offsets: readonly FetchedOffset[]
): Promise<readonly FetchedOffset[]> {
  const starts = offsets.filter(({ isStart }) => isStart === true)
  if (starts.length === 0) return offsets
  const logStarts = new Map<FetchedOffset, number>()
  const lookups = Array.from(
    Map.groupBy(starts, ({ topic }) => topic),
    async ([topic, own]) => {
      const request = { topic, partitions: own.map(({ partition }) => partition), timestamp: null }
      const logs = await reader.offsets(request, { timeoutMs: LOG_START_TIMEOUT_MS }).catch(asOutcome)
      for (const [index, log] of logs instanceof DataAccessError ? [] : logs.entries())
        if (!(log instanceof DataAccessError)) logStarts.set(own[index] as FetchedOffset, log.logStartOffset)
    }
  )
  await Promise.all(lookups)
  return offsets.map(each => {
    const { committed } = each
    const offset = logStarts.get(each) ?? -1
    return committed === null || offset <= committed.offset ? each : { ...each, committed: { ...committed, offset } }
  })
}
