// Regularly deletes offsets that have expired and groups that are no longer used.
import type { GroupRecord } from '@streambus/protocol/group-records'
import type { Decision, ShardTimers } from '../runtime/shard.ts'
import type { Group } from './group.ts'
import type { GroupProbe } from './group-probe.ts'
import type { GroupSettings } from './group-settings.ts'
import type { Expired, OffsetVerbs } from './offsets/offset-verbs.ts'
import { Tombstones } from './offsets/tombstones.ts'

/** Offsets and groups looked at in one turn, which all shards may have at the same time. */
const SEEN_MAX = 2_000
/**
 * A group whose last offset was deleted by hand stays for so long: whoever cleans up deletes it next, and should find
 * it. As long as with Kafka's defaults.
 */
const BARE_MS = 600_000
const EXPIRY = 'expiry'

export interface ExpiryOptions<G extends Group> {
  readonly timers: ShardTimers<GroupRecord>
  readonly settings: () => GroupSettings
  readonly probe: GroupProbe
  readonly offsets: OffsetVerbs
  /** Lives on while groups come and go. */
  readonly groups: () => Iterator<G>
  /** What makes the group unknown is committed. */
  readonly forget: (group: G) => void
}

/** One round looks at every group, in as many turns as it takes; the next one follows after the setting's interval. */
export class Expiry<G extends Group> {
  readonly #options: ExpiryOptions<G>
  /** When a round has first seen that a group has neither members nor offsets. */
  readonly #bareSinceMs = new WeakMap<G, number>()
  #left: Iterator<G> | null = null
  /** More of its offsets are over than fitted in the last decision. */
  #unfinished: G | null = null

  constructor(options: ExpiryOptions<G>) {
    this.#options = options
  }

  /** Begins with a pause. */
  start(): void {
    const { timers, settings } = this.#options
    timers.setSweep(EXPIRY, settings().expiryCheckMs, nowMs => this.#step(nowMs))
  }

  #step(nowMs: number): Decision<GroupRecord, void> {
    const { timers, probe, forget } = this.#options
    const tombstones = new Tombstones()
    const ends: GroupRecord[] = []
    const gone: G[] = []
    let expiredCount = 0
    let seenCount = 0
    for (let group = this.#next(); group !== null; group = this.#next()) {
      const expired = this.#options.offsets.expire(group, nowMs, tombstones)
      expiredCount += expired.expiredCount
      seenCount += expired.expiredCount + expired.keptCount + 1
      if (expired.isCut) {
        this.#unfinished = group
        break
      }
      if (this.#isOver(group, expired, nowMs)) {
        gone.push(group)
        if (group.isStored) ends.push(...group.tombstones())
      }
      if (seenCount >= SEEN_MAX) break
    }
    if (this.#left === null) this.start()
    else timers.setSweep(EXPIRY, 0, laterMs => this.#step(laterMs))
    const committed = (): void => {
      for (const group of gone) forget(group)
      if (expiredCount > 0) probe.offsetsExpired(expiredCount)
    }
    return { records: [...tombstones.records, ...ends], answer: undefined, committed }
  }

  #next(): G | null {
    const unfinished = this.#unfinished
    this.#unfinished = null
    if (unfinished !== null) return unfinished
    this.#left ??= this.#options.groups()
    const { done, value } = this.#left.next()
    if (done !== true) return value
    this.#left = null
    return null
  }

  #isOver(group: G, { expiredCount, keptCount }: Expired, nowMs: number): boolean {
    if (keptCount > 0 || !group.isUnused) {
      this.#bareSinceMs.delete(group)
      return false
    }
    if (expiredCount > 0) return true
    const sinceMs = this.#bareSinceMs.get(group) ?? nowMs
    this.#bareSinceMs.set(group, sinceMs)
    return this.#options.timers.ageMs(sinceMs, nowMs) >= BARE_MS
  }
}
