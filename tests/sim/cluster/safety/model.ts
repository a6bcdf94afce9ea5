// What the operator has asked for: topics with their ledgers, and the minimum ISR that each partition is promised.
import type { Configs } from '../../../safety/admin.ts'
import type { PartitionLedger } from '../../../safety/ledger.ts'
import type { TopicRef } from '../../../safety/session.ts'
import type { MetadataImage, PartitionImage } from '../../broker-parts.ts'

/** A setting that changes asynchronously: until the cluster is quiescent, a broker may use any recent value. */
export class Setting {
  #latest: number | null
  #possible: (number | null)[]

  constructor(value: number | null) {
    this.#latest = value
    this.#possible = [value]
  }

  get latest(): number | null {
    return this.#latest
  }

  /** `send` resolves with whether the change was accepted. */
  async change(value: number | null, send: () => Promise<boolean>): Promise<void> {
    this.#possible.push(value)
    if (await send()) this.#latest = value
  }

  /** `fallback` applies while it is not set. */
  lowest(fallback: number): number {
    return Math.min(...this.#possible.map(value => value ?? fallback))
  }

  highest(fallback: number): number {
    return Math.max(...this.#possible.map(value => value ?? fallback))
  }

  settle(): void {
    this.#possible = [this.#latest]
  }
}

export interface TopicModel {
  readonly ref: TopicRef
  /** Without `min.insync.replicas`. */
  configs: Configs
  readonly minIsr: Setting
  readonly partitions: PartitionLedger[]
  /** The lowest replication factor of any of its partitions since the cluster was last quiescent. */
  fewestReplicas: number
  /** The operations in flight. They may overlap, except for a deletion and for changes of the settings. */
  readonly running: Set<{ readonly isExclusive: boolean }>
  /** Its deletion was requested. */
  isDeleted: boolean
}

export class Model {
  readonly topics = new Map<string, TopicModel>()
  readonly clusterMinIsr = new Setting(null)
  readonly #staticMinIsr: number | null

  constructor(staticMinIsr: number | null) {
    this.#staticMinIsr = staticMinIsr
  }

  /** Those that clients use. */
  get partitions(): PartitionLedger[] {
    return [...this.topics.values()].flatMap(({ partitions }) => partitions.filter(each => !each.isAbandoned))
  }

  /** The least that the settings promise now, capped at the replication factor. Internal topics have no model. */
  minIsr(topicId: string, partition: PartitionImage): number {
    const topic = this.topics.get(topicId)
    const replicationFactor = replicationFactorOf(partition)
    const fewest = Math.min(topic?.fewestReplicas ?? replicationFactor, replicationFactor)
    const inherited = this.clusterMinIsr.lowest(this.#staticMinIsr ?? (fewest >= 3 ? 2 : 1))
    return Math.min(topic?.minIsr.lowest(inherited) ?? inherited, replicationFactor)
  }

  /** The most that a broker may require now. */
  highestMinIsr(topicId: string, { replicas, adding = [] }: PartitionImage): number {
    const replicationFactor = replicas.length - adding.length
    const inherited = this.clusterMinIsr.highest(this.#staticMinIsr ?? (replicationFactor >= 3 ? 2 : 1))
    return Math.min(this.topics.get(topicId)?.minIsr.highest(inherited) ?? inherited, replicationFactor)
  }

  /** All brokers have applied all changes. */
  settle(image: MetadataImage): void {
    this.clusterMinIsr.settle()
    for (const topic of this.topics.values()) {
      topic.minIsr.settle()
      topic.fewestReplicas = Math.min(...(image.topicById(topic.ref.id)?.partitions ?? []).map(replicationFactorOf))
    }
  }
}

/** During a reassignment, the lower of the old and the new one. */
export function replicationFactorOf({ replicas, adding = [], removing = [] }: PartitionImage): number {
  return replicas.length - Math.max(adding.length, removing.length)
}

/** The replicas that the metadata says have all committed records: ISR and ELR. */
export function completeReplicas({ isr, eligible = [] }: PartitionImage): number[] {
  return [...isr, ...eligible]
}
