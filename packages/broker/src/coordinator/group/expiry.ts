// Regularly deletes offsets that have expired and groups that are no longer used.

import type { GroupRecord } from '@streambus/protocol/group-records'
import type { ShardTimers } from '../runtime/shard.ts'
import type { Group, GroupResult } from './group.ts'
import type { GroupProbe } from './group-probe.ts'
import type { GroupSettings } from './group-settings.ts'
import type { ExpiryResult, OffsetMetadataManager } from './offsets/offset-metadata-manager.ts'
import { Tombstones } from './offsets/tombstones.ts'

/** The offsets and groups that a shard scans per event loop turn. All shards may scan in the same turn. */
const SCANNED_PER_TURN_MAX = 2_000
/**
 * A group whose last offset was deleted manually is kept this long, so that a following DeleteGroups finds it. This
 * matches Kafka's defaults.
 */
const EMPTY_GROUP_RETENTION_MS = 600_000
const EXPIRY = 'expiry'

export interface ExpiryOptions<G extends Group> {
  readonly timers: ShardTimers<GroupRecord>
  readonly settings: () => GroupSettings
  readonly probe: GroupProbe
  readonly offsets: OffsetMetadataManager
  /** Returns an iterator that stays valid while groups are added and removed. */
  readonly groups: () => Iterator<G>
  /** Called once the group's tombstones are committed. */
  readonly forget: (group: G) => void
}

/** Scans all groups over several event loop turns, every `offsets.retention.check.interval.ms`. */
export class Expiry<G extends Group> {
  readonly #options: ExpiryOptions<G>
  /** When a scan first found each group without members and offsets. */
  readonly #emptySinceMs = new WeakMap<G, number>()
  #remainingGroups: Iterator<G> | null = null
  /** A group whose expired offsets did not all fit in the last batch. */
  #unfinished: G | null = null

  constructor(options: ExpiryOptions<G>) {
    this.#options = options
  }

  /** Schedules the next scan after one check interval. */
  start(): void {
    const { timers, settings } = this.#options
    timers.setSweep(EXPIRY, settings().expiryCheckMs, nowMs => this.#step(nowMs))
  }

  #step(nowMs: number): GroupResult {
    const { timers, probe, forget } = this.#options
    const tombstones = new Tombstones()
    const groupTombstones: GroupRecord[] = []
    const expiredGroups: G[] = []
    let expiredCount = 0
    let seenCount = 0
    for (let group = this.#next(); group !== null; group = this.#next()) {
      const expired = this.#options.offsets.expire(group, nowMs, tombstones)
      expiredCount += expired.expiredCount
      seenCount += expired.expiredCount + expired.keptCount + 1
      if (expired.hasMore) {
        this.#unfinished = group
        break
      }
      if (this.#isExpired(group, expired, nowMs)) {
        expiredGroups.push(group)
        if (group.isStored) groupTombstones.push(...group.tombstones())
      }
      if (seenCount >= SCANNED_PER_TURN_MAX) break
    }
    if (this.#remainingGroups === null) this.start()
    else timers.setSweep(EXPIRY, 0, laterMs => this.#step(laterMs))
    const committed = (): void => {
      for (const group of expiredGroups) forget(group)
      if (expiredCount > 0) probe.offsetsExpired(expiredCount)
    }
    return { records: [...tombstones.records, ...groupTombstones], response: undefined, committed }
  }

  #next(): G | null {
    const unfinished = this.#unfinished
    this.#unfinished = null
    if (unfinished !== null) return unfinished
    this.#remainingGroups ??= this.#options.groups()
    const { done, value } = this.#remainingGroups.next()
    if (done !== true) return value
    this.#remainingGroups = null
    return null
  }

  #isExpired(group: G, { expiredCount, keptCount }: ExpiryResult, nowMs: number): boolean {
    if (keptCount > 0 || !group.isUnused) {
      this.#emptySinceMs.delete(group)
      return false
    }
    if (expiredCount > 0) return true
    const sinceMs = this.#emptySinceMs.get(group) ?? nowMs
    this.#emptySinceMs.set(group, sinceMs)
    return this.#options.timers.ageMs(sinceMs, nowMs) >= EMPTY_GROUP_RETENTION_MS
  }
}
