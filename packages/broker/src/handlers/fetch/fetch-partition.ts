// One partition that a consumer fetches: its position, its replica, and the request fields that apply to it.
import { type ErrorName, type FetchRequest, type FetchResponse, type Input, ZERO_UUID } from '@streambus/protocol'
import type { EpochEnd } from '@streambus/storage-log'
import type { Position } from '../../partition-access/backlog/fetch-positions.ts'
import { remoteEpochEnd } from '../../replica/across-tiers.ts'
import type { FetchWatcher } from '../../replica/fetch-watchers.ts'
import type { ReplicaReader } from '../../replica/follower-reader.ts'
import type { Isolation, Replica } from '../../replica/replica.ts'
import type { RequestContext } from '../handler.ts'

/** A topic of a Fetch request, identified by name up to v12 and by id from v13. */
export interface FetchTopic {
  readonly topic: string
  readonly topicId: string
}

export type PartitionRequest = Pick<
  FetchRequest['topics'][number]['partitions'][number],
  'partition' | 'currentLeaderEpoch' | 'fetchOffset' | 'lastFetchedEpoch' | 'partitionMaxBytes'
>

export type PartitionResponse = Input<FetchResponse>['responses'][number]['partitions'][number]

export interface PartitionListener {
  /** Called when an offset of the partition has changed, or its reader has been closed. */
  changed(partition: FetchPartition): void
}

/** The placeholder for `reader` until the partition has been looked up. */
const UNRESOLVED_READER = 'NOT_LEADER_OR_FOLLOWER'

export class FetchPartition implements FetchWatcher {
  topic: FetchTopic
  request: PartitionRequest
  /** The replica to read from, or the error if this broker has none. Set it only through `readFrom()`. */
  reader: ReplicaReader | ErrorName = UNRESOLVED_READER
  /** The broker that the consumer should fetch from instead, or −1 (KIP-392). */
  preferredReadReplica = -1
  /** The consumer's entry in FetchPositions, as of the last response. */
  position: Position | null = null
  #listener: PartitionListener | null = null
  #quietResponse: PartitionResponse | null = null

  constructor(topic: FetchTopic, request: PartitionRequest) {
    this.topic = topic
    this.request = request
  }

  /** The response that a read would return, if that is known without reading; see `keepQuiet`. */
  get quietResponse(): PartitionResponse | null {
    return this.preferredReadReplica < 0 ? this.#quietResponse : null
  }

  /** Keeps a response without records until the replica reports a change, or the reader or the request changes. */
  keepQuiet(response: PartitionResponse, listener: PartitionListener): void {
    this.watch(listener)
    this.#quietResponse = response
  }

  /** Applies a later request. An equal one is dropped, because storing a new object in an old one costs GC work. */
  updateRequest(request: PartitionRequest): void {
    if (isSameRequest(request, this.request)) return
    this.request = request
    this.#quietResponse = null
  }

  readFrom(reader: ReplicaReader | ErrorName): void {
    if (reader === this.reader) return
    this.unwatch()
    this.reader = reader
  }

  /** Releases the reader, so that a cached partition does not keep a closed log in memory. */
  detach(): void {
    this.readFrom(UNRESOLVED_READER)
  }

  /** Notifies `listener` of changes until `unwatch` is called or the reader is replaced. */
  watch(listener: PartitionListener): void {
    if (this.#listener === null && typeof this.reader !== 'string') this.reader.watch(this)
    this.#listener = listener
  }

  unwatch(): void {
    if (this.#listener !== null && typeof this.reader !== 'string') this.reader.unwatch(this)
    this.#listener = null
    this.#quietResponse = null
  }

  wake(): void {
    this.#quietResponse = null
    this.#listener?.changed(this)
  }
}

function isSameRequest(a: PartitionRequest, b: PartitionRequest): boolean {
  return (
    a.fetchOffset === b.fetchOffset &&
    a.currentLeaderEpoch === b.currentLeaderEpoch &&
    a.lastFetchedEpoch === b.lastFetchedEpoch &&
    a.partitionMaxBytes === b.partitionMaxBytes
  )
}

/**
 * Returns the epoch end offset to which the client must truncate (KIP-320), null if the logs agree up to the fetch
 * offset, or 'unknown' if the epoch cache lacks the client's last fetched epoch. Throws RemoteMiss.
 */
export function divergingEpochOf(replica: Replica, request: PartitionRequest): EpochEnd | 'unknown' | null {
  const { fetchOffset, lastFetchedEpoch } = request
  if (lastFetchedEpoch < 0) return null
  const remoteEnd = remoteEpochEnd(replica, lastFetchedEpoch, fetchOffset)
  if (remoteEnd !== null) return remoteEnd
  const { epoch, endOffset } = replica.log.endOffsetForEpoch(lastFetchedEpoch)
  if (epoch < 0 || endOffset < 0) return 'unknown'
  if (epoch === lastFetchedEpoch && endOffset >= fetchOffset) return null
  const isInGap = endOffset < fetchOffset && fetchOffset <= replica.epochEndForConsumers(lastFetchedEpoch).endOffset
  return isInGap ? null : { epoch, endOffset }
}

/**
 * Uses `clientLogStart`, so that if this replica has lost its first segment, that segment's offsets stay in range while
 * another replica may have them. Otherwise the consumer would reset its offset and skip records.
 */
export function isOutOfRange({ log, clientLogStart }: Replica, { fetchOffset }: PartitionRequest): boolean {
  return fetchOffset < clientLogStart || fetchOffset > log.logEndOffset
}

const TOPIC_ID_SINCE = 13
const READ_COMMITTED = 1
/** The longest topic name or rack id that is cached. No valid topic name is longer. */
const NAME_LENGTH_MAX = 255

/** Fetch v15 moved the replica id into `replicaState`. */
export function replicaIdOf({ replicaState, replicaId }: FetchRequest): number {
  return replicaState.replicaId === -1 ? replicaId : replicaState.replicaId
}

export function usesTopicIds({ apiVersion }: RequestContext): boolean {
  return apiVersion >= TOPIC_ID_SINCE
}

/** The topic's name or its id, whichever the request's version has. */
export function topicKeyOf({ topic, topicId }: FetchTopic): string {
  return topicId === ZERO_UUID ? topic : topicId
}

export function partitionCountOf({ topics }: FetchRequest): number {
  return topics.reduce((sum, { partitions }) => sum + partitions.length, 0)
}

export function hasShortNames({ rackId, topics }: FetchRequest): boolean {
  return rackId.length <= NAME_LENGTH_MAX && topics.every(({ topic }) => topic.length <= NAME_LENGTH_MAX)
}

export function isolationOf({ isolationLevel }: FetchRequest): Isolation {
  return isolationLevel === READ_COMMITTED ? 'committed' : 'uncommitted'
}
