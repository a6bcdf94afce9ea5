// Records which partitions of a group are in use, so that no partition gets two owners.
import type { ConsumerMember } from './consumer-member.ts'
import type { TopicPartitions } from './topic-partitions.ts'

/**
 * Maps each owned partition to its owner's member epoch. A partition that is pending revocation stays owned until the
 * member acknowledges the revocation.
 */
export class PartitionOwners {
  readonly #epochs = new Map<string, Map<number, number>>()

  /** The member epoch of the partition's owner; −1 if it has no owner. */
  epochOf(topicId: string, partition: number): number {
    return this.#epochs.get(topicId)?.get(partition) ?? -1
  }

  /** Updates the ownership after a member was added, changed or removed. */
  replace(before: ConsumerMember | null, after: ConsumerMember | null): void {
    if (before !== null) {
      this.#release(before.assigned, before.memberEpoch)
      this.#release(before.pendingRevocation, before.memberEpoch)
    }
    if (after !== null) {
      this.#hold(after.assigned, after.memberEpoch)
      this.#hold(after.pendingRevocation, after.memberEpoch)
    }
  }

  /** Releases only the partitions still owned in `epoch`, because another member's record may have taken them over. */
  #release(partitions: TopicPartitions, epoch: number): void {
    for (const [topicId, numbers] of partitions) {
      const held = this.#epochs.get(topicId)
      if (held === undefined) continue
      for (const number of numbers) if (held.get(number) === epoch) held.delete(number)
      if (held.size === 0) this.#epochs.delete(topicId)
    }
  }

  #hold(partitions: TopicPartitions, epoch: number): void {
    for (const [topicId, numbers] of partitions) {
      let held = this.#epochs.get(topicId)
      if (held === undefined) this.#epochs.set(topicId, (held = new Map()))
      for (const number of numbers) held.set(number, epoch)
    }
  }
}
