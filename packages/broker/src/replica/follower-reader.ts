// Fetching from followers (KIP-392): selects the replica nearest to a consumer, and serves reads on a follower.

import type { ReadOptions, ReadResult } from '@streambus/storage-log'
import type { RegisteredBroker } from '../metadata/image.ts'
import type { NotLeaderError } from './commit-queue.ts'
import { type FetchWatcher, FetchWatchers } from './fetch-watchers.ts'
import type { Leadership } from './leadership.ts'
import type { Isolation, Replica } from './replica.ts'

/** Kafka's replica id for tools that read any replica. They need a consumer's ACLs, and fetch committed records. */
export const DEBUGGING_REPLICA_ID = -2

/** The interface through which a consumer's fetch reads a leader or follower replica. */
export type ReplicaReader = Pick<Leadership, 'replica' | 'endedBy' | 'read' | 'watch' | 'unwatch'>

/** Serves consumer reads on a follower during one leader epoch. Its high watermark trails the leader's slightly. */
export class FollowerReader implements ReplicaReader {
  readonly replica: Replica
  readonly #watchers = new FetchWatchers()
  #endedBy: NotLeaderError | null = null

  constructor(replica: Replica) {
    this.replica = replica
    replica.attachReader(() => this.#watchers.wakeAll())
  }

  get endedBy(): NotLeaderError | null {
    return this.#endedBy
  }

  read(options: Omit<ReadOptions, 'untilOffset'>, isolation: Isolation): ReadResult {
    return this.replica.read({ ...options, untilOffset: this.replica.readableEndOffset(isolation) })
  }

  watch(watcher: FetchWatcher): void {
    this.#watchers.add(watcher)
  }

  unwatch(watcher: FetchWatcher): void {
    this.#watchers.delete(watcher)
  }

  end(error: NotLeaderError): void {
    this.#endedBy = error
    this.replica.detachReader()
    this.#watchers.wakeAll()
  }
}

/**
 * Selects the in-sync follower in `rack` with the highest log end, if it has `fetchOffset`. A result of −1 means that
 * the consumer stays on the leader. `brokers` is read on each call and may change.
 */
export function nearestReplica(
  brokers: ReadonlyMap<number, Pick<RegisteredBroker, 'rack' | 'isFenced'>>,
  nodeId: number
): (leadership: Leadership, rack: string, fetchOffset: number) => number {
  return ({ inSync }, rack, fetchOffset) => {
    if (inSync === null || brokers.get(nodeId)?.rack === rack) return -1
    let nearestId = -1
    let endOffset = fetchOffset - 1
    for (const brokerId of inSync.members) {
      const broker = brokers.get(brokerId)
      if (broker === undefined || broker.isFenced || broker.rack !== rack) continue
      const followerEndOffset = inSync.followerEndOffset(brokerId)
      if (followerEndOffset <= endOffset) continue
      nearestId = brokerId
      endOffset = followerEndOffset
    }
    return nearestId
  }
}
