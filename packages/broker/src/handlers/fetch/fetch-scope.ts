// The partitions that one Fetch request reads: all that it names, or those of its session that may have changed.
import type { FetchRequest } from '@streambus/protocol'
import { FetchPartition, type PartitionListener, type PartitionResponse } from './fetch-partition.ts'

export interface ParkedFetch extends PartitionListener {
  /** Ends the wait and sends the response. */
  release(): void
}

export interface FetchScope {
  /** 0 for a fetch without a session. */
  readonly sessionId: number
  /** True if the fetch has no partitions to wait for. */
  readonly isEmpty: boolean
  /** The partitions to read, in the order in which they share the response's byte limit. */
  partitions(): readonly FetchPartition[]
  park(fetch: ParkedFetch): void
  unpark(): void
  /** Called once for each partition that was read. Returns whether the response must include the partition. */
  report(partition: FetchPartition, response: PartitionResponse): boolean
  /** Called when the response is complete. */
  responded(): void
}

export class SessionlessScope implements FetchScope {
  readonly sessionId = 0
  readonly #partitions: FetchPartition[] = []

  constructor({ topics }: FetchRequest) {
    for (const topic of topics) {
      for (const request of topic.partitions) this.#partitions.push(new FetchPartition(topic, request))
    }
  }

  get isEmpty(): boolean {
    return this.#partitions.length === 0
  }

  partitions(): readonly FetchPartition[] {
    return this.#partitions
  }

  park(fetch: ParkedFetch): void {
    for (const partition of this.#partitions) partition.watch(fetch)
  }

  unpark(): void {
    for (const partition of this.#partitions) partition.unwatch()
  }

  report(): boolean {
    return true
  }

  responded(): void {}
}
