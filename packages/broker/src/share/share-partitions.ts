// The share partitions that are loaded on this broker.

import { leaderError } from '../partition-access/local-access.ts'
import type { NotLeaderError } from '../replica/commit-queue.ts'
import type { Leadership } from '../replica/leadership.ts'
import type { ReplicaManager } from '../replica/replica-manager.ts'
import type { SharePartitionId } from '../rpc/share-state.ts'
import { WindowCache } from './share-log-reader.ts'
import { accessErrorOf, SharePartition, type SharePartitionOptions } from './share-partition.ts'
import type { SharePartitionStats } from './share-reporter.ts'

export interface SharePartitionsOptions
  extends Omit<SharePartitionOptions, 'id' | 'leadership' | 'cache' | 'onClosed'> {
  readonly partitions: Pick<ReplicaManager, 'leaderById'>
}

export class SharePartitions {
  readonly settingsOf: SharePartitionOptions['settingsOf']
  readonly hasJobControl: () => boolean
  readonly #options: SharePartitionsOptions
  readonly #cache = new WindowCache()
  readonly #byLeadership = new Map<Leadership, Map<string, SharePartition>>()
  #isClosed = false

  constructor(options: SharePartitionsOptions) {
    this.#options = options
    this.settingsOf = options.settingsOf
    this.hasJobControl = options.hasJobControl
  }

  /** Returns the share partition, and starts loading it if necessary. */
  open(id: SharePartitionId): SharePartition | NotLeaderError {
    const { groupId, topicId, partition } = id
    const leadership = this.#isClosed
      ? SHUTDOWN_ERROR.errorName
      : this.#options.partitions.leaderById(topicId, partition)
    if (typeof leadership === 'string') return leadership
    const groups = this.#byLeadership.get(leadership) ?? new Map<string, SharePartition>()
    const existingPartition = groups.get(groupId)
    if (existingPartition !== undefined) return existingPartition
    const onClosed = (): void => {
      groups.delete(groupId)
      if (groups.size === 0) this.#byLeadership.delete(leadership)
    }
    const partitionOptions = { id: { groupId, topicId, partition }, leadership, cache: this.#cache, onClosed }
    const sharePartition = new SharePartition({ ...this.#options, ...partitionOptions })
    this.#byLeadership.set(leadership, groups.set(groupId, sharePartition))
    return sharePartition
  }

  /** `ownerId` identifies the leader that last loaded the state from the coordinator. Rejects with DataAccessError. */
  async stats(id: SharePartitionId, ownerId: string | null, readAheadRecords?: number): Promise<SharePartitionStats> {
    // After an offset reset, the first attempt only finds that the loaded state is stale.
    for (let attempt = 1; ; attempt++) {
      const partition = this.open(id)
      if (typeof partition === 'string') throw leaderError(partition)
      await partition.settled
      const stats = await partition.stats(ownerId, readAheadRecords)
      if (stats !== null) return stats
      if (attempt === 2) throw accessErrorOf(partition.closedBy ?? SHUTDOWN_ERROR)
    }
  }

  /** Processes expired locks and delays after a test has advanced broker time. */
  catchUp(): void {
    for (const partition of this.#allPartitions()) partition.catchUp()
  }

  close(): void {
    this.#isClosed = true
    for (const partition of this.#allPartitions()) partition.close(SHUTDOWN_ERROR)
  }

  #allPartitions(): SharePartition[] {
    return [...this.#byLeadership.values()].flatMap(groups => [...groups.values()])
  }
}

const SHUTDOWN_ERROR = { errorName: 'NOT_LEADER_OR_FOLLOWER', message: 'the broker is stopping' } as const
