// Finds the replica that is nearest to a consumer: one in its own rack, if there is one (KIP-392).
import type { Leadership } from '../leadership.ts'

export interface BrokerPlace {
  readonly rack: string | null
  readonly isFenced: boolean
}

/**
 * Selects the in-sync follower in `rack` with the highest log end, if it has `fetchOffset`; −1: use the leader.
 * `brokers` is read on each call and may change.
 */
export function nearestReplica(
  brokers: ReadonlyMap<number, BrokerPlace>,
  nodeId: number
): (leadership: Leadership, rack: string, fetchOffset: number) => number {
  return ({ inSync }, rack, fetchOffset) => {
    if (inSync === null || brokers.get(nodeId)?.rack === rack) return -1
    let nearest = -1
    let endOffset = fetchOffset - 1
    for (const brokerId of inSync.members) {
      const place = brokers.get(brokerId)
      if (place === undefined || place.isFenced || place.rack !== rack) continue
      const end = inSync.endOf(brokerId)
      if (end <= endOffset) continue
      nearest = brokerId
      endOffset = end
    }
    return nearest
  }
}
