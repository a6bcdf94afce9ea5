// Records the AlterPartition requests that the controller may still apply. Their members can become electable at any
// moment, and no replica may join an ISR without one (KIP-497, KIP-903).
import type { IsrProposal, MetadataImage, PartitionImage } from '../../broker-parts.ts'
import { holds } from '../../kit/violation.ts'
import { nameOf } from '../machine.ts'

export class Proposals {
  /** A request stays pending while it has no response, because it may only be delayed. */
  readonly #pending = new Set<{ readonly proposal: IsrProposal }>()
  /** The brokers' epochs when the partition's metadata was last seen. */
  #brokers: MetadataImage['brokers'] = new Map()

  /** Returns a function that removes the proposal. Call it when the controller has rejected the request. */
  add(proposal: IsrProposal): () => void {
    const attempt = { proposal }
    this.#pending.add(attempt)
    return () => void this.#pending.delete(attempt)
  }

  /** The replicas that some request would add to the ISR of `partition`. */
  joining(partition: PartitionImage): number[] {
    const members = [...this.#pending].flatMap(({ proposal }) =>
      proposal.partitionEpoch === partition.partitionEpoch ? proposal.isr : []
    )
    const isCurrent = ({ brokerId, brokerEpoch }: IsrProposal['isr'][number]): boolean =>
      brokerEpoch === -1 || this.#brokers.get(brokerId)?.epoch === brokerEpoch
    return members
      .filter(isCurrent)
      .map(({ brokerId }) => brokerId)
      .filter(id => !partition.isr.includes(id))
  }

  /** Called for each change of the cluster's metadata, with the partition's states before and after it. */
  update(before: PartitionImage, after: PartitionImage, { brokers }: MetadataImage, label: string): void {
    // Accepts both the old and the new broker epochs, because a broker may register again in the same step.
    const allowed = this.joining(before)
    this.#brokers = new Map(brokers)
    allowed.push(...this.joining(before))
    const isExpansion = before.leader >= 0 && after.partitionEpoch === before.partitionEpoch + 1
    const isElection = before.isr.every(id => !after.isr.includes(id)) && after.isr.length === 1
    const unproposedId = after.isr.find(id => !before.isr.includes(id) && !allowed.includes(id))
    const what = `${nameOf(unproposedId ?? -1)} joins the ISR of ${label} without a proposal for its current state`
    holds(!isExpansion || isElection || unproposedId === undefined, 'UNPROPOSED', () => what)
    for (const attempt of this.#pending)
      if (attempt.proposal.partitionEpoch < after.partitionEpoch) this.#pending.delete(attempt)
  }
}
