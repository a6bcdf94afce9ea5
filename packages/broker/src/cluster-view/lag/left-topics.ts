// Tells the topics that a group has left from those whose only consumer has stopped. All times are wall times.
import { type MemberFacts, RARE_COMMIT_MS } from '@streambus/diagnosis/lag'
import type { CommittedOffset } from '../../coordinator/group/offsets/offset-store.ts'

/** A member that joins within this time of another's departure replaces it, as in a rolling deploy. */
const REPLACEMENT_MS = 120_000
/** A member that joins within this time of another was started with it, and so is not its replacement. */
const STARTUP_MS = 15_000

export type TopicOffsets = ReadonlyMap<number, CommittedOffset>

export class LeftTopics {
  /** When each current member was first seen. */
  #joinTimes = new Map<string, number>()
  /** For each topic, a member that was last assigned one of its partitions. */
  readonly #owners = new Map<string, { memberId: string; joinedMs: number; seenMs: number }>()
  /** When each topic was first seen without a subscriber. */
  readonly #leftMs = new Map<string, number>()
  #nowMs = 0

  /** Call before `hasLeft`. */
  observe(members: readonly MemberFacts[], offsets: ReadonlyMap<string, TopicOffsets>, nowMs: number): void {
    const joinTimes = new Map<string, number>()
    for (const byTopic of [this.#owners, this.#leftMs]) {
      for (const topic of byTopic.keys()) if (!offsets.has(topic)) byTopic.delete(topic)
    }
    for (const { memberId, owned } of members) {
      const joinedMs = this.#joinTimes.get(memberId) ?? nowMs
      joinTimes.set(memberId, joinedMs)
      for (const topic of owned?.keys() ?? []) this.#owners.set(topic, { memberId, joinedMs, seenMs: nowMs })
    }
    this.#joinTimes = joinTimes
    this.#nowMs = nowMs
  }

  /** `isSubscribed` is null while the group is empty or rebalancing; the last known subscription then applies. */
  hasLeft(topic: string, commits: TopicOffsets, isSubscribed: boolean | null): boolean {
    if (isSubscribed === true) this.#leftMs.delete(topic)
    if (isSubscribed === false && !this.#hasLostOwner(topic)) {
      this.#owners.delete(topic)
      this.#leftMs.set(topic, Math.max(this.#leftMs.get(topic) ?? this.#nowMs, this.#nowMs - RARE_COMMIT_MS))
    }
    const sinceMs = this.#leftMs.get(topic)
    // A later commit shows that a consumer still reads the topic, with manual assignment.
    return sinceMs !== undefined && [...commits.values()].every(({ commitMs }) => commitMs <= sinceMs)
  }

  /** Whether the topic's consumer is gone without a replacement, while other members keep running. */
  #hasLostOwner(topic: string): boolean {
    const owner = this.#owners.get(topic)
    if (owner === undefined || this.#joinTimes.has(owner.memberId)) return false
    const times = [...this.#joinTimes.values()]
    const replaces = (ms: number): boolean =>
      ms > Math.min(owner.seenMs, owner.joinedMs + STARTUP_MS) && Math.abs(ms - owner.seenMs) < REPLACEMENT_MS
    return times.some(ms => ms < owner.seenMs) && !times.some(replaces)
  }
}
