// Runs the schedules of the groups that this broker coordinates: serves their requests, and adds their occurrences.

import type { Clock } from '@streambus/base'
import { timeSlicer } from '@streambus/base/scheduling'
import type { ScheduleDefinition } from '@streambus/protocol'
import type { GroupRecord, ScheduleValue } from '@streambus/protocol/group-records'
import { isHidden } from '../../../metadata/hidden-topics.ts'
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts'
import { scheduleRejection } from '../../../metadata/imported-queues.ts'
import { isReadOnly } from '../../../metadata/mirror-table.ts'
import { DataAccessError } from '../../../partition-access/partition-access.ts'
import { InFlightLimit } from '../../../partition-access/router.ts'
import { CoordinatorError } from '../../../rpc/coordinator-error.ts'
import type { CoordinatorRuntime } from '../../runtime/coordinator-runtime.ts'
import { respond, respondIfLeader } from '../../runtime/shard.ts'
import type { GroupResult } from '../group.ts'
import type { GroupShard } from '../group-shard.ts'
import { declared } from './declarations.ts'
import type { OccurrenceSender } from './occurrence-sender.ts'
import {
  collected,
  firstPendingMs,
  hasAdded,
  isAhead,
  isDue,
  isExpired,
  lagMs,
  NO_LAST_JOB,
  NO_SKIPS,
  NO_TARGET,
  type Time,
  type Transition
} from './schedule-state.ts'
import type { QueueSchedules, ScheduleKey, ScheduleStore, StoredSchedule } from './schedule-store.ts'

/** How many schedules of one queue add occurrences at once. A queue that is stuck thus delays no other. */
const QUEUE_CONCURRENCY = 32
const SLICE_MS = 5
/** The backoff is a quarter of the time for which a schedule has been failing (2 s after 8 s), up to this limit. */
const BACKOFF_MS_MAX = 10_000
/** One failure per queue is reported in this time, because an offline partition can fail thousands of schedules. */
const REPORT_INTERVAL_MS = 60_000
const NOTHING_ADDED = { addedMs: [], nextOffset: -1, lastOffset: undefined }

export interface ScheduleReporter {
  failed(key: ScheduleKey, error: Error): void
  skipped(key: ScheduleKey, fromMs: number): void
  overlapped(key: ScheduleKey, occurrencesMs: readonly number[]): void
  rewound(key: ScheduleKey, byMs: number): void
}

export interface SchedulerOptions {
  readonly runtime: CoordinatorRuntime<GroupShard, GroupRecord>
  readonly image: Pick<MetadataImage, 'topicById' | 'wasDeleted' | 'retained'>
  readonly clock: Clock
  readonly sender: OccurrenceSender
  readonly reporter: ScheduleReporter
}

interface QueueState {
  readonly limit: InFlightLimit
  nextReportMs: number
}

interface ScheduleTimes {
  readonly changedMs: number
  readonly nextMs: number
}

type ScheduleDescription = ScheduleDefinition &
  ScheduleTimes &
  typeof NO_SKIPS & { readonly name: string; readonly error: string | null }

export class Scheduler {
  readonly #options: SchedulerOptions
  readonly #running = new Map<StoredSchedule, Promise<void>>()
  readonly #failures = new WeakMap<StoredSchedule, { message: string; sinceMs: number; retryMs: number }>()
  readonly #queues = new WeakMap<QueueSchedules, QueueState>()
  /** Evaluates one cron expression at a time, with pauses, because thousands may be due in the same second. */
  readonly #evaluations = new InFlightLimit(1)
  readonly #pause: () => Promise<void> | null

  constructor(options: SchedulerOptions) {
    this.#options = options
    this.#pause = timeSlicer(options.clock, SLICE_MS)
  }

  /** Creates, changes or removes a schedule. Creates a missing group. Rejects with CoordinatorError. */
  alter(key: ScheduleKey, definition: ScheduleDefinition | null): Promise<ScheduleTimes & { isChanged: boolean }> {
    const { groupId } = key
    return this.#options.runtime.execute(groupId, (shard): GroupResult<ScheduleTimes & { isChanged: boolean }> => {
      if (definition !== null) shard.share.admit(groupId)
      const groupRecords = shard.share.creation(groupId)
      const schedule = shard.schedules.get(key)
      const transition = declared(shard.schedules, key, definition, this.#time())
      if (transition === null) return respondIfLeader({ ...timesOf(schedule?.value ?? null), isChanged: false })
      const topic = this.#options.image.topicById(key.topicId)
      const rejection = topic === undefined ? null : scheduleRejection(topic)
      if (rejection !== null) throw new CoordinatorError('POLICY_VIOLATION', rejection)
      if (schedule !== undefined) this.#failures.delete(schedule)
      const result = this.#write(key, transition)
      const response = { ...timesOf(transition.value), isChanged: true }
      return { ...result, records: [...groupRecords, ...result.records], response }
    })
  }

  /** The queue's schedules, sorted by name. Rejects with CoordinatorError. */
  list(queue: Omit<ScheduleKey, 'name'>): Promise<ScheduleDescription[]> {
    return this.#options.runtime.execute(queue.groupId, ({ schedules }) => {
      const descriptions = schedules.active(queue).map(schedule => {
        const error = this.#failures.get(schedule)?.message ?? null
        return { ...schedule.value, ...timesOf(schedule.value), name: schedule.key.name, error }
      })
      return respondIfLeader(descriptions.sort((a, b) => (a.name < b.name ? -1 : 1)))
    })
  }

  /** How long the oldest occurrence that is not added has been due, or 0. Ignores the schedules that cannot run. */
  maxLagMs(): number {
    const { runtime } = this.#options
    const time = this.#time()
    let maxMs = 0
    for (const shard of runtime.shards()) {
      for (const schedules of shard.schedules.queues()) {
        for (const { key, value } of schedules.values())
          if (this.#writableTopic(key) !== undefined) maxMs = Math.max(maxMs, lagMs(value, time))
      }
    }
    return maxMs
  }

  /** Starts the schedules of a shard that have work to do. */
  tick(store: ScheduleStore, { ignoresBackoff = false } = {}): void {
    const time = this.#time()
    const nowMs = this.#options.clock.monotonicMs()
    for (const schedules of store.queues()) {
      const queue = this.#queues.get(schedules) ?? { limit: new InFlightLimit(QUEUE_CONCURRENCY), nextReportMs: nowMs }
      this.#queues.set(schedules, queue)
      for (const schedule of schedules.values()) {
        if (this.#nextStep(schedule, time) === null || this.#running.has(schedule)) continue
        if (!ignoresBackoff && nowMs < (this.#failures.get(schedule)?.retryMs ?? nowMs)) continue
        const run = queue.limit
          .run(() => this.#run(schedule))
          .catch((error: Error) => this.#onFailure(schedule, queue, error))
          .finally(() => this.#running.delete(schedule))
        this.#running.set(schedule, run)
      }
    }
  }

  /** Called after a test has advanced broker time. Resolves when each due occurrence is added or has failed. */
  async catchUp(): Promise<void> {
    await Promise.all(this.#running.values())
    for (const { schedules } of this.#options.runtime.shards()) this.tick(schedules, { ignoresBackoff: true })
    await Promise.all(this.#running.values())
  }

  async #run(schedule: StoredSchedule): Promise<void> {
    // With a fixed time, the loop ends even if adding an occurrence takes longer than the schedule's period.
    const startTime = this.#time()
    while (this.#isCurrent(schedule)) {
      const step = this.#nextStep(schedule, this.#time())
      await step?.()
      this.#failures.delete(schedule)
      if (step === null || !isDue(schedule.value, startTime)) return
    }
  }

  #nextStep(schedule: StoredSchedule, time: Time): (() => Promise<unknown>) | null {
    const { image } = this.#options
    const { key, value } = schedule
    if (image.wasDeleted(key.topicId)) return () => this.#update(schedule, () => ({ value: null }))
    const topic = this.#writableTopic(key)
    if (topic === undefined) return null
    if (isExpired(value, time) && (value.dueMs.length === 0 || this.#failures.has(schedule)))
      return () => this.#update(schedule, () => ({ value: null, skippedFromMs: value.dueMs[0] }))
    if (isAhead(value, time)) return () => this.#collect(schedule, value, {})
    return isDue(value, time) ? () => this.#addDue(schedule, topic) : null
  }

  /** Undefined while the topic is deleted, being restored, a mirror's copy, or newer than this broker's metadata. */
  #writableTopic({ topicId }: ScheduleKey): TopicImage | undefined {
    const topic = this.#options.image.topicById(topicId)
    return topic === undefined || isHidden(topic) || isReadOnly(topic) ? undefined : topic
  }

  /** The same schedule in deleted topics of this name, which may have run since this topic's deletion or backup. */
  #predecessors({ groupId, name }: ScheduleKey, topic: TopicImage): ScheduleValue[] {
    const { image, runtime } = this.#options
    const schedules = runtime.shardOf(groupId)?.schedules
    return image.retained
      .named(topic.name)
      .flatMap(({ topic: { id: topicId } }) => schedules?.get({ groupId, topicId, name })?.value ?? [])
  }

  /** Commits the intent, has the partition's leader append the occurrences, and commits the progress. */
  async #addDue(schedule: StoredSchedule, topic: TopicImage): Promise<void> {
    const { sender } = this.#options
    const before = schedule.value
    if (before.skipIfUnfinished && before.partition < 0 && before.lastOffset >= 0) {
      // Take the time before the request, whose response says nothing about occurrences that become due later.
      const time = this.#time()
      if (await sender.isLastUnfinished(schedule.key, before))
        return void (await this.#collect(schedule, before, {}, () => collected(before, time, true)))
    }
    // An intent that this coordinator has loaded, or whose commit has timed out, may not be committed yet.
    const intent = await (before.partition >= 0
      ? this.#update(schedule, () => null)
      : this.#collect(schedule, before, await sender.chooseTarget(topic, before.key)))
    if (intent === null || intent.partition < 0) return
    const predecessors = this.#predecessors(schedule.key, topic)
    const { repeated = [], dueMs = [] } = Object.groupBy(intent.dueMs, ms =>
      predecessors.some(each => hasAdded(each, ms)) ? 'repeated' : 'dueMs'
    )
    const { addedMs, nextOffset, lastOffset } =
      dueMs.length > 0 ? await sender.append(schedule.key, { ...intent, dueMs }) : NOTHING_ADDED
    const added = new Set([...repeated, ...addedMs])
    const target = intent.dueMs.every(ms => added.has(ms)) ? NO_TARGET : { fromOffset: nextOffset }
    const lastJob = lastOffset === undefined ? {} : { lastPartition: intent.partition, lastOffset }
    const skips = added.size > 0 ? NO_SKIPS : {}
    await this.#update(schedule, value => {
      const last = value.skipIfUnfinished ? lastJob : NO_LAST_JOB
      return { value: { ...value, ...target, ...last, ...skips, dueMs: value.dueMs.filter(ms => !added.has(ms)) } }
    })
  }

  /** Stores the due occurrences with their target, unless a request has changed the schedule since `before`. */
  async #collect(
    schedule: StoredSchedule,
    before: ScheduleValue,
    target: Partial<typeof NO_TARGET>,
    collect = (): ReturnType<typeof collected> => collected(before, this.#time())
  ): Promise<ScheduleValue | null> {
    const update = await this.#evaluations.run(async () => {
      await this.#pause()
      return collect()
    })
    const value = update.value.dueMs.length > 0 ? { ...update.value, ...target } : update.value
    return this.#update(schedule, current => (current === before ? { ...update, value } : null))
  }

  /** Resolves with the schedule's state once it is committed. Null if it was deleted, or its shard was reloaded. */
  #update(
    schedule: StoredSchedule,
    decide: (value: ScheduleValue) => Transition | null
  ): Promise<ScheduleValue | null> {
    return this.#options.runtime.execute(schedule.key.groupId, () => {
      if (!this.#isCurrent(schedule)) return respond(null)
      const transition = decide(schedule.value)
      return transition === null ? respond(schedule.value) : this.#write(schedule.key, transition)
    })
  }

  #write(key: ScheduleKey, transition: Transition): GroupResult<ScheduleValue | null> {
    const { value, skippedFromMs, overlappingMs = [], rewoundMs } = transition
    const committed = (): void => {
      if (skippedFromMs !== undefined) this.#options.reporter.skipped(key, skippedFromMs)
      if (overlappingMs.length > 0) this.#options.reporter.overlapped(key, overlappingMs)
      if (rewoundMs !== undefined) this.#options.reporter.rewound(key, rewoundMs)
    }
    return { records: [{ kind: 'schedule', ...key, value }], response: value, committed }
  }

  #onFailure(schedule: StoredSchedule, queue: QueueState, error: Error): void {
    const hasCode = error instanceof DataAccessError || error instanceof CoordinatorError
    const isStartingOrStopping = hasCode && error.errorName === 'BROKER_NOT_AVAILABLE'
    if (isStartingOrStopping || !this.#isCurrent(schedule)) return
    const nowMs = this.#options.clock.monotonicMs()
    const sinceMs = this.#failures.get(schedule)?.sinceMs ?? nowMs
    const message = hasCode ? `${error.message} (${error.errorName})` : error.message
    this.#failures.set(schedule, { message, sinceMs, retryMs: nowMs + Math.min((nowMs - sinceMs) / 4, BACKOFF_MS_MAX) })
    if (nowMs < queue.nextReportMs) return
    queue.nextReportMs = nowMs + REPORT_INTERVAL_MS
    this.#options.reporter.failed(schedule.key, error)
  }

  #isCurrent(schedule: StoredSchedule): boolean {
    return this.#options.runtime.shardOf(schedule.key.groupId)?.schedules.get(schedule.key) === schedule
  }

  #time(): Time {
    const { clock } = this.#options
    return { wallMs: clock.wallMs(), skips: clock.skips }
  }
}

function timesOf(value: ScheduleValue | null): ScheduleTimes {
  if (value === null || value.isRemoved) return { changedMs: value?.changedMs ?? -1, nextMs: -1 }
  return { changedMs: value.changedMs, nextMs: firstPendingMs(value) }
}
