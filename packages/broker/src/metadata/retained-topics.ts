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
  readonly #byId = new Map<string, RetainedTopic>()
  readonly #byName = new Map<string, readonly RetainedTopic[]>()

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
    this.#byName.set(topic.name, [...this.named(topic.name), retained])
    this.partitionCount += topic.partitions.length
    this.version++
  }

  /** Also increases `version` for an unknown id, because a snapshot has an undeleted topic without its deletion. */
  remove(topicId: string): void {
    this.version++
    const topic = this.#byId.get(topicId)?.topic
    if (topic === undefined) return
    this.#byId.delete(topicId)
    const others = this.named(topic.name).filter(each => each.topic !== topic)
    if (others.length === 0) this.#byName.delete(topic.name)
    else this.#byName.set(topic.name, others)
    this.partitionCount -= topic.partitions.length
  }

  clear(): void {
    for (const topicId of this.#byId.keys()) this.remove(topicId)
  }
}
