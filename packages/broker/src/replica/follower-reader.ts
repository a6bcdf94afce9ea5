// Serves consumers that fetch from a follower (KIP-392), and debugging tools.
import type { ReadOptions, ReadResult } from '@streambus/storage-log'
import type { NotLed } from './commit-queue.ts'
import { type FetchWatcher, FetchWatchers } from './fetch-watchers.ts'
import type { Leadership } from './leadership.ts'
import type { Isolation, Replica } from './replica.ts'

/** Kafka's replica id for tools that read any replica. They have a consumer's ACLs and high watermark. */
export const DEBUGGING_REPLICA_ID = -2

/** What a consumer's fetch needs, from a leader or a follower. */
export type ReplicaReader = Pick<Leadership, 'replica' | 'endedBy' | 'read' | 'watch' | 'unwatch'>

/** Valid for one leader epoch, like a Leadership. Its high watermark trails the leader's slightly. */
export class FollowerReader implements ReplicaReader {
  readonly replica: Replica
  readonly #watchers = new FetchWatchers()
  #endedBy: NotLed | null = null

  constructor(replica: Replica) {
    this.replica = replica
    replica.attachReader(() => this.#watchers.wakeAll())
  }

  get endedBy(): NotLed | null {
    return this.#endedBy
  }

  read(options: Omit<ReadOptions, 'untilOffset'>, isolation: Isolation): ReadResult {
    return this.replica.read({ ...options, untilOffset: this.replica.endFor(isolation) })
  }

  watch(watcher: FetchWatcher): void {
    this.#watchers.add(watcher)
  }

  unwatch(watcher: FetchWatcher): void {
    this.#watchers.delete(watcher)
  }

  end(error: NotLed): void {
    this.#endedBy = error
    this.replica.detachReader()
    this.#watchers.wakeAll()
  }
}
