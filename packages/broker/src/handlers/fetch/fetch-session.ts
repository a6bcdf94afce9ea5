// One consumer's incremental fetch session (KIP-227): its partitions, and which of them a request has to read.
import type { Clock } from '@streambus/base'
import { Errors, type FetchRequest } from '@streambus/protocol'
import { RENEW_MS } from '../../partition-access/backlog/fetch-positions.ts'
import type { Isolation } from '../../replica/replica.ts'
import type { RequestContext } from '../handler.ts'
import {
  FetchPartition,
  type FetchTopic,
  isolationOf,
  type PartitionListener,
  type PartitionRequest,
  type PartitionResponse,
  replicaIdOf,
  topicKeyOf,
  usesTopicIds
} from './fetch-partition.ts'
import type { FetchScope, ParkedFetch } from './fetch-scope.ts'

const EPOCH_MAX = 0x7fff_ffff

/** Epoch 0 opens a session, so the counter wraps to 1. */
export function nextEpoch(epoch: number): number {
  return epoch === EPOCH_MAX ? 1 : epoch + 1
}

/** A partition of a session, with the offsets that the consumer last received. */
class CachedPartition extends FetchPartition {
  /** The last high watermark sent, or −1 to force the partition into the next response. */
  highWatermark = -1
  lastStableOffset = -1
  logStartOffset = -1
}

interface CachedTopic extends FetchTopic {
  readonly partitions: Map<number, CachedPartition>
}

export interface TopicRequest extends FetchTopic {
  readonly partitions: readonly PartitionRequest[]
}

/**
 * Each partition of the session is either pending or idle. A request looks up and reads only the pending ones. An idle
 * partition becomes pending when its replica reports a change, the consumer changes its fetch position, or the
 * broker's record of that position has expired.
 */
export class FetchSession implements FetchScope, PartitionListener {
  readonly sessionId: number
  readonly principal: string
  readonly usesTopicIds: boolean
  readonly createdMs: number
  /** The epoch that the next request must have. */
  epoch = 0
  /** The connection of the latest request. */
  connectionId = -1
  partitionCount = 0
  readonly #clock: Clock
  readonly #topics = new Map<string, CachedTopic>()
  /** The partitions that the next request reads, in read order. */
  readonly #pendingPartitions = new Set<FetchPartition>()
  #accessVersion = -1
  #isolation: Isolation = 'uncommitted'
  #rackId = ''
  #replicaId = -1
  #parkedFetch: ParkedFetch | null = null
  #requestsInFlight = 0
  #respondedMs: number
  #renewedMs: number
  #isClosed = false

  constructor(sessionId: number, context: RequestContext, clock: Clock) {
    this.sessionId = sessionId
    this.principal = context.session.principal
    this.usesTopicIds = usesTopicIds(context)
    this.#clock = clock
    this.createdMs = clock.monotonicMs()
    this.#respondedMs = this.createdMs
    this.#renewedMs = this.createdMs
  }

  get isEmpty(): boolean {
    return this.partitionCount === 0
  }

  idleMs(nowMs: number): number {
    return this.#requestsInFlight > 0 ? 0 : nowMs - this.#respondedMs
  }

  /** Starts a request. As in Kafka, a partition that is both listed and forgotten is forgotten. */
  update(request: FetchRequest, context: RequestContext): void {
    this.#parkedFetch?.release()
    this.#requestsInFlight++
    this.epoch = nextEpoch(this.epoch)
    for (const topic of request.topics) for (const partition of topic.partitions) this.#setPartition(topic, partition)
    for (const topic of request.forgottenTopicsData) for (const index of topic.partitions) this.#forget(topic, index)
    if (this.#isSameConsumer(request, context)) return
    this.connectionId = context.session.connectionId
    this.#accessVersion = context.access.version
    this.#isolation = isolationOf(request)
    this.#rackId = request.rackId
    this.#replicaId = replicaIdOf(request)
    for (const { partitions } of this.#topics.values())
      for (const each of partitions.values()) this.#pendingPartitions.add(each)
  }

  /** The partitions that the session would have after `request`. */
  topicsAfter(request: FetchRequest): TopicRequest[] {
    const topics = new Map<string, FetchTopic & { readonly requests: Map<number, PartitionRequest> }>()
    const set = ({ topic, topicId }: FetchTopic, partition: PartitionRequest): void => {
      const key = topicKeyOf({ topic, topicId })
      const entry = topics.get(key) ?? { topic, topicId, requests: new Map() }
      topics.set(key, entry)
      entry.requests.set(partition.partition, partition)
    }
    for (const topic of this.#topics.values()) for (const each of topic.partitions.values()) set(topic, each.request)
    for (const topic of request.topics) for (const partition of topic.partitions) set(topic, partition)
    for (const topic of request.forgottenTopicsData) {
      for (const index of topic.partitions) topics.get(topicKeyOf(topic))?.requests.delete(index)
    }
    return Array.from(topics.values(), ({ requests, ...topic }) => ({
      ...topic,
      partitions: [...requests.values()]
    })).filter(({ partitions }) => partitions.length > 0)
  }

  partitions(): readonly FetchPartition[] {
    return [...this.#pendingPartitions]
  }

  park(fetch: ParkedFetch): void {
    this.#parkedFetch = fetch
    for (const partition of this.#pendingPartitions) partition.watch(this)
  }

  unpark(): void {
    this.#parkedFetch = null
  }

  changed(partition: FetchPartition): void {
    this.#pendingPartitions.add(partition)
    this.#parkedFetch?.changed(partition)
    // Stop watching the replica until the next request, so that an abandoned session is not notified whenever the high
    // watermark advances.
    if (this.#requestsInFlight === 0) partition.detach()
  }

  report(partition: CachedPartition, response: PartitionResponse): boolean {
    // A read can span event loop turns, so the session may have been closed or the partition removed meanwhile.
    if (this.#isClosed || !this.#pendingPartitions.has(partition)) return true
    partition.watch(this)
    const { highWatermark, lastStableOffset = -1, logStartOffset = -1 } = response
    if (needsAction(response)) {
      partition.highWatermark = -1
      return true
    }
    const hasRecords = response.records?.length !== 0
    if (hasRecords) {
      // Move the partition to the end of the read order, so that the others do not starve (KAFKA-12330).
      this.#pendingPartitions.delete(partition)
      this.#pendingPartitions.add(partition)
    } else if (partition.request.fetchOffset >= (this.#isolation === 'committed' ? lastStableOffset : highWatermark)) {
      this.#pendingPartitions.delete(partition)
    }
    const offsetsChanged =
      highWatermark !== partition.highWatermark ||
      lastStableOffset !== partition.lastStableOffset ||
      logStartOffset !== partition.logStartOffset
    partition.highWatermark = highWatermark
    partition.lastStableOffset = lastStableOffset
    partition.logStartOffset = logStartOffset
    return hasRecords || offsetsChanged
  }

  responded(): void {
    this.#requestsInFlight--
    this.#respondedMs = this.#clock.monotonicMs()
    if (this.#respondedMs - this.#renewedMs < RENEW_MS) return
    this.#renewedMs = this.#respondedMs
    for (const { partitions } of this.#topics.values()) {
      for (const each of partitions.values()) {
        // A position that a limit has refused is not retried, because it would start too late and hide lag.
        if (each.position === null) continue
        each.position.renewedMs = this.#renewedMs
        // Only a read records an expired position again.
        if (each.position.isExpired) this.#pendingPartitions.add(each)
      }
    }
  }

  close(): void {
    this.#parkedFetch?.release()
    this.#isClosed = true
    for (const { partitions } of this.#topics.values()) for (const each of partitions.values()) each.unwatch()
  }

  /** Whether the cached lookups and reads still apply. The connection matters because ACLs can name a host. */
  #isSameConsumer(request: FetchRequest, { session, access }: RequestContext): boolean {
    return (
      session.connectionId === this.connectionId &&
      access.version === this.#accessVersion &&
      isolationOf(request) === this.#isolation &&
      request.rackId === this.#rackId &&
      replicaIdOf(request) === this.#replicaId
    )
  }

  #setPartition(requestedTopic: FetchTopic, request: PartitionRequest): void {
    const key = topicKeyOf(requestedTopic)
    let topic = this.#topics.get(key)
    if (topic === undefined) {
      topic = { topic: requestedTopic.topic, topicId: requestedTopic.topicId, partitions: new Map() }
      this.#topics.set(key, topic)
    }
    let partition = topic.partitions.get(request.partition)
    if (partition === undefined) {
      partition = new CachedPartition(topic, request)
      topic.partitions.set(request.partition, partition)
      this.partitionCount++
    }
    partition.request = request
    this.#pendingPartitions.add(partition)
  }

  #forget(requestedTopic: FetchTopic, index: number): void {
    const key = topicKeyOf(requestedTopic)
    const partitions = this.#topics.get(key)?.partitions
    const partition = partitions?.get(index)
    if (partitions === undefined || partition === undefined) return
    partition.unwatch()
    this.#pendingPartitions.delete(partition)
    partitions.delete(index)
    this.partitionCount--
    if (partitions.size === 0) this.#topics.delete(key)
  }
}

/** Whether the consumer must handle an error, a truncation or a redirect. Responses repeat these while they apply. */
function needsAction({ errorCode, divergingEpoch, preferredReadReplica }: PartitionResponse): boolean {
  return errorCode !== Errors.NONE.code || divergingEpoch !== undefined || preferredReadReplica !== undefined
}
