// Removes corrupt replicas from the ISR and resyncs them from intact ones. Also ends the leadership of offline ones.
import { type Clock, mark } from '@streambus/base'
import type { PartitionImage } from '../../metadata/image.ts'
import type { CorruptPartition } from '../faulty-replicas.ts'
import type { IsrProposal, IsrResponse } from '../isr-tracker.ts'
import type { Replica } from '../replica.ts'
import type { ReplicaManager } from '../replica-manager.ts'

/** The retry interval of a corrupt replica's request to leave the ISR. */
const RETRY_MS = 1_000

export interface ReplicaRepairOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly nodeId: number
  readonly partitions: Pick<
    ReplicaManager,
    'corruptPartitions' | 'resetCorruptReplicas' | 'closeUnopenableReplicas' | 'offlineLeaders'
  >
  /** Proposes an ISR without `nodeId`, which also ends its leadership. */
  readonly alterIsr: (proposal: IsrProposal) => Promise<IsrResponse>
  /** Whether elections compare logs. If not, a leader that steps down would be elected again. Default: true. */
  readonly comparesLogs?: () => boolean
  /** Whether a broker is registered, not fenced, and not shutting down. */
  readonly isLive: (brokerId: number) => boolean
  /** Restarts the replica's fetching. */
  readonly follow: (replica: Replica, leader: number, leaderEpoch: number) => void
  /** Called once per replica. `hasOtherIsrMember`: another ISR member has its records. */
  readonly onFound: (replica: Replica, hasOtherIsrMember: boolean) => void
}

/** Executes the steps that `nextRepairStep` decides. */
export class ReplicaRepair {
  readonly #options: ReplicaRepairOptions
  readonly #reportedReplicas = new WeakSet<Replica>()
  /** The earliest time of each partition's next request to the controller. */
  readonly #retryAtMs = new Map<string, number>()

  constructor(options: ReplicaRepairOptions) {
    this.#options = options
  }

  /** Called a few times a second. */
  tick(): void {
    const { partitions, follow, comparesLogs } = this.#options
    for (const partition of partitions.corruptPartitions()) {
      const { replica, image, step } = partition
      if (replica !== null) this.#report(replica)
      if (step === 'resign' || (step === 'yield' && comparesLogs?.() !== false)) this.#resign(partition)
      if (step !== 'withdraw' || replica === null) continue
      mark('a corrupt follower withdraws')
      replica.beginWithdrawal()
      follow(replica, image.leader, image.leaderEpoch)
    }
    partitions.resetCorruptReplicas()
    partitions.closeUnopenableReplicas()
    for (const leader of partitions.offlineLeaders()) {
      if (!this.#hasSuccessor(leader.image)) continue
      mark('a leader whose log is offline yields')
      this.#resign({ ...leader, replica: null, step: 'yield' })
    }
  }

  /**
   * Whether another replica could lead. If none can, the leader keeps the partition, and serves it as soon as its log
   * opens. Without a comparison of logs, two offline ELR members would be elected in turn.
   */
  #hasSuccessor({ isr, eligible = [] }: PartitionImage): boolean {
    const { comparesLogs, isLive } = this.#options
    return isr.length > 1 || (comparesLogs?.() !== false && eligible.some(isLive))
  }

  #report(replica: Replica): void {
    if (replica.corruption === null || this.#reportedReplicas.has(replica)) return
    this.#reportedReplicas.add(replica)
    this.#options.onFound(replica, replica.hasOtherIsrMember)
  }

  #resign({ topicId, image, replica, step }: CorruptPartition): void {
    const { clock, nodeId, alterIsr } = this.#options
    const { index, leaderEpoch, partitionEpoch, isr } = image
    const key = `${topicId}/${index}`
    const nowMs = clock.monotonicMs()
    if (nowMs < (this.#retryAtMs.get(key) ?? 0)) return
    this.#retryAtMs.set(key, nowMs + RETRY_MS)
    const isYielding = step === 'yield'
    const members = isr.filter(id => isYielding || id !== nodeId).map(brokerId => ({ brokerId, brokerEpoch: -1 }))
    // The request fences all ISR proposals that include this replica only if the leader had already received the
    // replica's report of an empty log when the request was sent.
    const wasWithdrawn = replica?.repairState === 'withdrawn'
    alterIsr({ topicId, index, leaderEpoch, partitionEpoch, isr: members, ...(isYielding && { isYielding }) }).then(
      ({ kind }) => {
        // Acceptance of a request for another leader proves nothing: a controller of an older release accepts and
        // ignores it.
        if (kind !== 'accepted' || isYielding) return
        mark('a corrupt replica resigns')
        this.#retryAtMs.delete(key)
        if (wasWithdrawn) replica.confirmResignation()
      },
      // There is no active controller; the next tick retries.
      () => {}
    )
  }
}
