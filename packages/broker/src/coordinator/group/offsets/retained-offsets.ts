// Keeps the committed offsets of a deleted topic under a hidden name, and moves them back when it is undeleted.
import { ZERO_UUID } from '@streambus/protocol'
import { type GroupRecord, hiddenNameOf, isHiddenName, ownerOfOffset } from '@streambus/protocol/group-records'
import type { MetadataImage } from '../../../metadata/image.ts'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import type { ShardTimers } from '../../runtime/shard.ts'
import type { GroupResult } from '../group.ts'
import type { CommittedOffset, OffsetStore } from './offset-store.ts'
import type { PendingOffsets } from './pending-offsets.ts'
import { tombstone } from './tombstones.ts'

const TIMER_KEY = 'retained-offsets'
const RETRY_MS = 500
/** Makes the moves fit in one batch. A move has at most MOVE_CHARACTERS besides its group id and metadata. */
const BATCH_CHARACTERS_MAX = 100_000
const MOVE_CHARACTERS = 250

type GroupOffsets = ReadonlyMap<string, ReadonlyMap<number, CommittedOffset>>

interface Location {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
}

/**
 * Offsets are stored by topic name. After a deletion, the metadata has the owner of those without a topic id, and the
 * offsets of other topics with that name carry their id. So any coordinator can derive from the log and the metadata
 * where each offset belongs, and finish the moves of its predecessor.
 */
export class RetainedOffsets {
  readonly #image: MetadataImage
  readonly #store: OffsetStore
  readonly #pending: PendingOffsets
  readonly #timers: ShardTimers<GroupRecord>
  /** The version of the retained topics at which every offset had its proper name. */
  #settledVersion = -1

  constructor(image: MetadataImage, store: OffsetStore, pending: PendingOffsets, timers: ShardTimers<GroupRecord>) {
    this.#image = image
    this.#store = store
    this.#pending = pending
    this.#timers = timers
  }

  /** Whether every offset is stored under its proper name. */
  get isSettled(): boolean {
    return this.#settledVersion === this.#image.retained.version
  }

  /** The id to store with an offset. Usually none, because some lag monitors cannot parse a record that has one. */
  idToStore(topic: string, topicId: string): string {
    const ownerId = this.#ownerId(topic) ?? topicId
    return ownerId === topicId || topicId === '' ? ZERO_UUID : topicId
  }

  /** Whether the topic with this id no longer has the name. */
  hasLostName(topic: string, topicId: string): boolean {
    return this.#properName(topic, topicId === '' ? undefined : topicId) !== topic
  }

  /** Whether the offset belongs to a retained topic, or has yet to move to an undeleted one. */
  isKept(topic: string, topicId: string | undefined): boolean {
    const name = this.#properName(topic, topicId)
    return name !== null && (name !== topic || isHiddenName(name))
  }

  /** Whether the group has offsets under a hidden name. */
  hasAny(groupId: string): boolean {
    return this.#image.retained.size > 0 && [...this.#store.of(groupId).keys()].some(isHiddenName)
  }

  /** The group's offsets as clients see them, even before the moves are written. */
  visible(groupId: string): GroupOffsets {
    const stored = this.#store.of(groupId)
    if (this.isSettled)
      return this.hasAny(groupId) ? new Map([...stored].filter(([topic]) => !isHiddenName(topic))) : stored
    const offsets = new Map<string, Map<number, CommittedOffset>>()
    for (const [topic, partitions] of stored) {
      for (const [partition, offset] of partitions) {
        const name = this.#properName(topic, offset.topicId)
        if (name === null || isHiddenName(name)) continue
        offsets.set(name, (offsets.get(name) ?? new Map<number, CommittedOffset>()).set(partition, offset))
      }
    }
    return offsets
  }

  /** Throws a retriable CoordinatorError if offsets of the group have yet to move from or to one of the topics. */
  checkWrite(groupId: string, partitions: readonly { readonly topic: string }[]): void {
    if (this.isSettled) return
    const topics = new Set<string | null>(partitions.map(({ topic }) => topic))
    for (const { topic, name } of this.#misplaced([groupId])) {
      if (topics.has(topic) || topics.has(name))
        throw new CoordinatorError('COORDINATOR_LOAD_IN_PROGRESS', 'the offsets of a deleted topic are being moved')
    }
  }

  /** Whether all offsets of this retained topic have their hidden name. */
  hasHidden(topicId: string): boolean {
    if (this.isSettled) return true
    for (const { name } of this.#misplaced()) if (name === hiddenNameOf(topicId)) return false
    return true
  }

  /** Called when the shard is loaded, and when the metadata changes. */
  reconcile(): void {
    if (this.isSettled) return
    if (this.#misplaced().next().done === true) this.#settledVersion = this.#image.retained.version
    else this.#timers.set(TIMER_KEY, 0, () => this.#moveBatch())
  }

  #moveBatch(): GroupResult {
    const records: GroupRecord[] = []
    let characters = 0
    let isSettled = true
    for (const { name, ...location } of this.#misplaced()) {
      const { groupId, topic, partition } = location
      isSettled = false
      const offset = this.#store.get(groupId, topic, partition)
      if (name === null) records.push(tombstone(groupId, topic, partition))
      // The tombstone of a move would also discard the offset of an open transaction.
      else if (offset === undefined || this.#pending.has(groupId, topic, partition)) continue
      else records.push(...this.#moveRecords(location, offset, name))
      characters += MOVE_CHARACTERS + 2 * groupId.length + (offset?.metadata.length ?? 0)
      if (characters >= BATCH_CHARACTERS_MAX) break
    }
    if (isSettled) this.#settledVersion = this.#image.retained.version
    else this.#timers.set(TIMER_KEY, records.length > 0 ? 0 : RETRY_MS, () => this.#moveBatch())
    return { records, response: undefined }
  }

  #moveRecords({ groupId, topic, partition }: Location, committed: CommittedOffset, name: string): GroupRecord[] {
    const ownerId = this.#ownerId(topic, committed.topicId) as string
    // Every move passes through the hidden name, so that two topics can exchange their names.
    const target = isHiddenName(topic) ? name : hiddenNameOf(ownerId)
    const occupant = this.#store.get(groupId, target, partition)
    const isOccupied = occupant !== undefined && this.#properName(target, occupant.topicId) !== target
    if (isOccupied || this.#pending.has(groupId, target, partition)) return []
    const { offset, leaderEpoch, metadata, commitMs: commitTimestamp, expireMs: expireTimestamp } = committed
    const topicId = this.idToStore(target, ownerId)
    const value = { offset, leaderEpoch, metadata, commitTimestamp, expireTimestamp, topicId }
    return [{ kind: 'offset', groupId, topic: target, partition, value }, tombstone(groupId, topic, partition)]
  }

  /** The committed and pending offsets that are not stored under their proper `name`. Default: those of all groups. */
  *#misplaced(groupIds?: readonly string[]): Generator<Location & { readonly name: string | null }> {
    for (const groupId of groupIds ?? this.#store.groupIds()) {
      for (const [topic, partitions] of this.#store.of(groupId)) {
        const defaultName = this.#properName(topic, undefined)
        for (const [partition, { topicId }] of partitions) {
          const name = topicId === undefined ? defaultName : this.#properName(topic, topicId)
          if (name !== topic) yield { groupId, topic, partition, name }
        }
      }
    }
    for (const { groupId, topic, partition, value } of this.#pending.pendingRecords()) {
      const name = this.#properName(topic, value?.topicId)
      if (name !== topic && groupIds?.includes(groupId) !== false) yield { groupId, topic, partition, name }
    }
  }

  #ownerId(topic: string, storedId?: string): string | undefined {
    return ownerOfOffset(topic, storedId, this.#image.retained.offsetOwners)
  }

  /** The name under which an offset should be stored; null if its topic was purged. */
  #properName(topic: string, storedId: string | undefined): string | null {
    const ownerId = this.#ownerId(topic, storedId)
    if (ownerId === undefined) return topic
    if (this.#image.retained.byId(ownerId) !== undefined) return hiddenNameOf(ownerId)
    const isPurged = ownerId === this.#ownerId(topic) || this.#image.wasDeleted(ownerId)
    return this.#image.topicById(ownerId)?.name ?? (isPurged ? null : topic)
  }
}
