// The guarantees of a share group, checked against what its producers and workers have observed.
// A broker acts at some time between a request and its response, so each check assumes the time most favorable to it.
import { AcknowledgeType } from '@streambus/protocol'
import { holds } from '../sim/kit/violation.ts'
import type { QueueEvent } from './events.ts'
import { BACKOFF_MS_MAX, type DeadLetter, deliveryLimitOf, type Group, type LoggedJob } from './groups.ts'
import { type Acknowledgement, describeJob, type GroupHistory, historyOf, type JobHistory } from './history.ts'

const { accept, release, reject, renew, unstarted } = AcknowledgeType

/** What a producer knows about a job. */
export interface AddedJob {
  /** The broker has acknowledged the record and, in a transaction, the commit. */
  isAcknowledged: boolean
  /** When its transaction's commit was requested; Infinity until then. 0 without a transaction. */
  commitMs: number
}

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
  const isUnique = new Set(log.map(({ value }) => value)).size === log.length
  holds(isUnique, 'DUPLICATE', () => `the log of ${group.topic.name} has a job twice`)
  for (const [value, { isAcknowledged }] of added) {
    holds(!isAcknowledged || committed.has(value), 'LOST', () => `the log of ${group.topic.name} lacks ${value}`)
  }
  const history = historyOf(
    log,
    events.filter(({ groupId }) => groupId === group.id),
    letters
  )
  const isVisible = ({ isAborted }: JobHistory): boolean => !(isAborted && group.isReadCommitted)
  for (const job of history.jobs) {
    const rules = new JobRules(group, job)
    if (group.isReadCommitted) rules.checkIsolation(added.get(job.value)?.commitMs ?? 0)
    rules.checkDeliveries()
    rules.checkAcknowledgements()
    rules.checkDeadLetters()
    if (isVisible(job)) rules.checkFinished()
  }
  const visible = history.jobs.filter(isVisible)
  const keyed = group.isKeyOrdered ? visible.filter(({ key }) => key !== null) : []
  for (const jobs of Map.groupBy(keyed, ({ partition, key }) => `${partition} ${key}`).values()) {
    checkKeyOrder(group, jobs)
    checkKeyLocks(group, jobs, history.closedMs)
  }
  const acknowledgements = visible.flatMap(job => job.acknowledgements)
  return {
    jobs: visible.length,
    'key-ordered jobs': keyed.length,
    'delayed jobs': group.isDelayEnabled ? visible.filter(({ dueMs }) => dueMs !== 0).length : 0,
    'aborted jobs skipped': history.jobs.length - visible.length,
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

  checkDeliveries(): void {
    const { isDelayEnabled, hasDeadLetters } = this.#group
    const { dueMs, deliveries } = this.#job
    for (const { receivedMs, deliveryCount } of deliveries) {
      const isDue = dueMs === null ? !hasDeadLetters : receivedMs >= dueMs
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
      if (result !== 'confirmed' || type === renew || type === unstarted) continue
      const later = deliveries.filter(delivery => delivery.sentMs > receivedMs)
      if (type === release) {
        const dueMs = sentMs + this.#shortestBackoffMs(acknowledgement)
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

  checkFinished(): void {
    const isFinished = finishedMs(this.#group, this.#job) < Infinity
    this.#holds(isFinished, 'UNFINISHED', 'has left the backlog, but is neither completed nor dead-lettered')
  }

  #shortestBackoffMs({ memberId, sequence }: Acknowledgement): number {
    const attempt = this.#job.deliveries.findLast(each => each.memberId === memberId && each.sequence < sequence)
    return Math.min(BACKOFF_MS_MAX, this.#group.backoffMs * 2 ** ((attempt?.deliveryCount ?? 1) - 1)) / 2
  }

  #holds(condition: boolean, invariant: string, what: string): void {
    holds(condition, invariant, () => report(this.#group, `${describeJob(this.#job)} ${what}`, this.#job))
  }
}

/** The earliest time at which the job can have finished; Infinity if it cannot have. */
function finishedMs({ hasDeadLetters }: Group, job: JobHistory): number {
  const discardedMs = hasDeadLetters ? Infinity : firstSentMs(job, reject)
  return Math.min(firstSentMs(job, accept), discardedMs, ...job.letters.map(({ appendedMs }) => appendedMs))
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

function checkKeyLocks(group: Group, jobs: readonly JobHistory[], closedMs: GroupHistory['closedMs']): void {
  const locks = jobs.flatMap(job => liveLocksOf(group, job, closedMs)).filter(lock => lock.fromMs < lock.untilMs)
  let live: LiveLock[] = []
  for (const lock of locks.toSorted((a, b) => a.fromMs - b.fromMs)) {
    live = live.filter(({ untilMs }) => untilMs > lock.fromMs)
    const other = live.find(({ job, memberId }) => job !== lock.job || memberId !== lock.memberId)
    holds(other === undefined, 'TWO_LOCKS', () => {
      const what = `${lock.memberId} and ${other?.memberId} both hold key ${lock.job.key} at ${lock.fromMs}`
      return report(group, what, ...new Set([other?.job ?? lock.job, lock.job]))
    })
    live.push(lock)
  }
}

/** Each delivery and each confirmed renewal promises a lock, until it expires or the member gives it up. */
function liveLocksOf({ lockMs }: Group, job: JobHistory, closedMs: GroupHistory['closedMs']): LiveLock[] {
  const renewals = job.acknowledgements.filter(({ type, result }) => type === renew && result === 'confirmed')
  return [...job.deliveries, ...renewals].map(({ memberId, sequence, sentMs, receivedMs }) => {
    // An earlier request without a response may still be in flight.
    const ends = job.acknowledgements
      .filter(each => each.memberId === memberId && each.type !== renew && each.result !== 'failed')
      .filter(each => each.sequence > sequence || each.receivedMs === Infinity)
    const untilMs = Math.min(sentMs + lockMs, closedMs.get(memberId) ?? Infinity, ...ends.map(each => each.sentMs))
    return { job, memberId, fromMs: receivedMs, untilMs }
  })
}

function report({ id }: Group, what: string, ...jobs: readonly JobHistory[]): string {
  const lines = jobs.flatMap(({ deliveries, acknowledgements, letters, ...job }) =>
    [job, ...[...deliveries, ...acknowledgements].toSorted((a, b) => a.sentMs - b.sentMs), ...letters].map(
      (each, index) => `${index === 0 ? '' : '  '}${JSON.stringify(each)}`
    )
  )
  return [`in group ${id}, ${what}`, ...lines].join('\n')
}
