// The steps by which a starting broker joins its cluster, and the conflicts that make its startup fail.

import type { Clock } from '@streambus/base'
import { sleep } from '@streambus/base/scheduling'
import type { LocalMetadata } from '../controller/broker-liveness.ts'
import type { Membership } from '../controller/membership.ts'
import type { QuorumMember } from '../controller/quorum/metadata-quorum.ts'
import { ProposalRefused } from '../controller/quorum/metadata-stream.ts'
import type { QuorumNetwork } from '../controller/quorum/quorum-network.ts'
import type { BrokerLifecycle } from './broker-lifecycle.ts'
import type { ClusterClock } from './cluster-clock.ts'
import type { ControllerClient } from './controller-client.ts'
import { StartupWaits } from './startup-waits.ts'

export interface PeerStartupOptions {
  readonly clock: Clock
  readonly nodeId: number
  readonly directoryId: string
  /** Whether the port in `listen` is the default. If that port is in use, a single broker runs without it. */
  readonly isDefaultPort: boolean
  readonly onPortTaken: (error: Error | null, isNeeded: boolean) => void
  /** Called when startup is waiting for a controller, whose election needs some of the voters in `others`. */
  readonly onWaiting: (others: readonly QuorumMember[]) => void
  /** Called when any other startup step is waiting for the cluster. */
  readonly onSlowStep: (description: string) => void
  /** Inter-broker addresses of cluster members. */
  readonly seeds: readonly string[]
  /**
   * Called once if this broker turns out to have formed a second, separate cluster. The callback must stop a running
   * broker; a starting broker fails without its help.
   */
  readonly onSecondCluster: (problem: string) => void
}

/** The parts of NetworkPeers that the steps use. The two functions are valid after its `connect`. */
interface StartupParts {
  readonly network: QuorumNetwork
  readonly clusterClock: ClusterClock
  readonly localMetadata: () => LocalMetadata
  readonly components: () => {
    readonly client: ControllerClient
    readonly lifecycle: BrokerLifecycle
    readonly membership: Membership
  }
}

/**
 * How long another process may hold this node id before startup fails. A dead machine's connections time out sooner.
 */
const DUPLICATE_TIMEOUT_MS = 5_000
const DUPLICATE_POLL_MS = 100
/**
 * How long startup waits for a member's first handshake, which tells whether `cluster.voters.lost` has removed this
 * broker from the quorum.
 */
const FIRST_HANDSHAKE_TIMEOUT_MS = 500
const HANDSHAKE_POLL_MS = 2

export class PeerStartup {
  readonly #options: PeerStartupOptions
  readonly #parts: StartupParts
  #beforeRetry = (): void => {}
  /** Watches the startup steps; null before `start` and after `ready`. */
  #startupWaits: StartupWaits | null = null
  #firstHandshakeUntilMs = 0
  #secondClusterError: Error | null = null
  #isStopped = false

  constructor(options: PeerStartupOptions, parts: StartupParts) {
    this.#options = options
    this.#parts = parts
  }

  /** Called before a request to the active controller is retried. Throws if the retries must end. */
  beforeRetry(): void {
    this.#beforeRetry()
  }

  /** Listens for peers, joins the quorum, and catches up with the metadata log. */
  async start(startLog: () => Promise<void>, checkCancelled: () => void): Promise<void> {
    const { quorum } = this.#parts.localMetadata()
    const { isDefaultPort, onPortTaken, onWaiting, seeds } = this.#options
    const { membership, lifecycle, client } = this.#parts.components()
    const listenResult = await this.#parts.network.listen().catch((error: Error) => error)
    if (listenResult instanceof Error && !isDefaultPort) throw listenResult
    await startLog()
    if (listenResult instanceof Error) {
      // The default port is taken. Unless this broker is the only member, it listens on another port, which the other
      // members learn when it connects to them.
      const isNeeded = quorum.members.length !== 1
      if (isNeeded) await this.#parts.network.listen(true)
      onPortTaken(listenResult, isNeeded)
    }
    membership.start()
    this.#watchStartup(checkCancelled)
    if (quorum.status.voters.length === 0) {
      const seedsText = seeds.length > 0 ? `through ${seeds.join(', ')}` : 'and cluster.join names no member'
      const description = `no active controller has admitted this broker yet, ${seedsText}; a majority of the voters must be running`
      await this.step(description, lifecycle.join(seeds))
      // Connect to all members if the metadata log has arrived, because `join` stays connected to only one seed.
      if (quorum.members.length > 0) this.#parts.network.follow(quorum.members)
    }
    lifecycle.rejoinWhenLeaderless(seeds)
    let hasLogged = false
    this.#beforeRetry = () => {
      checkCancelled()
      this.#throwIfSecondCluster()
      this.#throwIfDuplicate()
      if (!hasLogged) onWaiting(quorum.status.voters.filter(each => each.directoryId !== this.#options.directoryId))
      hasLogged = true
    }
    await this.step(null, client.catchUp())
    await this.step('the other brokers have not reported their clocks yet', this.#parts.clusterClock.start())
    if (quorum.hasRemovedLostVoters) await this.step('the lost brokers are not fenced yet', this.#fenceOthers())
  }

  #watchStartup(checkCancelled: () => void): void {
    const { clock, onSlowStep } = this.#options
    this.#firstHandshakeUntilMs = clock.monotonicMs() + FIRST_HANDSHAKE_TIMEOUT_MS
    this.#startupWaits = new StartupWaits({
      clock,
      check: () => {
        checkCancelled()
        this.#throwIfSecondCluster()
      },
      onAborted: () => {
        this.#parts.components().client.stop()
        this.#parts.network.calls.close()
      },
      onWaiting: onSlowStep
    })
  }

  /** Awaits one startup step under the watch of StartupWaits, which reports a slow step. */
  step<T>(description: string | null, work: Promise<T>): Promise<T> {
    return this.#startupWaits?.during(description, work) ?? work
  }

  onSecondCluster(problem: string): void {
    if (this.#secondClusterError !== null || this.#isStopped) return
    this.#secondClusterError = new Error(problem)
    this.#options.onSecondCluster(problem)
  }

  #throwIfSecondCluster(): void {
    if (this.#secondClusterError !== null) throw this.#secondClusterError
  }

  /**
   * Fences all other brokers after `cluster.voters.lost` has removed voters. Registration briefly removes this broker
   * from each ISR, which would otherwise leave only permanently lost brokers in the ISR.
   */
  async #fenceOthers(): Promise<void> {
    const { store, cluster } = this.#parts.localMetadata()
    for (const { nodeId, isFenced } of store.image.brokers.values()) {
      if (nodeId === this.#options.nodeId || isFenced) continue
      await cluster.changeBrokerState({ nodeId, isFenced: true, isStopping: false })
    }
  }

  /** Has the active controller unfence this broker. `onAccepted` runs before that, once no member objects to it. */
  async ready(onAccepted: () => void): Promise<void> {
    await this.step('a member is still connected to another process with this node id', this.#untilAccepted())
    onAccepted()
    this.#beforeRetry = () => {
      if (this.#isStopped) throw new ProposalRefused('NOT_CONTROLLER', 'this broker is stopping')
    }
    await this.step(
      'the active controller has not unfenced this broker yet',
      this.#parts.components().lifecycle.ready()
    )
    this.#throwIfSecondCluster()
    this.#startupWaits?.stop()
    this.#startupWaits = null
  }

  /**
   * Waits for the first handshakes with other members, even if the quorum already has a majority. One of them may know
   * that another process uses this node id, or that `cluster.voters.lost` has removed this broker.
   */
  async #untilAccepted(): Promise<void> {
    const { clock } = this.#options
    const isDialing = (): boolean => this.#parts.network.isDialing && clock.monotonicMs() < this.#firstHandshakeUntilMs
    while (!this.#isStopped && (isDialing() || this.#parts.network.duplicateDetectedMs() !== null)) {
      this.#throwIfDuplicate()
      await sleep(clock, isDialing() ? HANDSHAKE_POLL_MS : DUPLICATE_POLL_MS)
    }
    this.#throwIfSecondCluster()
  }

  #throwIfDuplicate(): void {
    if ((this.#parts.network.duplicateDetectedMs() ?? 0) < DUPLICATE_TIMEOUT_MS) return
    const description = `broker ${this.#options.nodeId} is already running, and log.dirs has a copy of its data`
    const remedy = 'stop the other process, or use `streambus restore` to turn the copy into a separate broker'
    throw new Error(`${description}: ${remedy}`)
  }

  stop(): void {
    this.#isStopped = true
    this.#startupWaits?.stop()
  }
}
