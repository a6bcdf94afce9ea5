// Checks every partition change that a broker applies, and that acknowledged batches are on enough replicas.
import type { Acknowledgement } from '../../../faults/safety/producers.ts'
import { labelOf } from '../../../faults/safety/session.ts'
import type { PartitionImage, TopicImage } from '../../broker-parts.ts'
import { holds } from '../../kit/violation.ts'
import type { SimCluster } from '../sim-cluster.ts'
import { completeReplicas, type Model, replicationFactorOf } from './model.ts'
import type { Oracle } from './oracle.ts'

interface ObservedPartition {
  readonly partition: PartitionImage
  /** When the partition's replica set last changed. */
  readonly reassignedMs: number
}

export class MetadataChecks {
  readonly #cluster: SimCluster
  readonly #model: Model
  readonly #partitions = new Map<string, ObservedPartition>()
  #checkedIndex = -1
  /** True from a disk corruption until the cluster has healed. Replicas may be reset meanwhile. */
  isRepairing = false
  /** Disables the checks when the cluster is replaced by a restored one. */
  isStopped = false

  constructor(cluster: SimCluster, model: Model) {
    this.#cluster = cluster
    this.#model = model
    cluster.loop.afterEach(() => this.#afterEvent())
  }

  /** Checks that at least the minimum ISR of brokers have an acknowledged batch, or may have had it at their exit. */
  acknowledged({ ledger, lastOffset, sentMs }: Acknowledgement, oracle: Oracle): void {
    const { topic, index } = ledger
    const seen = this.#partitions.get(`${topic.id}/${index}`)
    if (seen === undefined || seen.reassignedMs >= sentMs || this.isRepairing || ledger.isUnchecked) return
    // The replicas of a deleted topic are closed. The partition's history still checks their records.
    if (this.#model.topics.get(topic.id)?.isDeleted === true) return
    const holders = seen.partition.replicas.filter(id => {
      const { exitedMs = sentMs, running } = this.#cluster.machines.get(id) ?? {}
      // A replica that has gone offline since the commit keeps its files.
      const endOffset = running?.partitions.isOffline(topic.name, index)
        ? oracle.historyOf(ledger).stateOf(id).endOffset
        : (running?.partitions.find(topic.name, index)?.log.logEndOffset ?? 0)
      return exitedMs >= sentMs || endOffset > lastOffset
    })
    const minIsr = this.#model.minIsr(topic.id, seen.partition)
    const what = `offset ${lastOffset} of ${labelOf(ledger)} is acknowledged`
    holds(
      holders.length >= minIsr,
      'MIN_ISR',
      () => `${what} with the replicas ${holders.join()}; the minimum is ${minIsr}`
    )
  }

  #afterEvent(): void {
    const { metadataIndex } = this.#cluster
    if (this.isStopped || metadataIndex === this.#checkedIndex) return
    // When several metadata entries are applied together, the states between them cannot be observed.
    const isOneStep = metadataIndex === this.#checkedIndex + 1
    this.#checkedIndex = metadataIndex
    for (const topic of this.#cluster.image.topics())
      for (const each of topic.partitions) this.#observe(topic, each, isOneStep)
  }

  #observe(topic: TopicImage, partition: PartitionImage, isOneStep: boolean): void {
    const { index, leader, leaderEpoch, partitionEpoch, replicas, isr, eligible, adding, removing } = partition
    const key = `${topic.id}/${index}`
    const seen = this.#partitions.get(key)
    const before = seen?.partition
    if (before !== undefined && before.partitionEpoch >= partitionEpoch) return
    const isSameSet = seen !== undefined && before?.replicas.join() === replicas.join()
    this.#partitions.set(key, { partition, reassignedMs: isSameSet ? seen.reassignedMs : this.#cluster.nowMs })
    const lists = Object.entries({ replicas, isr, eligible, adding, removing }).filter(([, ids]) => ids?.length)
    const label = labelOf({ topic, index })
    const sets = lists.map(([name, ids]) => `${name}=${ids?.join()}`)
    this.#cluster.trace.add(`${label}: leader=${leader} epoch=${leaderEpoch} ${sets.join(' ')}`)
    const model = this.#model.topics.get(topic.id)
    if (model !== undefined) model.fewestReplicas = Math.min(model.fewestReplicas, replicationFactorOf(partition))
    if (before === undefined || model?.partitions[index]?.isAbandoned === true) return
    if (isOneStep || partitionEpoch === before.partitionEpoch + 1) this.#checkRemoval(topic, before, partition)
  }

  #checkRemoval(topic: TopicImage, before: PartitionImage, after: PartitionImage): void {
    const removed = before.replicas.filter(id => !after.replicas.includes(id))
    if (removed.length === 0) return
    const what = `the replicas ${removed.join()} of ${labelOf({ topic, index: after.index })} are removed`
    const wasLast = completeReplicas(before).length > 0 && completeReplicas(after).length === 0
    holds(!wasLast, 'LAST_REPLICA', () => `${what}, and no other one has all committed records`)
    // A cancellation or a new target removes only replicas that were being added.
    if (removed.every(id => before.adding?.includes(id))) return
    // An undeletion drops the brokers that have left since the deletion, and has no ISR until its election.
    const isUndeletion = (topic.undeletions?.at(-1)?.leaderEpoch ?? -1) > before.leaderEpoch
    if (isUndeletion && !removed.some(id => this.#cluster.image.brokers.has(id))) return
    const minIsr = this.#model.minIsr(topic.id, after)
    holds(
      after.isr.length >= minIsr,
      'REASSIGN_MIN_ISR',
      () => `${what} with the ISR ${after.isr.join()}, below ${minIsr}`
    )
  }
}
