// Takes this broker through its states in the cluster: joining, unfenced, in controlled shutdown, decommissioned.

import { type PeriodicTask, Sleeper, sleep } from '@streambus/base/scheduling'
import type { MemberContext } from '../controller/broker-liveness.ts'
import { peerIdOf } from '../controller/quorum/metadata-quorum.ts'
import { PeerCallFailed, type PeerId } from '../rpc/peer-calls.ts'
import { sendRpc } from '../rpc/rpc.ts'
import type { RoutedCluster } from './peers.ts'

/** The timeout of a join request, whose response may be lost. Joining twice is harmless. */
const JOIN_TIMEOUT_MS = 5_000
/**
 * How long a join request is retried after DUPLICATE_BROKER_REGISTRATION. A newly elected controller needs time to
 * expire this broker's old registration.
 */
const DUPLICATE_REGISTRATION_RETRY_MS = 2_500
const RETRY_BACKOFF_MS = 250
const PEER_CONNECTION_POLL_MS = 2
/** How often a broker without a quorum leader checks that it is still a member. */
const REJOIN_INTERVAL_MS = 2_000
const DECOMMISSION_POLL_MS = 100
const UNCONFIRMED_REMOVAL =
  'this broker was decommissioned, and runs until an active controller confirms that its vote is not needed; ' +
  'stop it if `streambus quorum describe` on another broker no longer lists it'

export interface BrokerLifecycleOptions {
  readonly routed: Pick<RoutedCluster, 'changeBrokerState'>
  /** Called when this broker has been decommissioned, and the quorum no longer needs its vote. */
  readonly onLeft: () => void
  /** Called once if a decommissioned broker cannot exit yet, with the reason. */
  readonly onWaiting: (description: string) => void
}

export class BrokerLifecycle {
  readonly #context: MemberContext
  readonly #options: BrokerLifecycleOptions
  readonly #sleeper: Sleeper
  /** The member that accepted this broker's join request. */
  #seed: PeerId | null = null
  #configuredSeeds: readonly string[] = []
  /** The member that has responded at each seed address since this broker was decommissioned. */
  readonly #seedIds = new Map<string, PeerId>()
  #rejoinTask: PeriodicTask | null = null
  #hasLeft = false
  #isRegistered = false

  constructor(context: MemberContext, options: BrokerLifecycleOptions) {
    this.#context = context
    this.#options = options
    this.#sleeper = new Sleeper(context.clock)
  }

  /**
   * Joins the metadata quorum through a seed (a configured member address) or a member that has connected to this
   * broker. With neither, waits until the quorum leader has sent the metadata log. Also resolves at shutdown.
   */
  async join(configuredSeeds: readonly string[]): Promise<void> {
    const { network, quorum } = this.#context
    let rejectedMs = 0
    for (let attempt = 0; !this.#sleeper.isStopped; attempt++) {
      const seeds = [...configuredSeeds, ...network.callers]
      const seed = seeds[attempt % seeds.length]
      if (seed === undefined) {
        if (quorum.status.voters.length > 0) return
        await this.#sleeper.sleep(RETRY_BACKOFF_MS)
        continue
      }
      try {
        const { id, isNew } = await network.handshake(seed)
        if (!isNew && !this.#sleeper.isStopped) {
          network.follow([{ id, address: seed }])
          await (attempt === 0 ? this.#untilConnected(id) : this.#sleeper.sleep(RETRY_BACKOFF_MS))
          await this.#sendJoin(id, JOIN_TIMEOUT_MS)
          this.#seed = id
          return
        }
      } catch (error) {
        const isDuplicate = error instanceof PeerCallFailed && error.reason === 'DUPLICATE_BROKER_REGISTRATION'
        rejectedMs = isDuplicate ? rejectedMs + RETRY_BACKOFF_MS : 0
        if (rejectedMs > DUPLICATE_REGISTRATION_RETRY_MS) throw error
      }
      // The seed is down, has no controller, or is itself joining.
      await this.#sleeper.sleep(RETRY_BACKOFF_MS)
    }
  }

  /**
   * Runs until shutdown, and sends join requests whenever no leader is known: this broker may have been removed while
   * it was down. All members may also have new addresses, which are then found through `seeds`.
   */
  rejoinWhenLeaderless(seeds: readonly string[]): void {
    if (this.#sleeper.isStopped) return
    this.#configuredSeeds = seeds
    this.#rejoinTask = this.#context.tasks.repeat(
      { name: 'quorum_rejoin', isCritical: true, intervalMs: REJOIN_INTERVAL_MS },
      () => this.#rejoin(seeds)
    )
  }

  async #rejoin(seeds: readonly string[]): Promise<void> {
    const { quorum, network, memberId } = this.#context
    if (this.#hasLeft) return this.#rejoinTask?.stop()
    if (quorum.status.leader !== null) return
    for (const address of new Set([...seeds, ...network.callers])) {
      network.handshake(address).then(
        ({ id }) => id !== memberId && network.updateAddress({ id, address }),
        () => {}
      )
    }
    for (const id of new Set([this.#seed, ...quorum.members.map(member => member.id)])) {
      // A failed request is repeated in the next round.
      if (id !== null && id !== memberId) await this.#sendJoin(id, REJOIN_INTERVAL_MS).catch(() => {})
    }
  }

  /** Unfences this broker, and from then on watches its registration. */
  async ready(): Promise<void> {
    const { store, nodeId } = this.#context
    this.#isRegistered = true
    await this.#unfence()
    const checkRegistration = (): null => {
      const broker = store.image.brokers.get(nodeId)
      // The controller may have fenced this broker although it was only slow.
      if (broker?.isFenced === true) void this.#unfence()
      const hadLeft = this.#hasLeft
      this.#hasLeft = broker === undefined
      if (this.#hasLeft && !hadLeft) void this.#leave()
      return null
    }
    store.onImage(checkRegistration)
    // The broker may have been unregistered during its startup.
    checkRegistration()
  }

  /** Resolves when other brokers lead this broker's partitions and the quorum. */
  async controlledShutdown(): Promise<void> {
    const { nodeId, store, quorum } = this.#context
    const { routed } = this.#options
    const { isFenced = true, epoch: brokerEpoch = -1 } = store.image.brokers.get(nodeId) ?? {}
    await routed.changeBrokerState({ nodeId, isFenced, isStopping: true, brokerEpoch })
    await quorum.transferLeadership()
  }

  /**
   * Fences this broker when it cannot apply metadata, because it would not notice being elected as a leader. The broker
   * is unfenced again as soon as it applies this change.
   */
  fence(): void {
    const { nodeId, store } = this.#context
    const { routed } = this.#options
    const { isStopping = false, epoch: brokerEpoch = -1 } = store.image.brokers.get(nodeId) ?? {}
    // Send no broker epoch until this process has registered. Until then the controller has the previous process's
    // registration, which stays live while this process is connected, and whose epoch this process may not know.
    const epochField = this.#isRegistered && { brokerEpoch }
    // A failure is harmless: without an active controller, this broker cannot be elected as a leader.
    routed.changeBrokerState({ nodeId, isFenced: true, isStopping, ...epochField }).catch(() => {})
  }

  stop(): void {
    this.#rejoinTask?.stop()
    this.#sleeper.stop()
  }

  /** Waits, for one backoff at most, until both the request and the response connection to the peer are open. */
  async #untilConnected(id: PeerId): Promise<void> {
    const { clock, network } = this.#context
    const deadlineMs = clock.monotonicMs() + RETRY_BACKOFF_MS
    const isConnected = (): boolean => typeof network.lastContactOf(id) === 'number' && network.addressOf(id) !== null
    do await sleep(clock, PEER_CONNECTION_POLL_MS)
    while (!isConnected() && clock.monotonicMs() < deadlineMs)
  }

  #sendJoin(peerId: PeerId, timeoutMs: number): Promise<unknown> {
    const { network, memberId } = this.#context
    return sendRpc(network.calls, peerId, { name: 'join', args: [memberId, network.address] }, timeoutMs)
  }

  async #unfence(): Promise<void> {
    const { nodeId, store } = this.#context
    const { routed } = this.#options
    while (!this.#sleeper.isStopped && store.image.brokers.get(nodeId)?.isFenced === true) {
      const brokerEpoch = store.image.brokers.get(nodeId)?.epoch ?? -1
      const state = { nodeId, isFenced: false, isStopping: false, brokerEpoch }
      await routed.changeBrokerState(state).catch(() => this.#sleeper.sleep(RETRY_BACKOFF_MS))
    }
  }

  /** Waits until this broker's demotion is committed. Exiting as a voter could cost the quorum its majority. */
  async #leave(): Promise<void> {
    const { quorum, memberId } = this.#context
    const { onLeft, onWaiting } = this.#options
    const isDemoted = (): boolean => {
      const { voters, commitIndex, lastIndex } = quorum.status
      return commitIndex === lastIndex && !voters.some(voter => peerIdOf(voter) === memberId)
    }
    let hasLogged = false
    for (let isRemoved = false; !isRemoved && !isDemoted();) {
      await this.#sleeper.sleep(quorum.status.leader === null ? REJOIN_INTERVAL_MS : DECOMMISSION_POLL_MS)
      if (!this.#sleeper.isStopped && quorum.status.leader === null) isRemoved = await this.#isRemovedElsewhere()
      if (this.#sleeper.isStopped || !this.#hasLeft) return
      if (isRemoved || hasLogged || quorum.status.leader !== null) continue
      hasLogged = true
      onWaiting(UNCONFIRMED_REMOVAL)
    }
    onLeft()
  }

  /** Asks the controller through other members, because it sends nothing more to a member that it has removed. */
  async #isRemovedElsewhere(): Promise<boolean> {
    const { quorum, network, memberId } = this.#context
    const ask = async (id: PeerId): Promise<boolean> => {
      const call = sendRpc(network.calls, id, { name: 'describeQuorum', args: [] }, REJOIN_INTERVAL_MS)
      const view = (await call.catch(() => null))?.answer
      if (view === undefined || view.voters.some(voter => peerIdOf(voter) === memberId)) return false
      // The controller's latest voters may not be committed yet, and the controller may have been deposed.
      const lastIndexes = [...view.voters, ...view.learners].map(({ lastIndex }) => lastIndex)
      return view.commitIndex >= Math.max(quorum.status.commitIndex, ...lastIndexes)
    }
    this.#connectToSeeds()
    const ids = new Set([...quorum.members.map(({ id }) => id), ...this.#seedIds.values()])
    const responses = await Promise.all([...ids].flatMap(id => (id === memberId ? [] : ask(id))))
    return responses.includes(true)
  }

  /** The members that this broker knows may all have left or moved. The next round of requests uses the connections. */
  #connectToSeeds(): void {
    const { quorum, network, memberId } = this.#context
    const connect = async (seed: string): Promise<void> => {
      const peer = await network.handshake(seed).catch(() => null)
      if (peer === null || peer.isNew || peer.id === memberId || this.#sleeper.isStopped) return
      this.#seedIds.set(seed, peer.id)
      const seeds = [...this.#seedIds].map(([address, id]) => ({ id, address }))
      network.follow([...new Map([...seeds, ...quorum.members].map(member => [member.id, member])).values()])
      network.updateAddress({ id: peer.id, address: seed })
    }
    for (const seed of new Set([...this.#configuredSeeds, ...network.callers])) void connect(seed)
  }
}
