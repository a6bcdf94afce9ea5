// The coordinator of share groups as request handlers use it, with one method for each kind of request.

import type { AcquireJobPermitsRequest } from '@streambus/protocol'
import type { GroupRecord } from '@streambus/protocol/group-records'
import type { MetadataImage } from '../../../metadata/image.ts'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import { metadataLevelOf, SHARE_GROUP_VERSION } from '../../../rpc/table.ts'
import type { CoordinatorRuntime } from '../../runtime/coordinator-runtime.ts'
import { respondIfLeader } from '../../runtime/shard.ts'
import type { HeartbeatResponse } from '../consumer/heartbeat.ts'
import type { GroupResult } from '../group.ts'
import type { GroupShard } from '../group-shard.ts'
import type { StartOffsets } from '../share-state/share-state-manager.ts'
import type { ShareHeartbeat } from './membership.ts'
import type { Permits } from './permits.ts'
import type { ShareGroupSnapshot, ShareShard } from './share-shard.ts'

const REQUIRED_LEVEL = metadataLevelOf(SHARE_GROUP_VERSION)
const VERSION_TOO_LOW =
  `Share groups need metadata.version ${REQUIRED_LEVEL}. ` +
  `Upgrade every broker, then run: streambus feature set metadata.version=${REQUIRED_LEVEL}`
const TOO_MANY_PARTITIONS =
  'The state of these partitions does not fit in one batch of __consumer_offsets. ' +
  'Name fewer topics at once, or raise max.message.bytes of that topic.'

/** Methods resolve once the state that their response reflects is committed, and reject with CoordinatorError. */
export class ShareCoordinator {
  readonly #runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly #image: Pick<MetadataImage, 'protocolVersion'>

  constructor(runtime: CoordinatorRuntime<GroupShard, GroupRecord>, image: Pick<MetadataImage, 'protocolVersion'>) {
    this.#runtime = runtime
    this.#image = image
  }

  /** Handles ShareGroupHeartbeat, with which a member joins, stays in or leaves the group. */
  heartbeat(groupId: string, request: ShareHeartbeat): Promise<HeartbeatResponse> {
    return this.#execute(groupId, (shard, nowMs) => shard.heartbeat(groupId, request, nowMs))
  }

  acquirePermits(request: AcquireJobPermitsRequest): Promise<Permits> {
    return this.#execute(request.groupId, (shard, nowMs) => shard.acquirePermits(request, nowMs))
  }

  describe(groupId: string): Promise<ShareGroupSnapshot> {
    return this.#execute(groupId, shard => respondIfLeader(shard.snapshot(shard.existing(groupId))))
  }

  /** The state of the group's share partitions. Empty if there is no such share group. */
  partitions(groupId: string): Promise<ShareGroupSnapshot['partitions']> {
    return this.#execute(groupId, shard => {
      const group = shard.find(groupId)
      return respondIfLeader(group === undefined ? [] : shard.snapshot(group).partitions)
    })
  }

  /** With `ifUnset`, skips the topics for which the group has state. */
  alterOffsets(groupId: string, startOffsets: readonly StartOffsets[], ifUnset = false): Promise<void> {
    return this.#execute(groupId, shard => {
      const topicsWithState = shard.store.topicsOf(groupId)
      return shard.alterOffsets(
        groupId,
        startOffsets.filter(({ topic }) => !ifUnset || !topicsWithState.has(topic.id))
      )
    })
  }

  /** Deletes the group's share state for these topics, and resolves with the ids of those that had state. */
  deleteOffsets(groupId: string, topicIds: readonly string[]): Promise<ReadonlySet<string>> {
    return this.#execute(groupId, shard => shard.deleteOffsets(groupId, topicIds))
  }

  async #execute<T>(groupId: string, run: (shard: ShareShard, nowMs: number) => GroupResult<T>): Promise<T> {
    if (groupId === '') throw new CoordinatorError('INVALID_GROUP_ID', 'the request has no group id')
    try {
      return await this.#runtime.execute(groupId, ({ share }, nowMs) => {
        if (this.#image.protocolVersion >= SHARE_GROUP_VERSION) return run(share, nowMs)
        throw new CoordinatorError('UNSUPPORTED_VERSION', VERSION_TOO_LOW)
      })
    } catch (error) {
      const isTooLarge = error instanceof CoordinatorError && error.errorName === 'RECORD_LIST_TOO_LARGE'
      throw isTooLarge ? new CoordinatorError('INVALID_REQUEST', TOO_MANY_PARTITIONS) : error
    }
  }
}
