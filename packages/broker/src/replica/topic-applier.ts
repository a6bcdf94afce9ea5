// Orders the work of a metadata change: leader changes first, then deletions, then new and removed replicas.
import type { SteppedWork } from '@streambus/base/scheduling'
import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { ApplySteps } from './apply-steps.ts'
import type { TopicEntry } from './hosted-partition.ts'
import { createPartitionDirectories } from './new-partitions.ts'
import type { ReplicaOpener, ReplicaOpenerOptions } from './replica-opener.ts'
import type { ReplicaRemover } from './replica-remover.ts'
import { isNeeded, type RetainedReplicas } from './retained-replicas.ts'

/** The parts of the ReplicaManager that a metadata change uses. */
export interface TopicHost {
  readonly topicsByName: ReadonlyMap<string, TopicEntry>
  readonly topicsById: ReadonlyMap<string, TopicEntry>
  readonly opener: ReplicaOpener
  readonly remover: ReplicaRemover
  readonly retained: RetainedReplicas
  readonly isClosed: () => boolean
  readonly hasCorruptReplica: (topic: TopicImage) => boolean
  /** Opens, removes and reconfigures the topic's replicas, one per step. */
  readonly update: (topic: TopicImage) => Generator<void, void>
  /** Closes the topic's replicas, and retains or deletes their files. */
  readonly deleteTopic: (entry: TopicEntry, isRetained: boolean) => ApplySteps
}

export class TopicApplier {
  readonly #options: ReplicaOpenerOptions
  readonly #host: TopicHost
  /** The topics that are partly updated. No later image may overtake the one that is being applied to them. */
  readonly #updatingTopics = new Set<string>()

  constructor(options: ReplicaOpenerOptions, host: TopicHost) {
    this.#options = options
    this.#host = host
  }

  /** Applies a change to a running broker, with the fsyncs of new and deleted replicas off the event loop. */
  *applyDelta(image: MetadataImage, topics: Iterable<string>): SteppedWork {
    const { topicsByName, opener, remover, retained, isClosed } = this.#host
    const remainingTopics = yield* this.applyRoles(image, topics)
    for (const name of remainingTopics) yield* this.#vacate(image, name)
    const isOpen = (topic: string, index: number): boolean => {
      const isAssigned = topicsByName.get(topic)?.partitions[index] !== undefined
      if (!isAssigned) retained.addCandidate(topic, index)
      return isAssigned
    }
    // Creating a partition discards the journal entries with its name, which a deleted topic may still need.
    const newTopics = retained.isCurrent(image) && !isClosed() ? remainingTopics : []
    const local = { isOpen, placement: opener.placement() }
    const created = yield* createPartitionDirectories(this.#options, image, newTopics, local)
    yield* this.applyTopics(image, remainingTopics)
    // Delete the new directories whose reassignment was cancelled before they were opened.
    for (const { logDir, topic, topicId, partition } of created) {
      const entry = topicsByName.get(topic)
      if (isClosed() || entry?.id !== topicId || entry.partitions[partition] !== undefined) continue
      yield* remover.deleteReplica(entry, partition, [logDir.partitionPath(topic, partition)])
    }
    yield* remover.finishDeletions()
  }

  /** Updates the topics whose change opens, closes and rewinds no replica. Returns the names of the others. */
  *applyRoles(image: MetadataImage, topics: Iterable<string>): Generator<void, string[]> {
    const remainingTopics: string[] = []
    for (const name of topics) {
      const topic = image.topicByName(name)
      if (topic === undefined || this.#updatingTopics.has(name) || !this.#changesOnlyRoles(topic)) {
        remainingTopics.push(name)
        continue
      }
      this.#updatingTopics.add(name)
      yield* this.#host.update(topic)
      this.#updatingTopics.delete(name)
    }
    return remainingTopics
  }

  /** Opens, deletes and reconfigures the replicas of `topics`. Ends when the removal of each replica is durable. */
  *applyTopics(image: MetadataImage, topics: Iterable<string>): ApplySteps {
    const { opener, remover, retained, update } = this.#host
    for (const name of topics) {
      yield* this.#vacate(image, name)
      const topic = image.topicByName(name)
      if (topic === undefined) continue
      this.#updatingTopics.add(name)
      yield* retained.reinstateAll(topic, (path, offsets) => opener.recoverUndeleted(path, offsets))
      yield* update(topic)
      this.#updatingTopics.delete(name)
    }
    yield* retained.collect(image)
    yield* retained.sweep(image)
    yield* remover.finishDeletions()
  }

  /** Closes a deleted topic that had this name, and the topic that has it now if that is open under another name. */
  *#vacate(image: MetadataImage, name: string): ApplySteps {
    const { topicsByName, topicsById, retained, isClosed, deleteTopic } = this.#host
    while (!isClosed()) {
      yield* retained.collect(image)
      const id = image.topicByName(name)?.id ?? ''
      const entries = [topicsByName.get(name), topicsById.get(id)]
      const stale = entries.find(entry => entry !== undefined && (entry.id !== id || entry.name !== name))
      if (stale === undefined) return
      yield* deleteTopic(stale, isNeeded(image, stale.id))
    }
  }

  #changesOnlyRoles(topic: TopicImage): boolean {
    const entry = this.#host.topicsByName.get(topic.name)
    if (entry?.id !== topic.id || this.#host.hasCorruptReplica(topic)) return false
    const { image, partitions } = entry
    if (topic.rewinds !== image.rewinds || topic.undeletions !== image.undeletions) return false
    return topic.partitions.every(({ index, replicas }) =>
      replicas.includes(this.#options.nodeId) ? partitions[index] != null : partitions[index] === undefined
    )
  }
}
