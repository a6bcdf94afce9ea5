// Gives topics of the broker's own more replicas as brokers join: those of a single broker have one.

import type { MetadataImage, TopicImage } from '../metadata/image.ts'
import type { ClusterCommands, Reassignment } from './cluster-commands.ts'
import { isMoving } from './reassignment.ts'
import { type HeldPartition, planReplicas } from './replica-plan.ts'

export interface ReplicaGrowthOptions {
  readonly image: MetadataImage
  readonly cluster: Pick<ClusterCommands, 'reassign'>
  /** Names, and how many replicas each would get now if it were new. */
  readonly wanted: () => ReadonlyMap<string, number>
}

export class ReplicaGrowth {
  readonly #options: ReplicaGrowthOptions
  /** The least replicas that a partition of a topic has had, and how many brokers there were. */
  readonly #known = new Map<string, { readonly least: number; readonly brokers: number }>()

  constructor(options: ReplicaGrowthOptions) {
    this.#options = options
  }

  async look(): Promise<void> {
    const { image, cluster, wanted } = this.#options
    const moves: Reassignment[] = []
    for (const [name, replicationFactor] of wanted()) {
      const topic = image.topicByName(name)
      const short = topic?.partitions.filter(each => !isMoving(each) && each.replicas.length < replicationFactor) ?? []
      if (topic === undefined || this.#isShrunk(topic) || short.length === 0) continue
      const indexes = new Set(short.map(({ index }) => index))
      const plan = planReplicas({
        partitions: this.#allPartitions(),
        isChosen: ({ topic: of, index }) => of === name && indexes.has(index),
        brokers: [...image.brokers.values()].filter(({ isFenced, isStopping }) => !isFenced && !isStopping),
        replicationFactor,
        isSpread: false
      })
      // A replica that is away for a moment keeps its place.
      const grown = plan.filter(({ replicas, target }) => replicas.every(nodeId => target.includes(nodeId)))
      moves.push(...grown.map(({ index, target }) => ({ topicId: topic.id, index, replicas: target })))
    }
    if (moves.length > 0) await cluster.reassign(moves)
  }

  /** Somebody wants fewer replicas, perhaps because a broker is about to leave. Another one that joins ends that. */
  #isShrunk({ name, partitions }: TopicImage): boolean {
    const least = Math.min(...partitions.map(({ replicas, adding = [] }) => replicas.length - adding.length))
    const brokers = this.#options.image.brokers.size
    const known = this.#known.get(name)
    if (known !== undefined && least < known.least && brokers === known.brokers) return true
    this.#known.set(name, { least, brokers })
    return false
  }

  #allPartitions(): HeldPartition[] {
    const all: HeldPartition[] = []
    for (const { name: topic, partitions } of this.#options.image.topics()) {
      for (const { index, replicas } of partitions) all.push({ topic, index, replicas })
    }
    return all
  }
}
