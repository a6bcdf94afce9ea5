// Regularly deletes offsets that have expired and groups that are no longer used.

import type { GroupRecord } from '@streambus/protocol/group-records'
import type { Group, GroupResult } from './group.ts'
import type { GroupContext } from './group-context.ts'
import type { ExpiryResult, OffsetMetadataManager } from './offsets/offset-metadata-manager.ts'
import { TombstoneBatch } from './offsets/tombstones.ts'

/** How many offsets and groups a shard scans per event loop turn. All shards may scan in the same turn. */
const SCANNED_PER_TURN_MAX = 2_000
/**
 * A group whose last offset was deleted manually is kept this long, so that a following DeleteGroups finds it. This
 * matches Kafka's defaults.
 */
const EMPTY_GROUP_RETENTION_MS = 600_000
const EXPIRY_TIMER_KEY = 'expiry'

export interface ExpiryOptions extends GroupContext {
  readonly offsets: OffsetMetadataManager
  /** Returns an iterator that stays valid while groups are added and removed. */
  readonly groups: () => IterableIterator<Group>
  /** Whether the group has schedules or pending transactional offsets. */
  readonly isKept: (groupId: string) => boolean
  /** Called once the group's tombstones are committed. */
  readonly onGroupExpired: (group: Group) => void
}

/** Scans all groups over several event loop turns, every `offsets.retention.check.interval.ms`. */
export class ExpiryScanner {
  readonly #options: ExpiryOptions
  /** When a scan first found each group without members and offsets. */
  readonly #emptySinceMs = new WeakMap<Group, number>()
  #remainingGroups: Iterator<Group> | null = null
  /** A group with more expired offsets than fitted in the last batch of tombstones. */
  #unfinishedGroup: Group | null = null

  constructor(options: ExpiryOptions) {
    this.#options = options
  }

  /** Call when the shard is loaded. A group that is already empty does not wait again after each restart. */
  start(): void {
    for (const group of this.#options.groups()) if (group.isUnused) this.#emptySinceMs.set(group, 0)
    this.#scheduleScan()
  }

  #scheduleScan(): void {
    const { timers, settings } = this.#options
    timers.setSweep(EXPIRY_TIMER_KEY, settings().expiryCheckMs, nowMs => this.#scanBatch(nowMs))
  }

  #scanBatch(nowMs: number): GroupResult {
    const { timers, reporter, onGroupExpired } = this.#options
    const tombstones = new TombstoneBatch()
    const groupTombstones: GroupRecord[] = []
    const expiredGroups: Group[] = []
    let expiredCount = 0
    let scannedCount = 0
    for (let group = this.#nextGroup(); group !== null; group = this.#nextGroup()) {
      const result = this.#options.offsets.expire(group, tombstones)
      expiredCount += result.expiredCount
      scannedCount += result.expiredCount + result.retainedCount + 1
      if (result.hasMore) {
        this.#unfinishedGroup = group
        break
      }
      if (this.#isExpired(group, result, nowMs)) {
        expiredGroups.push(group)
        if (group.isStored) groupTombstones.push(...group.tombstones())
      }
      if (scannedCount >= SCANNED_PER_TURN_MAX) break
    }
    if (this.#remainingGroups === null) this.#scheduleScan()
    else timers.setSweep(EXPIRY_TIMER_KEY, 0, laterMs => this.#scanBatch(laterMs))
    const committed = (): void => {
      for (const group of expiredGroups) onGroupExpired(group)
      if (expiredCount > 0) reporter.offsetsExpired(expiredCount)
    }
    return { records: [...tombstones.records, ...groupTombstones], response: undefined, committed }
  }

  #nextGroup(): Group | null {
    const unfinishedGroup = this.#unfinishedGroup
    this.#unfinishedGroup = null
    if (unfinishedGroup !== null) return unfinishedGroup
    this.#remainingGroups ??= this.#options.groups()
    const { done, value } = this.#remainingGroups.next()
    if (done !== true) return value
    this.#remainingGroups = null
    return null
  }

  #isExpired(group: Group, { expiredCount, retainedCount }: ExpiryResult, nowMs: number): boolean {
    if (retainedCount > 0 || !group.isUnused || this.#options.isKept(group.groupId)) {
      this.#emptySinceMs.delete(group)
      return false
    }
    if (expiredCount > 0) return true
    const sinceMs = this.#emptySinceMs.get(group) ?? nowMs
    this.#emptySinceMs.set(group, sinceMs)
    return this.#options.timers.runningAgeMs(sinceMs) >= EMPTY_GROUP_RETENTION_MS
  }
}
