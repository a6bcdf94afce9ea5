// Gets damaged replicas out of the way of those that are sound, and lets them begin anew from these.
import type { Clock } from '@streambus/base'
import type { IsrAnswer, IsrProposal } from '../partition/isr-tracker.ts'
import type { DamagedPartition, PartitionSet } from '../partition/partition-set.ts'
import type { Replica } from '../partition/replica.ts'

/** How soon the controller is asked again. */
const RETRY_MS = 1_000

export interface ReplicaRepairOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly nodeId: number
  readonly partitions: Pick<PartitionSet, 'damaged' | 'replaceDamaged'>
  /** Without `nodeId`: it does not count any more, and does not lead. */
  readonly alterIsr: (proposal: IsrProposal) => Promise<IsrAnswer>
  /** It asks its leader anew. */
  readonly follow: (replica: Replica, leader: number, leaderEpoch: number) => void
  /** Once for each replica. `isBackedUp`: others have its records. */
  readonly onFound: (replica: Replica, isBackedUp: boolean) => void
}

/** See damageStep for what is done when. */
export class ReplicaRepair {
  readonly #options: ReplicaRepairOptions
  readonly #found = new WeakSet<Replica>()
  /** When those that have asked the controller may do so again. */
  readonly #askedMs = new Map<string, number>()

  constructor(options: ReplicaRepairOptions) {
    this.#options = options
  }

  /** To be called a few times a second. */
  review(): void {
    const { partitions, follow } = this.#options
    for (const damaged of partitions.damaged()) {
      const { replica, image, step } = damaged
      if (replica !== null) this.#tell(replica)
      if (step === 'resign') this.#resign(damaged)
      if (step !== 'withdraw' || replica === null) continue
      replica.standing = 'withdrawing'
      follow(replica, image.leader, image.leaderEpoch)
    }
    partitions.replaceDamaged()
  }

  #tell(replica: Replica): void {
    if (this.#found.has(replica)) return
    this.#found.add(replica)
    this.#options.onFound(replica, replica.isBackedUp)
  }

  #resign({ topicId, image, replica }: DamagedPartition): void {
    const { clock, nodeId, alterIsr } = this.#options
    const { index, leaderEpoch, partitionEpoch, isr } = image
    const key = `${topicId}/${index}`
    const nowMs = clock.monotonicMs()
    if (nowMs < (this.#askedMs.get(key) ?? 0)) return
    this.#askedMs.set(key, nowMs + RETRY_MS)
    const others = isr.filter(id => id !== nodeId).map(brokerId => ({ brokerId, brokerEpoch: -1 }))
    alterIsr({ topicId, index, leaderEpoch, partitionEpoch, isr: others }).then(
      ({ kind }) => {
        if (kind !== 'accepted') return
        this.#askedMs.delete(key)
        if (replica?.standing === 'withdrawn') replica.standing = 'resigned'
      },
      // Nobody leads the metadata.
      () => {}
    )
  }
}
