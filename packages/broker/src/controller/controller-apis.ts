// Serves the RPCs that the active controller handles, including the admission of joining brokers.

import type { MetadataRecord } from '../metadata/records.ts'
import type { PeerId } from '../rpc/peer-calls.ts'
import type { RpcCall, RpcEnvelope } from '../rpc/rpc.ts'
import { metadataLevelOf } from '../rpc/table.ts'
import type { BrokerLiveness, MemberContext } from './broker-liveness.ts'
import type { ControllerEvent } from './controller-reporter.ts'
import { type AbsentMember, type NodeIdResponse, NodeIds, parseNodeIdRequest } from './node-ids.ts'
import { peerIdOf } from './quorum/metadata-quorum.ts'
import { ProposalRefused } from './quorum/metadata-stream.ts'
import type { QuorumAdmin } from './quorum/quorum-admin.ts'

/** RPC names, by the class that handles them. */
export const CONTROLLER_COMMANDS = [
  'createTopics',
  'ensureTopics',
  'deleteTopic',
  'createPartitions',
  'alterAllConfigs',
  'allocateProducerIds',
  'assignDirectories'
] as const
export const CLUSTER_COMMANDS = [
  'register',
  'unregister',
  'changeBrokerState',
  'reportDiskFull',
  'alterPartition',
  'electLeaders',
  'reassign',
  'raiseVersion'
] as const
const QUORUM_COMMANDS = ['describeQuorum', 'changeVoter'] as const
export const MEMBER_COMMANDS = ['join', 'catchUp', 'commitIfUnchanged'] as const

/** Limits the list of disconnected members, because a handshake response must fit in 4 KiB. */
const ABSENT_MEMBERS_MAX = 10

export type MemberCommands = Pick<ControllerApis, (typeof MEMBER_COMMANDS)[number]>
export type ForwardedCommands = MemberCommands & Pick<QuorumAdmin, 'describeQuorum'>

/**
 * Permanently rejects a join request. Whatever the cause, it is sent as DUPLICATE_BROKER_REGISTRATION, the only error
 * that stops the retries of a broker with inter-broker protocol version 0.
 */
class JoinRefused extends Error {
  override readonly name = 'JoinRefused'
  readonly errorName = 'DUPLICATE_BROKER_REGISTRATION'
}

export class ControllerApis {
  readonly #context: MemberContext
  readonly #liveness: BrokerLiveness
  readonly #commands: ReadonlyMap<string, (...args: never[]) => Promise<unknown>>
  readonly #nodeIds = new NodeIds()

  constructor(context: MemberContext, liveness: BrokerLiveness, quorumAdmin: QuorumAdmin) {
    const { controller, cluster } = context
    this.#context = context
    this.#liveness = liveness
    this.#commands = new Map<string, (...args: never[]) => Promise<unknown>>([
      ...CONTROLLER_COMMANDS.map(name => [name, controller[name].bind(controller)] as const),
      ...CLUSTER_COMMANDS.map(name => [name, cluster[name].bind(cluster)] as const),
      ...QUORUM_COMMANDS.map(name => [name, quorumAdmin[name].bind(quorumAdmin)] as const),
      ...MEMBER_COMMANDS.map(name => [name, this[name].bind(this)] as const)
    ])
  }

  /** `peerVersion` is the caller's highest protocol version. `forward` sends a command to the active controller. */
  async handle({ name, args }: RpcCall, peerVersion: number, forward: ForwardedCommands): Promise<RpcEnvelope> {
    const { queue, store } = this.#context
    const command = this.#commands.get(name)
    if (command === undefined) throw new ProposalRefused('UNSUPPORTED_VERSION', `this broker does not serve ${name}`)
    const { protocolVersion } = store.image
    if (name === 'join' && peerVersion < protocolVersion) {
      const level = metadataLevelOf(protocolVersion)
      throw new JoinRefused(
        `the cluster is at metadata.version ${level}, which this release does not support: upgrade it`
      )
    }
    // Forward the join request, because a joining broker knows only its seed, which may not be the controller.
    if (!queue.isActive && name === 'join')
      return { answer: await forward.join(...(args as [PeerId, string])), index: -1 }
    // A removed member may not know the controller either.
    if (!queue.isActive && name === 'describeQuorum') return { answer: await forward.describeQuorum(), index: -1 }
    if (!queue.isActive) throw new ProposalRefused('NOT_CONTROLLER', 'this broker is not the active controller')
    const response = await command(...(args as never[]))
    return { answer: response, index: store.appliedIndex }
  }

  /** The handshake response for a broker that is about to join. */
  handshake(request: string): string {
    const idRequest = parseNodeIdRequest(request)
    return idRequest === null ? '' : JSON.stringify(this.#admit(idRequest.nodeId))
  }

  /**
   * Adds a broker to the quorum as a learner. A member with the same node id and a different directory id is removed
   * first, provided that its session has expired.
   */
  async join(id: PeerId, address: string): Promise<void> {
    const { quorum, network, clock } = this.#context
    const members = [...quorum.status.voters, ...quorum.status.learners]
    if (members.some(member => peerIdOf(member) === id)) {
      // A member that has lost its metadata log knows only the broker that it joins through, so the controller must
      // connect to it. Use the address in the request, because the recorded one may be missing or stale.
      if (network.addressOf(id) === null) network.updateAddress({ id, address })
      return
    }
    for (const member of members) {
      const { nodeId } = member
      if (nodeId !== Number.parseInt(id, 10)) continue
      if (!this.#liveness.isSessionExpired(nodeId, clock.monotonicMs()))
        throw new JoinRefused(duplicateIdMessage(nodeId))
      await quorum.changeMembers({ kind: 'remove', id: peerIdOf(member) })
    }
    await quorum.changeMembers({ kind: 'add-learner', member: { id, address } })
  }

  /** Raft's ReadIndex: the caller is up to date once it has applied the returned index. */
  async catchUp(): Promise<number> {
    await this.#context.quorum.confirm()
    return this.#context.store.knownIndex
  }

  /** Commits `records`, unless other records were committed after `index`; then it returns false. */
  commitIfUnchanged(event: ControllerEvent, index: number, records: readonly MetadataRecord[]): Promise<boolean> {
    const { queue, store } = this.#context
    return queue.run(event, () => {
      const isUnchanged = store.knownIndex === index
      return { records: isUnchanged ? records : [], respond: () => isUnchanged }
    })
  }

  #admit(nodeId: number | null): NodeIdResponse {
    const { queue, quorum, network, store, clock, nodeId: ownId } = this.#context
    if (!queue.isActive) {
      const id = this.#liveness.remoteLeader()
      const address = quorum.members.find(member => member.id === id)?.address ?? null
      return { leader: id === null ? null : (network.addressOf(id) ?? address) }
    }
    const members = [...quorum.status.voters, ...quorum.status.learners].map(member => member.nodeId)
    const nowMs = clock.monotonicMs()
    if (nodeId === null) {
      return {
        nodeId: this.#nodeIds.next([...members, ...store.image.brokers.keys()], nowMs),
        absent: this.#absentMembers()
      }
    }
    const isIdAvailable =
      !members.includes(nodeId) || (nodeId !== ownId && this.#liveness.isSessionExpired(nodeId, nowMs))
    return isIdAvailable ? { nodeId } : { problem: duplicateIdMessage(nodeId) }
  }

  #absentMembers(): readonly AbsentMember[] {
    const { quorum, network, memberId } = this.#context
    const isConnected = (id: PeerId): boolean =>
      typeof network.lastContactOf(id) === 'number' && network.lostSinceMs(id) === null
    return quorum.members
      .filter(({ id }) => id !== memberId && !isConnected(id))
      .map(({ id, address }) => ({ nodeId: Number.parseInt(id, 10), address: network.addressOf(id) ?? address }))
      .slice(0, ABSENT_MEMBERS_MAX)
  }
}

function duplicateIdMessage(nodeId: number): string {
  return `broker ${nodeId} is already registered with another log directory: choose another node.id, or leave it unset`
}
