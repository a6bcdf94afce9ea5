// The facts that every finding about a consumer group or a queue carries, whichever rule has matched.
import { counted, formatDuration, listed } from '@streambus/base/format'
import type { FateCounts } from '../fates.ts'
import type { GroupEvent } from '../lag/group-facts.ts'
import { BACKLOG_AGE_MS_MAX, commitDueMs } from '../lag/observation.ts'
import { PROBLEM_MS } from '../lag/verdict.ts'
import { type Observation, UNUSUAL_FACTOR } from './finding.ts'

/** The time constant of the moving average that gives the usual rates. Periods with a problem are left out of it. */
const USUAL_MS = 1_800_000

/** Records per second. */
interface Rates {
  readonly arrived: number
  readonly finished: number
}

interface Sample extends Rates {
  readonly atMs: number
}

/** `fine`: the backlog is young or shrinks. `waiting`: it is old and does not shrink, but is no problem yet. */
export type BacklogTrend = 'fine' | 'waiting' | 'falling-behind'

/** Follows a reader's counts of fates, to compare its present with its past. Times are monotonic. */
export class ReaderPace {
  #current: Rates | null = null
  #usual: Rates | null = null
  /** The rates of the previous period. They enter `#usual` one period late, because a problem takes time to show. */
  #previous: Rates | null = null
  #usualPeriods = 0
  #sample: Sample | null = null
  #ended = { count: -1, failedCount: 0, atMs: 0 }
  /** The longest time for which records have been in progress without any of them ending; null before one has. */
  #longestPauseMs: number | null = null
  #pauseMs = 0
  /** The backlog at the moment when its oldest record had waited PROBLEM_MS; null while no record is that old. */
  #aged: { readonly records: number; readonly ageMs: number; isBurst: boolean; hasGrown: boolean } | null = null

  /** `failedCount` counts the attempts that have ended without finishing their record. */
  observe(counts: FateCounts, { failedCount = 0, isHealthy = true }, nowMs: number): void {
    const { waiting, inProgress, finished } = counts
    if (waiting === null || inProgress === null) return
    this.#observeEnds(finished + failedCount, failedCount, inProgress, nowMs)
    const left = counts.skipped + counts.expired + counts.deleted + counts.dead + counts.cancelled
    const done = finished + counts.unknown
    const earlier = this.#sample
    const sample = { arrived: waiting + inProgress + done + left, finished: done, atMs: nowMs }
    if (earlier !== null && nowMs - earlier.atMs < PROBLEM_MS / 2) return
    this.#sample = sample
    if (earlier === null) return
    const periodMs = nowMs - earlier.atMs
    if (isHealthy && this.#previous !== null) this.#addUsual(this.#previous, periodMs)
    const rateOf = (key: keyof Rates): number => (1000 * Math.max(0, sample[key] - earlier[key])) / periodMs
    this.#previous = isHealthy ? this.#current : null
    this.#current = { arrived: rateOf('arrived'), finished: rateOf('finished') }
  }

  /** Forgets the current rates, because records that are read again would count as arrivals. */
  interrupt(): void {
    this.#sample = this.#current = this.#previous = null
  }

  /**
   * Records the backlog, and returns its trend. The backlog is noted once its oldest record is 30 s old. The reader
   * falls behind if that record is 60 s old, the backlog has grown, and records arrive faster than they are finished.
   * After a burst, or without a usual rate, the limit is BACKLOG_AGE_MS_MAX instead of 60 s.
   */
  observeBacklog(records: number, ageMs: number): BacklogTrend {
    if (ageMs < PROBLEM_MS) this.#aged = null
    if (ageMs < PROBLEM_MS) return 'fine'
    if (this.#current === null) return 'waiting'
    const aged = (this.#aged ??= { records, ageMs, isBurst: false, hasGrown: false })
    const { arrived, finished } = this.#current
    aged.isBurst ||= arrived > UNUSUAL_FACTOR * (this.#usual?.arrived ?? 0)
    const limitMs = Math.max(aged.ageMs + PROBLEM_MS, aged.isBurst ? BACKLOG_AGE_MS_MAX : 0)
    aged.hasGrown = records > aged.records && (aged.hasGrown || (ageMs >= limitMs && arrived > finished))
    if (aged.hasGrown) return 'falling-behind'
    return finished > arrived ? 'fine' : 'waiting'
  }

  #observeEnds(count: number, failedCount: number, inProgress: number, nowMs: number): void {
    const ended = this.#ended
    // A hang ends with failed attempts, as when its worker is restarted. Do not learn it as the longest pause.
    const wasHang = failedCount !== ended.failedCount && this.#pauseMs >= commitDueMs(this.#longestPauseMs ?? Infinity)
    if (count > ended.count && ended.count >= 0 && !wasHang)
      this.#longestPauseMs = Math.max(this.#longestPauseMs ?? 0, this.#pauseMs)
    if (count !== ended.count || inProgress === 0) this.#ended = { count, failedCount, atMs: nowMs }
    this.#pauseMs = nowMs - this.#ended.atMs
  }

  #addUsual(rates: Rates, periodMs: number): void {
    const weight = Math.max(1 / ++this.#usualPeriods, Math.min(1, periodMs / USUAL_MS))
    const usual = this.#usual ?? rates
    const mean = (key: keyof Rates): number => usual[key] + weight * (rates[key] - usual[key])
    this.#usual = { arrived: mean('arrived'), finished: mean('finished') }
  }

  /** How long records have been in progress without any ending, and the longest such time before; null if unknown. */
  get pause(): { readonly currentMs: number; readonly longestMs: number } | null {
    return this.#longestPauseMs === null ? null : { currentMs: this.#pauseMs, longestMs: this.#longestPauseMs }
  }

  /** Null until two samples are known. */
  text(noun: string): string | null {
    const current = this.#current
    const usual = this.#usual
    if (current === null) return null
    const rate = (key: keyof Rates): string =>
      rateText(current[key]) + (usual ? ` (usually ${rateText(usual[key])})` : '')
    return `New ${noun} per second: ${rate('arrived')}. Finished per second: ${rate('finished')}.`
  }
}

function rateText(perSecond: number): string {
  return String(perSecond >= 10 ? Math.round(perSecond) : Number(perSecond.toPrecision(2)))
}

interface Member {
  readonly clientId: string
  readonly clientHost: string
}

/** The members by client id, with their hosts. */
export function membersText(members: readonly Member[], noun: string): string {
  const clients = Array.from(
    Map.groupBy(members, ({ clientId }) => clientId.slice(0, 80)),
    ([clientId, own]) => {
      const hosts = [...new Set(own.map(({ clientHost }) => clientHost.replace(/^\//, '')))]
      return `${own.length > 1 ? `${own.length} × ` : ''}${clientId} at ${listed(hosts, 2)}`
    }
  )
  return members.length === 0
    ? `It has no ${noun}s.`
    : `It has ${counted(members.length, noun)}: ${listed(clients, 3)}.`
}

/** The joins and exits of the last half hour; empty if there were no exits. */
export function turnoverText(events: readonly GroupEvent[], nowMs: number): string {
  const recent = events.filter(each => 'memberId' in each).filter(({ timeMs }) => nowMs - timeMs < USUAL_MS)
  const exit = recent.findLast(({ kind }) => kind !== 'joined')
  if (exit === undefined) return ''
  const count = (kind: GroupEvent['kind']): number => recent.filter(each => each.kind === kind).length
  const how = { left: 'left', expired: 'timed out', fenced: 'was replaced', joined: '' }[exit.kind]
  const totals = `${count('joined')} joined, ${count('left')} left and ${count('expired')} timed out`
  return `In the last ${formatDuration(USUAL_MS)}, ${totals}; ${exit.clientId} ${how} ${formatDuration(nowMs - exit.timeMs)} ago.`
}

/** Adds the most recent of a queue's job errors after the first evidence. A caller who may not read jobs lacks it. */
export function withJobError(
  found: Observation,
  errors: readonly { readonly topic: string; readonly message: string; readonly ageMs: number }[]
): Observation {
  const [error] = errors.toSorted((a, b) => a.ageMs - b.ageMs)
  if (error === undefined || error.ageMs > USUAL_MS || found.subject.kind !== 'queue') return found
  const { evidence, next, clients, topics } = found
  const text = `The last job that failed, ${formatDuration(error.ageMs)} ago, had the error "${error.message}".`
  return {
    ...found,
    evidence: evidence.toSpliced(1, 0, text),
    topics: [...new Set([...topics, error.topic])],
    withoutFacts: { evidence, next, clients, topics }
  }
}
