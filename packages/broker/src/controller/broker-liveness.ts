// Derives from the quorum's connections which brokers are alive, and when each was last in contact.

import { type Clock, mark } from '@streambus/base'
import { PauseDetector, type PeriodicTasks } from '@streambus/base/scheduling'
import { PeerCallFailed, type PeerId } from '../rpc/peer-calls.ts'
import { sendRpc } from '../rpc/rpc.ts'
import type { ReplicaBalancer } from './balance/balancer.ts'
import type { ClusterCommands } from './cluster-commands.ts'
import type { ReconcileRules } from './cluster-reconciler.ts'
import type { CommandQueue } from './command-queue.ts'
import type { Controller } from './controller.ts'
import { type MetadataQuorum, peerIdOf, type QuorumMember } from './quorum/metadata-quorum.ts'
import type { MetadataStore } from './quorum/metadata-store.ts'
import type { QuorumNetwork } from './quorum/quorum-network.ts'

/**
 * How long a failover counts as pending after a broker disconnects. It exceeds the time of an election, and is limited
 * because the broker may still be alive, in which case no failover happens.
 */
const FAILOVER_WAIT_MS = 500

/** This broker's copy of the metadata, and its controller, which is active only while it leads the quorum. */
export interface LocalMetadata {
  readonly quorum: MetadataQuorum
  readonly queue: CommandQueue
  readonly store: MetadataStore
  readonly controller: Controller
  readonly cluster: ClusterCommands
  readonly balancer: Pick<ReplicaBalancer, 'tick'>
  readonly rules: Omit<ReconcileRules, 'isRebalanceEnabled' | 'rebalanceIntervalMs'>
}

/** The state and services that a broker's membership components share. */
export interface MemberContext extends LocalMetadata {
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly nodeId: number
  readonly memberId: PeerId
  readonly network: QuorumNetwork
  /** The value of broker.session.timeout.ms. A process exit is detected without waiting for this timeout. */
  readonly sessionTimeoutMs: () => number
}

/** The state of the controller's liveness probes (RPC round trips) to one unfenced broker. */
interface ProbeState {
  nextMs: number
  /** The probes since the last response: when the first was sent, and how many failed. Null if there are none. */
  pending: { readonly sinceMs: number; failedCount: number } | null
}

export class BrokerLiveness {
  readonly pauses: PauseDetector
  readonly #context: MemberContext
  readonly #probes = new Map<number, ProbeState>()
  #controllerSinceMs = 0

  constructor(context: MemberContext) {
    this.#context = context
    this.pauses = new PauseDetector(context.clock)
  }

  /** Called while this broker is not the controller: a new controller gives each broker a full session timeout. */
  resetSessions(nowMs: number): void {
    this.#controllerSinceMs = nowMs
    this.#probes.clear()
  }

  /**
   * Sends liveness probes, on each tick of the active controller. Heartbeats are not enough: each direction has its own
   * connection, so a broker may send heartbeats while it cannot receive metadata or propose an ISR change.
   */
  probe(nowMs: number): void {
    const { store, nodeId: ownId, sessionTimeoutMs } = this.#context
    for (const nodeId of this.#probes.keys())
      if (store.image.brokers.get(nodeId)?.isFenced !== false) this.#probes.delete(nodeId)
    for (const { nodeId, isFenced } of store.image.brokers.values()) {
      const probeState = this.#probes.get(nodeId) ?? { nextMs: 0, pending: null }
      if (isFenced || nodeId === ownId || nowMs < probeState.nextMs) continue
      this.#probes.set(nodeId, probeState)
      probeState.nextMs = nowMs + sessionTimeoutMs() / 2
      const pendingProbes = (probeState.pending ??= { sinceMs: nowMs, failedCount: 0 })
      void this.#responds(this.memberOf(nodeId) ?? '', 2 * sessionTimeoutMs()).then(hasResponded => {
        if (hasResponded) probeState.pending = null
        else pendingProbes.failedCount++
      })
    }
  }

  /** Whether all of these members respond to a probe that is sent now. */
  async allRespond(members: readonly QuorumMember[]): Promise<boolean> {
    const timeoutMs = this.#context.sessionTimeoutMs()
    return (await Promise.all(members.map(member => this.#responds(peerIdOf(member), timeoutMs)))).every(Boolean)
  }

  /** An error response also counts as a response. */
  #responds(id: PeerId, timeoutMs: number): Promise<boolean> {
    return sendRpc(this.#context.network.calls, id, { name: 'wallClock', args: [] }, timeoutMs).then(
      () => true,
      (error: unknown) => {
        if (!(error instanceof PeerCallFailed)) throw error
        return error.peerVersion !== null
      }
    )
  }

  /** Allows twice the session timeout, because a busy broker's RPC responses take longer than its heartbeats. */
  #isUnreachable(nodeId: number, nowMs: number): boolean {
    const { sinceMs = nowMs, failedCount = 0 } = this.#probes.get(nodeId)?.pending ?? {}
    const unresponsiveMs = nowMs - Math.max(sinceMs, this.pauses.sinceMs)
    if (failedCount < 2 || unresponsiveMs <= 2 * this.#context.sessionTimeoutMs()) return false
    mark('a broker sends signs of life but no responses')
    return true
  }

  /** A broker's id in the quorum; null if it is not a member. */
  memberOf(brokerId: number): PeerId | null {
    const { quorum, network } = this.#context
    const { voters, learners } = quorum.status
    const ids = [...learners, ...voters].filter(({ nodeId }) => nodeId === brokerId).map(peerIdOf)
    // Prefer the id that is in contact: after a disk replacement, the broker's old member id may still be listed.
    return ids.find(id => typeof network.lastContactOf(id) === 'number') ?? ids[0] ?? null
  }

  /** The quorum leader; null if there is none, or if it is this broker. */
  remoteLeader(): PeerId | null {
    const { leader } = this.#context.quorum.status
    return leader === null || leader.nodeId === this.#context.nodeId ? null : peerIdOf(leader)
  }

  /** The time of the last contact. Null if the member was never in contact, or its process has exited. */
  lastContactMs(member: QuorumMember): number | null {
    const contact = this.#context.network.lastContactOf(peerIdOf(member))
    return typeof contact === 'number' ? contact : null
  }

  /** The monotonic time of the last contact with the active controller; null if no controller is known. */
  lastControllerContactMs(): number | null {
    const { queue, clock, quorum } = this.#context
    const { leader } = quorum.status
    if (queue.isActive) return clock.monotonicMs()
    return leader === null ? null : this.lastContactMs(leader)
  }

  isSessionExpired(nodeId: number, nowMs: number): boolean {
    const { network, quorum, sessionTimeoutMs } = this.#context
    const { voters, learners } = quorum.status
    const member = [...voters, ...learners].find(each => each.nodeId === nodeId)
    if (member === undefined) return true
    const contact = network.lastContactOf(peerIdOf(member))
    if (contact === 'gone') return true
    return (
      nowMs - Math.max(contact ?? this.#controllerSinceMs, this.pauses.sinceMs) > sessionTimeoutMs() ||
      this.#isUnreachable(nodeId, nowMs)
    )
  }

  /** Whether all unfenced brokers except `failedId` are alive. */
  isOnlyFailure(failedId: number, nowMs: number): boolean {
    const { store, network, nodeId: ownId } = this.#context
    return [...store.image.brokers.values()].every(({ nodeId, isFenced }) => {
      if (isFenced || nodeId === failedId || nodeId === ownId) return true
      return (
        typeof network.lastContactOf(this.memberOf(nodeId) ?? '') === 'number' && !this.isSessionExpired(nodeId, nowMs)
      )
    })
  }

  /** Whether an unfenced broker has just disconnected, so that its partitions may be about to fail over. */
  get isFailoverPending(): boolean {
    const { store, nodeId, network, clock } = this.#context
    const sinceMs = clock.monotonicMs() - FAILOVER_WAIT_MS
    for (const broker of store.image.brokers.values()) {
      if (broker.isFenced || broker.nodeId === nodeId) continue
      if ((network.lostSinceMs(this.memberOf(broker.nodeId) ?? '') ?? -1) > sinceMs) return true
    }
    return false
  }
}
