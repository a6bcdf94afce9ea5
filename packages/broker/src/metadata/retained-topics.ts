// The retained topics: deleted topics whose metadata and files are kept, so that they can be undeleted.
import type { Retention, TopicImage, TransactionOutcome } from './records.ts'

export interface RetainedTopic extends Retention {
  /** The topic as it was when it was deleted. */
  readonly topic: TopicImage
  /** How the transactions ended that may be open in its logs, by producer id. */
  readonly outcomes: Map<number, TransactionOutcome>
}

const NONE: readonly RetainedTopic[] = []

export class RetainedTopics {
  /** Increases when a topic is retained, undeleted or purged. 0 if the image has seen none of these. */
  version = 0
  partitionCount = 0
  /**
   * By name, the id of the topic that owns the group offsets which are stored without a topic id. The first deletion
   * sets it. It outlasts a purge or an undeletion, until every group coordinator has deleted or moved those offsets.
   */
  readonly offsetOwners = new Map<string, string>()
  readonly #byId = new Map<string, RetainedTopic>()
  readonly #byName = new Map<string, RetainedTopic[]>()

  get size(): number {
    return this.#byId.size
  }

  byId(topicId: string): RetainedTopic | undefined {
    return this.#byId.get(topicId)
  }

  /** The topics that had this name, in the order of their deletion. */
  named(name: string): readonly RetainedTopic[] {
    return this.#byName.get(name) ?? NONE
  }

  /** All retained topics, in the order of their deletion. */
  all(): Iterable<RetainedTopic> {
    return this.#byId.values()
  }

  add(topic: TopicImage, retention: Retention): void {
    const retained: RetainedTopic = { ...retention, topic, outcomes: new Map() }
    this.#byId.set(topic.id, retained)
    const namesakes = this.#byName.get(topic.name) ?? []
    namesakes.push(retained)
    this.#byName.set(topic.name, namesakes)
    this.partitionCount += topic.partitions.length
    if (!this.offsetOwners.has(topic.name)) this.offsetOwners.set(topic.name, topic.id)
    this.version++
  }

  setOffsetOwner(name: string, ownerId: string | null): void {
    if (ownerId === null) return void this.offsetOwners.delete(name)
    this.offsetOwners.set(name, ownerId)
    this.version++
  }

  /** Also increases `version` for an unknown id, because a snapshot has an undeleted topic without its deletion. */
  remove(topicId: string): void {
    this.version++
    const retained = this.#byId.get(topicId)
    if (retained === undefined) return
    const { topic } = retained
    this.#byId.delete(topicId)
    const namesakes = this.#byName.get(topic.name) ?? []
    namesakes.splice(namesakes.indexOf(retained), 1)
    if (namesakes.length === 0) this.#byName.delete(topic.name)
    this.partitionCount -= topic.partitions.length
  }

  clear(): void {
    this.version += this.size
    this.partitionCount = 0
    this.#byId.clear()
    this.#byName.clear()
    this.offsetOwners.clear()
  }
}
