// Manages all groups and offsets that are stored in one partition of __consumer_offsets.

import { unreachable } from '@streambus/base'
import type { ErrorName } from '@streambus/protocol'
import type { ClassicGroupRecord, GroupRecord, OffsetRecord } from '@streambus/protocol/group-records'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import { type CoordinatorShard, nothing, type TransactionalWrite } from '../runtime/shard.ts'
import { ClassicGroup } from './classic/classic-group.ts'
import {
  ClassicGroupManager,
  type JoinRequest,
  type MemberIdentity,
  type SyncRequest
} from './classic/classic-group-manager.ts'
import type { JoinResponse, SyncResponse } from './classic/classic-member.ts'
import { joinFailure } from './classic/rebalance.ts'
import { ClassicMembers } from './consumer/classic-members.ts'
import { ConsumerGroup, type ConsumerRecord } from './consumer/consumer-group.ts'
import { ConsumerGroupManager } from './consumer/consumer-group-manager.ts'
import { type ConsumerHeartbeat, checkHeartbeat, type HeartbeatResponse, JOIN_EPOCH } from './consumer/heartbeat.ts'
import { MemberTimeouts } from './consumer/member-timeouts.ts'
import { upgrade } from './consumer/migration.ts'
import { RegexRefresh } from './consumer/regex-refresh.ts'
import { Expiry } from './expiry.ts'
import type { Group, GroupResult, OffsetCaller } from './group.ts'
import type { GroupContext } from './group-context.ts'
import { OffsetMetadataManager, type PartitionCommit, type TopicPartition } from './offsets/offset-metadata-manager.ts'
import { type CommittedOffset, type OffsetListener, OffsetStore } from './offsets/offset-store.ts'
import { OrphanedOffsets } from './offsets/orphaned-offsets.ts'
import { PendingOffsets } from './offsets/pending-offsets.ts'
import { notConsumerGroup, type ShareGroup } from './share/share-group.ts'
import { ShareShard } from './share/share-shard.ts'

export interface GroupShardOptions extends GroupContext {
  readonly offsets: OffsetListener
}

export interface CommitRequest {
  readonly commits: readonly PartitionCommit[]
  /** −1 selects the broker's offset retention. */
  readonly retentionMs: number
  /** The offsets take effect when this transaction is committed. */
  readonly transaction?: TransactionalWrite
}

/** A group of any type. */
export type AnyGroup = ClassicGroup | ConsumerGroup | ShareGroup
/** The first versions of OffsetCommit and TxnOffsetCommit that may return GROUP_ID_NOT_FOUND. */
const GROUP_NOT_FOUND_VERSION = 9
const TXN_GROUP_NOT_FOUND_VERSION = 6

/** The groups of one partition of `__consumer_offsets`, with their offsets. */
export class GroupShard implements CoordinatorShard<GroupRecord> {
  readonly #options: GroupShardOptions
  readonly #groups = new Map<string, AnyGroup>()
  readonly #classic: ClassicGroupManager
  readonly #consumer: ConsumerGroupManager
  readonly #classicMembers: ClassicMembers
  readonly #timeouts: MemberTimeouts
  readonly #offsets: OffsetMetadataManager
  readonly #orphans: OrphanedOffsets
  readonly #expiry: Expiry
  readonly share: ShareShard
  readonly store = new OffsetStore()
  readonly #pending = new PendingOffsets()
  #isLoaded = false

  constructor(options: GroupShardOptions) {
    this.#options = options
    this.#classic = new ClassicGroupManager({ ...options, find: groupId => this.#classicGroup(groupId) })
    const consumer = { ...options, find: (groupId: string) => this.#consumerGroup(groupId) }
    const timeouts = new MemberTimeouts(consumer)
    const regexes = new RegexRefresh({
      ...consumer,
      onEpochBump: ({ groupId }, nowMs) => timeouts.reportRebalance(groupId, 'topics_changed', nowMs)
    })
    this.#timeouts = timeouts
    this.#consumer = new ConsumerGroupManager({ ...options, timeouts, regexes })
    this.#classicMembers = new ClassicMembers({ ...options, timeouts, regexes })
    this.share = new ShareShard({ ...options, groups: this.#groups })
    this.#offsets = new OffsetMetadataManager({ ...options, store: this.store, pending: this.#pending })
    this.#orphans = new OrphanedOffsets(this.store, this.#pending, options.timers)
    this.#expiry = new Expiry({
      ...options,
      offsets: this.#offsets,
      groups: () => this.#groups.values(),
      forget: group => this.#removeExpired(group)
    })
  }

  groups(): IterableIterator<AnyGroup> {
    return this.#groups.values()
  }

  find(groupId: string): AnyGroup | undefined {
    return this.#groups.get(groupId)
  }

  replay(record: GroupRecord, writtenMs: number, producerId: number): void {
    switch (record.kind) {
      case 'offset':
        if (producerId >= 0) return this.#pending.add(producerId, record)
        this.#pending.supersede(record)
        return this.#replayOffset(record)
      case 'classic-group':
        return this.#replayClassic(record)
      case 'consumer-group':
      case 'consumer-member':
      case 'target-assignment':
      case 'target-member':
      case 'current-assignment':
      case 'regex':
        return this.#replayConsumer(record, writtenMs)
      case 'share-group':
      case 'share-member':
      case 'share-assignment':
      case 'share-progress':
      case 'share-page':
        return this.share.replay(record, writtenMs)
      default:
        unreachable(record)
    }
  }

  /** Applies the transaction's pending offsets on commit, and discards them on abort. */
  transactionEnded(producerId: number, isCommit: boolean, nowMs: number): void {
    for (const record of this.#pending.end(producerId, isCommit)) {
      this.#replayOffset(record)
      if (this.#isLoaded && !this.#groups.has(record.groupId)) this.#findOrCreate(record.groupId, nowMs)
    }
  }

  loaded(nowMs: number): void {
    this.#isLoaded = true
    // Offsets without a group record belong to an empty classic group.
    for (const groupId of this.store.groupIds()) if (!this.#groups.has(groupId)) this.#findOrCreate(groupId, nowMs)
    for (const group of this.#groups.values()) {
      if (group.type === 'classic') this.#classic.loaded(group, nowMs)
      else if (group.type === 'consumer') this.#timeouts.loaded(group)
    }
    this.share.loaded()
    this.#expiry.start()
  }

  unloaded(error: ErrorName): void {
    for (const group of this.#groups.values()) if (group.type === 'classic') this.#classic.forget(group, error)
    this.#groups.clear()
  }

  /** `reply` is called once. */
  join(groupId: string, request: JoinRequest, reply: (response: JoinResponse) => void, nowMs: number): GroupResult {
    const { memberId, sessionTimeoutMs } = request
    const { sessionTimeoutMinMs, sessionTimeoutMaxMs } = this.#options.settings()
    if (sessionTimeoutMs < sessionTimeoutMinMs || sessionTimeoutMs > sessionTimeoutMaxMs) {
      reply(joinFailure('INVALID_SESSION_TIMEOUT', memberId))
      return nothing()
    }
    if (this.share.find(groupId) !== undefined) {
      reply(joinFailure('INCONSISTENT_GROUP_PROTOCOL', memberId))
      return nothing()
    }
    const existing = this.#consumerGroup(groupId)
    if (existing?.isEmpty === false) return this.#classicMembers.join(existing, request, reply, nowMs)
    if (memberId !== '' && this.#classicGroup(groupId) === undefined) {
      reply(joinFailure('UNKNOWN_MEMBER_ID', memberId))
      return nothing()
    }
    if (existing === undefined) return this.#classic.join(this.#findOrCreate(groupId, nowMs), request, reply, nowMs)
    // An empty group takes the protocol of its first member. The conversion must not restart offset retention.
    const group = ClassicGroup.emptySince(groupId, existing.emptySinceMs)
    this.#groups.set(groupId, group)
    const records = [...existing.tombstones(), group.toRecord(() => Buffer.alloc(0))]
    const step = this.#classic.join(group, request, reply, nowMs)
    return { ...step, records: [...records, ...step.records], isApplied: true }
  }

  /** `reply` is called once, unless it throws CoordinatorError. */
  sync(groupId: string, request: SyncRequest, reply: (response: SyncResponse) => void, nowMs: number): GroupResult {
    const group = this.#groupForClassicRequest(groupId)
    if (group.type === 'classic') return this.#classic.sync(group, request, reply, nowMs)
    return this.#classicMembers.sync(group, request, reply)
  }

  heartbeat(groupId: string, member: MemberIdentity, generation: number): GroupResult {
    const group = this.#groupForClassicRequest(groupId)
    if (group.type === 'classic') this.#classic.heartbeat(group, member, generation)
    else this.#classicMembers.heartbeat(group, member, generation)
    return nothing()
  }

  leave(groupId: string, leaving: readonly MemberIdentity[], nowMs: number): GroupResult<readonly ErrorName[]> {
    const group = this.#groupForClassicRequest(groupId)
    if (group.type === 'classic') return this.#classic.leave(group, leaving, nowMs)
    return this.#classicMembers.leave(group, leaving, nowMs)
  }

  /** Used only by the testkit. */
  forceRebalance(group: ClassicGroup, nowMs: number): GroupResult {
    return this.#classic.forceRebalance(group, nowMs)
  }

  /** The member epoch selects a join, a regular heartbeat or a leave. Throws CoordinatorError. */
  consumerHeartbeat(groupId: string, request: ConsumerHeartbeat, nowMs: number): GroupResult<HeartbeatResponse> {
    checkHeartbeat(request, this.#options.settings().consumer.assignors)
    if (this.share.find(groupId) !== undefined) throw notConsumerGroup(groupId)
    const existing = this.#consumerGroup(groupId)
    if (existing === undefined && request.memberEpoch !== JOIN_EPOCH) throw notFound(groupId)
    if (request.memberEpoch < JOIN_EPOCH)
      return this.#consumer.leave(existing ?? this.#newConsumerGroup(groupId), request, nowMs)
    if (existing !== undefined) return this.#consumer.heartbeat(existing, request, nowMs)
    const { group, records } = this.#asConsumer(groupId, nowMs)
    const result = this.#consumer.heartbeat(group, request, nowMs)
    return { ...result, records: [...records, ...result.records] }
  }

  /** Responds with one error code per partition. Throws CoordinatorError if the caller may not commit. */
  commitOffsets(
    groupId: string,
    caller: OffsetCaller,
    request: CommitRequest & { readonly nowMs: number }
  ): GroupResult<readonly ErrorName[]> {
    const group = this.#groups.get(groupId)
    const validator = group?.checkCommit(caller) ?? null
    if (group === undefined && caller.epoch >= 0) {
      const notFoundVersion = caller.isTransactional ? TXN_GROUP_NOT_FOUND_VERSION : GROUP_NOT_FOUND_VERSION
      if (caller.apiVersion >= notFoundVersion) throw notFound(groupId)
      throw new CoordinatorError('ILLEGAL_GENERATION', `group ${groupId} does not exist`)
    }
    if (group === undefined) this.#findOrCreate(groupId, request.nowMs)
    if (group?.type === 'classic') this.#classic.committed(group, caller.memberId)
    const result = this.#offsets.commit(groupId, request.commits, { ...request, validator })
    return request.transaction === undefined ? result : { ...result, transaction: request.transaction }
  }

  /**
   * The group's offsets by topic and partition; empty for an unknown group. Throws CoordinatorError if the member id or
   * epoch is invalid.
   */
  offsetsOf(groupId: string, caller: OffsetCaller): ReadonlyMap<string, ReadonlyMap<number, CommittedOffset>> {
    this.#groups.get(groupId)?.checkFetch(caller)
    return this.store.of(groupId)
  }

  /** Whether an open transaction has a pending offset commit for the partition. */
  isUnstable(groupId: string, topic: string, partition: number): boolean {
    return this.#pending.has(groupId, topic, partition)
  }

  deleteOffsets(groupId: string, partitions: readonly TopicPartition[]): GroupResult<readonly ErrorName[]> {
    const group = this.#existing(groupId)
    group.checkOffsetDeletion()
    return this.#offsets.delete(group, partitions)
  }

  /** Deletes all groups' offsets for these topics. Called once per topic deletion. */
  topicsDeleted(topics: ReadonlySet<string>): GroupResult {
    return this.#orphans.topicsDeleted(topics)
  }

  /**
   * Responds with false if the tombstones need another batch, and so another call. `withMembers` is for the testkit.
   */
  deleteGroup(groupId: string, { withMembers = false } = {}): GroupResult<boolean> {
    const group = this.#existing(groupId)
    if (!withMembers) group.checkDeletion()
    const [offsets, shares] = [this.#offsets.deletion(groupId), this.share.states.deletion(groupId)]
    const records = [...offsets.records, ...shares.records]
    if (offsets.hasMore || shares.hasMore) return { records, response: false }
    const committed = (): void => this.#options.probe.groupDeleted(groupId)
    return { records: [...records, ...group.tombstones()], response: true, committed }
  }

  #replayOffset({ groupId, topic, partition, value }: OffsetRecord): void {
    const { offsets } = this.#options
    const key = { group: groupId, topic, partition }
    if (value === null) {
      this.store.remove(groupId, topic, partition)
      return offsets.offsetDeleted(key)
    }
    const { offset, leaderEpoch, metadata, commitTimestamp: commitMs, expireTimestamp: expireMs } = value
    const committed = { offset, leaderEpoch, metadata, commitMs, expireMs }
    const before = this.store.get(groupId, topic, partition)
    this.store.put(groupId, topic, partition, committed)
    offsets.offsetStored(key, committed, { isLive: this.#isLoaded, before })
  }

  #replayClassic({ groupId, value }: ClassicGroupRecord): void {
    const existing = this.#classicGroup(groupId)
    if (existing !== undefined) this.#classic.forget(existing, 'REBALANCE_IN_PROGRESS')
    if (value === null) {
      if (existing !== undefined) this.#groups.delete(groupId)
      return
    }
    const group = ClassicGroup.fromRecord(groupId, value)
    this.#groups.set(groupId, group)
    // After loading, only a downgrade gets here: other classic group records are applied before they are written.
    if (this.#isLoaded) this.#classic.loaded(group, group.stateSinceMs)
  }

  #replayConsumer(record: ConsumerRecord, writtenMs: number): void {
    const { groupId } = record
    let group = this.#consumerGroup(groupId)
    if (group === undefined) {
      if (record.value === null) return
      const classic = this.#classicGroup(groupId)
      if (classic !== undefined) this.#classic.forget(classic, 'REBALANCE_IN_PROGRESS')
      this.#groups.set(groupId, (group = this.#newConsumerGroup(groupId)))
    }
    if (group.replay(record, writtenMs)) this.#groups.delete(groupId)
  }

  #classicGroup(groupId: string): ClassicGroup | undefined {
    const group = this.#groups.get(groupId)
    return group?.type === 'classic' ? group : undefined
  }

  #consumerGroup(groupId: string): ConsumerGroup | undefined {
    const group = this.#groups.get(groupId)
    return group?.type === 'consumer' ? group : undefined
  }

  #newConsumerGroup(groupId: string): ConsumerGroup {
    return new ConsumerGroup(groupId, () => this.#options.settings().consumer.assignors[0] ?? '')
  }

  #findOrCreate(groupId: string, nowMs: number): ClassicGroup {
    const existing = this.#classicGroup(groupId)
    if (existing !== undefined) return existing
    const group = new ClassicGroup(groupId, nowMs)
    this.#groups.set(groupId, group)
    return group
  }

  /** Creates or upgrades a consumer protocol group, and returns it with the records that store the conversion. */
  #asConsumer(groupId: string, nowMs: number): { group: ConsumerGroup; records: readonly GroupRecord[] } {
    const group = this.#newConsumerGroup(groupId)
    const existing = this.#classicGroup(groupId)
    if (existing === undefined) return { group, records: [] }
    if (existing.isEmpty) return { group, records: existing.isStored ? existing.tombstones() : [] }
    const records = upgrade(this.#options, existing, nowMs)
    if (records === null) throw notConsumerGroup(groupId)
    for (const record of records) {
      if (record.kind !== 'offset' && record.kind !== 'classic-group') group.replay(record as ConsumerRecord, nowMs)
    }
    this.#timeouts.loaded(group)
    return { group, records }
  }

  #existing(groupId: string): AnyGroup {
    const group = this.#groups.get(groupId)
    if (group === undefined) throw notFound(groupId)
    return group
  }

  /** Finds the group for a classic protocol request, or throws UNKNOWN_MEMBER_ID. */
  #groupForClassicRequest(groupId: string): ClassicGroup | ConsumerGroup {
    const group = this.#classicGroup(groupId) ?? this.#consumerGroup(groupId)
    if (group !== undefined) return group
    throw new CoordinatorError('UNKNOWN_MEMBER_ID', `group ${groupId} does not exist`)
  }

  /** Drops an expired group unless a member has joined since. Tombstones have already removed a stored group. */
  #removeExpired(group: Group): void {
    const existing = this.#groups.get(group.groupId)
    if (existing !== undefined && (existing !== group || !group.isUnused)) return
    this.#groups.delete(group.groupId)
    this.#options.probe.groupDeleted(group.groupId)
  }
}

function notFound(groupId: string): CoordinatorError {
  return new CoordinatorError('GROUP_ID_NOT_FOUND', `group ${groupId} does not exist`)
}
