// The group coordinator as request handlers use it, with one method for each kind of request.

import type { ErrorName } from '@streambus/protocol'
import type { GroupRecord } from '@streambus/protocol/group-records'
import type { Log } from '@streambus/storage-log'
import type { MetadataImage } from '../../metadata/image.ts'
import { OFFSETS_TOPIC } from '../../metadata/topic-names.ts'
import { CoordinatorError } from '../../rpc/coordinator-error.ts'
import type { CoordinatorRuntime } from '../runtime/coordinator-runtime.ts'
import { respond, respondIfLeader } from '../runtime/shard.ts'
import type { JoinRequest, MemberIdentity, SyncRequest } from './classic/classic-group-manager.ts'
import { type JoinResponse, type SyncResponse, subscribedTopics } from './classic/classic-member.ts'
import { joinFailure } from './classic/rebalance.ts'
import { type ConsumerHeartbeat, type HeartbeatResponse, JOIN_EPOCH } from './consumer/heartbeat.ts'
import type { LazyPatterns } from './consumer/subscription-regex.ts'
import type { GroupTopics } from './consumer/subscriptions.ts'
import { type ConsumerDescription, describeClassic, describeConsumer, type GroupDescription } from './describe.ts'
import { CONSUMER_PROTOCOL_TYPE, type GroupType, type OffsetRequestMember } from './group.ts'
import { type AdmitGroupUse, GroupGate, topicNames } from './group-gate.ts'
import type { CommitRequest, GroupShard } from './group-shard.ts'
import type { TopicPartition } from './offsets/offset-metadata-manager.ts'
import type { CommittedOffset } from './offsets/offset-store.ts'
import { QueueTransfer } from './queue-transfer.ts'
import { ShareCoordinator } from './share/share-coordinator.ts'

export interface GroupSummary {
  readonly groupId: string
  readonly protocolType: string
  readonly state: string
  readonly type: GroupType
}

export interface FetchedOffset extends TopicPartition {
  /** Null if the partition has no committed offset. */
  readonly committed: CommittedOffset | null
  /** Whether an open transaction has a pending offset commit for this partition. */
  readonly isUnstable: boolean
  /** Set if the offset is not committed, but the start of an added partition. Its log may begin later. */
  readonly isStart?: boolean
}

/** The other fields of the offset at which a group starts an added partition. */
const UNCOMMITTED = { leaderEpoch: -1, metadata: '', commitMs: -1, expireMs: -1 }

export interface GroupCoordinatorOptions {
  readonly topics: GroupTopics & Pick<MetadataImage, 'protocolVersion' | 'retained' | 'mirrors'>
  readonly patterns: LazyPatterns
  /** Waits until this broker has all committed metadata. Resolves with false if no controller confirms that. */
  readonly isUpToDate: () => Promise<boolean>
  readonly admit: AdmitGroupUse
  readonly writeBytesMax: () => number
}

/** Methods resolve once the state that their response reflects is committed, and reject with CoordinatorError. */
export class GroupCoordinator {
  readonly gate: GroupGate
  readonly share: ShareCoordinator
  readonly queues: QueueTransfer
  readonly #runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly #options: GroupCoordinatorOptions

  constructor(runtime: CoordinatorRuntime<GroupShard, GroupRecord>, options: GroupCoordinatorOptions) {
    this.#runtime = runtime
    this.#options = options
    const { topics } = options
    this.gate = new GroupGate(
      topics,
      options.admit,
      groupId => topics.topicByName(OFFSETS_TOPIC)?.partitions[runtime.partitionOf(groupId)]?.leaderEpoch
    )
    this.share = new ShareCoordinator(runtime, topics, this.gate)
    this.queues = new QueueTransfer(runtime, options.writeBytesMax)
  }

  /** Resolves when the join phase ends. A CoordinatorError becomes a response with its error code. */
  join(groupId: string, request: JoinRequest): Promise<JoinResponse> {
    if (!this.gate.isGated(groupId)) return this.#join(groupId, request)
    const isConsumer = request.protocolType === CONSUMER_PROTOCOL_TYPE
    const subscriptions = isConsumer ? request.protocols : []
    const topics = subscriptions.flatMap(({ metadata }) => subscribedTopics(metadata) ?? [])
    return this.gate.admit({ groupId, kind: 'join', topics, isConsumer }).then(
      () => this.#join(groupId, request),
      (error: unknown) => joinFailure(errorNameOf(error), request.memberId)
    )
  }

  #join(groupId: string, request: JoinRequest): Promise<JoinResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<JoinResponse>()
    this.#runtime
      .execute(groupId, (shard, nowMs) => shard.join(groupId, request, resolve, nowMs))
      .catch((error: unknown) => resolve(joinFailure(errorNameOf(error), request.memberId)))
      .catch(reject)
    return promise
  }

  sync(groupId: string, request: SyncRequest): Promise<SyncResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<SyncResponse>()
    this.#runtime
      .execute(groupId, (shard, nowMs) => shard.sync(groupId, request, resolve, nowMs))
      // If committing the assignment failed, the promise was resolved with an error response, so `reject` does nothing.
      .catch(reject)
    return promise
  }

  heartbeat(groupId: string, member: MemberIdentity, generation: number): Promise<void> {
    return this.#runtime.execute(groupId, shard => shard.heartbeat(groupId, member, generation))
  }

  /** Resolves with one error code per member, in request order. */
  leave(groupId: string, leavingMembers: readonly MemberIdentity[]): Promise<readonly ErrorName[]> {
    return this.#runtime.execute(groupId, (shard, nowMs) => shard.leave(groupId, leavingMembers, nowMs))
  }

  /** Handles a consumer protocol heartbeat: the member joins, stays or leaves. */
  async consumerHeartbeat(groupId: string, request: ConsumerHeartbeat): Promise<HeartbeatResponse> {
    const { subscribedRegex } = request
    if (subscribedRegex !== null && subscribedRegex !== '') {
      const compile = await this.#options.patterns.load()
      compile(subscribedRegex)
    }
    if (request.memberEpoch === JOIN_EPOCH && this.gate.isGated(groupId))
      await this.gate.admit({ groupId, kind: 'join', topics: subscribedRegex ? [] : (request.subscribedTopics ?? []) })
    return this.#runtime
      .execute(groupId, (shard, nowMs) => shard.consumerHeartbeat(groupId, request, nowMs))
      .catch((error: unknown) => rethrowTooLargeAs(error, 'INVALID_REQUEST'))
  }

  /** Resolves with one error code per partition, in request order. */
  commitOffsets(groupId: string, caller: OffsetRequestMember, request: CommitRequest): Promise<readonly ErrorName[]> {
    if (!this.gate.isGated(groupId) || request.commits.length === 0 || request.isTopicHidden === true)
      return this.#commitOffsets(groupId, caller, request)
    return this.gate
      .admit({ groupId, kind: 'commit', topics: topicNames(request.commits) })
      .then(() => this.#commitOffsets(groupId, caller, request))
  }

  #commitOffsets(groupId: string, caller: OffsetRequestMember, request: CommitRequest): Promise<readonly ErrorName[]> {
    return this.#runtime
      .execute(groupId, (shard, nowMs) => shard.commitOffsets(groupId, caller, { ...request, nowMs }))
      .catch((error: unknown) => rethrowTooLargeAs(error, 'INVALID_COMMIT_OFFSET_SIZE'))
  }

  /** The producer's transaction state in the group's offsets partition; null if this broker is not its leader. */
  transactionOf(groupId: string, producerId: number): ReturnType<Log['transactionOf']> | null {
    return this.#runtime.transactionOf(groupId, producerId)
  }

  /** Returns the committed offsets of the given partitions, or all of the group's offsets for null. */
  async fetchOffsets(
    groupId: string,
    caller: OffsetRequestMember,
    requestedPartitions: readonly TopicPartition[] | null
  ): Promise<readonly FetchedOffset[]> {
    const { topics, isUpToDate } = this.#options
    const { retained } = topics
    // The consumer may have learned of an added partition before this broker has.
    const mayBeAdded = ({ topic, partition }: TopicPartition): boolean =>
      partition >= (topics.topicByName(topic)?.partitions.length ?? Number.POSITIVE_INFINITY) &&
      this.#runtime.shardOf(groupId)?.isSubscriber(groupId, topic) === true
    if (requestedPartitions?.some(mayBeAdded) === true && !(await isUpToDate()))
      throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', 'this broker may have missed an added partition')
    const { version } = retained
    const offsets = await this.#readOffsets(groupId, caller, requestedPartitions)
    // A consumer of a topic that was just undeleted would reset its position if it got no offset. The read has updated
    // the metadata, unless the offsets partition has a single replica.
    const mayBeUndeleted = ({ topic }: TopicPartition): boolean =>
      retained.named(topic).length > 0 || topics.topicByName(topic) === undefined
    const hasHiddenOffsets = this.#runtime.shardOf(groupId)?.retainedOffsets.hasAny(groupId) === true
    const mayBeIncomplete = hasHiddenOffsets && (requestedPartitions?.some(mayBeUndeleted) ?? true)
    if (mayBeIncomplete && !(await isUpToDate()))
      throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', 'this broker may have missed an undeletion')
    return retained.version === version ? offsets : this.fetchOffsets(groupId, caller, requestedPartitions)
  }

  #readOffsets(
    groupId: string,
    caller: OffsetRequestMember,
    requestedPartitions: readonly TopicPartition[] | null
  ): Promise<readonly FetchedOffset[]> {
    return this.#runtime.execute(groupId, (shard, nowMs) => {
      const offsets = shard.offsetsOf(groupId, caller)
      const { consumerFates } = shard
      const group = shard.find(groupId)
      if (group !== undefined && group.type !== 'share' && (requestedPartitions?.length ?? 0) > 0) {
        // Monitoring tools request offsets too, so the client must match a member.
        group.hasRequestedOffsets ||= [...group.members.values()].some(
          ({ clientId, clientHost }) => clientId === caller.client?.id && clientHost === caller.client.host
        )
      }
      const subscribed = new Set(
        group === undefined || group.type === 'share' || group.isEmpty ? [] : group.subscribedTopics()
      )
      const partitions = requestedPartitions ?? consumerFates.resumeOffsets(groupId, offsets, nowMs)
      const response = partitions.map(({ topic, partition }) => {
        const id = { groupId, topic, partition }
        const stored = offsets.get(topic)?.get(partition)
        const isStarting = stored === undefined && (subscribed.has(topic) || consumerFates.isAdded(id))
        const offset = isStarting ? consumerFates.startOffset(id, nowMs) : -1
        const committed = stored ?? (offset < 0 ? null : { ...UNCOMMITTED, offset })
        const isUnstable = shard.isUnstable(groupId, topic, partition)
        return { topic, partition, committed, isUnstable, ...(offset >= 0 && { isStart: true }) }
      })
      return respondIfLeader(response)
    })
  }

  /** Resolves with one error code per partition, in request order. */
  deleteOffsets(groupId: string, partitions: readonly TopicPartition[]): Promise<readonly ErrorName[]> {
    return this.#runtime.execute(groupId, shard => shard.deleteOffsets(groupId, partitions))
  }

  async deleteGroup(groupId: string): Promise<void> {
    const isDeleted = await this.#runtime.execute(groupId, shard => shard.deleteGroup(groupId))
    if (!isDeleted) return this.deleteGroup(groupId)
  }

  /** Resolves with null if no classic group has this id. */
  describe(groupId: string): Promise<GroupDescription | null> {
    return this.#runtime.execute(groupId, shard => {
      const group = shard.find(groupId)
      return respond(group?.type === 'classic' ? describeClassic(group) : null)
    })
  }

  /** Resolves with null if no consumer protocol group has this id. */
  describeConsumer(groupId: string): Promise<ConsumerDescription | null> {
    return this.#runtime.execute(groupId, shard => {
      const group = shard.find(groupId)
      return respond(group?.type === 'consumer' ? describeConsumer(group, this.#options.topics) : null)
    })
  }

  /** Rejects with COORDINATOR_LOAD_IN_PROGRESS while any shard is loading. */
  async list(): Promise<readonly GroupSummary[]> {
    const { responses, isLoading } = await this.#runtime.executeAll(shard => {
      const response = [...shard.groups()].map(({ groupId, protocolTypeName, stateName, type }): GroupSummary => {
        return { groupId, protocolType: protocolTypeName, state: stateName, type }
      })
      return respond(response)
    })
    if (isLoading) throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', 'the coordinator is loading its state')
    return responses.flat()
  }
}

/** Returns the error name of a CoordinatorError. Any other error is a bug, and is rethrown. */
export function errorNameOf(error: unknown): ErrorName {
  if (error instanceof CoordinatorError) return error.errorName
  throw error
}

/** Rethrows `error`, with RECORD_LIST_TOO_LARGE replaced by the API's own error code. */
function rethrowTooLargeAs(error: unknown, errorName: ErrorName): never {
  const isTooLarge = error instanceof CoordinatorError && error.errorName === 'RECORD_LIST_TOO_LARGE'
  throw isTooLarge ? new CoordinatorError(errorName, error.message) : error
}
