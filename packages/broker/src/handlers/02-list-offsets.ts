// Handles ListOffsets v1–11: finds the first, last or time-based offset of partitions. v2: isolation. v4: leader epoch.
// v7: max timestamp (-3). v8: earliest local (-4). v9: latest tiered (-5). v11: earliest pending upload (-6).
import { slicedResultOrSync } from '@streambus/base/scheduling'
import { Errors, type ListOffsetsRequest, listOffsetsApi } from '@streambus/protocol'
import { isUnreadable } from '@streambus/storage-log'
import { epochAt, offsetForTimestamp, offsetOfMaxTimestamp, remoteRange, whenLoaded } from '../replica/across-tiers.ts'
import { DEBUGGING_REPLICA_ID, type FollowerReader } from '../replica/follower-reader.ts'
import { Leadership, untilAllCommitted } from '../replica/leadership.ts'
import { RemoteMiss } from '../replica/remote-tier.ts'
import type { Isolation, Replica } from '../replica/replica.ts'
import type { Access } from '../security/access.ts'
import { confirmLeaders, type UnconfirmedResponse } from './current-leaders.ts'
import { type HandlerOf, pipelinedHandler, type ResponseOf } from './handler.ts'
import type { Services } from './services.ts'
import { TURN_MS } from './time-slicing.ts'

const READ_COMMITTED = 1
const LATEST_TIMESTAMP = -1
const EARLIEST_TIMESTAMP = -2
const MAX_TIMESTAMP = -3
const EARLIEST_LOCAL = -4
const LATEST_TIERED = -5
const EARLIEST_PENDING_UPLOAD = -6
const LEADER_EPOCH_SINCE = 4
const OFFSET_NOT_AVAILABLE_SINCE = 5
/** The special timestamps whose result does not depend on the end offset. */
const START_TIMESTAMPS: ReadonlySet<number> = new Set([
  EARLIEST_TIMESTAMP,
  EARLIEST_LOCAL,
  LATEST_TIERED,
  EARLIEST_PENDING_UPLOAD
])
/** The default and maximum wait for appended records to be committed. Shorter than every client's request timeout. */
const WAIT_MS_MAX = 5_000
/** How long a start offset lookup waits to download the remote index that contains its leader epoch. */
const EPOCH_WAIT_MS = 500
const REMOTE_WAIT_MS_MAX = 300_000
const PARTITIONS_PER_STEP = 32
const NO_PARTITIONS: ReadonlySet<Leadership> = new Set()
/** The first version that knows each special timestamp. */
const MIN_VERSIONS: ReadonlyMap<number, number> = new Map([
  [LATEST_TIMESTAMP, 1],
  [EARLIEST_TIMESTAMP, 1],
  [MAX_TIMESTAMP, 7],
  [EARLIEST_LOCAL, 8],
  [LATEST_TIERED, 9],
  [EARLIEST_PENDING_UPLOAD, 11]
])
const NOT_FOUND: TimestampAndOffset = { offset: -1, timestamp: -1, leaderEpoch: -1 }

interface TimestampAndOffset {
  readonly offset: number
  readonly timestamp: number
  readonly leaderEpoch: number
}

type PartitionRequest = ListOffsetsRequest['topics'][number]['partitions'][number]
type PartitionResponse = ResponseOf<typeof listOffsetsApi>['topics'][number]['partitions'][number]

type ListOffsetsServices = Services<'partitions' | 'clock' | 'onStorageError' | 'settings' | 'catchUpAfterPause'>

/** Waits until the appended records are committed, so that the end offset includes those acknowledged with acks=1. */
export function listOffsetsHandler(services: ListOffsetsServices): HandlerOf<typeof listOffsetsApi> {
  const { partitions, clock } = services
  const handle = (request: ListOffsetsRequest, apiVersion: number, access: Access) => {
    const isolation = request.isolationLevel === READ_COMMITTED ? 'committed' : 'uncommitted'
    const { timeoutMs, replicaId } = request
    const endOffsetLeaders = request.topics.flatMap(({ name, partitions: partitionRequests }) =>
      partitionRequests
        .filter(({ timestamp }) => !START_TIMESTAMPS.has(timestamp) && !requestsLogEnd(replicaId, timestamp))
        .map(partition => partitions.leader(name, partition.partitionIndex))
    )
    const waitMs = timeoutMs > 0 ? Math.min(timeoutMs, WAIT_MS_MAX) : WAIT_MS_MAX
    const commitWait = untilAllCommitted(
      endOffsetLeaders.filter(leader => typeof leader !== 'string').filter(leader => !leader.isUnderMinIsr),
      waitMs
    )
    const respond = (uncommittedLeaders: ReadonlySet<Leadership>) => {
      const lookup: Lookup = {
        apiVersion,
        access,
        isolation,
        replicaId,
        timeoutMs,
        needsRemoteEpochs: apiVersion >= LEADER_EPOCH_SINCE,
        uncommittedLeaders,
        unconfirmed: [],
        downloads: []
      }
      const response = slicedResultOrSync(clock, buildResponse(services, request, lookup), TURN_MS)
      const isFinal = !(response instanceof Promise) && lookup.unconfirmed.length + lookup.downloads.length === 0
      return isFinal ? response : completeResponse(response, lookup)
    }
    return commitWait === null ? respond(NO_PARTITIONS) : commitWait.then(respond)
  }
  // Pipelined, so that waiting for a commit does not block Produce requests on the same connection.
  return pipelinedHandler(listOffsetsApi, (request, { apiVersion, access }) => {
    // A leader that was deposed during a pause would report outdated offsets.
    const catchUp = services.catchUpAfterPause()
    return catchUp?.then(() => handle(request, apiVersion, access)) ?? handle(request, apiVersion, access)
  })
}

/** As in Kafka, the latest offset for the debugging replica id is the log end offset, even if it is uncommitted. */
function requestsLogEnd(replicaId: number, timestamp: number): boolean {
  return replicaId === DEBUGGING_REPLICA_ID && timestamp === LATEST_TIMESTAMP
}

/** The parameters and state that all partitions of one request share. */
interface Lookup {
  readonly apiVersion: number
  readonly access: Access
  readonly isolation: Isolation
  readonly replicaId: number
  readonly timeoutMs: number
  readonly needsRemoteEpochs: boolean
  /** The partitions whose appended records were not committed in time. */
  readonly uncommittedLeaders: ReadonlySet<Leadership>
  /**
   * Responses to timestamp searches that found no record. They require confirming that this broker is still the leader,
   * because a newer leader may have a matching record.
   */
  readonly unconfirmed: UnconfirmedResponse[]
  /** Each promise adds a partition to the response, once its remote data has arrived. */
  readonly downloads: Promise<void>[]
}

async function completeResponse<T>(pendingResponse: T | Promise<T>, { unconfirmed, downloads }: Lookup): Promise<T> {
  const response = await pendingResponse
  if (downloads.length > 0) await Promise.all(downloads)
  await confirmLeaders(unconfirmed)
  return response
}

function* buildResponse(
  services: ListOffsetsServices,
  request: ListOffsetsRequest,
  lookup: Lookup
): Generator<void, ResponseOf<typeof listOffsetsApi>> {
  const seenPartitions = new Set<string>()
  const topics: ResponseOf<typeof listOffsetsApi>['topics'][number][] = []
  let count = 0
  for (const { name, partitions: partitionRequests } of request.topics) {
    const responses: PartitionResponse[] = []
    for (const [position, partition] of partitionRequests.entries()) {
      if (++count % PARTITIONS_PER_STEP === 0) yield
      const key = `${name}/${partition.partitionIndex}`
      try {
        responses[position] = seenPartitions.has(key)
          ? errorResponse(partition, Errors.INVALID_REQUEST.code)
          : lookUp(services, name, partition, lookup)
      } catch (error) {
        if (!(error instanceof RemoteMiss)) throw error
        lookup.downloads.push(
          lookUpRemote(services, name, partition, lookup).then(result => void (responses[position] = result))
        )
      }
      seenPartitions.add(key)
    }
    topics.push({ name, partitions: responses })
  }
  return { topics }
}

/** Looks up one partition's offset. Throws RemoteMiss if remote data must be downloaded first. */
function lookUp(
  { partitions, onStorageError }: ListOffsetsServices,
  name: string,
  partition: PartitionRequest,
  lookup: Lookup
): PartitionResponse {
  if (!lookup.access.isAllowed('DESCRIBE', 'TOPIC', name))
    return errorResponse(partition, Errors.TOPIC_AUTHORIZATION_FAILED.code)
  const minVersion = partition.timestamp >= 0 ? 1 : MIN_VERSIONS.get(partition.timestamp)
  if (minVersion === undefined || lookup.apiVersion < minVersion)
    return errorResponse(partition, Errors.UNSUPPORTED_VERSION.code)
  const leader = partitions.leader(name, partition.partitionIndex, partition.currentLeaderEpoch)
  const isForFollower = leader === 'NOT_LEADER_OR_FOLLOWER' && lookup.replicaId === DEBUGGING_REPLICA_ID
  const source = isForFollower
    ? partitions.followerReader(name, partition.partitionIndex, partition.currentLeaderEpoch)
    : leader
  if (typeof source === 'string') return errorResponse(partition, Errors[source].code)
  try {
    return partitionResponse(partition, source, lookup)
  } catch (error) {
    if (!isUnreadable(error) || error instanceof RemoteMiss) throw error
    onStorageError(source.replica, error)
    return errorResponse(partition, Errors.KAFKA_STORAGE_ERROR.code)
  }
}

/**
 * Retries a lookup after downloading the remote data that it needs. If the download takes too long, a start offset is
 * returned without its leader epoch.
 */
async function lookUpRemote(
  services: ListOffsetsServices,
  name: string,
  partition: PartitionRequest,
  lookup: Lookup
): Promise<PartitionResponse> {
  const { clock, settings, onStorageError } = services
  const isStart = START_TIMESTAMPS.has(partition.timestamp)
  const searchWaitMs = lookup.timeoutMs > 0 ? lookup.timeoutMs : settings()['remote.list.offsets.request.timeout.ms']
  const waitMs = Math.min(searchWaitMs, isStart ? EPOCH_WAIT_MS : REMOTE_WAIT_MS_MAX)
  try {
    return await whenLoaded(clock, waitMs, () => lookUp(services, name, partition, lookup))
  } catch (error) {
    if (!(error instanceof RemoteMiss)) throw error
    if (isStart) return lookUp(services, name, partition, { ...lookup, needsRemoteEpochs: false })
    if (error.failure === null) return errorResponse(partition, Errors.REQUEST_TIMED_OUT.code)
    onStorageError({ topic: name, index: partition.partitionIndex }, error)
    return errorResponse(partition, Errors.KAFKA_STORAGE_ERROR.code)
  }
}

function partitionResponse(
  request: PartitionRequest,
  source: Leadership | FollowerReader,
  lookup: Lookup
): PartitionResponse {
  const { apiVersion, uncommittedLeaders, unconfirmed } = lookup
  const leader = source instanceof Leadership ? source : null
  if (leader !== null && uncommittedLeaders.has(leader) && !START_TIMESTAMPS.has(request.timestamp)) {
    const isErrorSupported = apiVersion >= OFFSET_NOT_AVAILABLE_SINCE
    return errorResponse(request, (isErrorSupported ? Errors.OFFSET_NOT_AVAILABLE : Errors.LEADER_NOT_AVAILABLE).code)
  }
  const { offset, timestamp, leaderEpoch } = findOffset(source.replica, request.timestamp, lookup, leader?.epoch)
  const baseResponse = { partitionIndex: request.partitionIndex, errorCode: Errors.NONE.code, offset, timestamp }
  const response = apiVersion >= LEADER_EPOCH_SINCE ? { ...baseResponse, leaderEpoch } : baseResponse
  const isSearch = request.timestamp >= 0 || request.timestamp === MAX_TIMESTAMP
  if (isSearch && offset < 0 && leader?.inSync != null) unconfirmed.push({ leader, response })
  return response
}

/** `leaderEpoch` is undefined on a follower. */
function findOffset(
  replica: Replica,
  timestamp: number,
  { isolation, needsRemoteEpochs, replicaId }: Lookup,
  leaderEpoch?: number
): TimestampAndOffset {
  const { log } = replica
  if (START_TIMESTAMPS.has(timestamp)) {
    const offset = startOffset(replica, timestamp)
    if (offset < 0) return NOT_FOUND
    const includesEpoch = needsRemoteEpochs || remoteRange(replica, offset) === null
    return { offset, timestamp: -1, leaderEpoch: includesEpoch ? epochAt(replica, offset) : -1 }
  }
  const endOffset = requestsLogEnd(replicaId, timestamp) ? log.logEndOffset : replica.readableEndOffset(isolation)
  if (timestamp === LATEST_TIMESTAMP)
    return { offset: endOffset, timestamp: -1, leaderEpoch: leaderEpoch ?? log.epochOf(endOffset) }
  if (timestamp === MAX_TIMESTAMP) return offsetOfMaxTimestamp(replica, endOffset) ?? NOT_FOUND
  const match = offsetForTimestamp(replica, timestamp)
  // An uncommitted record is invisible to clients.
  return match === null || match.offset >= endOffset ? NOT_FOUND : match
}

/** The offset for one of `START_TIMESTAMPS`, or −1 if the partition has no such offset. */
function startOffset({ clientLogStart, sharedLogStart, remote, settings }: Replica, timestamp: number): number {
  const remoteEnd = remote?.segments.at(-1)?.endOffset ?? 0
  switch (timestamp) {
    case EARLIEST_TIMESTAMP:
      return clientLogStart
    case EARLIEST_LOCAL:
      return Math.max(clientLogStart, sharedLogStart)
    case LATEST_TIERED:
      return remoteEnd - 1
    default:
      return settings.tiering === null ? -1 : Math.max(remoteEnd, clientLogStart)
  }
}

function errorResponse(request: PartitionRequest, errorCode: number): PartitionResponse {
  return { partitionIndex: request.partitionIndex, errorCode, offset: -1, timestamp: -1 }
}
