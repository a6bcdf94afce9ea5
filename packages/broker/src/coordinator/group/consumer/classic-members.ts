// Serves members that still use the classic protocol in a group that uses the consumer protocol.

import { DecodeError, type ErrorName, Errors } from '@streambus/protocol'
import { type ConsumerSubscription, decodeSubscription, encodeAssignment } from '@streambus/protocol/consumer-protocol'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import { nothing } from '../../runtime/shard.ts'
import {
  type JoinReply,
  type JoinRequest,
  KNOWN_MEMBER_ID_VERSION,
  type MemberIdentity,
  type SyncReply,
  type SyncRequest
} from '../classic/classic-group-manager.ts'
import { newMemberId } from '../classic/classic-member.ts'
import { joinFailure } from '../classic/rebalance.ts'
import { CONSUMER_PROTOCOL_TYPE, type GroupResult } from '../group.ts'
import type { ConsumerGroup } from './consumer-group.ts'
import { advanceMember, type ConsumerContext, checkGroupSize, replaceStaticMember } from './consumer-group-manager.ts'
import { type ConsumerMember, newConsumerMember } from './consumer-member.ts'
import { downgrade } from './migration.ts'
import { byTopicId, byTopicName } from './topic-partitions.ts'

/**
 * Serves classic members during an online migration (KIP-848). JoinGroup acts as a heartbeat with a subscription, and
 * SyncGroup fetches the assignment. A member that must revoke or can receive partitions is made to rejoin.
 */
export class ClassicMembers {
  readonly #context: ConsumerContext

  constructor(context: ConsumerContext) {
    this.#context = context
  }

  /** `reply` is called once, unless this throws CoordinatorError. */
  join(group: ConsumerGroup, request: JoinRequest, reply: JoinReply, nowMs: number): GroupResult {
    const { prng, timeouts, reporter, topics } = this.#context
    const { instanceId, apiVersion, rebalanceTimeoutMs } = request
    const isUnknown = request.memberId === ''
    const memberId = isUnknown ? newMemberId(request, prng) : request.memberId
    checkGroupSize(this.#context, group, memberId)
    const [protocol] = request.protocols
    if (protocol === undefined || !supportsProtocols(group, request))
      throw inconsistentProtocolError(`of member ${memberId}`)
    if (isUnknown && instanceId === null && apiVersion >= KNOWN_MEMBER_ID_VERSION) {
      timeouts.expectNewMember(group.groupId, memberId, request.sessionTimeoutMs)
      reply(joinFailure('MEMBER_ID_REQUIRED', memberId))
      return nothing()
    }
    const subscription = readSubscription(protocol.metadata, memberId)
    const isKnown = isUnknown || group.members.has(memberId) || timeouts.isExpected(group.groupId, memberId)
    if (!isKnown && instanceId === null && subscription.ownedPartitions.length > 0) {
      // With a new generation, a removed member could commit offsets of partitions that others own by now.
      reply(joinFailure('UNKNOWN_MEMBER_ID', memberId))
      return nothing()
    }
    const { before, replaced } = resolveMember(group, { memberId, instanceId, isUnknown })
    const after = applyJoinRequest(before, request, subscription)
    const owned = byTopicId(subscription.ownedPartitions, topics)
    const { records, member, reason } = advanceMember(this.#context, group, { before, after, replaced, owned, nowMs })

    const { groupId, epoch } = group
    const classicRecords = replaced && downgrade(this.#context, group, [replaced], { replacement: member, nowMs })
    if (classicRecords === null) {
      timeouts.restartSessionTimeout(groupId, member)
      timeouts.expectSync(groupId, { ...member, rebalanceTimeoutMs })
    }
    const response = {
      errorCode: Errors.NONE.code,
      generationId: classicRecords === null ? member.memberEpoch : epoch,
      protocolType: CONSUMER_PROTOCOL_TYPE,
      protocolName: protocol.name,
      leader: '',
      memberId,
      members: []
    }
    return {
      records: classicRecords ?? records,
      response: undefined,
      committed: () => {
        if (before.memberEpoch === 0) reporter.member(groupId, 'joined', member)
        timeouts.reportRebalance(groupId, reason, nowMs)
        reply(response)
      },
      failed: error => reply(joinFailure(error, request.memberId))
    }
  }

  /** `reply` is called once, unless this throws CoordinatorError. */
  sync(group: ConsumerGroup, request: SyncRequest, reply: SyncReply): GroupResult {
    const { timeouts, topics } = this.#context
    const { protocolType, protocol: protocolName } = request
    const { member, classic } = classicMember(group, request, request.generation)
    const [preferredProtocol] = classic.protocols
    if (protocolType !== null && protocolType !== CONSUMER_PROTOCOL_TYPE)
      throw inconsistentProtocolError(`type ${protocolType}`)
    if (protocolName !== null && protocolName !== preferredProtocol?.name)
      throw inconsistentProtocolError(`name ${protocolName}`)
    // A member that must revoke partitions needs this assignment first, and rejoins after the revocation.
    if (group.epoch > member.memberEpoch && member.state !== 'unrevoked') {
      timeouts.expectJoin(group.groupId, member)
      throw rebalanceInProgressError(group)
    }
    timeouts.onMemberSynced(group.groupId, member.memberId)
    timeouts.restartSessionTimeout(group.groupId, member)
    const version =
      preferredProtocol === undefined ? 0 : readSubscription(preferredProtocol.metadata, member.memberId).version
    const assignment = encodeAssignment({ version, partitions: byTopicName(member.assigned, topics) })
    const committed = (): void => reply({ errorCode: Errors.NONE.code, protocolType, protocolName, assignment })
    return { records: [], response: undefined, committed }
  }

  /** Throws CoordinatorError. The session is extended even if the error is REBALANCE_IN_PROGRESS. */
  heartbeat(group: ConsumerGroup, identity: MemberIdentity, generation: number): void {
    const { timeouts } = this.#context
    const { member } = classicMember(group, identity, generation)
    timeouts.restartSessionTimeout(group.groupId, member)
    const isBehind = member.memberEpoch < group.epoch
    const canReceivePartitions = member.state === 'unreleased' && !hasUnreleasedPartitions(group, member)
    if (!isBehind && member.state !== 'unrevoked' && !canReceivePartitions) return
    timeouts.expectJoin(group.groupId, member)
    throw rebalanceInProgressError(group)
  }

  /** Responds with one error code per member, in request order. */
  leave(
    group: ConsumerGroup,
    leavingMembers: readonly MemberIdentity[],
    nowMs: number
  ): GroupResult<readonly ErrorName[]> {
    const removedMembers = new Set<ConsumerMember>()
    const response = leavingMembers.map((identity): ErrorName => {
      try {
        removedMembers.add(classicMember(group, identity, null).member)
        return 'NONE'
      } catch (error) {
        if (error instanceof CoordinatorError) return error.errorName
        throw error
      }
    })
    if (removedMembers.size === 0) return { records: [], response }
    const removal = { event: 'left', reason: 'member_left', nowMs } as const
    return { ...this.#context.timeouts.remove(group, [...removedMembers], removal), response }
  }
}

function resolveMember(
  group: ConsumerGroup,
  { memberId, instanceId, isUnknown }: { memberId: string; instanceId: string | null; isUnknown: boolean }
): { before: ConsumerMember; replaced: ConsumerMember | null } {
  if (instanceId !== null && !isUnknown) return { before: group.staticMemberFor(instanceId, memberId), replaced: null }
  const staticMember = instanceId === null ? undefined : group.staticMember(instanceId)
  if (staticMember !== undefined)
    return replaceStaticMember(group, staticMember, { memberId, instanceId, isClassic: true })
  return { before: group.members.get(memberId) ?? newConsumerMember(memberId), replaced: null }
}

function applyJoinRequest(
  member: ConsumerMember,
  request: JoinRequest,
  subscription: ConsumerSubscription
): ConsumerMember {
  const { instanceId, clientId, clientHost, rebalanceTimeoutMs, sessionTimeoutMs, protocols } = request
  return {
    ...member,
    instanceId: instanceId ?? member.instanceId,
    rackId: subscription.rackId ?? member.rackId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    subscribedTopics: subscription.topics,
    subscribedRegex: '',
    classic: { sessionTimeoutMs, protocols }
  }
}

/**
 * Finds and validates a classic member. Admin clients may give only an instance id. A null generation is not checked.
 */
function classicMember(group: ConsumerGroup, { memberId, instanceId }: MemberIdentity, generation: number | null) {
  const staticId = memberId === '' && instanceId !== null ? group.staticMember(instanceId)?.memberId : undefined
  const id = staticId ?? memberId
  const member = instanceId === null ? group.memberFor(id) : group.staticMemberFor(instanceId, id)
  const { classic, memberEpoch } = member
  if (classic === null) {
    throw new CoordinatorError('UNKNOWN_MEMBER_ID', `member ${id} joined with the consumer protocol`)
  }
  if (generation !== null && generation !== memberEpoch) {
    const message = `member ${id} is in generation ${memberEpoch}, not ${generation}`
    throw new CoordinatorError('ILLEGAL_GENERATION', message)
  }
  return { member, classic }
}

/** All classic members must have one protocol in common. */
function supportsProtocols(group: ConsumerGroup, { protocolType, protocols }: JoinRequest): boolean {
  if (protocolType !== CONSUMER_PROTOCOL_TYPE) return false
  const protocolLists = [...group.members.values()].flatMap(({ classic }) =>
    classic === null ? [] : [classic.protocols]
  )
  return protocols.some(({ name }) =>
    protocolLists.every(memberProtocols => memberProtocols.some(each => each.name === name))
  )
}

/** Whether other members still own partitions of this member's target assignment. */
function hasUnreleasedPartitions(group: ConsumerGroup, { memberId, assigned }: ConsumerMember): boolean {
  for (const [topicId, partitions] of group.targetOf(memberId)) {
    const ownedPartitions = new Set(assigned.get(topicId))
    if (partitions.some(partition => !ownedPartitions.has(partition) && group.ownerEpoch(topicId, partition) !== -1))
      return true
  }
  return false
}

function readSubscription(metadata: Buffer, memberId: string): ConsumerSubscription {
  try {
    return decodeSubscription(metadata)
  } catch (error) {
    if (error instanceof DecodeError)
      throw inconsistentProtocolError(`of member ${memberId}, whose subscription is malformed`)
    throw error
  }
}

function inconsistentProtocolError(description: string): CoordinatorError {
  return new CoordinatorError(
    'INCONSISTENT_GROUP_PROTOCOL',
    `the protocol ${description} is incompatible with the group`
  )
}

function rebalanceInProgressError({ groupId }: ConsumerGroup): CoordinatorError {
  return new CoordinatorError('REBALANCE_IN_PROGRESS', `group ${groupId} is rebalancing; the member must rejoin`)
}
