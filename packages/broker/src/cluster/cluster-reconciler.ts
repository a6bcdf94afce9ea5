// What the broker that leads the metadata does without being told to, so that the cluster is as it was meant to be.

import type { Clock } from '@streambus/base'
import type { ClusterCommands } from '../controller/cluster-commands.ts'
import type { Controller } from '../controller/controller.ts'
import { LeaderBalance } from '../controller/leader-balance.ts'
import type { MetadataQuorum, QuorumMember } from '../controller/metadata-quorum.ts'
import type { QuorumAdmin } from '../controller/quorum-admin.ts'
import { ReplicaGrowth } from '../controller/replica-growth.ts'
import type { MetadataImage } from '../metadata/image.ts'
import { peerIdOf } from './peer-id.ts'
import { spareVoter } from './quorum-size.ts'

export interface ReconcileRules {
  /** Topics of the broker's own, and how many replicas each would get now if it were new. */
  readonly ownTopics: () => ReadonlyMap<string, number>
  /** See Electorate. */
  readonly awaitedMs: (nodeId: number) => number
  /** First replicas lead again when they are back: [auto.leader.rebalance.enable] and how often that is looked at. */
  readonly isBalanced: () => boolean
  readonly balanceMs: () => number
}

export interface ClusterCareOptions extends ReconcileRules {
  readonly clock: Pick<Clock, 'monotonicMs'>
  readonly image: MetadataImage
  /** Of the metadata log: another one when something may have changed. */
  readonly knownIndex: () => number
  readonly quorum: Pick<MetadataQuorum, 'status' | 'changeMembers' | 'handOver'>
  readonly desk: Pick<QuorumAdmin, 'look'>
  readonly cluster: Pick<ClusterCommands, 'electLeaders' | 'reassign' | 'finishReassignments'>
  readonly controller: Pick<Controller, 'alignMinInSync'>
  /** It is connected, and talks. */
  readonly isThere: (member: QuorumMember) => boolean
}

/** A new broker is not registered, and may not be connected, for a moment. */
const AWAY_MS_MAX = 5_000

export class ClusterReconciler {
  readonly #options: ClusterCareOptions
  readonly #balance: LeaderBalance
  readonly #growth: ReplicaGrowth
  #lookedAtIndex = -1
  /** Since when members that do not belong to the cluster have been away. */
  #awaySinceMs: ReadonlyMap<string, number> = new Map()

  constructor(options: ClusterCareOptions) {
    const { isBalanced: isEnabled, balanceMs: intervalMs, ownTopics: wanted } = options
    this.#options = options
    this.#balance = new LeaderBalance({ ...options, isEnabled, intervalMs })
    this.#growth = new ReplicaGrowth({ ...options, wanted })
  }

  /** Another broker leads the metadata, and does all this. */
  rest(): void {
    this.#lookedAtIndex = -1
  }

  /** Rejects with ProposalRefused when another broker leads by now. */
  async look(): Promise<void> {
    const { clock, desk, knownIndex, cluster, controller } = this.#options
    desk.look()
    await this.#dismiss()
    await this.#balance.look(clock.monotonicMs())
    const index = knownIndex()
    if (index === this.#lookedAtIndex) return
    await this.#growth.look()
    await controller.alignMinInSync()
    await cluster.finishReassignments()
    this.#lookedAtIndex = index
  }

  /**
   * Whoever has left the cluster leaves the quorum as well: first it loses its vote, then it ends, then its place goes.
   * Brokers that end with a vote would be missed by those that stay.
   */
  async #dismiss(): Promise<void> {
    const { quorum, image, isThere, clock } = this.#options
    const { voters, learners, leader } = quorum.status
    const nowMs = clock.monotonicMs()
    const away = [...voters, ...learners]
      .filter(member => !image.brokers.has(member.nodeId) && member.nodeId !== leader?.nodeId && !isThere(member))
      .map(member => [peerIdOf(member), this.#awaySinceMs.get(peerIdOf(member)) ?? nowMs] as const)
    this.#awaySinceMs = new Map(away)
    const [out] = away.find(([, sinceMs]) => nowMs - sinceMs > AWAY_MS_MAX) ?? []
    if (out !== undefined) return quorum.changeMembers({ kind: 'remove', id: out })
    const belongs = ({ nodeId }: QuorumMember): boolean => image.brokers.has(nodeId)
    const isLeader = (member: QuorumMember): boolean => leader !== null && peerIdOf(member) === peerIdOf(leader)
    const rackOf = ({ nodeId }: QuorumMember): string | null => image.brokers.get(nodeId)?.rack ?? null
    const spare = spareVoter({ voters, learners, belongs, isThere, rackOf }, isLeader)
    if (spare !== null) return quorum.changeMembers({ kind: 'demote', id: peerIdOf(spare) })
    const hasLeft = leader !== null && !belongs(leader)
    if (hasLeft && voters.some(member => belongs(member) && isThere(member))) await quorum.handOver()
  }
}
