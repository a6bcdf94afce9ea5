// The transitions of one schedule's stored state, as pure functions. They decide which occurrences are added.
import { skippedMs, type TimeSkips } from '@streambus/base'
import type { ScheduleDefinition } from '@streambus/protocol'
import type { ScheduleValue } from '@streambus/protocol/group-records'
import { latestOccurrence, NEVER, parseCron } from './cron.ts'

/** An occurrence that is at most this late is still added. A clock that is set back by less repeats no occurrence. */
export const CATCH_UP_MS = 300_000
/** Limits the due occurrences. CATCH_UP_MS has at most 300, so this matters mainly when a test skips time. */
const DUE_MAX = 1_000
export const NO_TARGET = { partition: -1, fromOffset: -1 }
export const NO_LAST_JOB = { lastPartition: -1, lastOffset: -1 }
export const NO_SKIPS = { skippedCount: 0, skippedSinceMs: -1 }
const NO_JOB = { key: null, value: Buffer.alloc(0), headers: [] }

export interface Time {
  readonly wallMs: number
  readonly skips: TimeSkips
}

export interface Transition {
  /** Null deletes the schedule. */
  readonly value: ScheduleValue | null
  /** The first of the occurrences that will not be added. */
  readonly skippedFromMs?: number | undefined
  /** The occurrences that `skipIfUnfinished` has dropped. */
  readonly overlappingMs?: readonly number[] | undefined
  /** How far the schedule was ahead of the clock, if it restarts at the current time. */
  readonly rewoundMs?: number | undefined
}

type Update = Transition & { readonly value: ScheduleValue }

/** The wall time, plus the time that a test has skipped since the schedule was created. */
function nowOf({ createdMs }: ScheduleValue, { wallMs, skips }: Time): number {
  return wallMs + skippedMs(skips, createdMs)
}

export function isDue(value: ScheduleValue, time: Time): boolean {
  return value.dueMs.length > 0 || value.nextMs <= nowOf(value, time)
}

/** The first occurrence that has not been added. */
export function firstPendingMs(value: ScheduleValue): number {
  return value.dueMs[0] ?? value.nextMs
}

/** Whether the schedule is done with an occurrence at this time: it has added it, or skipped it. */
export function hasAdded({ createdMs, collectedMs, dueMs }: ScheduleValue, occurrenceMs: number): boolean {
  return occurrenceMs > createdMs && occurrenceMs <= collectedMs && !dueMs.includes(occurrenceMs)
}

/** How long the first pending occurrence has been due. Negative if it is not due yet. */
export function lagMs(value: ScheduleValue, time: Time): number {
  return nowOf(value, time) - firstPendingMs(value)
}

/** Whether a clock was set back so far that waiting for it would silence the schedule. */
export function isAhead(value: ScheduleValue, time: Time): boolean {
  return value.collectedMs > nowOf(value, time) + CATCH_UP_MS
}

/** A removed schedule is kept for a while, so that declaring it again neither repeats nor loses an occurrence. */
export function isExpired(value: ScheduleValue, time: Time): boolean {
  return value.isRemoved && nowOf(value, time) > value.collectedMs + CATCH_UP_MS
}

export function created(definition: ScheduleDefinition, { wallMs }: Time): Update {
  const times = { createdMs: wallMs, changedMs: wallMs, collectedMs: wallMs, nextMs: parseCron(definition)(wallMs) }
  return {
    value: {
      skipIfUnfinished: false,
      ...definition,
      ...times,
      ...NO_TARGET,
      ...NO_LAST_JOB,
      ...NO_SKIPS,
      isRemoved: false,
      dueMs: []
    }
  }
}

/** Replaces the definition, or removes the schedule. The occurrences of the old expression until now remain due. */
export function changed(before: ScheduleValue, definition: ScheduleDefinition | null, time: Time): Update {
  const update = collectedBeforeChange(before, time)
  const changedMs = update.value.collectedMs
  const nextMs = definition === null ? NEVER : parseCron(definition)(changedMs)
  // The limits do not count removed schedules, so those keep their job only if they still need it.
  const fields = definition ?? (update.value.dueMs.length === 0 ? NO_JOB : {})
  const skips = definition?.skipIfUnfinished ? {} : NO_SKIPS
  const value = { ...update.value, ...fields, ...skips, isRemoved: definition === null, changedMs, nextMs }
  return { ...update, value }
}

/** A broker with an older Node may not know the stored time zone. That must not prevent a correction or removal. */
function collectedBeforeChange(value: ScheduleValue, time: Time): Update {
  try {
    return collected(value, time)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    const collectedMs = Math.max(value.collectedMs, nowOf(value, time))
    return { value: { ...value, collectedMs }, skippedFromMs: value.nextMs <= collectedMs ? value.nextMs : undefined }
  }
}

/**
 * Appends the occurrences until now to `dueMs`. With `skipIfUnfinished`, at most one stays due, because the jobs of
 * several would overlap: the latest, or none if the last job is unfinished. Occurrences that already have a target
 * partition (an *intent*) are never dropped.
 */
export function collected(before: ScheduleValue, time: Time, isLastUnfinished = false): Update {
  const update = withDueOccurrences(before, time)
  if (!before.skipIfUnfinished) return update
  const allMs = update.value.dueMs
  const latestMs = isLastUnfinished ? [] : allMs.slice(-1)
  const dueMs = before.partition >= 0 ? before.dueMs : latestMs
  const overlappingMs = allMs.filter(ms => !dueMs.includes(ms))
  const skippedCount = before.skippedCount + overlappingMs.length
  const skippedSinceMs = before.skippedCount > 0 ? before.skippedSinceMs : (overlappingMs[0] ?? -1)
  return { ...update, value: { ...update.value, dueMs, skippedCount, skippedSinceMs }, overlappingMs }
}

/** Appends the occurrences until now to `dueMs`. Of those older than CATCH_UP_MS, it appends only the latest. */
function withDueOccurrences(value: ScheduleValue, time: Time): Update {
  const nowMs = nowOf(value, time)
  const next = value.isRemoved ? (): number => NEVER : parseCron(value)
  if (isAhead(value, time))
    return { value: { ...value, collectedMs: nowMs, nextMs: next(nowMs) }, rewoundMs: value.collectedMs - nowMs }
  // Time that a test has skipped is no outage, so it makes no occurrence late.
  const lateMs = time.wallMs - CATCH_UP_MS
  const firstMs = next(value.collectedMs)
  let nextMs = firstMs < lateMs ? latestOccurrence(next, firstMs, lateMs - 1) : firstMs
  let skippedFromMs = nextMs > firstMs ? firstMs : undefined
  const dueMs = [...value.dueMs]
  for (; nextMs <= nowMs && dueMs.length < DUE_MAX; nextMs = next(nextMs)) dueMs.push(nextMs)
  if (nextMs <= nowMs) {
    skippedFromMs ??= nextMs
    nextMs = next(nowMs)
  }
  return { value: { ...value, dueMs, nextMs, collectedMs: Math.max(value.collectedMs, nowMs) }, skippedFromMs }
}
