// Looks up the source's leaders of mirrored partitions, and checks that its topics are still the copied ones.
import { type Clock, mark } from '@streambus/base'
import { check } from '@streambus/client'
import { metadataApi, ZERO_UUID } from '@streambus/protocol'
import type { ClusterClient, TopicMetadata } from '@streambus/wire-client'
import { CopyFailure, type PartitionCopy, type Route } from './partition-copy.ts'

/** A broker of the source may have stale metadata, so a contradiction fails the copy only after this long. */
const STALE_METADATA_MS = { recreated: 10_000, diverged: 300_000 }

interface IndexedTopic extends Omit<TopicMetadata, 'partitions'> {
  readonly partitions: ReadonlyMap<number, TopicMetadata['partitions'][number]>
}

export class SourceLeaders {
  readonly #clock: Clock
  readonly #client: () => ClusterClient
  readonly #contradictedSinceMs = new WeakMap<PartitionCopy, number>()
  #brokerIds: readonly number[] = []
  #requestCount = 0

  constructor(clock: Clock, client: () => ClusterClient) {
    this.#clock = clock
    this.#client = client
  }

  /** Sets the route of each copy, or interrupts the copy. Calls may overlap. */
  async lookUp(copies: readonly PartitionCopy[]): Promise<void> {
    const names = [...new Set(copies.map(copy => copy.replica.topic))]
    const topics = await this.#readTopics(names).catch((error: Error) => error)
    for (const copy of copies) {
      try {
        if (topics instanceof Error) throw topics
        const route = this.#routeOf(copy, topics.get(copy.replica.topic))
        if (copy.route === null || route.leaderEpoch > copy.route.leaderEpoch) copy.route = route
      } catch (error) {
        if (copy.route === null) copy.interrupt(error as Error)
      }
    }
  }

  /** Uses the brokers and the bootstrap servers in rotation, because a broker may hang or have stale metadata. */
  async #readTopics(names: readonly string[]): Promise<ReadonlyMap<string | null, IndexedTopic>> {
    const client = this.#client()
    const brokerId = this.#brokerIds[this.#requestCount++ % (this.#brokerIds.length + 1)]
    const request = { topics: names.map(name => ({ name })), allowAutoTopicCreation: false }
    const { brokers, topics } =
      brokerId === undefined
        ? await client.metadata(names)
        : await (await client.node(brokerId)).send(metadataApi, request)
    this.#brokerIds = brokers.map(({ nodeId }) => nodeId)
    return new Map(
      topics.map(topic => [
        topic.name,
        { ...topic, partitions: new Map(topic.partitions.map(each => [each.partitionIndex, each])) }
      ])
    )
  }

  #routeOf(copy: PartitionCopy, topic: IndexedTopic | undefined): Route {
    check('the source topic', topic)
    // An upgrade of the source gives its topics ids, which the active controller then copies.
    if ((topic.topicId === ZERO_UUID) !== (copy.sourceTopicId === ZERO_UUID))
      throw new Error('the source has begun or ceased to report topic ids; if it is being upgraded, wait')
    if (topic.topicId !== copy.sourceTopicId)
      throw this.#onceConfirmed(copy, 'recreated', 'the source topic was deleted and created again')
    const partition = topic.partitions.get(copy.replica.index)
    if (partition === undefined || partition.leaderId < 0) throw new Error('the partition has no leader at the source')
    const { leaderId, leaderEpoch } = partition
    if (leaderEpoch >= 0 && leaderEpoch < copy.lastSourceEpoch) {
      const change = `from ${copy.lastSourceEpoch} to ${leaderEpoch}`
      throw this.#onceConfirmed(copy, 'diverged', `the source's leader epoch has fallen ${change}, as after a restore`)
    }
    this.#contradictedSinceMs.delete(copy)
    const logId = partition.replicaNodes.length === 1 ? `${leaderId}` : `${leaderId}/${leaderEpoch}`
    return { leaderId, leaderEpoch, logId }
  }

  /** Returns a retriable error in place of a CopyFailure while stale metadata can explain the contradiction. */
  #onceConfirmed(copy: PartitionCopy, reason: keyof typeof STALE_METADATA_MS, message: string): Error {
    mark("a source's metadata contradicts its copy")
    const nowMs = this.#clock.monotonicMs()
    const sinceMs = this.#contradictedSinceMs.get(copy) ?? nowMs
    this.#contradictedSinceMs.set(copy, sinceMs)
    return nowMs - sinceMs >= STALE_METADATA_MS[reason] ? new CopyFailure(reason, message) : new Error(message)
  }
}
