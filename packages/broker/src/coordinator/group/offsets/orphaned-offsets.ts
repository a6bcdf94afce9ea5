// Deletes committed offsets of topics that no longer exist.

import type { GroupRecord, OffsetRecord } from '@streambus/protocol/group-records'
import { nothing, type ShardTimers } from '../../runtime/shard.ts'
import type { GroupResult } from '../group.ts'
import type { CommittedOffset, OffsetStore } from './offset-store.ts'
import type { PendingOffsets } from './pending-offsets.ts'
import type { RetainedOffsets } from './retained-offsets.ts'
import { TombstoneBatch } from './tombstones.ts'

/** The backoff after tombstones could not be written, for example on a full disk. */
const RETRY_MS = 500
const SWEEP_TIMER_KEY = 'orphaned-offsets'

interface OrphanedOffset {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
  /** The committed or pending offset to delete. A later commit belongs to a recreated topic, and is kept. */
  readonly committed: CommittedOffset | OffsetRecord
}

/**
 * Tracks the offsets of deleted topics until their tombstones are written. Only the coordinator that sees the deletion
 * acts on it. From TOPIC_RECOVERY_VERSION on, RetainedOffsets removes the offsets that such a coordinator has missed.
 */
export class OrphanedOffsets {
  readonly #store: OffsetStore
  readonly #pendingOffsets: PendingOffsets
  readonly #timers: ShardTimers<GroupRecord>
  #orphans: OrphanedOffset[] = []

  constructor(store: OffsetStore, pendingOffsets: PendingOffsets, timers: ShardTimers<GroupRecord>) {
    this.#store = store
    this.#pendingOffsets = pendingOffsets
    this.#timers = timers
  }

  /** Leaves the offsets of retained topics to `retained`. */
  topicsDeleted(topics: ReadonlySet<string>, retained: RetainedOffsets): GroupResult {
    for (const groupId of this.#store.groupIds()) {
      for (const [topic, partitions] of this.#store.of(groupId)) {
        if (!topics.has(topic)) continue
        for (const [partition, committed] of partitions) {
          if (!retained.isKept(topic, committed.topicId)) this.#orphans.push({ groupId, topic, partition, committed })
        }
      }
    }
    for (const record of this.#pendingOffsets.pendingRecords()) {
      const { groupId, topic, partition } = record
      if (topics.has(topic) && !retained.isKept(topic, record.value?.topicId))
        this.#orphans.push({ groupId, topic, partition, committed: record })
    }
    return this.#writeTombstones()
  }

  /** Writes one batch of tombstones for the remaining orphaned offsets. A timer repeats this until none remain. */
  #writeTombstones(): GroupResult {
    const pendingRecords = new Set<OrphanedOffset['committed']>(
      this.#orphans.length === 0 ? [] : this.#pendingOffsets.pendingRecords()
    )
    this.#orphans = this.#orphans.filter(
      ({ groupId, topic, partition, committed }) =>
        this.#store.get(groupId, topic, partition) === committed || pendingRecords.has(committed)
    )
    if (this.#orphans.length === 0) return nothing()
    const tombstones = new TombstoneBatch()
    const { records } = tombstones
    for (const { groupId, topic, partition } of this.#orphans) if (!tombstones.add(groupId, topic, partition)) break
    this.#timers.set(SWEEP_TIMER_KEY, this.#orphans.length > records.length ? 0 : RETRY_MS, () =>
      this.#writeTombstones()
    )
    return { records, response: undefined }
  }
}
