// The schedules of one shard, built from its records. Ticks once a second while it has any.
import type { ScheduleDefinition } from '@streambus/protocol'
import type { GroupRecord, ScheduleRecord, ScheduleValue } from '@streambus/protocol/group-records'
import { nothing, type ShardTimers } from '../../runtime/shard.ts'
import { TombstoneBatch } from '../offsets/tombstones.ts'

/** Polling the wall clock, unlike a timer per schedule, needs no special case for a clock that is stepped. */
const TICK_MS = 1_000
const TICK_TIMER_KEY = 'schedules'

export type ScheduleKey = Pick<ScheduleRecord, 'groupId' | 'topicId' | 'name'>

/** The same object from a schedule's first record until its tombstone. */
export interface StoredSchedule {
  readonly key: ScheduleKey
  value: ScheduleValue
  sizeBytes: number
}

/** The schedules of one group and topic, by name. */
export type QueueSchedules = ReadonlyMap<string, StoredSchedule>

export class ScheduleStore {
  readonly #timers: ShardTimers<GroupRecord>
  readonly #onTick: () => void
  /** By group id, topic id and name. */
  readonly #groups = new Map<string, Map<string, Map<string, StoredSchedule>>>()
  #isLoaded = false

  constructor(timers: ShardTimers<GroupRecord>, onTick: () => void) {
    this.#timers = timers
    this.#onTick = onTick
  }

  groupIds(): Iterable<string> {
    return this.#groups.keys()
  }

  has(groupId: string): boolean {
    return this.#groups.has(groupId)
  }

  get({ groupId, topicId, name }: ScheduleKey): StoredSchedule | undefined {
    return this.#groups.get(groupId)?.get(topicId)?.get(name)
  }

  /** The group's schedules by topic id, with the removed ones. */
  topicsOf(groupId: string): ReadonlyMap<string, QueueSchedules> {
    return this.#groups.get(groupId) ?? new Map()
  }

  /** The queue's schedules, without the removed ones. */
  active({ groupId, topicId }: Omit<ScheduleKey, 'name'>): StoredSchedule[] {
    return [...(this.#groups.get(groupId)?.get(topicId)?.values() ?? [])].filter(({ value }) => !value.isRemoved)
  }

  *queues(): Generator<QueueSchedules> {
    for (const topics of this.#groups.values()) yield* topics.values()
  }

  replay({ groupId, topicId, name, value }: ScheduleRecord): void {
    const topics = this.#groups.get(groupId) ?? new Map<string, Map<string, StoredSchedule>>()
    const schedules = topics.get(topicId) ?? new Map<string, StoredSchedule>()
    if (value === null) schedules.delete(name)
    else {
      const state = { value, sizeBytes: sizeOf(value) }
      schedules.set(name, Object.assign(schedules.get(name) ?? { key: { groupId, topicId, name } }, state))
    }
    if (schedules.size > 0) topics.set(topicId, schedules)
    else topics.delete(topicId)
    if (topics.size > 0) this.#groups.set(groupId, topics)
    else this.#groups.delete(groupId)
    if (this.#isLoaded && !this.#timers.has(TICK_TIMER_KEY)) this.#tickAfter(0)
  }

  loaded(): void {
    this.#isLoaded = true
    this.#tickAfter(0)
  }

  /** One batch of tombstones for the group's schedules. */
  deletion(groupId: string): readonly GroupRecord[] {
    const batch = new TombstoneBatch()
    for (const schedules of this.#groups.get(groupId)?.values() ?? []) {
      for (const { key } of schedules.values())
        if (!batch.addRecord({ kind: 'schedule', ...key, value: null }, key.topicId + key.name)) return batch.records
    }
    return batch.records
  }

  #tickAfter(delayMs: number): void {
    if (this.#groups.size === 0) return
    this.#timers.set(TICK_TIMER_KEY, delayMs, nowMs => {
      this.#tickAfter(TICK_MS - (nowMs % TICK_MS))
      this.#onTick()
      return nothing()
    })
  }
}

/** The size of the job's key, value and headers. Each header also takes two length fields. */
export function sizeOf({ key, value, headers }: ScheduleDefinition): number {
  const headerBytes = headers.reduce((sum, header) => sum + Buffer.byteLength(header.key) + header.value.length + 2, 0)
  return (key?.length ?? 0) + value.length + headerBytes
}
