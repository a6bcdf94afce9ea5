// The members of a share group (KIP-932), built from its records.
import type {
  GroupRecord,
  ShareAssignmentRecord,
  ShareGroupRecord,
  ShareMemberRecord
} from '@streambus/protocol/group-records'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import { fromList, NO_PARTITIONS, type TopicPartitions } from '../consumer/topic-partitions.ts'
import type { Group } from '../group.ts'
import type { ShareStateStore } from '../share-state/share-state-store.ts'
import type { PermitGrant } from './permits.ts'

export type MembershipRecord = ShareGroupRecord | ShareMemberRecord | ShareAssignmentRecord

export interface ShareMember {
  readonly memberId: string
  /** Share groups have no static members. */
  readonly instanceId: null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  /** The subscribed topic names, sorted and without duplicates. */
  readonly subscribedTopics: readonly string[]
  /** The wall time at which the subscription was written. */
  readonly subscribedMs: number
  readonly memberEpoch: number
  /** The previous member epoch. It is still accepted, because the response with `memberEpoch` may have been lost. */
  readonly previousEpoch: number
  readonly assigned: TopicPartitions
}

const NEW_MEMBER = {
  instanceId: null,
  rackId: null,
  clientId: '',
  clientHost: '',
  subscribedTopics: [],
  subscribedMs: 0,
  memberEpoch: 0,
  previousEpoch: 0,
  assigned: NO_PARTITIONS
} as const

/** Only replayed records change a group. The state of its share partitions is in ShareStateStore. */
export class ShareGroup implements Group {
  readonly type = 'share'
  readonly isStored = true
  readonly protocolTypeName = 'share'
  /** The name of Kafka's only share assignor. */
  readonly protocolName = 'simple'
  readonly groupId: string
  readonly #states: Pick<ShareStateStore, 'topicsOf'>
  readonly #members = new Map<string, ShareMember>()
  #epoch = 0
  #permitGrants: readonly PermitGrant[] = []

  constructor(groupId: string, states: Pick<ShareStateStore, 'topicsOf'>) {
    this.groupId = groupId
    this.#states = states
  }

  /** The group epoch, which is bumped when a member joins or leaves, or its subscription or assignment changes. */
  get epoch(): number {
    return this.#epoch
  }

  get permitGrants(): readonly PermitGrant[] {
    return this.#permitGrants
  }

  get members(): ReadonlyMap<string, ShareMember> {
    return this.#members
  }

  get memberCount(): number {
    return this.#members.size
  }

  get isEmpty(): boolean {
    return this.#members.size === 0
  }

  /** A group with share state does not expire, because its unacknowledged records would be lost. */
  get isUnused(): boolean {
    return this.isEmpty && this.#states.topicsOf(this.groupId).size === 0
  }

  get stateName(): 'Empty' | 'Stable' {
    return this.isEmpty ? 'Empty' : 'Stable'
  }

  isSubscribedTo(topic: string): boolean {
    return [...this.#members.values()].some(({ subscribedTopics }) => subscribedTopics.includes(topic))
  }

  /** Returns the member, or throws CoordinatorError if it is unknown. */
  memberFor(memberId: string): ShareMember {
    const member = this.#members.get(memberId)
    if (member !== undefined) return member
    throw new CoordinatorError('UNKNOWN_MEMBER_ID', `group ${this.groupId} has no member '${memberId}'`)
  }

  checkCommit(): never {
    throw notConsumerGroup(this.groupId)
  }

  checkFetch(): void {
    // As in Kafka, OffsetFetch succeeds and finds no offsets.
  }

  checkOffsetDeletion(): never {
    throw notConsumerGroup(this.groupId)
  }

  checkDeletion(): void {
    if (this.isEmpty) return
    throw new CoordinatorError('NON_EMPTY_GROUP', `Share group ${this.groupId} has members; stop them first.`)
  }

  retentionStartMs(commitMs: number): number {
    return commitMs
  }

  tombstones(): readonly GroupRecord[] {
    const { groupId } = this
    const members = [...this.#members.keys()].flatMap(memberId => memberTombstones(groupId, memberId))
    return [...members, { kind: 'share-group', groupId, value: null }]
  }

  /** Applies a record, and returns true if it deletes the group. After compaction, records may come in any order. */
  replay(record: MembershipRecord, writtenMs: number): boolean {
    if (record.kind === 'share-group') {
      this.#epoch = record.value?.epoch ?? 0
      this.#permitGrants = record.value?.permitGrants ?? []
      return record.value === null
    }
    const { memberId } = record
    const member = this.#members.get(memberId) ?? { ...NEW_MEMBER, memberId }
    // A member's metadata and assignment tombstones are in one batch, so either one can remove the member.
    if (record.value === null) this.#members.delete(memberId)
    else if (record.kind === 'share-member') {
      const { subscribedTopicNames: subscribedTopics, ...client } = record.value
      this.#members.set(memberId, { ...member, ...client, subscribedTopics, subscribedMs: writtenMs })
    } else {
      const { memberEpoch, previousMemberEpoch: previousEpoch, assignedPartitions } = record.value
      this.#members.set(memberId, { ...member, memberEpoch, previousEpoch, assigned: fromList(assignedPartitions) })
    }
    return false
  }
}

/** Bumps the group epoch. No metadata hash is needed: the target assignment is not stored. */
export function nextEpochRecord({ groupId, epoch, permitGrants }: ShareGroup): ShareGroupRecord {
  return groupRecord(groupId, epoch + 1, permitGrants)
}

export function groupRecord(groupId: string, epoch: number, permitGrants: readonly PermitGrant[]): ShareGroupRecord {
  return { kind: 'share-group', groupId, value: { epoch, metadataHash: 0, permitGrants } }
}

export function memberTombstones(groupId: string, memberId: string): MembershipRecord[] {
  return [
    { kind: 'share-assignment', groupId, memberId, value: null },
    { kind: 'share-member', groupId, memberId, value: null }
  ]
}

export function notConsumerGroup(groupId: string): CoordinatorError {
  return new CoordinatorError('GROUP_ID_NOT_FOUND', `group ${groupId} is not a consumer group`)
}
