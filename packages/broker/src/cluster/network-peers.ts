// Connects a broker to its peers over the inter-broker listener: quorum traffic, RPCs, membership and replication.

import { type BufferPool, type Clock, microtask, type ReadInto } from '@streambus/base'
import { sleep, waitAtMost } from '@streambus/base/scheduling'
import type { Socket } from '@streambus/raft/network'
import { BrokerLiveness, type LocalMetadata, type MemberContext } from '../controller/broker-liveness.ts'
import {
  isAvailable,
  type LogReportSource,
  type LogReports,
  type PartitionName
} from '../controller/cluster-commands.ts'
import { ControllerApis } from '../controller/controller-apis.ts'
import { type DescribedLogs, surveyLogs } from '../controller/log-survey.ts'
import { Membership, type MembershipOptions } from '../controller/membership.ts'
import { peerIdOf } from '../controller/quorum/metadata-quorum.ts'
import { QuorumAdmin } from '../controller/quorum/quorum-admin.ts'
import { QuorumNetwork, type QuorumNetworkOptions } from '../controller/quorum/quorum-network.ts'
import { isReassigning } from '../controller/reassignment.ts'
import { isHidden } from '../metadata/hidden-topics.ts'
import type { RegisteredBroker } from '../metadata/image.ts'
import type { IsrProposal, IsrResponse } from '../replica/isr-tracker.ts'
import { TcpLeaderLink } from '../replica/replication/leader-links.ts'
import { Replication, type ReplicationOptions } from '../replica/replication/replication.ts'
import type { MemberState, ReplicationReporter, ReplicationState } from '../replica/replication-reporter.ts'
import { CoordinatorError } from '../rpc/coordinator-error.ts'
import type { Services } from '../rpc/other-brokers.ts'
import { PeerCallFailed, type PeerId } from '../rpc/peer-calls.ts'
import { type RpcCall, type RpcEnvelope, sendRpc, serveRpc } from '../rpc/rpc.ts'
import {
  PORT_RELEASED_RESPONSE,
  PUSH_SERVICE,
  RELEASE_PORT_REQUEST,
  type RpcName,
  type RpcRequest,
  type RpcResponse
} from '../rpc/table.ts'
import { AlterPartitionBatcher } from './alter-partition-batcher.ts'
import { BrokerLifecycle } from './broker-lifecycle.ts'
import { ClusterClock } from './cluster-clock.ts'
import { ControllerClient, fenceProposals, onRejected } from './controller-client.ts'
import { PeerStartup, type PeerStartupOptions } from './peer-startup.ts'
import type { Connections, Peers, RoutedCluster, RoutedCommands } from './peers.ts'

export interface NetworkPeersOptions
  extends PeerStartupOptions,
    Omit<QuorumNetworkOptions, 'id' | 'handle' | 'onHandshake' | 'onConnection' | 'onPeerExited'>,
    Pick<MembershipOptions, 'balance' | 'onQuorumLost'>,
    Pick<MemberContext, 'nodeId' | 'tasks' | 'sessionTimeoutMs'>,
    Pick<ReplicationOptions, 'limits' | 'events'> {
  readonly pool: BufferPool
  readonly isJoining: boolean
  readonly reporter: ReplicationReporter
  /** Called when this broker has been decommissioned. */
  readonly onLeft: () => void
  /** Called when this broker cannot apply committed metadata. It rejects clients until it can. */
  readonly onMetadataStalled: () => void
  /** Called when clock skew begins, with how far the local clock is ahead, and with 0 when it ends. */
  readonly onClockSkew: (aheadMs: number) => void
  /** Makes a connected socket read into the caller's buffers. */
  readonly readInto: (socket: Socket, into: ReadInto) => Socket
  /** Like `readInto`, but also for TLS. The caller must process the bytes synchronously. */
  readonly readAllInto: (socket: Socket, into: ReadInto) => Socket
}

interface Components {
  readonly liveness: BrokerLiveness
  readonly apis: ControllerApis
  readonly client: ControllerClient
  readonly lifecycle: BrokerLifecycle
  readonly membership: Membership
}

/** Bounds how long a transaction waits for a broker that may be down. */
const RPC_TIMEOUT_MS = 5_000
/** Bounds the controlled shutdown: if the other brokers do not respond, none of them can take over. */
const CONTROLLED_SHUTDOWN_TIMEOUT_MS = 3_000
const FAILOVER_POLL_MS = 2

export class NetworkPeers implements Peers, LogReportSource {
  readonly network: QuorumNetwork
  readonly replication: Replication
  readonly survey: LogReportSource = this
  readonly clock: ClusterClock
  readonly uptimeMs = (): number => this.clock.uptimeMs()
  readonly retentionTimeMs = (wallMs: number): number => this.clock.retentionTimeMs(wallMs)
  readonly #options: NetworkPeersOptions
  readonly #memberId: PeerId
  readonly #startup: PeerStartup
  readonly #isrChanges: AlterPartitionBatcher
  readonly #proposalFences: AlterPartitionBatcher
  /** This field and the next are null until `connect`. */
  #localMetadata: LocalMetadata | null = null
  #components: Components | null = null
  readonly #services = new Map<RpcName, (...args: never[]) => Promise<unknown>>([
    ['wallClock', async () => this.#options.clock.wallMs()],
    ['clusterUptime', async () => this.clock.uptimeForPeerMs()],
    ['describeLogs', this.#describeLogs.bind(this)]
  ])
  /** Follower connections are rejected until `ready`. */
  #connections: Connections = { take: socket => void socket.destroy(), disconnectClients() {} }

  constructor(options: NetworkPeersOptions) {
    const { clock, tasks, prng, pool, nodeId, directoryId, reporter, events, limits, onClockSkew } = options
    this.#options = options
    this.#memberId = peerIdOf({ nodeId, directoryId })
    this.#isrChanges = new AlterPartitionBatcher(clock, changes =>
      this.#connected.client.cluster.alterPartition(changes)
    )
    this.#proposalFences = new AlterPartitionBatcher(clock, changes =>
      fenceProposals(this.#connected.client.routed.controller, changes)
    )
    this.network = this.#createNetwork()
    this.clock = new ClusterClock({
      clock,
      tasks,
      onClockSkew,
      others: () => [...(this.#localMetadata?.store.image.brokers.keys() ?? [])].filter(id => id !== nodeId),
      fetchWallClock: id => this.#fetchTime(id, 'wallClock'),
      fetchUptime: id => this.#fetchTime(id, 'clusterUptime')
    })
    this.#startup = new PeerStartup(options, {
      network: this.network,
      clusterClock: this.clock,
      localMetadata: () => this.#localMetadata as LocalMetadata,
      components: () => this.#connected
    })
    const broker = (brokerId: number) => this.#localMetadata?.store.image.brokers.get(brokerId)
    this.replication = new Replication({
      nodeId,
      clock,
      tasks,
      reporter,
      events,
      limits,
      firstSessionId: (prng.u32() >>> 1) + 1,
      cluster: {
        brokerEpoch: () => broker(nodeId)?.epoch ?? -1,
        link: brokerId => new TcpLeaderLink({ clock, pool, dial: into => this.#connectToLeader(brokerId, into) }),
        push: {
          pool,
          readInto: options.readAllInto,
          dial: async brokerId => this.network.connect(this.#memberOf(brokerId), PUSH_SERVICE)
        },
        isEligible: (brokerId, brokerEpoch) => {
          const { epoch, isFenced = true, isStopping = true } = broker(brokerId) ?? {}
          return epoch === brokerEpoch && !isFenced && !isStopping
        },
        isLive: brokerId => this.#localMetadata !== null && isAvailable(this.#localMetadata.store.image, brokerId),
        alterIsr: proposal => this.#alterIsr(proposal),
        isUpToDate: async () => (await this.#components?.client.isUpToDate()) ?? false,
        protocolVersion: () => this.#localMetadata?.store.image.protocolVersion ?? 0,
        disks: {
          isFull: brokerId => broker(brokerId)?.isFull === true,
          report: isFull => this.#reportDiskFull(isFull)
        }
      }
    })
  }

  #createNetwork(): QuorumNetwork {
    const { clusterId, clusterCreatedMs = null, clock, prng, sockets, reporter } = this.#options
    const { listen, advertised, lostVoters, onForeignCaller } = this.#options
    return new QuorumNetwork({
      clusterId,
      clusterCreatedMs,
      clock,
      prng,
      sockets,
      reporter,
      listen,
      advertised,
      lostVoters,
      ...(onForeignCaller && { onForeignCaller }),
      id: this.#memberId,
      onHandshake: request =>
        request === RELEASE_PORT_REQUEST ? this.#releasePort() : (this.#components?.apis.handshake(request) ?? ''),
      handle: (name, args, _from, peerVersion) => serveRpc(name, args, call => this.#handle(call, peerVersion)),
      onConnection: (brokerId, socket, service) => this.#onConnection(brokerId, socket, service),
      onPeerExited: () => void this.#components?.membership.reconcile(),
      onSecondCluster: problem => this.#startup.onSecondCluster(problem)
    })
  }

  get isJoining(): boolean {
    return this.#options.isJoining
  }

  get address(): string {
    return this.network.address
  }

  get logClock(): Clock {
    return this.clock.logClock
  }

  get #connected(): Components {
    return this.#components as Components
  }

  connect(local: LocalMetadata): RoutedCommands {
    this.#localMetadata = local
    const { clock, tasks, nodeId, sessionTimeoutMs, balance, onLeft, onSlowStep } = this.#options
    const { quorum, queue, store, controller, cluster, balancer, rules } = local
    const { network } = this
    const memberId = this.#memberId
    const context: MemberContext = {
      clock,
      tasks,
      nodeId,
      memberId,
      network,
      sessionTimeoutMs,
      quorum,
      queue,
      store,
      controller,
      cluster,
      balancer,
      rules
    }
    const liveness = new BrokerLiveness(context)
    const quorumAdmin = new QuorumAdmin({ quorum, clock, lastContactMs: member => liveness.lastContactMs(member) })
    const apis = new ControllerApis(context, liveness, quorumAdmin)
    const beforeRetry = (): void => this.#startup.beforeRetry()
    const client = new ControllerClient(context, { liveness, quorumAdmin, apis, beforeRetry })
    const lifecycle = new BrokerLifecycle(context, { routed: client.cluster, onLeft, onWaiting: onSlowStep })
    const onQuorumLost = (): void => {
      this.#options.onQuorumLost()
      this.#connections.disconnectClients()
    }
    const onMetadataStalled = (isStalled: boolean): void => {
      if (isStalled) {
        this.#options.onMetadataStalled()
        lifecycle.fence()
      }
      // While metadata cannot be applied, accept only brokers. A client that was merely disconnected could reconnect
      // and get stale metadata.
      this.#connections.restrictTo?.(isStalled ? new Set(local.store.image.brokers.keys()) : null)
    }
    const membership = new Membership(context, { balance, liveness, quorumAdmin, onQuorumLost, onMetadataStalled })
    this.#components = { liveness, apis, client, lifecycle, membership }
    const { routed } = client
    const register: RoutedCluster['register'] = registration =>
      this.#startup.step(
        'the active controller has not registered this broker yet',
        routed.cluster.register(registration)
      )
    return { ...routed, cluster: { ...routed.cluster, register } }
  }

  start(startLog: () => Promise<void>, checkCancelled: () => void): Promise<void> {
    return this.#startup.start(startLog, checkCancelled)
  }

  /** Releases an unused default port, which another broker on this machine needs for clients. */
  #releasePort(): string {
    if (!this.#options.isDefaultPort || this.#localMetadata?.quorum.members.length !== 1) return ''
    this.network.stopListening()
    this.#options.onPortTaken(null, false)
    return PORT_RELEASED_RESPONSE
  }

  onControllerActive(): void {
    // Handle any broker failure that this broker detected before it became the active controller.
    void this.#components?.membership.reconcile()
  }

  /** Waits for a pending failover. A client that got metadata from before the leader election would back off. */
  async leadersSettled(): Promise<void> {
    if ((this.#localMetadata?.store.image.brokers.size ?? 0) < 2) return
    // Wait at least once: this broker may detect the closed connection later than the client did.
    do await sleep(this.#options.clock, FAILOVER_POLL_MS)
    while (this.#connected.liveness.isFailoverPending)
  }

  /** The replication state that the metrics report. */
  replicationState(): ReplicationState {
    const { nodeId } = this.#options
    let reassigning = 0
    for (const { partitions } of this.#localMetadata?.store.image.topics() ?? [])
      reassigning += partitions.filter(each => each.leader === nodeId && isReassigning(each)).length
    return { peers: this.replication.lags(), members: this.#memberStates(), reassigning }
  }

  #memberStates(): MemberState[] {
    const { clock, nodeId } = this.#options
    const { quorum } = this.#localMetadata ?? {}
    if (quorum?.status.role !== 'leader') return []
    const { voters, learners, lastIndex } = quorum.status
    const otherMembers = [...voters, ...learners].filter(member => member.nodeId !== nodeId)
    return otherMembers.map(member => {
      const lastContactMs = this.lastContactMs(member.nodeId)
      const lagEntries = lastIndex - Math.max(0, quorum.lastIndexOf(member))
      return {
        peer: member.nodeId,
        lagEntries,
        sinceContactMs: lastContactMs === null ? null : clock.monotonicMs() - lastContactMs
      }
    })
  }

  lastContactMs(brokerId: number): number | null {
    const id = this.#memberOf(brokerId)
    const lastContact = this.network.lastContactOf(id)
    return lastContact === 'gone' ? this.network.lostSinceMs(id) : lastContact
  }

  isInContact(brokerId: number): boolean {
    const lastContact = this.network.lastContactOf(this.#memberOf(brokerId))
    const { clock, sessionTimeoutMs } = this.#options
    return typeof lastContact === 'number' && clock.monotonicMs() - lastContact <= sessionTimeoutMs()
  }

  mayBeFenced(): boolean {
    return this.#components?.membership.mayBeFenced ?? false
  }

  catchUpAfterPause(): Promise<void> | null {
    return this.replication.catchUpAfterPause()
  }

  isUpToDate(): Promise<boolean> {
    return this.#connected.client.isUpToDate()
  }

  serve(services: Services): void {
    for (const [name, handler] of services) this.#services.set(name, handler)
  }

  async #handle(call: RpcCall, peerVersion: number): Promise<RpcEnvelope> {
    const service = this.#services.get(call.name)
    if (service !== undefined) return { answer: await service(...(call.args as never[])), index: -1 }
    return this.#connected.apis.handle(call, peerVersion, this.#connected.client.member)
  }

  /** A broker's quorum member id; empty if the broker is not a member. */
  #memberOf(brokerId: number): PeerId {
    return this.#components?.liveness.memberOf(brokerId) ?? ''
  }

  ready(connections: Connections): Promise<void> {
    return this.#startup.ready(() => {
      this.#connections = connections
    })
  }

  leaderOf(topic: string, index: number): number | null {
    const topicImage = this.#localMetadata?.store.image.topicByName(topic)
    const { leader = -1 } = topicImage?.partitions[index] ?? {}
    return leader < 0 || isHidden(topicImage) || leader === this.#options.nodeId ? null : leader
  }

  async call<Name extends RpcName>(
    brokerId: number,
    name: Name,
    args: Readonly<RpcRequest<Name>>
  ): Promise<RpcResponse<Name>> {
    try {
      const id = this.#memberOf(brokerId)
      const { answer } = await sendRpc(this.network.calls, id, { name, args }, RPC_TIMEOUT_MS)
      return answer
    } catch (error) {
      if (!(error instanceof PeerCallFailed)) throw error
      const isLost = error.reason === 'unreachable' || error.reason === 'unknown'
      const failure = new CoordinatorError(isLost ? 'COORDINATOR_NOT_AVAILABLE' : error.reason, error.message)
      // Callers can tell from `cause` whether the request was sent.
      throw Object.assign(failure, { cause: error })
    }
  }

  surveyLogs(partitions: readonly PartitionName[]): Promise<LogReports> {
    const { store } = this.#localMetadata as LocalMetadata
    return surveyLogs(store.image, partitions, async (nodeId, brokerPartitions) => {
      if (nodeId === this.#options.nodeId) return this.#describeLogs(store.knownIndex, brokerPartitions)
      try {
        return await this.call(nodeId, 'describeLogs', [store.knownIndex, brokerPartitions])
      } catch (error) {
        if (!(error instanceof CoordinatorError)) throw error
        return null
      }
    })
  }

  isRemoved(nodeId: number): boolean {
    const broker = this.#localMetadata?.store.image.brokers.get(nodeId)
    // A broker restored from a backup has no address or quorum membership until it first starts, but is not removed.
    return broker === undefined || (this.#components?.liveness.memberOf(nodeId) === null && broker.host !== '')
  }

  /**
   * Describes the local logs after applying metadata up to `metadataIndex`, at which the partitions were leaderless.
   */
  async #describeLogs(metadataIndex: number, partitions: readonly PartitionName[]): Promise<DescribedLogs> {
    const { store } = this.#localMetadata as LocalMetadata
    await store.reached(metadataIndex)
    return {
      brokerEpoch: store.image.brokers.get(this.#options.nodeId)?.epoch ?? -1,
      reports: partitions.map(({ topicId, index }) => this.replication.describeLog(topicId, index))
    }
  }

  async #fetchTime(brokerId: number, rpc: 'wallClock' | 'clusterUptime'): Promise<number | null> {
    try {
      return await this.call(brokerId, rpc, [])
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      return null
    }
  }

  async controlledShutdown(): Promise<void> {
    const brokers = this.#localMetadata?.store.image.brokers.values() ?? []
    const isSuccessor = ({ nodeId, isFenced, isStopping }: RegisteredBroker): boolean =>
      nodeId !== this.#options.nodeId && !isFenced && !isStopping
    // The last live broker has no successor to wait for.
    if (![...brokers].some(isSuccessor)) return
    const leadershipTransfer = this.#connected.lifecycle.controlledShutdown().catch(onRejected(() => {}))
    await waitAtMost(this.#options.clock, CONTROLLED_SHUTDOWN_TIMEOUT_MS, leadershipTransfer)
  }

  stop(): void {
    this.#startup.stop()
    this.clock.stop()
    this.#components?.lifecycle.stop()
    this.#components?.membership.stop()
    this.#components?.client.stop()
    this.replication.stop()
    this.network.close()
  }

  #onConnection(brokerId: number, socket: Socket, service: string | undefined): void {
    // The socket's handle cannot be taken over while the read of the handshake is on the stack.
    if (service === PUSH_SERVICE) microtask(() => this.replication.acceptPushConnection(brokerId, socket))
    else this.#connections.take(socket, brokerId)
  }

  async #connectToLeader(brokerId: number, into: ReadInto): Promise<Socket> {
    return this.#options.readInto(await this.network.connect(this.#memberOf(brokerId)), into)
  }

  /** A single broker does not report a full disk, because no other broker could take over. */
  async #reportDiskFull(isFull: boolean): Promise<void> {
    if ((this.#localMetadata?.store.image.brokers.size ?? 0) < 2) return
    await this.#connected.client.cluster
      .reportDiskFull({ nodeId: this.#options.nodeId, isFull })
      .catch(onRejected(() => {}))
  }

  async #alterIsr(proposal: IsrProposal): Promise<IsrResponse> {
    const { nodeId } = this.#options
    const error = await this.#isrChanges.submit({ ...proposal, nodeId })
    if (error === 'NOT_CONTROLLER') throw new Error('there is no active controller')
    if (RETRIABLE_ISR_ERRORS.has(error)) {
      if (proposal.isRetry !== true) return { kind: 'refused' }
      // An earlier attempt may still be applied, so invalidate it by bumping the partition epoch. Until then the leader
      // waits for both the old and the proposed ISR. If the bump fails, the next retry repeats it.
      this.#proposalFences.submit({ ...proposal, nodeId }).catch(() => {})
      throw new Error(`the retry failed with ${error}, but an earlier attempt may still be applied`)
    }
    // The response arrives only after this broker has applied the change.
    const partition = this.#localMetadata?.store.image.topicById(proposal.topicId)?.partitions[proposal.index]
    if (error !== 'NONE' || partition?.leaderEpoch !== proposal.leaderEpoch) return { kind: 'superseded' }
    const { partitionEpoch, isr, eligible = [] } = partition
    return { kind: 'accepted', partitionEpoch, isr, eligible }
  }
}

/** AlterPartition errors that depend on transient state, so that the leader may propose the change again. */
const RETRIABLE_ISR_ERRORS: ReadonlySet<string> = new Set(['INELIGIBLE_REPLICA', 'KAFKA_STORAGE_ERROR'])
