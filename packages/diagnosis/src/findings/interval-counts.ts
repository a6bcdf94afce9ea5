// Decides from a symptom's counts whether it has lasted, and for how long. The counts have one entry per interval of 5
// s, the newest first, and an entry's index is its `age`.
import { CLIENT_INTERVAL_MS, type IntervalCounts } from './client-facts.ts'
import { REPEATS_MIN } from './finding.ts'

export const INTERVAL_SECONDS = CLIENT_INTERVAL_MS / 1000
/** A symptom is sustained once it spans this many intervals, without a pause of PAUSE_INTERVALS. */
export const SUSTAINED_INTERVALS = 7
/** This many intervals without an event end a symptom. That exceeds librdkafka's reconnect backoff of 10 s. */
export const PAUSE_INTERVALS = 3
/** The default request timeout of clients. A client may be silent for that long while it waits for a broker. */
export const TIMEOUT_INTERVALS = 6
/** Failures that are at most this many intervals apart belong to one recurring symptom. */
const RECURRENCE_INTERVALS_MAX = 5
/** A recurring failure has ended after this many of its periods without another. The half period allows for jitter. */
const OVERDUE_PERIODS = 1.5
/** The share of intervals in which a steady symptom must be present. A periodic job stays below it. */
const STEADY_SHARE = 0.75

/**
 * The number of intervals since a symptom began, or 0 unless it spans `spanMin` intervals without a pause of
 * PAUSE_INTERVALS. With 1 for present, [1, 0, 0, 1, 0, 0, 1] gives 7, and [1, 0, 0, 0, 1, 1, 1] gives 0.
 */
function sustained(isPresent: readonly boolean[], spanMin = SUSTAINED_INTERVALS): number {
  let length = 0
  for (let age = 0; age < length + PAUSE_INTERVALS; age++) if (isPresent[age] === true) length = age + 1
  return length - isPresent.indexOf(true) >= spanMin ? length : 0
}

/** Like `sustained`, for a rate, which must also be reached in most intervals: 6 of 7 are enough, and 5 are not. */
export function steady(isPresent: readonly boolean[], spanMin = SUSTAINED_INTERVALS): number {
  const length = sustained(isPresent, spanMin)
  return isPresent.slice(0, length).filter(Boolean).length >= STEADY_SHARE * length ? length : 0
}

/** Like `sustained`, for a symptom of which one event in an interval is enough. */
export function repeated(counts: IntervalCounts, spanMin = SUSTAINED_INTERVALS): number {
  return sustained(
    counts.map(count => count > 0),
    spanMin
  )
}

/**
 * Like `repeated`, for failures with longer pauses, as when an application crashes and is restarted. Failures 0, 4 and
 * 8 intervals ago give 9. Their period is 20 s, so the symptom ends when there has been none for 30 s.
 */
export function recurring(counts: IntervalCounts): number {
  const ages = counts.flatMap((count, age) => (count > 0 ? age : []))
  const end = ages.findIndex((age, index) => age - (ages[index - 1] ?? age) > RECURRENCE_INTERVALS_MAX)
  const run = end < 0 ? ages : ages.slice(0, end)
  const newest = run[0] ?? 0
  const oldest = run.at(-1) ?? 0
  const isCurrent = newest < Math.max(PAUSE_INTERVALS, (OVERDUE_PERIODS * (oldest - newest)) / (run.length - 1))
  return run.length >= REPEATS_MIN && isCurrent && oldest + 1 - newest >= SUSTAINED_INTERVALS ? oldest + 1 : 0
}

/** Whether the last failure is so recent that `recurring` would count another one as its continuation. */
export function isRecent(counts: IntervalCounts): boolean {
  return sum(counts.slice(0, RECURRENCE_INTERVALS_MAX)) > 0
}

/** The minimum duration of a symptom that spans these intervals. It may have begun at the end of the first one. */
export function lastedMsOf(intervals: number): number {
  return (intervals - 1) * CLIENT_INTERVAL_MS
}

export function sum(counts: IntervalCounts): number {
  return counts.reduce((total, count) => total + count, 0)
}

export function sumByInterval(lists: readonly IntervalCounts[]): number[] {
  const length = Math.max(0, ...lists.map(list => list.length))
  return Array.from({ length }, (_, age) => sum(lists.map(list => list[age] ?? 0)))
}
