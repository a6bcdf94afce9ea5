// What a broker does as one of several: it joins, says that it is there, answers the others, and looks after them while
// it leads the metadata.
import type { Clock, Timer } from '@streambus/base'
import type { ClusterCommands } from '../controller/cluster-commands.ts'
import { type CommandQueue, type Decide, type Refusal, refuse } from '../controller/command-queue.ts'
import type { Controller } from '../controller/controller.ts'
import type { ControllerEvent } from '../controller/controller-probe.ts'
import type { MetadataQuorum, QuorumMember } from '../controller/metadata-quorum.ts'
import type { MetadataStore } from '../controller/metadata-store.ts'
import { ProposalRefused } from '../controller/metadata-stream.ts'
import { QuorumAdmin, type QuorumDescription } from '../controller/quorum-admin.ts'
import type { Services } from '../coordinator/runtime/other-brokers.ts'
import { metadataLevelOf } from '../inter-broker/table.ts'
import type { MetadataRecord } from '../metadata/records.ts'
import { Awake } from '../replication/awake.ts'
import { ClusterReconciler, type ReconcileRules } from './cluster-reconciler.ts'
import { CommandRoute } from './command-route.ts'
import { LeaderRecovery } from './leader-recovery.ts'
import { type Admission, NodeIds, readQuestion } from './node-ids.ts'
import { PeerCallFailed, type PeerId } from './peer-calls.ts'
import { QuorumLossDetector } from './quorum-loss-detector.ts'
import type { QuorumNetwork } from './quorum-network.ts'
import { nextVoter } from './quorum-size.ts'
import { type RoutedAnswer, type RpcCall, sendRpc } from './rpc.ts'

const REVIEW_MS = 100
const COMMAND_TIMEOUT_MS = 30_000
/** The answer may have been lost; whoever is let in already is told so. */
const JOIN_TIMEOUT_MS = 5_000
/** Whoever leads only now takes a while to notice that the one with this id, and another disk, is gone. */
const REFUSED_MS_MAX = 2_500
/** Between two attempts to be let in, or to be believed to be there. */
const RETRY_MS = 250
/** Whoever only asks how the quorum is does not wait for one. */
const QUESTION_TIMEOUT_MS = 1_500
/** Without a word for so long, a member is not there, whatever its connection says. */
const LOST_MS = 30_000
/** Without a leader for so long, a broker asks whether it still belongs to the quorum. */
const COME_BACK_MS = 2_000
/** Without a leader for so long, a broker that has left may have lost its place before it heard of it. */
const UNLED_MS_MAX = 30_000
/** An election takes less; and a connection may be gone while both brokers are there. */
const UNSETTLED_MS_MAX = 500

export interface MembershipOptions {
  readonly clock: Clock
  readonly nodeId: number
  readonly memberId: PeerId
  readonly network: QuorumNetwork
  readonly quorum: MetadataQuorum
  readonly queue: CommandQueue
  readonly store: MetadataStore
  readonly controller: Controller
  readonly cluster: ClusterCommands
  /** So long a broker may be silent before others lead in its place. A process that has ended does not have it. */
  readonly silentMsMax: () => number
  /** What this broker does for others, whoever leads the metadata. */
  readonly services: () => Services
  readonly care: ReconcileRules
  /** This broker does not belong to the cluster any more. */
  readonly onLeft: () => void
  /** Others go on without it, as far as it can tell. */
  readonly onCutOff: () => void
}

/** By name, as other brokers ask for them. */
const CONTROLLER_COMMANDS = [
  'createTopics',
  'ensureTopics',
  'deleteTopic',
  'createPartitions',
  'alterAllConfigs',
  'allocateProducerIds',
  'assignDirectories'
] as const
const CLUSTER_COMMANDS = [
  'register',
  'unregister',
  'changeBroker',
  'noteRoom',
  'alterInSync',
  'electLeaders',
  'reassign',
  'raiseVersion'
] as const
const DESK_COMMANDS = ['describeQuorum', 'changeVoter'] as const
const GATE_COMMANDS = ['join', 'catchUp', 'commitIfUnchanged'] as const

type RoutedController = Pick<Controller, (typeof CONTROLLER_COMMANDS)[number]>
export type RoutedCluster = Pick<ClusterCommands, (typeof CLUSTER_COMMANDS)[number]>

/** A permanent refusal. Its error name is the only one on which a joining broker of version 0 gives up. */
class JoinRefused extends Error {
  override readonly name = 'JoinRefused'
  readonly errorName = 'DUPLICATE_BROKER_REGISTRATION'
}

export class Membership {
  /** Carried out wherever the metadata are led. */
  readonly controller: RoutedController
  readonly cluster: RoutedCluster
  readonly changeVoter: QuorumAdmin['changeVoter']
  readonly #options: MembershipOptions
  readonly #desk: QuorumAdmin
  readonly #askedDesk: Pick<QuorumAdmin, 'describeQuorum'>
  readonly #care: ClusterReconciler
  readonly #recovery: LeaderRecovery
  readonly #awake: Awake
  readonly #cutOff: QuorumLossDetector
  readonly #gate: Pick<Membership, (typeof GATE_COMMANDS)[number]>
  readonly #askedGate: Pick<Membership, 'catchUp'>
  readonly #commands: ReadonlyMap<string, (...args: never[]) => Promise<unknown>>
  readonly #nodeIds = new NodeIds()
  #review: Timer | null = null
  #leadingSinceMs = 0
  /** Who has let this broker in. */
  #host: PeerId | null = null
  #isStopped = false
  #hasLeft = false

  constructor(options: MembershipOptions) {
    const { clock, network, store, controller, cluster } = options
    this.#options = options
    const routeFor = (timeoutMs: number): CommandRoute =>
      new CommandRoute({
        clock,
        isHere: () => options.queue.isActive,
        leader: () => this.#leader(),
        call: (to, name, args, leftMs) => sendRpc(network.calls, to, { name, args }, leftMs),
        reached: index => store.reached(index),
        timeoutMs: () => timeoutMs
      })
    const route = routeFor(COMMAND_TIMEOUT_MS)
    const desk = new QuorumAdmin({ ...options, heardMs: member => this.#heardMs(member) })
    this.#desk = desk
    const question = routeFor(QUESTION_TIMEOUT_MS)
    this.#askedDesk = question.through(desk, ['describeQuorum'])
    this.#askedGate = question.through(this as Pick<Membership, 'catchUp'>, ['catchUp'])
    this.changeVoter = route.through(desk, ['changeVoter']).changeVoter
    this.#care = new ClusterReconciler({
      ...options,
      ...options.care,
      image: store.image,
      knownIndex: () => store.knownIndex,
      desk,
      isThere: member => clock.monotonicMs() - (this.#heardMs(member) ?? Number.NEGATIVE_INFINITY) < LOST_MS
    })
    this.#recovery = new LeaderRecovery(options)
    this.#awake = new Awake(clock)
    this.#cutOff = new QuorumLossDetector({
      ...options,
      awake: this.#awake,
      lastWordMs: () => this.#lastWordMs(),
      mayHaveOthers: () =>
        options.quorum.members.some(({ id }) => id !== options.memberId && typeof network.lastWordOf(id) === 'number')
    })
    this.controller = route.through(controller, CONTROLLER_COMMANDS)
    this.cluster = route.through(cluster, CLUSTER_COMMANDS)
    this.#gate = route.through(this as Pick<Membership, (typeof GATE_COMMANDS)[number]>, GATE_COMMANDS)
    this.#commands = new Map<string, (...args: never[]) => Promise<unknown>>([
      ...CONTROLLER_COMMANDS.map(name => [name, controller[name].bind(controller)] as const),
      ...CLUSTER_COMMANDS.map(name => [name, cluster[name].bind(cluster)] as const),
      ...DESK_COMMANDS.map(name => [name, desk[name].bind(desk)] as const),
      ...GATE_COMMANDS.map(name => [name, this[name].bind(this)] as const)
    ])
  }

  /** Serves an RPC of a broker whose highest protocol version is `peerVersion`. */
  async answer({ name, args }: RpcCall, peerVersion: number): Promise<RoutedAnswer> {
    const { queue, store, services } = this.#options
    const service = services().get(name)
    if (service !== undefined) return { answer: await service(...(args as never[])), index: -1 }
    const command = this.#commands.get(name)
    if (command === undefined) throw new ProposalRefused('UNSUPPORTED_VERSION', `this broker does not serve ${name}`)
    const { protocolVersion } = store.image
    if (name === 'join' && peerVersion < protocolVersion) {
      const level = metadataLevelOf(protocolVersion)
      throw new JoinRefused(
        `the cluster is at metadata.version ${level}, which this release does not support: upgrade it`
      )
    }
    // A newcomer knows one broker, whichever that is.
    if (!queue.isActive && name === 'join')
      return { answer: await this.#gate.join(...(args as [PeerId, string])), index: -1 }
    if (!queue.isActive) throw new ProposalRefused('NOT_CONTROLLER', 'this broker does not lead the metadata')
    const answer = await command(...(args as never[]))
    return { answer, index: store.appliedIndex }
  }

  /** What a broker that is about to join hears. */
  greet(question: string): string {
    const wish = readQuestion(question)
    return wish === null ? '' : JSON.stringify(this.#admit(wish.nodeId))
  }

  /** Before a clean stop: others lead its partitions, and the metadata, when this resolves. */
  async handOver(): Promise<void> {
    const { nodeId, store, quorum } = this.#options
    const { isFenced = true, epoch: brokerEpoch = -1 } = store.image.brokers.get(nodeId) ?? {}
    await this.cluster.changeBroker({ nodeId, isFenced, isStopping: true, brokerEpoch })
    await quorum.handOver()
  }

  start(): void {
    this.#review = this.#options.clock.after(REVIEW_MS, () => {
      this.#awake.look()
      this.#cutOff.look()
      void this.lookAfter().then(() => {
        if (!this.#isStopped) this.start()
      })
    })
  }

  stop(): void {
    this.#isStopped = true
    this.#review?.cancel()
  }

  /** Resolves when the log comes here: from a broker at one of these addresses, or from whoever it names. */
  async enter(seeds: readonly string[]): Promise<void> {
    const { network, memberId } = this.#options
    let refusedMs = 0
    for (let at = 0; ; at++) {
      const seed = seeds[at % seeds.length] as string
      try {
        const { id, isNew } = await network.meet(seed)
        if (!isNew) {
          network.follow([{ id, address: seed }])
          await this.#pause(RETRY_MS)
          await sendRpc(network.calls, id, { name: 'join', args: [memberId, network.address] }, JOIN_TIMEOUT_MS)
          this.#host = id
          return
        }
      } catch (error) {
        const isRefused = error instanceof PeerCallFailed && error.reason === 'DUPLICATE_BROKER_REGISTRATION'
        refusedMs = isRefused ? refusedMs + RETRY_MS : 0
        if (refusedMs > REFUSED_MS_MAX) throw error
      }
      // Nobody is there yet, or nobody leads, or only others that want to be let in: there is nothing else to do than
      // to ask again.
      await this.#pause(RETRY_MS)
    }
  }

  /**
   * Asks to be let in again whenever there is no leader: it may have been taken out while it was away. And all may have
   * other addresses than before, which `seeds` then has.
   */
  async comeBack(seeds: readonly string[]): Promise<void> {
    const { quorum, network, memberId } = this.#options
    for (;;) {
      await this.#pause(COME_BACK_MS)
      if (this.#isStopped || this.#hasLeft) return
      if (quorum.status.leader !== null) continue
      for (const address of seeds) {
        network.meet(address).then(
          ({ id }) => id !== memberId && network.found({ id, address }),
          () => {}
        )
      }
      const others = new Set([this.#host, ...quorum.members.map(({ id }) => id)])
      for (const id of others) {
        if (id === null || id === memberId) continue
        // Whoever cannot help now is asked again.
        await sendRpc(network.calls, id, { name: 'join', args: [memberId, network.address] }, COME_BACK_MS).catch(
          () => {}
        )
      }
    }
  }

  /** As the leader of the quorum sees it; without one, what this broker knows. */
  async describeQuorum(): Promise<QuorumDescription> {
    try {
      return await this.#askedDesk.describeQuorum()
    } catch (error) {
      if (!(error instanceof ProposalRefused)) throw error
      return this.#desk.describeQuorum()
    }
  }

  /** Resolves when this broker has everything that was committed before the call; false: nobody can say so now. */
  async isUpToDate(): Promise<boolean> {
    const asked = this.#askedGate.catchUp().then(
      () => true,
      (error: unknown) => {
        if (error instanceof ProposalRefused) return false
        throw error
      }
    )
    // Whoever leads the metadata by itself waits for the others.
    const late = Promise.withResolvers<boolean>()
    const timer = this.#options.clock.after(QUESTION_TIMEOUT_MS, () => late.resolve(false))
    return Promise.race([asked, late.promise]).finally(() => timer.cancel())
  }

  /** Resolves when this broker has everything that was committed before the call. `goOn`: see `insist`. */
  async caughtUp(goOn: () => void): Promise<void> {
    while (!(await this.isUpToDate())) {
      goOn()
      await this.#pause(RETRY_MS)
    }
  }

  /**
   * Does again what may be done twice, while nobody leads the metadata or an answer is lost: a broker whose cluster is
   * not there yet waits for it. `goOn` is called after each failure, and ends everything by throwing.
   */
  async insist<T>(command: () => Promise<T>, goOn: () => void): Promise<T> {
    for (;;) {
      try {
        return await command()
      } catch (error) {
        if (!(error instanceof ProposalRefused)) throw error
        goOn()
        await this.#pause(RETRY_MS)
      }
    }
  }

  /** Clients may come: this broker leads what it is given from now on. */
  async ready(): Promise<void> {
    const { store, nodeId } = this.#options
    await this.#sayReady()
    const checkRegistration = (): null => {
      const broker = store.image.brokers.get(nodeId)
      // Others may have taken it for dead, and it was only slow.
      if (broker?.isFenced === true) void this.#sayReady()
      const hadLeft = this.#hasLeft
      this.#hasLeft = broker === undefined
      if (this.#hasLeft && !hadLeft) void this.#leave()
      return null
    }
    store.onImage(checkRegistration)
    // The broker may have been unregistered during its startup.
    checkRegistration()
  }

  /** Others may need its vote until they have taken it away: nobody could lead the metadata any more. */
  async #leave(): Promise<void> {
    const { quorum, memberId, clock, onLeft } = this.#options
    const mayEnd = (): boolean => {
      const { voters, commitIndex, lastIndex } = quorum.status
      return commitIndex === lastIndex && !voters.some(voter => idOf(voter) === memberId)
    }
    let ledMs = clock.monotonicMs()
    while (!mayEnd() && clock.monotonicMs() - ledMs < UNLED_MS_MAX) {
      await this.#pause(REVIEW_MS)
      if (this.#isStopped || !this.#hasLeft) return
      if (quorum.status.leader !== null) ledMs = clock.monotonicMs()
    }
    onLeft()
  }

  /**
   * Another broker becomes a member of the quorum, instead of one that had its place and another disk. Only where the
   * metadata are led.
   */
  async join(id: PeerId, address: string): Promise<void> {
    const { quorum } = this.#options
    const members = [...quorum.status.voters, ...quorum.status.learners]
    if (members.some(member => idOf(member) === id)) return
    for (const { nodeId, directoryId } of members) {
      if (nodeId !== Number.parseInt(id, 10)) continue
      if (!this.#isSilent(nodeId, this.#options.clock.monotonicMs())) throw new JoinRefused(isTaken(nodeId))
      await quorum.changeMembers({ kind: 'remove', id: idOf({ nodeId, directoryId }) })
    }
    await quorum.changeMembers({ kind: 'add-learner', member: { id, address } })
  }

  /** Whoever asks has caught up when it knows what the answer rests on. */
  async catchUp(): Promise<number> {
    await this.#options.quorum.confirm()
    return this.#options.store.knownIndex
  }

  /** False: something else was committed after `index`. */
  commitIfUnchanged(event: ControllerEvent, index: number, records: readonly MetadataRecord[]): Promise<boolean> {
    const { queue, store } = this.#options
    return queue.run(event, () => {
      const isUnchanged = store.knownIndex === index
      return { records: isUnchanged ? records : [], answer: () => isUnchanged }
    })
  }

  /** Like CommandQueue.run, on any broker: decides by its own image, and again when that was not the latest. */
  async carryOut<T>(event: ControllerEvent, decide: Decide<T>, onRefused: (refusal: Refusal) => T): Promise<T> {
    try {
      for (;;) {
        if (this.#options.queue.isActive) return await this.#options.queue.run(event, decide)
        const index = await this.#gate.catchUp()
        await this.#options.store.reached(index)
        const { records, answer } = decide()
        const isDone = records.length === 0 || (await this.#gate.commitIfUnchanged(event, index, records))
        if (isDone) return answer()
      }
    } catch (error) {
      if (!(error instanceof ProposalRefused)) throw error
      return onRefused(refuse(error.errorName, error.message))
    }
  }

  /** A broker that counts as there has lost its connection a moment ago: others may lead in its place soon. */
  get isUnsettled(): boolean {
    const { store, nodeId, network, clock } = this.#options
    const sinceMs = clock.monotonicMs() - UNSETTLED_MS_MAX
    for (const broker of store.image.brokers.values()) {
      if (broker.isFenced || broker.nodeId === nodeId) continue
      if ((network.lostSinceMs(this.memberOf(broker.nodeId) ?? '') ?? -1) > sinceMs) return true
    }
    return false
  }

  /** Who a broker is among the members; null: it is none. */
  memberOf(brokerId: number): PeerId | null {
    const { quorum, network } = this.#options
    const { voters, learners } = quorum.status
    const ids = [...learners, ...voters].filter(({ nodeId }) => nodeId === brokerId).map(idOf)
    // With a new disk it is another one, and the old one may not have left yet.
    return ids.find(id => typeof network.lastWordOf(id) === 'number') ?? ids[0] ?? null
  }

  #admit(nodeId: number | null): Admission {
    const { queue, quorum, network, store, clock } = this.#options
    if (!queue.isActive) {
      const id = this.#leader()
      const address = quorum.members.find(member => member.id === id)?.address ?? null
      return { leader: id === null ? null : (network.addressOf(id) ?? address) }
    }
    const members = [...quorum.status.voters, ...quorum.status.learners].map(member => member.nodeId)
    const nowMs = clock.monotonicMs()
    if (nodeId === null) return { nodeId: this.#nodeIds.next([...members, ...store.image.brokers.keys()], nowMs) }
    const isFree = !members.includes(nodeId) || (nodeId !== this.#options.nodeId && this.#isSilent(nodeId, nowMs))
    return isFree ? { nodeId } : { problem: isTaken(nodeId) }
  }

  #leader(): PeerId | null {
    const { quorum } = this.#options
    const { leader } = quorum.status
    return leader === null || leader.nodeId === this.#options.nodeId ? null : idOf(leader)
  }

  async #sayReady(): Promise<void> {
    const { nodeId, store } = this.#options
    while (!this.#isStopped && store.image.brokers.get(nodeId)?.isFenced === true) {
      const state = {
        nodeId,
        isFenced: false,
        isStopping: false,
        brokerEpoch: store.image.brokers.get(nodeId)?.epoch ?? -1
      }
      await this.cluster.changeBroker(state).catch(() => this.#pause(RETRY_MS))
    }
  }

  /** Sees to the other brokers, while this one leads the metadata. */
  async lookAfter(): Promise<void> {
    const { queue, store, clock, cluster, nodeId } = this.#options
    const nowMs = clock.monotonicMs()
    if (!queue.isActive) {
      this.#leadingSinceMs = nowMs
      this.#care.rest()
      return
    }
    try {
      for (const broker of store.image.brokers.values()) {
        if (broker.nodeId === nodeId || broker.isFenced || !this.#isSilent(broker.nodeId, nowMs)) continue
        const state = { nodeId: broker.nodeId, isFenced: true, isStopping: broker.isStopping }
        await cluster.changeBroker({ ...state, isOnlyFailure: this.#areOthersLive(broker.nodeId, nowMs) })
      }
      this.#recovery.tick()
      await this.#noteMoves()
      await this.#care.look()
      // Last: as long as a newcomer has not caught up, this is refused.
      await this.#promote()
    } catch (error) {
      // Another broker leads by now, and sees to it.
      if (!(error instanceof ProposalRefused)) throw error
    }
  }

  #areOthersLive(failedId: number, nowMs: number): boolean {
    const { store, network, nodeId: ownId } = this.#options
    return [...store.image.brokers.values()].every(({ nodeId, isFenced }) => {
      if (isFenced || nodeId === failedId || nodeId === ownId) return true
      return typeof network.lastWordOf(this.memberOf(nodeId) ?? '') === 'number' && !this.#isSilent(nodeId, nowMs)
    })
  }

  #isSilent(nodeId: number, nowMs: number): boolean {
    const { network, quorum, silentMsMax } = this.#options
    const { voters, learners } = quorum.status
    const member = [...voters, ...learners].find(each => each.nodeId === nodeId)
    if (member === undefined) return true
    const heard = network.lastWordOf(idOf(member))
    if (heard === 'gone') return true
    return nowMs - Math.max(heard ?? this.#leadingSinceMs, this.#awake.sinceMs) > silentMsMax()
  }

  /** From whoever leads the metadata; null: nobody does, or it is not known. */
  #lastWordMs(): number | null {
    const { queue, clock, quorum } = this.#options
    const { leader } = quorum.status
    if (queue.isActive) return clock.monotonicMs()
    return leader === null ? null : this.#heardMs(leader)
  }

  #heardMs(member: QuorumMember): number | null {
    const heard = this.#options.network.lastWordOf(idOf(member))
    return typeof heard === 'number' ? heard : null
  }

  /** Members have to find each other after all of them were stopped. */
  async #noteMoves(): Promise<void> {
    const { quorum, network } = this.#options
    if (quorum.members.length < 2) return
    for (const { id, address } of quorum.members) {
      const now = network.addressOf(id)
      if (now !== null && now !== address) await quorum.changeMembers({ kind: 'move', member: { id, address: now } })
    }
  }

  async #promote(): Promise<void> {
    const { quorum, store, clock, silentMsMax } = this.#options
    const { voters, learners } = quorum.status
    const sinceMs = clock.monotonicMs() - silentMsMax()
    const isThere = (member: QuorumMember): boolean =>
      member.nodeId === this.#options.nodeId || (this.#heardMs(member) ?? Number.NEGATIVE_INFINITY) >= sinceMs
    const belongs = ({ nodeId }: QuorumMember): boolean => store.image.brokers.has(nodeId)
    const rackOf = ({ nodeId }: QuorumMember): string | null => store.image.brokers.get(nodeId)?.rack ?? null
    const next = nextVoter({ voters, learners, belongs, isThere, rackOf })
    if (next !== null) await quorum.changeMembers({ kind: 'promote', id: idOf(next) })
  }

  #pause(ms: number): Promise<void> {
    return new Promise(resolve => void this.#options.clock.after(ms, resolve))
  }
}

function isTaken(nodeId: number): string {
  return `broker ${nodeId} is there already, with another log directory: give this one another node.id, or none`
}

function idOf({ nodeId, directoryId }: QuorumMember): PeerId {
  return `${nodeId}-${directoryId}`
}
