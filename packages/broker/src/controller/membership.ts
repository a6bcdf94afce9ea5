// The periodic membership check. The active controller fences failed brokers and maintains the quorum's members.

import type { PeriodicTask } from '@streambus/base/scheduling'
import { sendRpc } from '../rpc/rpc.ts'
import type { BrokerLiveness, MemberContext } from './broker-liveness.ts'
import { ClusterReconciler, type ReconcileRules } from './cluster-reconciler.ts'
import { peerIdOf, type QuorumMember } from './quorum/metadata-quorum.ts'
import { ProposalRefused } from './quorum/metadata-stream.ts'
import type { QuorumAdmin } from './quorum/quorum-admin.ts'
import { QuorumLossDetector } from './quorum/quorum-loss-detector.ts'
import { nextVoter } from './quorum/quorum-size.ts'

const TICK_MS = 100
/** A sole broker has no other broker to fence, so it ticks less often while its metadata does not change. */
const SOLE_BROKER_TICK_MS = 250
/**
 * Every `checkMs`, a broker checks that it can apply committed metadata. After `transferChecks` failed checks the
 * active controller transfers its leadership, and after `rejectChecks` a broker rejects clients. Counting checks
 * instead of time makes a process pause count only once.
 */
const STALL = { checkMs: 500, transferChecks: 4, rejectChecks: 6 }
/** Without contact for this long, a member is down even if its connection is open. */
const MEMBER_TIMEOUT_MS = 30_000

export interface MembershipOptions {
  readonly liveness: BrokerLiveness
  readonly quorumAdmin: QuorumAdmin
  readonly balance: Pick<ReconcileRules, 'isRebalanceEnabled' | 'rebalanceIntervalMs'>
  /** Called when this broker has lost contact with the controller, and has probably been fenced. */
  readonly onQuorumLost: () => void
  /**
   * Called with true when this broker cannot apply committed metadata and may report stale leaders, and with false when
   * it has recovered.
   */
  readonly onMetadataStalled: (isStalled: boolean) => void
}

export class Membership {
  readonly #context: MemberContext
  readonly #options: MembershipOptions
  readonly #reconciler: ClusterReconciler
  readonly #leaderRecovery: LeaderRecovery
  readonly #quorumLoss: QuorumLossDetector
  #tickTask: PeriodicTask | null = null
  #stallTask: PeriodicTask | null = null
  /** The applied index, and for how many consecutive checks it has stalled, and an fsync has blocked commits. */
  #lastStallCheck = { appliedIndex: -1, checks: 0, syncChecks: 0 }
  #controllerIndex = -1
  /** The metadata index at the start of the last tick. */
  #tickedIndex = -1
  #isResting = false
  #isPromoting = false
  #isStopped = false

  constructor(context: MemberContext, options: MembershipOptions) {
    const { clock, network, store, quorum, cluster, controller, memberId, sessionTimeoutMs } = context
    const { liveness, quorumAdmin, onQuorumLost } = options
    this.#context = context
    this.#options = options
    this.#reconciler = new ClusterReconciler({
      clock,
      quorum,
      quorumAdmin,
      cluster,
      controller,
      ...context.rules,
      ...options.balance,
      image: store.image,
      knownIndex: () => store.knownIndex,
      canVote: member => this.#isInContact(member) && quorum.lastIndexOf(member) >= quorum.status.commitIndex,
      isAlive: member =>
        clock.monotonicMs() - (liveness.lastContactMs(member) ?? Number.NEGATIVE_INFINITY) < MEMBER_TIMEOUT_MS
    })
    this.#leaderRecovery = new LeaderRecovery(context)
    this.#quorumLoss = new QuorumLossDetector({
      clock,
      sessionTimeoutMs,
      onQuorumLost,
      pauses: liveness.pauses,
      lastContactMs: () => liveness.lastControllerContactMs(),
      mayHaveOthers: () =>
        quorum.members.some(({ id }) => id !== memberId && typeof network.lastContactOf(id) === 'number')
    })
  }

  /** Whether this broker has lost contact with the controller, so that its partitions may have failed over. */
  get mayBeFenced(): boolean {
    if (!this.#quorumLoss.isLost) return false
    const { quorum, network, memberId } = this.#context
    const { voters } = quorum.status
    const otherVoters = voters.map(peerIdOf).filter(id => id !== memberId && network.lastContactOf(id) !== 'gone')
    return otherVoters.length > voters.length / 2
  }

  start(): void {
    // Promote learners as soon as the metadata changes, because a new cluster tolerates no failure until they vote.
    this.#context.store.onImage(() => {
      if (this.#context.queue.isActive && !this.#isStopped) this.#promoteLearners().catch(ignoreProposalError)
      if (this.#isResting) this.#tickTask?.runAfter(0)
      this.#isResting = false
      return null
    })
    const { tasks } = this.#context
    const intervalMs = (): number => this.#nextTickMs()
    this.#tickTask = tasks.repeat({ name: 'membership', isCritical: true, intervalMs }, () => this.#tick())
    this.#stallTask = tasks.repeat({ name: 'metadata_stall', isCritical: true, intervalMs: STALL.checkMs }, () =>
      this.#checkStall()
    )
  }

  /**
   * Detects stalled metadata. If the other voters commit an entry that this broker cannot fsync, it cannot apply the
   * entry. It then serves stale metadata and, as the controller, blocks all commands. A single broker commits only what
   * it has fsynced. The check is a separate task, because blocked commands also block `reconcile`.
   */
  #checkStall(): void {
    const { quorum } = this.#context
    const { onMetadataStalled } = this.#options
    const { appliedIndex: lastAppliedIndex, checks: stalledChecks, syncChecks: lastSyncChecks } = this.#lastStallCheck
    const { role, appliedIndex, commitIndex } = quorum.status
    const isStalled =
      appliedIndex < Math.max(commitIndex, this.#pollControllerIndex()) && appliedIndex === lastAppliedIndex
    const checks = isStalled ? stalledChecks + 1 : 0
    const syncChecks = this.#blocksCommit() ? (appliedIndex === lastAppliedIndex ? lastSyncChecks : 0) + 1 : 0
    this.#lastStallCheck = { appliedIndex, checks, syncChecks }
    const blockedChecks = isStalled ? checks : syncChecks
    if (role === 'leader' && blockedChecks > 0 && blockedChecks % STALL.transferChecks === 0)
      void quorum.transferLeadership()
    if (checks === STALL.rejectChecks && !this.#servesFromFullDisk()) onMetadataStalled(true)
    else if (!isStalled && stalledChecks >= STALL.rejectChecks) onMetadataStalled(false)
  }

  /**
   * While an fsync of the metadata log hangs, polls the controller's commit index; otherwise returns −1. The poll is
   * needed because a Raft follower learns of commits only after it has acknowledged an entry from that leader.
   */
  #pollControllerIndex(): number {
    const { network } = this.#context
    const { liveness } = this.#options
    if (this.#syncRunningMs < STALL.checkMs) return -1
    const leader = liveness.remoteLeader()
    if (leader !== null) {
      sendRpc(network.calls, leader, { name: 'catchUp', args: [] }, STALL.checkMs).then(
        ({ index }) => (this.#controllerIndex = index),
        // The next check repeats the request.
        () => {}
      )
    }
    return this.#controllerIndex
  }

  /**
   * Whether only this leader's slow fsync blocks the next commit, as when just a bare majority is reachable. False if
   * the followers' disks are also slow, because transferring leadership to one of them would not help.
   */
  #blocksCommit(): boolean {
    if (this.#syncRunningMs < STALL.checkMs) return false
    const { quorum } = this.#context
    const { voters, commitIndex } = quorum.status
    // The leader's own index includes the entries that it has not fsynced.
    return voters.filter(voter => quorum.lastIndexOf(voter) > commitIndex).length > voters.length / 2
  }

  get #syncRunningMs(): number {
    const { clock, quorum } = this.#context
    return quorum.files?.syncRunningMs(clock.monotonicMs()) ?? 0
  }

  /** Whether this broker's disk is full and it leads a single-replica partition, which consumers can still read. */
  #servesFromFullDisk(): boolean {
    const { quorum, store, nodeId } = this.#context
    if (!quorum.isOutOfSpace) return false
    return [...store.image.topics()].some(({ partitions }) =>
      partitions.some(({ leader, replicas }) => leader === nodeId && replicas.length === 1)
    )
  }

  #nextTickMs(): number {
    const { quorum, store } = this.#context
    this.#isResting = quorum.isSoleLeader && store.image.brokers.size === 1 && store.knownIndex === this.#tickedIndex
    return this.#isResting ? SOLE_BROKER_TICK_MS : TICK_MS
  }

  #tick(): Promise<void> {
    this.#tickedIndex = this.#context.store.knownIndex
    this.#options.liveness.pauses.tick()
    this.#quorumLoss.tick()
    return this.reconcile()
  }

  stop(): void {
    this.#isStopped = true
    this.#tickTask?.stop()
    this.#stallTask?.stop()
  }

  /** Does nothing unless this broker is the active controller. */
  async reconcile(): Promise<void> {
    const { queue, store, clock, cluster, nodeId } = this.#context
    const { liveness } = this.#options
    const nowMs = clock.monotonicMs()
    if (!queue.isActive) {
      liveness.resetSessions(nowMs)
      this.#reconciler.reset()
      return
    }
    liveness.probe(nowMs)
    try {
      for (const broker of store.image.brokers.values()) {
        if (broker.nodeId === nodeId || broker.isFenced || !liveness.isSessionExpired(broker.nodeId, nowMs)) continue
        const state = { nodeId: broker.nodeId, isFenced: true, isStopping: broker.isStopping }
        await cluster.changeBrokerState({ ...state, isOnlyFailure: liveness.isOnlyFailure(broker.nodeId, nowMs) })
      }
      this.#leaderRecovery.tick()
      await this.#recordAddresses()
      await this.#reconciler.tick()
      this.#context.balancer.tick()
      // Not awaited: a learner that does not respond must not delay the next check.
      this.#promoteLearners().catch(ignoreProposalError)
    } catch (error) {
      ignoreProposalError(error)
    }
  }

  /** Writes members' changed addresses to the Raft membership, so that they find each other after all restart. */
  async #recordAddresses(): Promise<void> {
    const { quorum, network } = this.#context
    if (quorum.members.length < 2) return
    for (const { id, address } of quorum.members) {
      const currentAddress = network.addressOf(id)
      if (currentAddress !== null && currentAddress !== address)
        await quorum.changeMembers({ kind: 'move', member: { id, address: currentAddress } })
    }
  }

  /** Promotes learners to voters one at a time, because each choice depends on the previous one. */
  async #promoteLearners(): Promise<void> {
    if (this.#isPromoting) return
    const { quorum } = this.#context
    const { liveness } = this.#options
    this.#isPromoting = true
    try {
      for (let next = this.#nextVoter(); next !== null; next = this.#nextVoter()) {
        // A learner may have failed since its last contact. As a voter, it could cost the quorum its majority.
        const allRespond = await liveness.allRespond(quorum.status.learners.filter(each => this.#isPromotable(each)))
        if (!allRespond || this.#isStopped || this.#nextVoter()?.nodeId !== next.nodeId) return
        await quorum.changeMembers({ kind: 'promote', id: peerIdOf(next) })
      }
    } finally {
      this.#isPromoting = false
    }
  }

  #nextVoter(): QuorumMember | null {
    const { quorum, store } = this.#context
    const { voters, learners } = quorum.status
    const isRegistered = ({ nodeId }: QuorumMember): boolean => store.image.brokers.has(nodeId)
    const rackOf = ({ nodeId }: QuorumMember): string | null => store.image.brokers.get(nodeId)?.rack ?? null
    const isAlive = (member: QuorumMember): boolean =>
      voters.includes(member) ? this.#isInContact(member) : this.#isPromotable(member)
    return nextVoter({ voters, learners, isRegistered, isAlive, rackOf })
  }

  /** A fenced learner is not promoted, because its startup may still fail. */
  #isPromotable(learner: QuorumMember): boolean {
    return this.#isInContact(learner) && this.#context.store.image.brokers.get(learner.nodeId)?.isFenced === false
  }

  #isInContact(member: QuorumMember): boolean {
    const { nodeId, clock, sessionTimeoutMs } = this.#context
    const { liveness } = this.#options
    const contactMs = liveness.lastContactMs(member) ?? Number.NEGATIVE_INFINITY
    return member.nodeId === nodeId || contactMs >= clock.monotonicMs() - sessionTimeoutMs()
  }
}

/** Ignores a rejected proposal, because the next tick or the next controller retries the change. */
function ignoreProposalError(error: unknown): void {
  if (!(error instanceof ProposalRefused)) throw error
}

/** Elections are also retried on a timer, because a replica or its disk can recover without a metadata change. */
const ELECTION_RETRY_MS = 1_000

/** Schedules the active controller's elections for partitions without a leader. */
class LeaderRecovery {
  readonly #options: MemberContext
  #lastCheckedIndex = -1
  #nextRetryMs = Number.POSITIVE_INFINITY
  #isRunning = false

  constructor(options: MemberContext) {
    this.#options = options
  }

  /**
   * Called often on the active controller. It does not await the elections: a slow replica must not delay a failover.
   */
  tick(): void {
    const { clock, store, cluster } = this.#options
    if (this.#isRunning || (store.knownIndex === this.#lastCheckedIndex && clock.monotonicMs() < this.#nextRetryMs))
      return
    this.#lastCheckedIndex = store.knownIndex
    this.#isRunning = true
    void cluster.recoverLeaders().then(hadLeaderless => {
      this.#isRunning = false
      this.#nextRetryMs = hadLeaderless ? clock.monotonicMs() + ELECTION_RETRY_MS : Number.POSITIVE_INFINITY
    })
  }
}
