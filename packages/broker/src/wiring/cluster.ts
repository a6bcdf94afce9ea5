// Puts together what a broker needs as one of several: the network of the quorum, its membership, and replication.
import type { BufferPool, Clock, Prng, ReadInto } from '@streambus/base'
import type { Socket, Sockets } from '@streambus/raft/network'
import { AlterPartitionBatcher } from '../cluster/alter-partition-batcher.ts'
import { ClusterClock } from '../cluster/cluster-clock.ts'
import type { ReconcileRules } from '../cluster/cluster-reconciler.ts'
import { TcpLeaderLink } from '../cluster/leader-links.ts'
import { type DescribedLogs, surveyLogs } from '../cluster/log-survey.ts'
import { Membership, type MembershipOptions, type RoutedCluster } from '../cluster/membership.ts'
import { PeerCallFailed, type PeerId } from '../cluster/peer-calls.ts'
import { QuorumNetwork } from '../cluster/quorum-network.ts'
import { sendRpc, serveRpc } from '../cluster/rpc.ts'
import type { LogReports, PartitionName, ReplicaSurvey } from '../controller/cluster-commands.ts'
import { type Refusal, refuse } from '../controller/command-queue.ts'
import type { Commands } from '../controller/controller.ts'
import type { QuorumMember } from '../controller/metadata-quorum.ts'
import { ProposalRefused } from '../controller/metadata-stream.ts'
import type { QuorumAdmin } from '../controller/quorum-admin.ts'
import { isMoving } from '../controller/reassignment.ts'
import { CoordinatorError } from '../coordinator/runtime/coordinator-error.ts'
import type { OtherBrokers, Services } from '../coordinator/runtime/other-brokers.ts'
import { tellLeaders } from '../handlers/current-leaders.ts'
import type { HandlerDependencies } from '../handlers/index.ts'
import type { RpcName } from '../inter-broker/table.ts'
import type { RegisteredBroker } from '../metadata/image.ts'
import { readInto } from '../net/adopt.ts'
import type { IsrAnswer, IsrProposal } from '../partition/isr-tracker.ts'
import type { MemberState, ReplicationProbe, ReplicationState } from '../partition/replication-probe.ts'
import { nearestReplica } from '../replication/nearest-replica.ts'
import { Replication, type ReplicationEvents, type ReplicationLimits } from '../replication/replication.ts'
import { PORT_GIVEN, PORT_WANTED } from '../startup/taken-port.ts'

export interface LiveClusterOptions {
  readonly clock: Clock
  readonly prng: Prng
  readonly pool: BufferPool
  readonly nodeId: number
  readonly clusterId: string
  readonly directoryId: string
  /** `host:port` for the other brokers. */
  readonly listen: string
  /** Nobody has chosen that port: without it, a broker that is alone stays so. */
  readonly isPreset: boolean
  readonly onPortTaken: (error: Error | null, isNeeded: boolean) => void
  /** Nobody leads the metadata yet, and the start has to wait for it: for these, or some of them. */
  readonly onWaiting: (others: readonly QuorumMember[]) => void
  /** What they are told instead. */
  readonly advertised?: string | undefined
  /** Where brokers of the cluster are. */
  readonly seeds: readonly string[]
  /** They have to take this one in. */
  readonly isJoining: boolean
  /** See QuorumNetworkOptions. */
  readonly lostVoters: ReadonlySet<string>
  readonly silentMsMax: () => number
  readonly limits: () => ReplicationLimits
  readonly probe: ReplicationProbe
  readonly events: ReplicationEvents
  readonly balance: Pick<ReconcileRules, 'isBalanced' | 'balanceMs'>
  /** This broker does not belong to the cluster any more. */
  readonly onLeft: () => void
  /** Others go on without it, as far as it can tell: its clients are sent to them. */
  readonly onCutOff: () => void
  /** See ClusterClockOptions. */
  readonly onApart: (aheadMs: number) => void
  readonly sockets: Sockets
}

export interface Connections {
  /** Another broker follows this one over it. */
  take(socket: Socket, brokerId: number): void
  /** Ends those of clients, who may come again. */
  dismiss(): void
}

type Parts = Pick<MembershipOptions, 'quorum' | 'queue' | 'store' | 'controller' | 'cluster'> & {
  readonly care: Omit<ReconcileRules, 'isBalanced' | 'balanceMs'>
}

export type { RoutedCluster }

/** Questions and requests about who agrees on the metadata, answered wherever they are led. */
export type RoutedQuorum = Pick<QuorumAdmin, 'describeQuorum' | 'changeVoter'>

/** A transaction does not wait longer for a broker that may not be there any more. */
const ASK_TIMEOUT_MS = 5_000
/** When the others are gone, or do not answer, nobody can take over. */
const HAND_OVER_MS_MAX = 3_000
const SETTLE_LOOK_MS = 2
/** A machine that is gone keeps its connections for less, and a process that has ended has none. */
const COPY_MS = 5_000
const COPY_LOOK_MS = 100

/** A broker as one of several. */
export class LiveCluster implements OtherBrokers, ReplicaSurvey {
  readonly network: QuorumNetwork
  readonly replication: Replication
  /** For all that dates records or deletes by time. */
  readonly clock: ClusterClock
  readonly #options: LiveClusterOptions
  readonly #memberId: PeerId
  readonly #inSync: AlterPartitionBatcher
  #parts: Parts | null = null
  #membership: Membership | null = null
  #services: Services = new Map()
  #goOn = (): void => {}
  #isStopped = false
  /** What is done with connections, once clients can connect. */
  #connections: Connections = { take: socket => void socket.destroy(), dismiss() {} }

  constructor(options: LiveClusterOptions) {
    const { clock, prng, nodeId, directoryId } = options
    this.#options = options
    this.#memberId = `${nodeId}-${directoryId}`
    this.#inSync = new AlterPartitionBatcher(clock, wishes =>
      (this.#membership as Membership).cluster.alterInSync(wishes)
    )
    this.network = new QuorumNetwork({
      ...options,
      id: this.#memberId,
      greeting: question => (question === PORT_WANTED ? this.#givePort() : (this.#membership?.greet(question) ?? '')),
      answer: (name, args, _from, peerVersion) =>
        serveRpc(name, args, call => (this.#membership as Membership).answer(call, peerVersion)),
      visited: (brokerId, socket) => this.#connections.take(socket, brokerId),
      gone: () => this.lookAfter()
    })
    this.clock = new ClusterClock({
      ...options,
      others: () => [...(this.#parts?.store.image.brokers.keys() ?? [])].filter(id => id !== nodeId),
      ask: id => this.#askTime(id)
    })
    const broker = (brokerId: number) => this.#parts?.store.image.brokers.get(brokerId)
    this.replication = new Replication({
      ...options,
      firstSessionId: (prng.u32() >>> 1) + 1,
      cluster: {
        brokerEpoch: () => broker(nodeId)?.epoch ?? -1,
        link: brokerId => new TcpLeaderLink({ ...options, dial: into => this.#visit(brokerId, into) }),
        isEligible: (brokerId, brokerEpoch) => {
          const { epoch, isFenced = true, isStopping = true } = broker(brokerId) ?? {}
          return epoch === brokerEpoch && !isFenced && !isStopping
        },
        alterIsr: proposal => this.#alterIsr(proposal),
        isUpToDate: async () => (await this.#membership?.isUpToDate()) ?? false,
        room: {
          isFull: brokerId => broker(brokerId)?.isFull === true,
          tell: isFull => this.#tellRoom(isFull)
        }
      }
    })
  }

  get isJoining(): boolean {
    return this.#options.isJoining
  }

  /** The rest of the broker exists now. Returns the commands, carried out wherever the metadata are led. */
  connect(parts: Parts): {
    readonly controller: Commands
    readonly cluster: RoutedCluster
    readonly desk: RoutedQuorum
  } {
    this.#parts = parts
    const membership = new Membership({
      ...this.#options,
      ...parts,
      care: { ...parts.care, ...this.#options.balance },
      memberId: this.#memberId,
      onCutOff: () => {
        this.#options.onCutOff()
        this.#connections.dismiss()
      },
      network: this.network,
      services: () => this.#services
    })
    this.#membership = membership
    const { controller } = parts
    const routed: Commands = {
      ...membership.controller,
      // Never rejects: what is not said before the end is said after the next start.
      assignDirectories: (...of) => {
        const assign = async (): Promise<boolean> => {
          const isHeard = await membership.controller.assignDirectories(...of)
          // Brokers of earlier releases answer nothing.
          if (isHeard === false) throw new ProposalRefused('NOT_CONTROLLER', 'another broker leads the metadata now')
          return true
        }
        return membership.insist(assign, this.#goOn).catch(refusing(() => false))
      },
      image: controller.image,
      get appliedIndex(): number {
        return controller.appliedIndex
      },
      // Whoever asked hears why, as from a controller here.
      createTopics: (topics, options) =>
        membership.controller.createTopics(topics, options).catch(refusing(refusal => topics.map(() => refusal))),
      ensureTopics: names =>
        membership.controller
          .ensureTopics(names)
          .catch(refusing(({ errorCode }) => new Map(names.map(name => [name, errorCode])))),
      deleteTopic: id => membership.controller.deleteTopic(id).catch(refusing(refusal => refusal)),
      createPartitions: request => membership.controller.createPartitions(request).catch(refusing(refusal => refusal)),
      alterAllConfigs: alterations =>
        membership.controller.alterAllConfigs(alterations).catch(refusing(refusal => alterations.map(() => refusal))),
      alterConfigs: async alteration => (await routed.alterAllConfigs([alteration]))[0] as Refusal,
      onImage: (listener, known) => controller.onImage(listener, known),
      carryOut: (event, decide, onRefused) => membership.carryOut(event, decide, onRefused),
      settled: () => controller.settled()
    }
    const changed = {
      register: (registration: Parameters<RoutedCluster['register']>[0]) =>
        membership.insist(() => membership.cluster.register(registration), this.#goOn),
      unregister: (nodeId: number) => membership.cluster.unregister(nodeId).catch(refusing(refusal => refusal)),
      raiseVersion: (raise: Parameters<RoutedCluster['raiseVersion']>[0]) =>
        membership.cluster.raiseVersion(raise).catch(refusing(refusal => refusal))
    }
    const desk: RoutedQuorum = {
      describeQuorum: () => membership.describeQuorum(),
      changeVoter: change => membership.changeVoter(change).catch(refusing(refusal => refusal))
    }
    return { controller: routed, cluster: { ...membership.cluster, ...changed }, desk }
  }

  /**
   * `begin` starts the log of the metadata. Resolves when this broker has all that was committed before, however long
   * it takes until somebody leads. `goOn` is called while it waits, then and later, and ends the start by throwing.
   */
  async start(begin: () => Promise<void>, goOn: () => void): Promise<void> {
    const { quorum } = this.#parts as Parts
    const { isPreset, onPortTaken, onWaiting, seeds } = this.#options
    const membership = this.#membership as Membership
    const taken = await this.network.listen().catch((error: Error) => error)
    if (taken instanceof Error && !isPreset) throw taken
    await begin()
    if (taken instanceof Error) {
      // Where there are others, they hear of the new port as soon as this broker connects.
      const isNeeded = quorum.members.length !== 1
      if (isNeeded) await this.network.listen(true)
      onPortTaken(taken, isNeeded)
    }
    membership.start()
    // Without seeds, a member that has lost its log waits for the leader to connect.
    if (quorum.status.voters.length === 0 && seeds.length > 0) {
      await membership.enter(seeds)
      // The log may have arrived meanwhile, and `enter` keeps a connection to one seed only.
      if (quorum.members.length > 0) this.network.follow(quorum.members)
    }
    void membership.comeBack(seeds)
    let hasSaid = false
    this.#goOn = () => {
      goOn()
      this.#refuseCopy()
      if (!hasSaid) onWaiting(quorum.status.voters.filter(each => each.directoryId !== this.#options.directoryId))
      hasSaid = true
    }
    await membership.caughtUp(this.#goOn)
    await this.clock.start()
    if (quorum.hasGivenUp) await this.#fenceOthers()
  }

  /**
   * Before this broker registers, and leaves the in-sync sets for a moment: only those that are lost would be in them.
   */
  async #fenceOthers(): Promise<void> {
    const { store, cluster } = this.#parts as Parts
    for (const { nodeId, isFenced } of store.image.brokers.values()) {
      if (nodeId === this.#options.nodeId || isFenced) continue
      await cluster.changeBroker({ nodeId, isFenced: true, isStopping: false })
    }
  }

  /** Somebody wants it for clients, and this broker has not needed it so far. */
  #givePort(): string {
    if (!this.#options.isPreset || this.#parts?.quorum.members.length !== 1) return ''
    this.network.stopListening()
    this.#options.onPortTaken(null, false)
    return PORT_GIVEN
  }

  /** To be called when this broker begins to lead the metadata: it may know of a broker that is gone. */
  lookAfter(): void {
    void this.#membership?.lookAfter()
  }

  /**
   * Resolves when it is known who leads what. A client whose connection has just ended asks before there is a new
   * leader; with the old answer it would come back much later.
   */
  async #settled(): Promise<void> {
    if ((this.#parts?.store.image.brokers.size ?? 0) < 2) return
    // Not at once: that its connection has ended may be noticed after the question.
    do await new Promise<void>(resolve => void this.#options.clock.after(SETTLE_LOOK_MS, resolve))
    while (this.#membership?.isUnsettled === true)
  }

  /** For the metrics. */
  replicationState(): ReplicationState {
    const { nodeId } = this.#options
    let reassigning = 0
    for (const { partitions } of this.#parts?.store.image.topics() ?? [])
      reassigning += partitions.filter(each => each.leader === nodeId && isMoving(each)).length
    return { peers: this.replication.lags(), members: this.#memberStates(), reassigning }
  }

  #memberStates(): MemberState[] {
    const { clock, nodeId } = this.#options
    const { quorum } = this.#parts ?? {}
    if (quorum?.status.role !== 'leader') return []
    const { voters, learners, lastIndex } = quorum.status
    const others = [...voters, ...learners].filter(member => member.nodeId !== nodeId)
    return others.map(member => {
      const heardMs = this.heardMs(member.nodeId)
      const lagEntries = lastIndex - Math.max(0, quorum.lastIndexOf(member))
      return {
        peer: member.nodeId,
        lagEntries,
        sinceContactMs: heardMs === null ? null : clock.monotonicMs() - heardMs
      }
    })
  }

  /** Monotonic time of the last word from another broker; null: there was none. */
  heardMs(brokerId: number): number | null {
    const id = this.#membership?.memberOf(brokerId) ?? ''
    const heard = this.network.lastWordOf(id)
    return heard === 'gone' ? this.network.lostSinceMs(id) : heard
  }

  /** It has said something a moment ago. */
  isHeard(brokerId: number): boolean {
    const heard = this.network.lastWordOf(this.#membership?.memberOf(brokerId) ?? '')
    const { clock, silentMsMax } = this.#options
    return typeof heard === 'number' && clock.monotonicMs() - heard <= silentMsMax()
  }

  /** For request handlers. Only a broker that is connected as such may say that it follows. */
  get dependencies(): Required<
    Pick<HandlerDependencies, 'followers' | 'nearest' | 'settled' | 'isUpToDate' | 'tellLeaders'>
  > {
    const { image } = (this.#parts as Parts).store
    return {
      tellLeaders: tellLeaders(image, this.#options.nodeId),
      settled: () => this.#settled(),
      isUpToDate: () => (this.#membership as Membership).isUpToDate(),
      followers: (request, context) =>
        context.session.brokerId === request.replicaState.replicaId ? this.replication.answer(request, context) : null,
      nearest: nearestReplica(image.brokers, this.#options.nodeId)
    }
  }

  /** What this broker does when others ask. */
  serve(services: Services): void {
    this.#services = new Map([
      ...services,
      ['wallClock', async () => this.#options.clock.wallMs()],
      ['describeLogs', this.#describeLogs.bind(this)]
    ])
  }

  /** Clients can connect: others may rely on this broker. */
  async ready(connections: Connections): Promise<void> {
    // One that votes alone has not needed the others until now.
    while (this.network.takenForCopyMs() !== null) {
      this.#refuseCopy()
      await new Promise<void>(resolve => void this.#options.clock.after(COPY_LOOK_MS, resolve))
    }
    this.#connections = connections
    this.#goOn = () => {
      if (this.#isStopped) throw new ProposalRefused('NOT_CONTROLLER', 'this broker is stopping')
    }
    await (this.#membership as Membership).ready()
  }

  #refuseCopy(): void {
    if ((this.network.takenForCopyMs() ?? 0) < COPY_MS) return
    const what = `broker ${this.#options.nodeId} is there already, and log.dirs has a copy of its data`
    const wayOut =
      'stop the other one; or look at a copy that `streambus restore` has made, which is a broker of its own'
    throw new Error(`${what}: ${wayOut}`)
  }

  leaderOf(topic: string, index: number): number | null {
    const { leader = -1 } = this.#parts?.store.image.topicByName(topic)?.partitions[index] ?? {}
    return leader < 0 || leader === this.#options.nodeId ? null : leader
  }

  async ask(brokerId: number, name: RpcName, args: readonly unknown[]): Promise<unknown> {
    try {
      const id = this.#membership?.memberOf(brokerId) ?? ''
      const { answer } = await sendRpc(this.network.calls, id, { name, args }, ASK_TIMEOUT_MS)
      return answer
    } catch (error) {
      if (!(error instanceof PeerCallFailed)) throw error
      const isLost = error.reason === 'unreachable' || error.reason === 'unknown'
      throw new CoordinatorError(isLost ? 'COORDINATOR_NOT_AVAILABLE' : error.reason, error.message)
    }
  }

  surveyLogs(partitions: readonly PartitionName[]): Promise<LogReports> {
    const { store } = this.#parts as Parts
    return surveyLogs(store.image, partitions, async (nodeId, own) => {
      if (nodeId === this.#options.nodeId) return this.#describeLogs(store.knownIndex, own)
      try {
        return (await this.ask(nodeId, 'describeLogs', [store.knownIndex, own])) as DescribedLogs
      } catch (error) {
        if (!(error instanceof CoordinatorError)) throw error
        return null
      }
    })
  }

  isRemoved(nodeId: number): boolean {
    return this.#membership?.memberOf(nodeId) === null || this.#parts?.store.image.brokers.has(nodeId) === false
  }

  /** `metadataIndex`: by then the partitions were leaderless. */
  async #describeLogs(metadataIndex: number, partitions: readonly PartitionName[]): Promise<DescribedLogs> {
    const { store } = this.#parts as Parts
    await store.reached(metadataIndex)
    return {
      brokerEpoch: store.image.brokers.get(this.#options.nodeId)?.epoch ?? -1,
      reports: partitions.map(({ topicId, index }) => this.replication.describeLog(topicId, index))
    }
  }

  async #askTime(brokerId: number): Promise<number | null> {
    try {
      return (await this.ask(brokerId, 'wallClock', [])) as number
    } catch (error) {
      if (!(error instanceof CoordinatorError)) throw error
      return null
    }
  }

  /** Before a clean stop. Clients find the others meanwhile. Resolves in any case, and soon. */
  async handOver(): Promise<void> {
    const brokers = this.#parts?.store.image.brokers.values() ?? []
    const isThere = ({ nodeId, isFenced, isStopping }: RegisteredBroker): boolean =>
      nodeId !== this.#options.nodeId && !isFenced && !isStopping
    // The last one of a cluster that stops has nobody to wait for.
    if (![...brokers].some(isThere)) return
    const handedOver = this.#membership?.handOver().catch((error: unknown) => {
      if (!(error instanceof ProposalRefused)) throw error
    })
    const late = Promise.withResolvers<void>()
    const timer = this.#options.clock.after(HAND_OVER_MS_MAX, late.resolve)
    await Promise.race([handedOver, late.promise])
    timer.cancel()
  }

  stop(): void {
    this.#isStopped = true
    this.clock.stop()
    this.#membership?.stop()
    this.replication.stop()
    this.network.close()
  }

  async #visit(brokerId: number, into: ReadInto): Promise<Socket> {
    return readInto(await this.network.visit(this.#membership?.memberOf(brokerId) ?? ''), into)
  }

  /** A broker that is alone has nobody who could lead in its place. */
  async #tellRoom(isFull: boolean): Promise<void> {
    if ((this.#parts?.store.image.brokers.size ?? 0) < 2) return
    const told = this.#membership?.cluster.noteRoom({ nodeId: this.#options.nodeId, isFull })
    await told?.catch((error: unknown) => {
      if (!(error instanceof ProposalRefused)) throw error
    })
  }

  async #alterIsr(proposal: IsrProposal): Promise<IsrAnswer> {
    const { nodeId } = this.#options
    const error = await this.#inSync.ask({ ...proposal, nodeId })
    if (error === 'NOT_CONTROLLER') throw new Error('nobody leads the metadata')
    if (REFUSED.has(error)) return { kind: 'refused' }
    // The answer comes when this broker has what it rests on.
    const partition = this.#parts?.store.image.topicById(proposal.topicId)?.partitions[proposal.index]
    if (error !== 'NONE' || partition?.leaderEpoch !== proposal.leaderEpoch) return { kind: 'superseded' }
    return {
      kind: 'accepted',
      partitionEpoch: partition.partitionEpoch,
      isr: partition.isr,
      eligible: partition.eligible ?? []
    }
  }
}

/** What the controller would not have refused under other circumstances may be asked again. */
const REFUSED: ReadonlySet<string> = new Set(['INELIGIBLE_REPLICA', 'KAFKA_STORAGE_ERROR'])

function refusing<T>(answer: (refusal: Refusal) => T): (error: unknown) => T {
  return error => {
    if (!(error instanceof ProposalRefused)) throw error
    return answer(refuse(error.errorName, error.message))
  }
}
