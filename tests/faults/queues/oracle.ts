// The guarantees of a share group, checked against what its producers and workers have observed.
// A broker acts at some time between a request and its response, so each check assumes the time most favorable to it.
import { AcknowledgeType } from '@streambus/protocol'
import { holds } from '../../sim/kit/violation.ts'
import type { QueueEvent } from './events.ts'
import { BACKOFF_MS_MAX, type DeadLetter, deliveryLimitOf, type Group, type LoggedJob } from './groups.ts'
import { type Acknowledgement, describeJob, type GroupHistory, historyOf, type JobHistory } from './history.ts'
import { type AddedJob, errorTextOf } from './jobs.ts'
import { checkRateLimit } from './rate-oracle.ts'

const { accept, release, reject, renew, unstarted, isolated } = AcknowledgeType

export interface Observations {
  readonly group: Group
  /** The jobs of the group's topic, by their unique values. */
  readonly added: ReadonlyMap<string, AddedJob>
  /** The topic and the dead-letter topic, read after the backlog has returned to zero. */
  readonly log: readonly LoggedJob[]
  readonly letters: readonly DeadLetter[]
  /** Events of other groups are ignored. */
  readonly events: readonly QueueEvent[]
}

/** Throws the first Violation. Returns counts that show what the run has exercised. */
export function checkGroup({ group, added, log, letters, events }: Observations): Record<string, number> {
  const committed = new Set(log.flatMap(({ value, isAborted }) => (isAborted ? [] : [value])))
  // The occurrences of a schedule have the same value and different ids.
  const isUnique = new Set(log.map(({ id, value }) => `${id} ${value}`)).size === log.length
  holds(isUnique, 'DUPLICATE', () => `the log of ${group.topic.name} has a job twice`)
  for (const [value, { isAcknowledged }] of added) {
    holds(!isAcknowledged || committed.has(value), 'LOST', () => `the log of ${group.topic.name} lacks ${value}`)
  }
  const groupEvents = events.filter(({ groupId }) => groupId === group.id)
  const history = historyOf(log, groupEvents, letters)
  const isVisible = ({ isAborted }: JobHistory): boolean => !(isAborted && group.isReadCommitted)
  for (const job of history.jobs) {
    const rules = new JobRules(group, job)
    if (group.isReadCommitted) rules.checkIsolation(added.get(job.value)?.commitMs ?? 0)
    rules.checkCancellations()
    rules.checkMoves()
    rules.checkLookups()
    rules.checkDeliveries(added.get(job.value)?.runAtMs ?? 0)
    rules.checkAcknowledgements()
    rules.checkDeadLetters()
    if (!group.mayDropErrorTexts) rules.checkErrorTexts()
    if (group.keepsLocks) checkLocks(group, [job], history.closedMs)
    if (isVisible(job)) rules.checkFinished()
  }
  const visible = history.jobs.filter(isVisible)
  const keyed = group.isKeyOrdered ? visible.filter(({ key }) => key !== null) : []
  for (const jobs of Map.groupBy(keyed, ({ partition, key }) => `${partition} ${key}`).values()) {
    checkKeyOrder(group, jobs)
    checkLocks(group, jobs, history.closedMs)
  }
  return {
    ...countsOf(group, visible),
    ...checkRateLimit(group, groupEvents),
    'key-ordered jobs': keyed.length,
    'aborted jobs skipped': history.jobs.length - visible.length,
    'jobs with runAt': visible.filter(({ value }) => group.isDelayEnabled && added.get(value)?.runAtMs).length
  }
}

function countsOf(group: Group, visible: readonly JobHistory[]): Record<string, number> {
  const acknowledgements = visible.flatMap(job => job.acknowledgements)
  const cancellations = visible.flatMap(job => job.cancellations)
  const cancelled = visible.filter(job => job.cancellations.some(({ result }) => result === true))
  return {
    jobs: visible.length,
    'jobs with keepLocks': group.keepsLocks ? visible.length : 0,
    'cancellations confirmed': cancelled.length,
    'cancellations confirmed after a delivery': cancelled.filter(({ deliveries }) => deliveries.length > 0).length,
    'moves confirmed': visible.filter(job => job.moves.some(({ result }) => result === 'moved')).length,
    'moves of running jobs': visible.filter(job => job.moves.some(({ result }) => result === 'running')).length,
    'cancellations rejected': cancellations.filter(({ result }) => result === false).length,
    'dead letters with an error text': visible.filter(job => job.letters[0]?.errorMessage).length,
    RetryErrors: acknowledgements.filter(each => each.retryDelayMs !== undefined && each.result === 'confirmed').length,
    'suspects run alone': acknowledgements.filter(({ type, result }) => type === isolated && result === 'confirmed')
      .length,
    'delayed jobs': group.isDelayEnabled ? visible.filter(({ dueMs }) => dueMs !== 0).length : 0,
    'dead-lettered jobs': visible.filter(job => job.letters.length > 0).length,
    redeliveries: visible.reduce((sum, { deliveries }) => sum + Math.max(0, deliveries.length - 1), 0),
    'jobs given back': acknowledgements.filter(({ type, result }) => type === unstarted && result === 'confirmed')
      .length,
    renewals: acknowledgements.filter(({ type, result }) => type === renew && result === 'confirmed').length,
    'acknowledgements that failed': acknowledgements.filter(({ result }) => result === 'failed').length,
    'acknowledgements in doubt': acknowledgements.filter(({ result }) => result === 'unknown').length
  }
}

class JobRules {
  readonly #group: Group
  readonly #job: JobHistory

  constructor(group: Group, job: JobHistory) {
    this.#group = group
    this.#job = job
  }

  checkIsolation(commitMs: number): void {
    const { isAborted, deliveries, letters } = this.#job
    this.#holds(!isAborted || deliveries.length + letters.length === 0, 'ABORTED', 'is aborted, and was delivered')
    const isCommitted = deliveries.every(({ receivedMs }) => receivedMs >= commitMs)
    this.#holds(isCommitted, 'ABORTED', 'was delivered while its transaction was open')
  }

  checkCancellations(): void {
    const { cancellations, deliveries, letters, lookups, lastRunningMs } = this.#job
    for (const { receivedMs } of cancellations.filter(({ result }) => result === true)) {
      this.#holds(lastRunningMs <= receivedMs, 'CANCELLED', 'ran after its cancellation was confirmed')
      const sightings = [...deliveries, ...lookups.filter(({ result }) => result !== null && result !== 'finished')]
      const isGone = letters.length === 0 && sightings.every(({ sentMs }) => sentMs <= receivedMs)
      this.#holds(isGone, 'CANCELLED', 'was still in the queue after its cancellation was confirmed')
    }
  }

  checkMoves(): void {
    const { moves, deliveries } = this.#job
    for (const { receivedMs, runAtMs } of moves.filter(({ result }) => result === 'moved')) {
      const hasWaited = deliveries.every(each => each.sentMs <= receivedMs || each.receivedMs >= runAtMs)
      this.#holds(hasWaited, 'MOVED', 'was delivered before the time to which it was moved')
    }
  }

  checkLookups(): void {
    const { lookups, moves, deliveries } = this.#job
    const misses = [...lookups, ...moves].filter(({ result }) => result === 'finished' || result === 'notFound')
    for (const { receivedMs } of misses) {
      const isFinished =
        finishedMs(this.#group, this.#job) <= receivedMs && deliveries.every(({ sentMs }) => sentMs <= receivedMs)
      this.#holds(isFinished, 'LOOKUP', 'was unfinished when a lookup did not find it')
    }
  }

  checkDeliveries(runAtMs: number): void {
    const { isDelayEnabled, hasDeadLetters } = this.#group
    const { dueMs, deliveries } = this.#job
    for (const { receivedMs, deliveryCount } of deliveries) {
      const isDue =
        dueMs === null ? !hasDeadLetters : receivedMs >= Math.min(Math.max(dueMs, runAtMs), this.#movedToMs(0))
      this.#holds(isDue || !isDelayEnabled, 'EARLY', 'was delivered before the end of its delay')
      const isAllowed = deliveryCount >= 1 && deliveryCount <= deliveryLimitOf(this.#group)
      this.#holds(isAllowed, 'DELIVERY_COUNT', `had the delivery count ${deliveryCount}`)
    }
  }

  checkAcknowledgements(): void {
    const { deliveries, acknowledgements, handledMs } = this.#job
    for (const acknowledgement of acknowledgements) {
      const { type, result, sentMs, receivedMs } = acknowledgement
      this.#holds(type !== accept || handledMs <= sentMs, 'NOT_HANDLED', 'was accepted before a handler had succeeded')
      if (result !== 'confirmed' || keepsLock(acknowledgement) || type === unstarted) continue
      const later = deliveries.filter(delivery => delivery.sentMs > receivedMs)
      if (type === release) {
        const waitMs = acknowledgement.retryDelayMs ?? this.#shortestBackoffMs(acknowledgement)
        const dueMs = Math.min(sentMs + waitMs, this.#movedToMs(sentMs))
        this.#holds(
          later.every(delivery => delivery.receivedMs >= dueMs),
          'BACKOFF',
          `was retried before ${dueMs}`
        )
      } else this.#holds(later.length === 0, 'REDELIVERED', 'was delivered after a confirmed acknowledgement')
    }
  }

  checkDeadLetters(): void {
    const { key, dueMs, letters } = this.#job
    const hasInvalidDelay = dueMs === null && this.#group.isDelayEnabled
    for (const letter of letters) {
      this.#holds(letter.key === key, 'WRONG_RECORD', 'has a dead letter with another key')
      const isExhausted = letter.deliveryCount >= deliveryLimitOf(this.#group)
      const isRejected = firstSentMs(this.#job, reject) <= letter.appendedMs
      this.#holds(isExhausted || isRejected || hasInvalidDelay, 'DEAD_LETTER', 'was dead-lettered without a cause')
    }
  }

  /** A dead letter has the text of the acknowledgement that ended its job, and never the text of another job. */
  checkErrorTexts(): void {
    const { letters, acknowledgements } = this.#job
    const text = errorTextOf(this.#job)
    const limit = deliveryLimitOf(this.#group)
    const isFinal = (each: Acknowledgement): boolean =>
      each.type === reject || (each.retryDelayMs === undefined && this.#attemptOf(each) >= limit)
    const finals = acknowledgements.filter(each => each.errorMessage && each.result === 'confirmed' && isFinal(each))
    const rejects = acknowledgements.filter(({ type }) => type === reject)
    for (const { errorMessage, errorStack, deliveryCount, appendedMs } of letters) {
      // A later confirmation proves nothing, because the broker confirms any acknowledgement below its start offset.
      const isRequired =
        finals.some(({ receivedMs }) => receivedMs < appendedMs) ||
        (deliveryCount < limit && rejects.length > 0 && rejects.every(each => each.errorMessage))
      const isRight = errorMessage === null ? !isRequired : errorMessage === text && errorStack?.includes(text) === true
      this.#holds(isRight, 'ERROR_TEXT', "has a dead letter without its handler's error")
    }
  }

  checkFinished(): void {
    const isFinished = finishedMs(this.#group, this.#job) < Infinity
    this.#holds(isFinished, 'UNFINISHED', 'has left the backlog, but is not completed, dead-lettered or cancelled')
  }

  /** The earliest time at which a move that may have taken effect from `fromMs` on makes the job due, or Infinity. */
  #movedToMs(fromMs: number): number {
    const moves = this.#job.moves.filter(
      ({ result, error, receivedMs }) => (result === 'moved' || error === 'MOVE_UNCONFIRMED') && receivedMs >= fromMs
    )
    return Math.min(...moves.map(({ sentMs, runAtMs }) => Math.max(sentMs, runAtMs)))
  }

  #attemptOf({ memberId, sequence }: Acknowledgement): number {
    return (
      this.#job.deliveries.findLast(each => each.memberId === memberId && each.sequence < sequence)?.deliveryCount ?? 1
    )
  }

  #shortestBackoffMs(acknowledgement: Acknowledgement): number {
    return Math.min(BACKOFF_MS_MAX, this.#group.backoffMs * 2 ** (this.#attemptOf(acknowledgement) - 1)) / 2
  }

  #holds(condition: boolean, invariant: string, what: string): void {
    holds(condition, invariant, () => report(this.#group, `${describeJob(this.#job)} ${what}`, this.#job))
  }
}

function keepsLock({ type }: Acknowledgement): boolean {
  return type === renew || type === isolated
}

/** The earliest time at which the job can have finished; Infinity if it cannot have. */
export function finishedMs({ hasDeadLetters }: Group, job: JobHistory): number {
  const discardedMs = hasDeadLetters ? Infinity : firstSentMs(job, reject)
  const cancellation = job.cancellations.find(({ result, error }) => result === true || error === 'CANCEL_UNCONFIRMED')
  const cancelledMs = cancellation?.sentMs ?? Infinity
  return Math.min(
    firstSentMs(job, accept),
    discardedMs,
    cancelledMs,
    ...job.letters.map(({ appendedMs }) => appendedMs)
  )
}

function firstSentMs({ acknowledgements }: JobHistory, type: number): number {
  const applicable = acknowledgements.filter(each => each.type === type && each.result !== 'failed')
  return Math.min(...applicable.map(({ sentMs }) => sentMs))
}

/** All `jobs` have the same key and partition. */
function checkKeyOrder(group: Group, jobs: readonly JobHistory[]): void {
  const lastRequestedMs = ({ deliveries }: JobHistory): number => Math.max(...deliveries.map(({ sentMs }) => sentMs))
  let [lastFinished, lastDelivered] = [jobs[0], jobs[0]] as [JobHistory, JobHistory]
  for (const job of jobs.slice(1)) {
    const firstMs = Math.min(...job.deliveries.map(({ receivedMs }) => receivedMs))
    holds(finishedMs(group, lastFinished) <= firstMs, 'KEY_ORDER', () =>
      report(
        group,
        `${describeJob(job)} was delivered before an earlier job of its key had finished`,
        lastFinished,
        job
      )
    )
    holds(lastRequestedMs(lastDelivered) <= firstMs, 'KEY_ORDER', () =>
      report(group, `${describeJob(lastDelivered)} was delivered after a later job of its key`, lastDelivered, job)
    )
    if (finishedMs(group, job) > finishedMs(group, lastFinished)) lastFinished = job
    if (lastRequestedMs(job) > lastRequestedMs(lastDelivered)) lastDelivered = job
  }
}

/** The time in which a worker may rely on its lock. */
interface LiveLock {
  readonly job: JobHistory
  readonly memberId: string
  readonly fromMs: number
  readonly untilMs: number
}

/** At most one member may hold a lock on one of `jobs` at any time. */
function checkLocks(group: Group, jobs: readonly JobHistory[], closedMs: GroupHistory['closedMs']): void {
  const locks = jobs.flatMap(job => liveLocksOf(group, job, closedMs)).filter(lock => lock.fromMs < lock.untilMs)
  let live: LiveLock[] = []
  for (const lock of locks.toSorted((a, b) => a.fromMs - b.fromMs)) {
    live = live.filter(({ untilMs }) => untilMs > lock.fromMs)
    const other = live.find(({ job, memberId }) => job !== lock.job || memberId !== lock.memberId)
    holds(other === undefined, 'TWO_LOCKS', () => {
      const what = `${lock.memberId} and ${other?.memberId} both hold a lock at ${lock.fromMs}`
      return report(group, what, ...new Set([other?.job ?? lock.job, lock.job]))
    })
    live.push(lock)
  }
}

/** Each delivery and each confirmed renewal promises a lock, until it expires or the member gives it up. */
function liveLocksOf({ lockMs }: Group, job: JobHistory, closedMs: GroupHistory['closedMs']): LiveLock[] {
  const renewals = job.acknowledgements.filter(each => keepsLock(each) && each.result === 'confirmed')
  return [...job.deliveries, ...renewals].map(({ memberId, sequence, sentMs, receivedMs }) => {
    // An earlier request without a response may still be in flight.
    const ends = job.acknowledgements
      .filter(each => each.memberId === memberId && !keepsLock(each) && each.result !== 'failed')
      .filter(each => each.sequence > sequence || each.receivedMs === Infinity)
    const untilMs = Math.min(sentMs + lockMs, closedMs.get(memberId) ?? Infinity, ...ends.map(each => each.sentMs))
    return { job, memberId, fromMs: receivedMs, untilMs }
  })
}

function report({ id }: Group, what: string, ...jobs: readonly JobHistory[]): string {
  const lines = jobs.flatMap(({ deliveries, acknowledgements, letters, cancellations, moves, lookups, ...job }) =>
    [
      job,
      ...[...deliveries, ...acknowledgements, ...cancellations, ...moves, ...lookups].toSorted(
        (a, b) => a.sentMs - b.sentMs
      ),
      ...letters
    ].map((each, index) => `${index === 0 ? '' : '  '}${JSON.stringify(each)}`)
  )
  return [`in group ${id}, ${what}`, ...lines].join('\n')
}
