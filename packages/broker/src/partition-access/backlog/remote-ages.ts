// Finds the age of the oldest unread record in remote segments, without waiting for the object store.

import { whenLoaded } from '../../replica/across-tiers.ts'
import { RemoteMiss, type RemoteRange } from '../../replica/remote-tier.ts'
import type { Replica } from '../../replica/replica.ts'
import { ageMsOf, type UnreadQuery } from './unread-ages.ts'

const DOWNLOAD_WAIT_MS = 30_000

export interface RemoteAge {
  /** Null if the age is unknown. */
  readonly seconds: number | null
  readonly isEstimate: boolean
}

interface Query extends UnreadQuery {
  readonly partition: Replica
}

interface Search {
  readonly startOffset: number
  /** The record's timestamp, or the offset below which there is no record. */
  result: { readonly timestamp: number } | { readonly endOffset: number } | 'loading' | null
}

/** Downloads one chunk for a group whose offset is unchanged. For an advancing group, it estimates from the index. */
export class RemoteAges {
  #current = new WeakMap<Replica, Map<string, Search>>()
  #previous = this.#current

  /** Null: the range has nothing that a consumer would receive. */
  ageOf(query: Query, range: RemoteRange): RemoteAge | null {
    const { group, partition: replica, nowMs } = query
    const { startOffset } = range
    const searches = this.#current.get(replica) ?? new Map<string, Search>()
    const last = searches.get(group) ?? this.#previous.get(replica)?.get(group)
    const search = last?.startOffset === startOffset ? last : { startOffset, result: null }
    this.#current.set(replica, searches.set(group, search))
    if (last === undefined || last === search) startSearch(search, query, range)
    const secondsSince = (timestamp: number): number | null =>
      timestamp < 0 ? null : ageMsOf(timestamp, { nowMs, beforeMs: nowMs }) / 1000
    const { result } = search
    if (result !== null && result !== 'loading')
      return 'timestamp' in result ? { seconds: secondsSince(result.timestamp), isEstimate: false } : null
    try {
      return { seconds: secondsSince(replica.tier.timestampNear(range)), isEstimate: true }
    } catch (error) {
      if (error instanceof RemoteMiss) return { seconds: null, isEstimate: true }
      throw error
    }
  }

  /** Forgets the groups that were not measured since the previous call. */
  endRound(): void {
    this.#previous = this.#current
    this.#current = new WeakMap()
  }
}

/** Stores the result as soon as the chunk arrives, because the cache may evict it before the next measurement. */
function startSearch(search: Search, { partition: replica, withAborted = false }: Query, range: RemoteRange): void {
  const { result } = search
  const { endOffset } = range
  if (result === 'loading' || (result !== null && ('timestamp' in result || result.endOffset >= endOffset))) return
  search.result = 'loading'
  const attempt = (): void => {
    search.result = replica.tier.findUnread(range, withAborted) ?? { endOffset }
  }
  whenLoaded(replica.clock, DOWNLOAD_WAIT_MS, attempt).catch(() => {
    search.result = null
  })
}
