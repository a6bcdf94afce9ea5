// The partitions of one connection's last sessionless Fetch request, kept so that the next one skips the quiet ones.
import { Errors, type FetchRequest } from '@streambus/protocol'
import type { Isolation } from '../../replica/replica.ts'
import type { RequestContext } from '../handler.ts'
import {
  FetchPartition,
  type FetchTopic,
  isolationOf,
  type PartitionListener,
  type PartitionResponse,
  topicKeyOf,
  usesTopicIds
} from './fetch-partition.ts'
import type { FetchScope, ParkedFetch } from './fetch-scope.ts'

class RememberedPartition extends FetchPartition {
  /** The number of the last request that listed the partition. */
  requestNumber = 0
}

interface RememberedTopic extends FetchTopic {
  readonly partitions: Map<number, RememberedPartition>
  /** The number of the last request that listed the topic. */
  requestNumber: number
}

/**
 * A partition is quiet from a read that finds no records until its replica reports a change or the consumer changes its
 * request for it. A quiet partition repeats its last response. Every request still looks up all its partitions, so
 * changes of ACLs, topics, leaders and preferred read replicas need no invalidation.
 */
export class RememberedFetch implements FetchScope, PartitionListener {
  readonly sessionId = 0
  /** A request is using the partitions, so another one must not change them. */
  isInFlight = false
  readonly #isolation: Isolation
  readonly #clientId: string
  readonly #usesTopicIds: boolean
  /** By topic and index, because librdkafka rotates the order of its partitions, which can also split a topic. */
  readonly #topics = new Map<string, RememberedTopic>()
  /** In the order of the last request. */
  #partitions: RememberedPartition[] = []
  #requestNumber = 0
  #parkedFetch: ParkedFetch | null = null
  #isClosed = false

  constructor(request: FetchRequest, context: RequestContext) {
    this.#isolation = isolationOf(request)
    this.#clientId = context.clientId
    this.#usesTopicIds = usesTopicIds(context)
  }

  get isEmpty(): boolean {
    return this.#partitions.length === 0
  }

  /**
   * Starts a request. Returns false, and must then be closed, if the request comes from another consumer, lists a
   * partition twice, or consists mostly of new partitions.
   */
  update(request: FetchRequest, context: RequestContext): boolean {
    if (!this.#isSameConsumer(request, context)) return false
    const requestNumber = ++this.#requestNumber
    const listed: RememberedPartition[] = []
    let keptCount = 0
    for (const entry of request.topics) {
      if (entry.partitions.length === 0) continue
      const remembered = this.#topicOf(entry)
      // A response has one entry for each topic object, and must list a topic as often as the request does.
      const topic = remembered.requestNumber === requestNumber ? entry : remembered
      remembered.requestNumber = requestNumber
      for (const position of entry.partitions) {
        let partition = remembered.partitions.get(position.partition)
        if (partition === undefined) {
          partition = new RememberedPartition(topic, position)
          remembered.partitions.set(position.partition, partition)
        } else if (partition.requestNumber === requestNumber) return false
        else {
          partition.topic = topic
          partition.updateRequest(position)
          keptCount++
        }
        partition.requestNumber = requestNumber
        listed.push(partition)
      }
    }
    if (requestNumber > 1 && keptCount * 2 < listed.length) return false
    if (keptCount < this.#partitions.length) this.#forgetUnlisted()
    this.#partitions = listed
    this.isInFlight = true
    return true
  }

  partitions(): readonly FetchPartition[] {
    return this.#partitions
  }

  park(fetch: ParkedFetch): void {
    this.#parkedFetch = fetch
    for (const partition of this.#partitions) partition.watch(this)
  }

  unpark(): void {
    this.#parkedFetch = null
  }

  changed(partition: FetchPartition): void {
    if (this.isInFlight) this.#parkedFetch?.changed(partition)
    else partition.detach()
  }

  report(partition: FetchPartition, response: PartitionResponse): boolean {
    if (response !== partition.quietResponse && this.#isQuiet(partition, response)) partition.keepQuiet(response, this)
    return true
  }

  /** Between requests, only the quiet partitions refer to their replicas. */
  responded(): void {
    this.isInFlight = false
    for (const partition of this.#partitions) if (this.#isClosed || partition.quietResponse === null) partition.detach()
  }

  /** A request in flight continues, and releases the partitions when it has responded. */
  close(): void {
    this.#isClosed = true
    if (!this.isInFlight) for (const partition of this.#partitions) partition.detach()
  }

  /** Whether `response` stays valid until the replica wakes its watchers. */
  #isQuiet({ reader, request, preferredReadReplica }: FetchPartition, response: PartitionResponse): boolean {
    if (typeof reader === 'string' || response.errorCode !== Errors.NONE.code || preferredReadReplica >= 0) return false
    const { fetchOffset, lastFetchedEpoch } = request
    const { highWatermark, lastStableOffset = -1 } = response
    if (fetchOffset < (this.#isolation === 'committed' ? lastStableOffset : highWatermark)) return false
    // No wake-up reports the changes that matter in these rare cases: those of leader epochs, remote segments and lost
    // ranges, and a write to a transaction that began below the log start offset.
    const { logStartOffset, lostRanges, firstUndecidedOffset } = reader.replica.log
    if (lastFetchedEpoch >= 0 || fetchOffset < logStartOffset || lostRanges.length > 0) return false
    return firstUndecidedOffset < 0 || firstUndecidedOffset >= logStartOffset
  }

  #isSameConsumer(request: FetchRequest, context: RequestContext): boolean {
    return (
      isolationOf(request) === this.#isolation &&
      context.clientId === this.#clientId &&
      usesTopicIds(context) === this.#usesTopicIds
    )
  }

  #topicOf(entry: FetchTopic): RememberedTopic {
    const key = topicKeyOf(entry)
    let topic = this.#topics.get(key)
    if (topic === undefined) {
      topic = { topic: entry.topic, topicId: entry.topicId, partitions: new Map(), requestNumber: 0 }
      this.#topics.set(key, topic)
    }
    return topic
  }

  #forgetUnlisted(): void {
    for (const partition of this.#partitions) {
      if (partition.requestNumber === this.#requestNumber) continue
      partition.detach()
      const { partitions } = this.#topicOf(partition.topic)
      partitions.delete(partition.request.partition)
      if (partitions.size === 0) this.#topics.delete(topicKeyOf(partition.topic))
    }
  }
}
