// The state of a group that uses the classic protocol: its members, generation and assignment.

import { assert } from '@streambus/base'
import type { ClassicGroupValue, GroupRecord } from '@streambus/protocol/group-records'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import { CONSUMER_PROTOCOL_TYPE, type Group, type OffsetRequestMember } from '../group.ts'
import { ClassicMember, type MemberProtocol, subscribedTopics } from './classic-member.ts'

/**
 * Empty: no members, but possibly offsets. PreparingRebalance: waiting for JoinGroup requests. CompletingRebalance:
 * waiting for the leader's assignment. Stable: the assignment is stored.
 */
export type ClassicState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable'

const NEXT_STATES: Readonly<Record<ClassicState, readonly ClassicState[]>> = {
  Empty: ['PreparingRebalance'],
  PreparingRebalance: ['CompletingRebalance', 'Empty'],
  CompletingRebalance: ['PreparingRebalance', 'Stable'],
  Stable: ['PreparingRebalance']
}

/** Holds state only. Request handling is in ClassicGroupManager, and timers are in Rebalance. */
export class ClassicGroup implements Group {
  readonly type = 'classic'
  readonly groupId: string
  generation = 0
  /** The first member's protocol type; kept while the group is empty. */
  protocolType: string | null = null
  protocol: string | null = null
  leaderId: string | null = null
  /** The wall time of the last state transition. */
  stateSinceMs: number
  /** The members by id, in join order. */
  readonly members = new Map<string, ClassicMember>()
  /** Members that received MEMBER_ID_REQUIRED and must rejoin with their new id. */
  readonly pendingMembers = new Set<string>()
  /** Members of the current generation that have not sent SyncGroup yet. */
  readonly pendingSync = new Set<string>()
  /** Whether a member joined during the initial rebalance delay, which extends the delay. */
  hasNewMember = false
  isStored = false
  readonly #memberIdByInstanceId = new Map<string, string>()
  #state: ClassicState = 'Empty'
  #previousState: ClassicState = 'Empty'
  /** A static member whose instance id another process has used. The lag monitor reads and clears it. Not persisted. */
  duplicatedMember: ClassicMember | undefined
  /** Whether a member has sent OffsetFetch to this coordinator. Not persisted. */
  hasRequestedOffsets = false
  /** The subscribed topics. Null if they are unknown, in which case every topic counts as subscribed. */
  #topics: ReadonlySet<string> | null = null

  constructor(groupId: string, nowMs: number) {
    this.groupId = groupId
    this.stateSinceMs = nowMs
  }

  get state(): ClassicState {
    return this.#state
  }

  get stateName(): string {
    return this.#state
  }

  get previousState(): ClassicState {
    return this.#previousState
  }

  get isEmpty(): boolean {
    return this.#state === 'Empty'
  }

  get isUnused(): boolean {
    return this.isEmpty && this.pendingMembers.size === 0
  }

  get memberCount(): number {
    return this.members.size
  }

  get protocolName(): string {
    return this.protocol ?? ''
  }

  get protocolTypeName(): string {
    return this.protocolType ?? ''
  }

  /** The largest rebalance timeout of any member. */
  get rebalanceTimeoutMs(): number {
    let longestMs = 0
    for (const { rebalanceTimeoutMs } of this.members.values()) longestMs = Math.max(longestMs, rebalanceTimeoutMs)
    return longestMs
  }

  get awaitingJoinCount(): number {
    let count = 0
    for (const { joinReply } of this.members.values()) if (joinReply !== null) count++
    return count
  }

  get haveAllJoined(): boolean {
    return this.pendingMembers.size === 0 && this.awaitingJoinCount === this.members.size
  }

  transitionTo(state: ClassicState, nowMs: number): void {
    assert(NEXT_STATES[this.#state].includes(state), 'a classic group passes through each phase of a rebalance')
    const hasLeader = this.leaderId !== null && this.members.has(this.leaderId)
    assert(state !== 'CompletingRebalance' || hasLeader, 'the leader of a generation is one of its members')
    this.#previousState = this.#state
    this.#state = state
    this.stateSinceMs = nowMs
  }

  staticMemberId(instanceId: string): string | undefined {
    return this.#memberIdByInstanceId.get(instanceId)
  }

  isLeader(memberId: string): boolean {
    return this.leaderId === memberId
  }

  add(member: ClassicMember, protocolType: string): void {
    if (this.members.size === 0) this.protocolType = protocolType
    this.members.set(member.memberId, member)
    this.pendingMembers.delete(member.memberId)
    if (member.instanceId !== null) this.#memberIdByInstanceId.set(member.instanceId, member.memberId)
    this.leaderId ??= member.memberId
  }

  /** Removes a member or a pending member. */
  remove(memberId: string): void {
    const member = this.members.get(memberId)
    this.members.delete(memberId)
    this.pendingMembers.delete(memberId)
    this.pendingSync.delete(memberId)
    if (member !== undefined && member.instanceId !== null) this.#memberIdByInstanceId.delete(member.instanceId)
    if (this.leaderId === memberId) this.leaderId = this.members.keys().next().value ?? null
  }

  /** Gives a static member a new id and keeps its join order. The caller must fail the old id's pending requests. */
  replaceStatic(member: ClassicMember, newMemberId: string): void {
    const { memberId, instanceId } = member
    assert(
      instanceId !== null && this.members.get(memberId) === member,
      'only a static member of the group is replaced'
    )
    const orderedMembers = [...this.members.values()]
    this.members.clear()
    member.memberId = newMemberId
    for (const each of orderedMembers) this.members.set(each.memberId, each)
    this.#memberIdByInstanceId.set(instanceId, newMemberId)
    if (this.pendingSync.delete(memberId)) this.pendingSync.add(newMemberId)
    if (this.leaderId === memberId) this.leaderId = newMemberId
  }

  /** Whether a member with these protocols is compatible with the current members. */
  supports(protocolType: string, protocols: readonly MemberProtocol[]): boolean {
    if (protocolType === '' || protocols.length === 0) return false
    if (this.members.size === 0) return true
    const counts = this.#protocolCounts()
    return protocolType === this.protocolType && protocols.some(({ name }) => counts.get(name) === this.members.size)
  }

  /** Selects the most preferred protocol among those that all members support. */
  selectProtocol(): string {
    const counts = this.#protocolCounts()
    const votes = new Map<string, number>()
    for (const { protocols } of this.members.values()) {
      const vote = protocols.find(({ name }) => counts.get(name) === this.members.size)?.name
      if (vote !== undefined) votes.set(vote, (votes.get(vote) ?? 0) + 1)
    }
    let selectedProtocol = ''
    for (const [name, count] of votes)
      if (selectedProtocol === '' || count > (votes.get(selectedProtocol) ?? 0)) selectedProtocol = name
    return selectedProtocol
  }

  /** Keeps the leader if it has rejoined, or else elects a member that has. Returns false if no member has rejoined. */
  electJoinedLeader(): boolean {
    if (this.leaderId !== null && this.members.get(this.leaderId)?.joinReply != null) return true
    for (const { memberId, joinReply } of this.members.values()) {
      if (joinReply === null) continue
      this.leaderId = memberId
      return true
    }
    return false
  }

  /** Starts the next generation, at the end of the join phase. */
  beginGeneration(nowMs: number): void {
    this.generation++
    this.protocol = this.members.size === 0 ? null : this.selectProtocol()
    if (this.members.size === 0) this.leaderId = null
    this.transitionTo(this.members.size === 0 ? 'Empty' : 'CompletingRebalance', nowMs)
    this.#readTopics()
  }

  /** Throws UNKNOWN_MEMBER_ID, or FENCED_INSTANCE_ID when another member has the instance id. */
  memberFor(memberId: string, instanceId: string | null): ClassicMember {
    if (instanceId !== null) {
      const owner = this.#memberIdByInstanceId.get(instanceId)
      if (owner === undefined) throw unknownMember(this.groupId, memberId)
      if (owner !== memberId) {
        this.duplicatedMember = this.members.get(owner)
        const message = `the instance id ${instanceId} belongs to a newer member than ${memberId}`
        throw new CoordinatorError('FENCED_INSTANCE_ID', message)
      }
    }
    const member = this.members.get(memberId)
    if (member === undefined) throw unknownMember(this.groupId, memberId)
    return member
  }

  checkGeneration(generation: number): void {
    if (generation === this.generation) return
    const message = `generation ${generation} of group ${this.groupId} is stale; the current one is ${this.generation}`
    throw new CoordinatorError('ILLEGAL_GENERATION', message)
  }

  isSubscribedTo(topic: string): boolean {
    if (this.protocolType !== CONSUMER_PROTOCOL_TYPE) return false
    return this.#topics?.has(topic) ?? true
  }

  /** Empty if the subscriptions are unknown. */
  subscribedTopics(): Iterable<string> {
    return this.#topics ?? []
  }

  checkCommit({ memberId, instanceId, epoch, isTransactional = false }: OffsetRequestMember): null {
    // Admin clients and consumers with manual assignment commit without a generation.
    if (epoch < 0 && this.isEmpty) return null
    if (epoch >= 0 || memberId !== '' || instanceId !== null) {
      this.memberFor(memberId, instanceId)
      this.checkGeneration(epoch)
    } else if (!isTransactional) {
      const message = `group ${this.groupId} has active members, so only they may commit offsets`
      throw new CoordinatorError('UNKNOWN_MEMBER_ID', message)
    }
    if (this.#state === 'CompletingRebalance' && !isTransactional) {
      throw new CoordinatorError('REBALANCE_IN_PROGRESS', `group ${this.groupId} is rebalancing`)
    }
    return null
  }

  checkFetch(): void {
    // A classic group does not validate the member in OffsetFetch.
  }

  checkOffsetDeletion(): void {
    if (this.isEmpty || this.protocolType === CONSUMER_PROTOCOL_TYPE) return
    const message = `group ${this.groupId} has members, and their subscription is unknown`
    throw new CoordinatorError('NON_EMPTY_GROUP', message)
  }

  checkDeletion(): void {
    if (this.isEmpty) return
    throw new CoordinatorError('NON_EMPTY_GROUP', `group ${this.groupId} has members; stop them first`)
  }

  /**
   * Offset retention starts when the group becomes empty or when the offset is committed, whichever is later. For a
   * topic without subscribers, it starts when the offset is committed (KIP-211).
   */
  retentionStartMs(commitMs: number): number | null {
    if (this.protocolType === null || this.protocolType === '') return commitMs
    // `stateSinceMs` is −1 if the group was loaded from an old record version.
    if (this.isEmpty) return Math.max(this.stateSinceMs, commitMs)
    return this.protocolType === CONSUMER_PROTOCOL_TYPE && this.#state === 'Stable' && this.#topics !== null
      ? commitMs
      : null
  }

  tombstones(): readonly GroupRecord[] {
    return [{ kind: 'classic-group', groupId: this.groupId, value: null }]
  }

  /** Builds the group metadata record of the current generation, with the given assignments. */
  toRecord(assignmentOf: (member: ClassicMember) => Buffer): GroupRecord {
    const members = [...this.members.values()].map(member => ({
      memberId: member.memberId,
      groupInstanceId: member.instanceId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      rebalanceTimeout: member.rebalanceTimeoutMs,
      sessionTimeout: member.sessionTimeoutMs,
      subscription: member.metadataFor(this.protocol),
      assignment: assignmentOf(member)
    }))
    const value: ClassicGroupValue = {
      protocolType: this.protocolTypeName,
      generation: this.generation,
      protocol: this.protocol,
      leader: this.leaderId,
      currentStateTimestamp: this.stateSinceMs,
      members
    }
    return { kind: 'classic-group', groupId: this.groupId, value }
  }

  /** Creates an empty classic group, to replace a consumer protocol group that became empty at `emptySinceMs`. */
  static emptySince(groupId: string, emptySinceMs: number): ClassicGroup {
    const group = new ClassicGroup(groupId, emptySinceMs)
    group.protocolType = CONSUMER_PROTOCOL_TYPE
    group.isStored = true
    return group
  }

  static fromRecord(groupId: string, value: ClassicGroupValue): ClassicGroup {
    const group = new ClassicGroup(groupId, value.currentStateTimestamp)
    group.isStored = true
    group.generation = value.generation
    for (const storedMember of value.members) {
      const protocols = value.protocol === null ? [] : [{ name: value.protocol, metadata: storedMember.subscription }]
      const member = new ClassicMember({
        ...storedMember,
        instanceId: storedMember.groupInstanceId,
        sessionTimeoutMs: storedMember.sessionTimeout,
        rebalanceTimeoutMs:
          storedMember.rebalanceTimeout === -1 ? storedMember.sessionTimeout : storedMember.rebalanceTimeout,
        protocols
      })
      member.assignment = storedMember.assignment
      group.add(member, value.protocolType)
    }
    group.protocolType = value.protocolType === '' ? null : value.protocolType
    group.protocol = value.protocol
    group.leaderId = value.leader
    group.#state = value.members.length === 0 ? 'Empty' : 'Stable'
    group.#readTopics()
    return group
  }

  #protocolCounts(): ReadonlyMap<string, number> {
    const counts = new Map<string, number>()
    for (const { protocols } of this.members.values()) {
      for (const name of new Set(protocols.map(each => each.name))) counts.set(name, (counts.get(name) ?? 0) + 1)
    }
    return counts
  }

  /** The member's subscription. Null if it is no consumer, or if its metadata cannot be decoded. */
  topicsOf(member: ClassicMember): readonly string[] | null {
    return this.protocolType === CONSUMER_PROTOCOL_TYPE ? subscribedTopics(member.metadataFor(this.protocol)) : null
  }

  #readTopics(): void {
    this.#topics = null
    if (this.protocolType !== CONSUMER_PROTOCOL_TYPE) return
    const topics = new Set<string>()
    for (const member of this.members.values()) {
      const names = this.topicsOf(member)
      if (names === null) return
      for (const name of names) topics.add(name)
    }
    this.#topics = topics
  }
}

function unknownMember(groupId: string, memberId: string): CoordinatorError {
  return new CoordinatorError('UNKNOWN_MEMBER_ID', `group ${groupId} has no member '${memberId}'`)
}
