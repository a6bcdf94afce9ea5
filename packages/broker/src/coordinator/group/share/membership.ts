// Handles the heartbeats and session timeouts of share group members.

import type { GroupRecord } from '@streambus/protocol/group-records'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import { nothing } from '../../runtime/shard.ts'
import { type ConsumerHeartbeat, type HeartbeatResponse, JOIN_EPOCH } from '../consumer/heartbeat.ts'
import { isSame, toList } from '../consumer/topic-partitions.ts'
import type { GroupResult } from '../group.ts'
import type { ProtocolContext } from '../group-context.ts'
import type { ShareStateManager } from '../share-state/share-state-manager.ts'
import { memberTombstones, nextEpochRecord, type ShareGroup, type ShareMember } from './share-group.ts'
import { ShareTargets, type Subscriber } from './share-targets.ts'

export const MEMBER_ID_LENGTH_MAX = 36
const LEAVE_EPOCH = -1
/** While a subscribed topic is missing, the heartbeat interval grows from `min` to `max`. */
const MISSING_TOPIC_INTERVAL_MS = { min: 50, max: 1_000 }
/** Kafka's code for the Stable member state. Share members are always stable, as they confirm no revocation. */
const STABLE_STATE = 0

export type ShareHeartbeat = Pick<
  ConsumerHeartbeat,
  'memberId' | 'memberEpoch' | 'clientId' | 'clientHost' | 'rackId' | 'subscribedTopics'
> &
  Pick<Subscriber, 'wantsAllPartitions'>

export interface ShareMembershipOptions extends ProtocolContext<ShareGroup> {
  readonly states: ShareStateManager
}

/** Methods throw CoordinatorError. */
export class ShareMembership {
  readonly #options: ShareMembershipOptions
  readonly #targets: ShareTargets

  constructor(options: ShareMembershipOptions) {
    this.#options = options
    this.#targets = new ShareTargets(options.topics)
  }

  /** After a coordinator failover, every member gets a full session timeout. */
  loaded({ groupId, members }: ShareGroup): void {
    for (const memberId of members.keys()) this.#restartSessionTimeout(groupId, memberId)
  }

  /** `group` may be new and not stored yet. */
  heartbeat(group: ShareGroup, request: ShareHeartbeat, nowMs: number): GroupResult<HeartbeatResponse> {
    const { memberId, memberEpoch } = request
    const { groupId } = group
    if (memberEpoch === LEAVE_EPOCH) {
      const response = { memberId, memberEpoch, heartbeatIntervalMs: 0, assignment: null }
      return { ...this.#remove(group, group.memberFor(memberId), 'left'), response }
    }
    const settings = this.#options.shareSettings(groupId)
    const existingMember = validateMember(group, request, settings.membersMax)
    const topicNames = subscriptionOf(request, existingMember)
    const topics = topicNames.flatMap(name => this.#options.topics.topicByName(name) ?? [])
    const subscriber = { ...request, subscribedTopics: topicNames, topics }
    const metadataRecord = memberRecord(groupId, existingMember, subscriber)
    const { partitions, validForMs } = this.#targets.targetOf(group, subscriber, settings, nowMs)
    const isCurrent =
      existingMember !== undefined && metadataRecord === null && isSame(existingMember.assigned, partitions)
    const epoch = isCurrent ? existingMember.memberEpoch : group.epoch + 1
    const waitedMs = existingMember === undefined || metadataRecord !== null ? 0 : nowMs - existingMember.subscribedMs
    const intervalMs = topics.length < topicNames.length ? missingTopicIntervalMs(waitedMs) : Infinity
    const response = {
      memberId,
      memberEpoch: epoch,
      heartbeatIntervalMs: Math.min(intervalMs, Math.ceil(validForMs), settings.heartbeatIntervalMs),
      assignment: epoch !== memberEpoch || request.subscribedTopics !== null ? partitions : null
    }
    this.#restartSessionTimeout(groupId, memberId, settings)
    const stateRecords = topics.flatMap(topic => this.#options.states.initialize(group, topic))
    if (isCurrent) return { records: stateRecords, response }

    const assignedPartitions = toList(partitions)
    const value = { memberEpoch: epoch, previousMemberEpoch: memberEpoch, state: STABLE_STATE, assignedPartitions }
    const records: GroupRecord[] = [
      nextEpochRecord(group),
      ...(metadataRecord === null ? [] : [metadataRecord]),
      { kind: 'share-assignment', groupId, memberId, value },
      ...stateRecords
    ]
    const joinedMember = { memberId, instanceId: null, clientId: request.clientId }
    const committed = (): void => {
      if (existingMember === undefined) this.#options.reporter.member(groupId, 'joined', joinedMember)
    }
    return { records, response, committed }
  }

  #remove(group: ShareGroup, member: ShareMember, event: 'left' | 'expired'): GroupResult {
    const { groupId } = group
    const { timers, reporter } = this.#options
    timers.cancel(sessionKey(groupId, member.memberId))
    return {
      records: [...memberTombstones(groupId, member.memberId), nextEpochRecord(group)],
      response: undefined,
      committed: () => reporter.member(groupId, event, member),
      failed: () => this.#restartSessionTimeout(groupId, member.memberId)
    }
  }

  #restartSessionTimeout(
    groupId: string,
    memberId: string,
    { sessionTimeoutMs } = this.#options.shareSettings(groupId)
  ): void {
    this.#options.timers.set(sessionKey(groupId, memberId), sessionTimeoutMs, () => {
      const group = this.#options.find(groupId)
      const member = group?.members.get(memberId)
      return group === undefined || member === undefined ? nothing() : this.#remove(group, member, 'expired')
    })
  }
}

/** Throws CoordinatorError for a heartbeat that is invalid in any group. */
export function checkShareHeartbeat({ memberId, memberEpoch, rackId, subscribedTopics }: ShareHeartbeat): void {
  const invalidRequest = (message: string) => new CoordinatorError('INVALID_REQUEST', message)
  if (memberId.trim() === '' || memberId.length > MEMBER_ID_LENGTH_MAX) {
    throw invalidRequest(`a member id has 1 to ${MEMBER_ID_LENGTH_MAX} characters`)
  }
  if (rackId?.trim() === '') throw invalidRequest('the rack id is blank: set client.rack to a name, or unset it')
  if (memberEpoch < LEAVE_EPOCH) throw invalidRequest(`member epoch ${memberEpoch} is out of range`)
  if (memberEpoch !== JOIN_EPOCH || (subscribedTopics?.length ?? 0) > 0) return
  throw invalidRequest('a joining member must subscribe to at least one topic')
}

/** Returns the sender of a heartbeat, or undefined for a new member. */
function validateMember(group: ShareGroup, request: ShareHeartbeat, membersMax: number): ShareMember | undefined {
  const { memberId, memberEpoch } = request
  if (memberEpoch === JOIN_EPOCH) {
    if (group.members.has(memberId) || group.memberCount < membersMax) return group.members.get(memberId)
    const message = `group ${group.groupId} is full: group.share.max.size is ${membersMax}`
    throw new CoordinatorError('GROUP_MAX_SIZE_REACHED', message)
  }
  const member = group.memberFor(memberId)
  if (memberEpoch === member.memberEpoch || memberEpoch === member.previousEpoch) return member
  const message = `Member ${memberId} has epoch ${member.memberEpoch}, not ${memberEpoch}; it must rejoin with epoch 0.`
  throw new CoordinatorError('FENCED_MEMBER_EPOCH', message)
}

/** Builds the member's metadata record, or returns null if the heartbeat does not change it. */
function memberRecord(
  groupId: string,
  existingMember: ShareMember | undefined,
  request: ShareHeartbeat & Pick<ShareMember, 'subscribedTopics'>
): GroupRecord | null {
  const { memberId, clientId, clientHost, subscribedTopics } = request
  const rackId = request.rackId ?? existingMember?.rackId ?? null
  const isUnchanged =
    existingMember?.clientId === clientId &&
    existingMember.clientHost === clientHost &&
    existingMember.rackId === rackId &&
    existingMember.subscribedTopics === subscribedTopics
  const value = { rackId, clientId, clientHost, subscribedTopicNames: subscribedTopics }
  return isUnchanged ? null : { kind: 'share-member', groupId, memberId, value }
}

/** The sorted topic names. If the heartbeat does not change them, this is the member's own array. */
function subscriptionOf({ subscribedTopics }: ShareHeartbeat, member: ShareMember | undefined): readonly string[] {
  const current = member?.subscribedTopics ?? []
  if (subscribedTopics === null) return current
  const names = [...new Set(subscribedTopics)].sort()
  return names.length === current.length && names.every((name, i) => name === current[i]) ? current : names
}

/**
 * The heartbeat interval while a subscribed topic is missing. It starts short, because an auto-created topic appears
 * quickly, and then grows, so that a misspelled name does not cause a flood of heartbeats.
 */
function missingTopicIntervalMs(waitedMs: number): number {
  const { min, max } = MISSING_TOPIC_INTERVAL_MS
  return Math.min(max, Math.max(min, Math.floor(waitedMs / 4)))
}

/** The length prefix keeps the key unambiguous when ids contain spaces. */
function sessionKey(groupId: string, memberId: string): string {
  return `share session ${groupId.length} ${groupId} ${memberId}`
}
