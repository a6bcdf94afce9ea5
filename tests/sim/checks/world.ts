// Gives the simulation's checks access to the broker's groups, and tells when offsets may expire.
import type { AnyGroup } from '../broker-parts.ts'
import type { Timeline } from '../kit/timeline.ts'
import type { SimBroker } from '../sim-broker.ts'
import { splitPartition } from '../topics.ts'

/** The state that checks may read besides requests and responses. */
export class World {
  readonly timeline: Timeline
  readonly broker: SimBroker
  readonly #retentionMs: number
  /** When each group last had members that are in the log. If it never had, when it first had any members. */
  readonly #memberMs = new Map<string, number>()
  /** By group and topic: the last time that no member subscribed to the topic, so that offsets aged from the commit. */
  readonly #unsubscribedMs = new Map<string, number>()
  readonly #groupIds: readonly string[]

  constructor(of: {
    readonly timeline: Timeline
    readonly broker: SimBroker
    readonly retentionMs: number
    readonly groupIds: readonly string[]
  }) {
    this.timeline = of.timeline
    this.broker = of.broker
    this.#retentionMs = of.retentionMs
    this.#groupIds = of.groupIds
  }

  /** The group in the broker's memory, committed or not. Null if it does not exist or the broker is down. */
  group(groupId: string): AnyGroup | null {
    return this.broker.shardOf(groupId)?.find(groupId) ?? null
  }

  /** Whether the member is in the broker's memory, committed or not. */
  isMember(groupId: string, memberId: string): boolean {
    return this.group(groupId)?.members.has(memberId) ?? false
  }

  /** Called after each event, before the checks. */
  look(): void {
    const { nowMs } = this.timeline
    for (const groupId of this.#groupIds) {
      if (this.broker.shardOf(groupId) === null) continue
      const group = this.group(groupId)
      const isStored = group?.type === 'consumer' || group?.stateName === 'Stable'
      if (group?.isEmpty === false && (isStored || !this.#memberMs.has(groupId))) this.#memberMs.set(groupId, nowMs)
      // A missing group counts too, because removing a group's last offset also removes the group.
      if (group !== null && !isStored) continue
      for (const topic of this.broker.topics.names) {
        if (group?.isSubscribedTo(topic) !== true) this.#unsubscribedMs.set(`${groupId}/${topic}`, nowMs)
      }
    }
  }

  /**
   * Whether the broker may have expired an offset by now. An offset ages from when its group became empty (KIP-211),
   * even if a tool committed it later. It ages from its commit if the group never had members, if no member subscribes
   * to the topic, or in the consumer protocol, whose records do not store when the group became empty.
   */
  mayHaveExpired(of: { readonly groupId: string; readonly partition: string }, committedMs: number): boolean {
    const { nowMs } = this.timeline
    const { topic } = splitPartition(of.partition)
    const unsubscribedMs = this.#unsubscribedMs.get(`${of.groupId}/${topic}`) ?? 0
    if (unsubscribedMs - committedMs >= this.#retentionMs) return true
    return nowMs - (this.#memberMs.get(of.groupId) ?? committedMs) >= this.#retentionMs
  }
}
