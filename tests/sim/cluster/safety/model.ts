// The expected state after the operator's requests: topics, their record ledgers, and each partition's minimum ISR.
import type { Configs } from '../../../faults/safety/admin.ts'
import type { PartitionLedger } from '../../../faults/safety/ledger.ts'
import type { TopicRef } from '../../../faults/safety/session.ts'
import type { MetadataImage, PartitionImage } from '../../broker-parts.ts'

/** A setting that changes asynchronously: until the cluster is quiescent, a broker may use any recent value. */
export class Setting {
  #latest: number | null
  #possibleValues: (number | null)[]

  constructor(value: number | null) {
    this.#latest = value
    this.#possibleValues = [value]
  }

  get latest(): number | null {
    return this.#latest
  }

  /** `send` resolves with whether the change was accepted. */
  async change(value: number | null, send: () => Promise<boolean>): Promise<void> {
    this.#possibleValues.push(value)
    if (await send()) this.#latest = value
  }

  /** The lowest value that a broker may be using. `fallback` stands for an unset value. */
  lowest(fallback: number): number {
    return Math.min(...this.#possibleValues.map(value => value ?? fallback))
  }

  highest(fallback: number): number {
    return Math.max(...this.#possibleValues.map(value => value ?? fallback))
  }

  settle(): void {
    this.#possibleValues = [this.#latest]
  }
}

export interface TopicModel {
  readonly ref: TopicRef
  /** The topic's settings, except `min.insync.replicas`. */
  configs: Configs
  readonly minIsr: Setting
  readonly partitions: PartitionLedger[]
  /** The lowest replication factor of any of its partitions since the cluster was last quiescent. */
  fewestReplicas: number
  /** The operations in flight. They may overlap, except for a deletion and for changes of the settings. */
  readonly running: Set<{ readonly isExclusive: boolean }>
  /** Whether the topic's deletion was requested. */
  isDeleted: boolean
}

/** What the operator's requests allow the balancer to do. */
export class BalanceModel {
  /** Whether each partition is pinned, which forbids moving it. Has no entry if the order of requests decides that. */
  readonly pins = new Map<PartitionLedger, boolean>()
  /** Whether the operator has cancelled a drain or unpinned a topic since the cluster was last quiescent. */
  isRoundRequested = false
  /** A request that has timed out may still be applied, until the cluster is quiescent. */
  isUnpinning = false

  /** The request may pin the partition even if it fails. */
  assignmentRequested(ledger: PartitionLedger): void {
    if (this.pins.get(ledger) === false) this.pins.delete(ledger)
  }

  assignedExplicitly(ledger: PartitionLedger): void {
    if (!this.isUnpinning) this.pins.set(ledger, true)
  }
}

export class Model {
  readonly balance = new BalanceModel()
  readonly topics = new Map<string, TopicModel>()
  readonly clusterMinIsr = new Setting(null)
  readonly #staticMinIsr: number | null

  constructor(staticMinIsr: number | null) {
    this.#staticMinIsr = staticMinIsr
  }

  /** The partitions that clients still use. */
  get partitions(): PartitionLedger[] {
    return [...this.topics.values()].flatMap(({ partitions }) => partitions.filter(each => !each.isAbandoned))
  }

  /** The lowest minimum ISR that a broker may be using, capped at the replication factor. Also for internal topics. */
  minIsr(topicId: string, partition: PartitionImage): number {
    const topic = this.topics.get(topicId)
    const replicationFactor = replicationFactorOf(partition)
    const fewest = Math.min(topic?.fewestReplicas ?? replicationFactor, replicationFactor)
    const inherited = this.clusterMinIsr.lowest(this.#staticMinIsr ?? (fewest >= 3 ? 2 : 1))
    return Math.min(topic?.minIsr.lowest(inherited) ?? inherited, replicationFactor)
  }

  /** The highest minimum ISR that a broker may be using. */
  highestMinIsr(topicId: string, { replicas, adding = [] }: PartitionImage): number {
    const replicationFactor = replicas.length - adding.length
    const inherited = this.clusterMinIsr.highest(this.#staticMinIsr ?? (replicationFactor >= 3 ? 2 : 1))
    return Math.min(this.topics.get(topicId)?.minIsr.highest(inherited) ?? inherited, replicationFactor)
  }

  /** Forgets superseded values. Call when all brokers have applied all changes. */
  settle(image: MetadataImage): void {
    this.clusterMinIsr.settle()
    this.balance.isUnpinning = this.balance.isRoundRequested = false
    for (const topic of this.topics.values()) {
      topic.minIsr.settle()
      topic.fewestReplicas = Math.min(...(image.topicById(topic.ref.id)?.partitions ?? []).map(replicationFactorOf))
    }
  }
}

/** During a reassignment, returns the lower of the old and the new replication factor. */
export function replicationFactorOf({ replicas, adding = [], removing = [] }: PartitionImage): number {
  return replicas.length - Math.max(adding.length, removing.length)
}

/** The replicas that the metadata says have all committed records: ISR and ELR. */
export function completeReplicas({ isr, eligible = [] }: PartitionImage): number[] {
  return [...isr, ...eligible]
}
