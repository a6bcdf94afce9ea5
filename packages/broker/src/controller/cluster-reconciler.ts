// The active controller's background work: decommissioning, preferred leader elections and reassignments.

import type { Clock } from '@streambus/base'
import type { MetadataImage } from '../metadata/image.ts'
import { displacedPartitions } from '../metadata/partition-filters.ts'
import type { ClusterCommands, PartitionName } from './cluster-commands.ts'
import type { Controller } from './controller.ts'
import { type MetadataQuorum, peerIdOf, type QuorumMember } from './quorum/metadata-quorum.ts'
import type { QuorumAdmin } from './quorum/quorum-admin.ts'
import { voterToDemote } from './quorum/quorum-size.ts'
import { ReplicaGrowth } from './replica-growth.ts'

export interface ReconcileRules {
  /** The internal topics, with the replication factor that each would get if it were created now. */
  readonly internalTopics: () => ReadonlyMap<string, number>
  /** How long clients may still be in reconnect backoff for a broker that has returned. */
  readonly clientBackoffMs: (nodeId: number) => number
  /** Whether auto.leader.rebalance.enable is set, which runs periodic preferred leader elections. */
  readonly isRebalanceEnabled: () => boolean
  readonly rebalanceIntervalMs: () => number
}

export interface ClusterReconcilerOptions extends ReconcileRules {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly image: MetadataImage
  /** The last known index of the metadata log. The image cannot change unless this index does. */
  readonly knownIndex: () => number
  readonly quorum: Pick<MetadataQuorum, 'status' | 'changeMembers' | 'transferLeadership'>
  readonly quorumAdmin: Pick<QuorumAdmin, 'tick'>
  readonly cluster: Pick<ClusterCommands, 'electLeaders' | 'reassign' | 'finishReassignments'>
  readonly controller: Pick<Controller, 'alignMinInSync'>
  /** Whether the member is connected and responsive. */
  readonly isAlive: (member: QuorumMember) => boolean
  /** Whether it has just responded, and has fsynced every committed entry. Default: `isAlive`. */
  readonly canVote?: (member: QuorumMember) => boolean
}

/** How long an unregistered member may be down before it is removed. A joining broker is briefly in that state. */
const DOWN_MS_MAX = 5_000

export class ClusterReconciler {
  readonly #options: ClusterReconcilerOptions
  readonly #leaderBalance: LeaderBalance
  readonly #replicaGrowth: ReplicaGrowth
  #reconciledIndex = -1
  /** The time at which each unregistered or replaced member was first seen to be down. */
  #downSinceMs: ReadonlyMap<string, number> = new Map()

  constructor(options: ClusterReconcilerOptions) {
    this.#options = options
    this.#leaderBalance = new LeaderBalance(options)
    this.#replicaGrowth = new ReplicaGrowth(options)
  }

  /** Called while another broker is the active controller. */
  reset(): void {
    this.#reconciledIndex = -1
  }

  /** Rejects with ProposalRefused if this broker is no longer the active controller. */
  async tick(): Promise<void> {
    const { clock, quorumAdmin, knownIndex, cluster, controller } = this.#options
    quorumAdmin.tick()
    await this.#removeDecommissioned()
    // Commands that change leaders are not awaited, because their handovers must not delay the next failover.
    void this.#leaderBalance.tick(clock.monotonicMs())
    const index = knownIndex()
    if (index === this.#reconciledIndex) return
    await this.#replicaGrowth.tick()
    await controller.alignMinInSync()
    void cluster.finishReassignments()
    this.#reconciledIndex = index
  }

  /**
   * Removes decommissioned brokers from the quorum: each is demoted, then exits, and is then removed. A broker that
   * exited as a voter would count against the majority.
   */
  async #removeDecommissioned(): Promise<void> {
    const { quorum, image, isAlive, canVote, clock } = this.#options
    const { voters, learners, leader } = quorum.status
    const nowMs = clock.monotonicMs()
    const members = [...voters, ...learners]
    // A node id can have two members, if two processes of that broker each joined with a new directory id.
    const isReplaced = ({ nodeId }: QuorumMember): boolean =>
      members.some(each => each.nodeId === nodeId && isAlive(each))
    const downMembers = members
      .filter(member => member.nodeId !== leader?.nodeId && !isAlive(member))
      .filter(member => !image.brokers.has(member.nodeId) || isReplaced(member))
      .map(member => [peerIdOf(member), this.#downSinceMs.get(peerIdOf(member)) ?? nowMs] as const)
    this.#downSinceMs = new Map(downMembers)
    const [expiredId] = downMembers.find(([, sinceMs]) => nowMs - sinceMs > DOWN_MS_MAX) ?? []
    if (expiredId !== undefined) return quorum.changeMembers({ kind: 'remove', id: expiredId })
    const isRegistered = ({ nodeId }: QuorumMember): boolean => image.brokers.has(nodeId)
    const isLeader = (member: QuorumMember): boolean => leader !== null && peerIdOf(member) === peerIdOf(leader)
    const rackOf = ({ nodeId }: QuorumMember): string | null => image.brokers.get(nodeId)?.rack ?? null
    const demotedVoter = voterToDemote({ voters, learners, isRegistered, isAlive, rackOf }, isLeader, canVote)
    if (demotedVoter !== null) return quorum.changeMembers({ kind: 'demote', id: peerIdOf(demotedVoter) })
    const hasLeft = leader !== null && !isRegistered(leader)
    if (hasLeft && voters.some(member => isRegistered(member) && isAlive(member))) await quorum.transferLeadership()
  }
}

type LeaderBalanceOptions = Omit<ReconcileRules, 'internalTopics'> & Pick<ClusterReconcilerOptions, 'image' | 'cluster'>

/**
 * Runs periodic preferred leader elections (auto.leader.rebalance.enable). A preferred replica is elected after it was
 * in the ISR at two consecutive checks and clients' reconnect backoff has passed, so that a flapping broker does not
 * take leadership each time.
 */
export class LeaderBalance {
  readonly #options: LeaderBalanceOptions
  #candidates: ReadonlySet<string> = new Set()
  #isElecting = false
  #lastCheckMs = Number.NEGATIVE_INFINITY

  constructor(options: LeaderBalanceOptions) {
    this.#options = options
  }

  async tick(nowMs: number): Promise<void> {
    const { cluster, isRebalanceEnabled, rebalanceIntervalMs } = this.#options
    if (this.#isElecting || nowMs - this.#lastCheckMs < rebalanceIntervalMs()) return
    this.#lastCheckMs = nowMs
    const candidates = isRebalanceEnabled() ? this.#findCandidates() : new Map<string, PartitionName>()
    const duePartitions = [...candidates].filter(([key]) => this.#candidates.has(key)).map(([, partition]) => partition)
    this.#candidates = new Set(candidates.keys())
    if (duePartitions.length === 0) return
    this.#isElecting = true
    await cluster.electLeaders(duePartitions, false).finally(() => (this.#isElecting = false))
  }

  /** Partitions whose preferred replica could lead but does not. */
  #findCandidates(): ReadonlyMap<string, PartitionName> {
    const { image, clientBackoffMs } = this.#options
    const candidates = new Map<string, PartitionName>()
    for (const topic of image.topics()) {
      const { id: topicId } = topic
      for (const { index, leader, replicas, isr } of displacedPartitions(topic)) {
        const [preferredLeader = -1] = replicas
        if (leader === -1 || !isr.includes(preferredLeader)) continue
        const { isFenced = true, isStopping = true, isFull = false } = image.brokers.get(preferredLeader) ?? {}
        if (!isFenced && !isStopping && !isFull && clientBackoffMs(preferredLeader) === 0)
          candidates.set(`${topicId}/${index}/${preferredLeader}`, { topicId, index })
      }
    }
    return candidates
  }
}
