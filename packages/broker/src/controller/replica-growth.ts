// Raises the replication factor of internal topics as brokers join. On a single broker they start with 1.

import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { ClusterCommands, Reassignment } from './cluster-commands.ts'
import { isReassigning } from './reassignment.ts'
import { type HeldPartition, planReplicas } from './replica-plan.ts'

export interface ReplicaGrowthOptions {
  readonly image: MetadataImage
  readonly cluster: Pick<ClusterCommands, 'reassign'>
  /** The internal topics, with the replication factor that each would get if it were created now. */
  readonly internalTopics: () => ReadonlyMap<string, number>
}

export class ReplicaGrowth {
  readonly #options: ReplicaGrowthOptions
  /** Per topic: its lowest replication factor, and the number of brokers, at the last check. */
  readonly #lastCheckByTopic = new Map<string, { readonly factorMin: number; readonly brokers: number }>()

  constructor(options: ReplicaGrowthOptions) {
    this.#options = options
  }

  async tick(): Promise<void> {
    const { image, cluster, internalTopics } = this.#options
    const reassignments: Reassignment[] = []
    for (const [name, replicationFactor] of internalTopics()) {
      const topic = image.topicByName(name)
      const underReplicated =
        topic?.partitions.filter(each => !isReassigning(each) && each.replicas.length < replicationFactor) ?? []
      if (topic === undefined || this.#wasFactorLowered(topic) || underReplicated.length === 0) continue
      const indexes = new Set(underReplicated.map(({ index }) => index))
      const liveBrokers = [...image.brokers.values()].filter(({ isFenced, isStopping }) => !isFenced && !isStopping)
      const { leavingIds } = image.balance
      const plan = planReplicas({
        partitions: this.#allPartitions(),
        isChosen: each => each.topic === name && indexes.has(each.index),
        brokers: liveBrokers.filter(({ nodeId }) => !leavingIds.includes(nodeId)),
        down: liveBrokers.filter(({ nodeId }) => leavingIds.includes(nodeId)),
        replicationFactor,
        isSpread: false
      })
      // Keep only the moves that remove no replica, so that a replica that is temporarily down is not replaced.
      const expansions = plan.filter(({ replicas, target }) => replicas.every(nodeId => target.includes(nodeId)))
      reassignments.push(...expansions.map(({ index, target }) => ({ topicId: topic.id, index, replicas: target })))
    }
    if (reassignments.length > 0) await cluster.reassign(reassignments)
  }

  /**
   * Whether an operator has lowered the replication factor, perhaps to decommission a broker. Stays true until the
   * number of brokers changes.
   */
  #wasFactorLowered({ name, partitions }: TopicImage): boolean {
    const factorMin = Math.min(...partitions.map(({ replicas, adding = [] }) => replicas.length - adding.length))
    const brokers = this.#options.image.brokers.size
    const lastCheck = this.#lastCheckByTopic.get(name)
    if (lastCheck !== undefined && factorMin < lastCheck.factorMin && brokers === lastCheck.brokers) return true
    this.#lastCheckByTopic.set(name, { factorMin, brokers })
    return false
  }

  #allPartitions(): HeldPartition[] {
    const allPartitions: HeldPartition[] = []
    for (const { name: topic, partitions } of this.#options.image.topics()) {
      for (const { index, replicas } of partitions) allPartitions.push({ topic, index, replicas })
    }
    return allPartitions
  }
}
