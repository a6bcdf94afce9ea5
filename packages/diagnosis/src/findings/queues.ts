// Findings about job queues (share groups).

import { counted, formatDuration, shellArguments } from '@streambus/base/format'
import { commitDueMs, HEADROOM_SECONDS_MIN, RARE_COMMIT_MS } from '../lag/observation.ts'
import type { JobCounts, JobFacts, JobTotals } from '../lag/queue-facts.ts'
import { PROBLEM_MS } from '../lag/verdict.ts'
import { traitsOf } from './causes.ts'
import { finding, hasEnded, type Incident, type Observation } from './finding.ts'
import { KEEP_JOBS_SETTING } from './kept-jobs.ts'
import type { BacklogTrend, ReaderPace } from './reader-facts.ts'

/** The time that workers get to start or resume, because an autoscaler may stop all workers of an idle queue. */
const WORKER_HOLD_MS = 40_000
/** Jobs are failing from this many failed attempts, if those outnumber the successes by FAILURE_RATIO: 7 against 3. */
const FAILURES_MIN = 3
const FAILURE_RATIO = 2

interface Queue extends JobFacts {
  readonly id: string
  readonly topics: readonly string[]
  readonly workerCount: number
  /** In a paused queue, jobs wait on purpose. */
  readonly isPaused?: boolean
  readonly pause?: ReaderPace['pause']
  /** Omitted if the queue was measured only once. */
  readonly trend?: BacklogTrend
  /** What the diagnosis reports about the queue. */
  readonly diagnosed?: QueueProblem | undefined
}

export interface QueueProblem extends Pick<Observation, 'cause' | 'next' | 'holdMs' | 'needsConsequence'> {
  readonly label: string
  readonly text: string
}

const DEAD_LETTER_STEP = 'Check that the dead-letter topic exists and is writable.'
const MORE_WORKERS_STEP =
  'Add workers, raise their concurrency, or make the handlers faster. If the queue has a rate limit, check that first.'
const IDLE_WORKER_STEP = 'Check whether the workers hang, have exited, or wait for a rate limit.'

/** The most urgent problem that one measurement of a queue shows. */
export function queueProblem(queue: Queue): QueueProblem | null {
  return retentionProblem(queue) ?? queue.diagnosed ?? backlogProblem(queue)
}

/** `earlier` has the queue's totals of some seconds ago; null if they are unknown. */
export function queueFindings(queue: Queue, earlier: JobTotals | null): Observation[] {
  const problems = [
    earlier && progressProblem(queue, earlier),
    hangProblem(queue),
    backlogProblem(queue) ?? waitingProblem(queue),
    retentionProblem(queue)
  ]
  return problems
    .filter(problem => problem !== null)
    .map(({ label, text, ...problem }) =>
      finding({
        ...problem,
        severity: problem.cause === 'queue-retention-risk' ? 'critical' : 'warning',
        subject: { kind: 'queue', name: queue.id },
        title: `Queue ${queue.id}: ${label}`,
        evidence: [text, ...backlogFacts(queue)],
        topics: queue.topics
      })
    )
}

/** The problem that the diagnosis reports for each queue, without findings about dead or deleted jobs. */
export function diagnosedProblems(incidents: readonly Incident[]): Map<string, QueueProblem> {
  const findings = incidents.flatMap(each => [each, ...each.consequences])
  const current = findings.filter(
    each => each.subject.kind === 'queue' && !hasEnded(each) && !traitsOf(each.cause).isOutcome
  )
  return new Map(
    current.reverse().map(({ cause, subject: { name }, title, evidence: [text = ''], next }) => {
      const label = title.startsWith(`Queue ${name}: `)
        ? title.slice(`Queue ${name}: `.length)
        : cause.replaceAll('-', ' ')
      return [name, { cause, label, text, next }]
    })
  )
}

function backlogFacts({ jobs, oldestAgeSeconds: seconds }: Queue): string[] {
  if (jobs === null) return []
  const { ready, inFlight, delayed, backingOff, blocked } = jobs
  const age = seconds ? ` The oldest has been due for ${formatDuration(seconds * 1000)}.` : ''
  return [
    `Jobs: ${ready} ready, ${inFlight} running, ${delayed} delayed, ${backingOff} backing off and ${blocked} blocked.${age}`
  ]
}

/**
 * Finds handlers that hang. The end of an attempt shows a queue's progress, as a commit shows a group's, so it is
 * overdue by the same rule. If the longest pause between two ends was 20 s, a pause of 60 s is a hang.
 */
function hangProblem({ jobs, pause = null, isPaused }: Queue): QueueProblem | null {
  if (jobs === null || pause === null || isPaused === true || jobs.ready + jobs.blocked === 0) return null
  if (jobs.inFlight === 0 || pause.currentMs < commitDueMs(pause.longestMs)) return null
  return {
    cause: 'queue-stalled',
    label: 'handlers hang',
    text: `No running job has ended for ${formatDuration(pause.currentMs)}, far longer than ever before, while the workers keep their locks.`,
    next: 'The handlers hang, or have become much slower: check what they wait for, and give them a timeout. After a restart of the workers, their jobs run again.',
    holdMs: WORKER_HOLD_MS
  }
}

function retentionProblem({ headroomSeconds, oldestAgeSeconds, jobs }: Queue): QueueProblem | null {
  if (headroomSeconds === null || headroomSeconds >= HEADROOM_SECONDS_MIN) return null
  // A short retention alone is no risk while the workers keep up.
  const isFresh = oldestAgeSeconds !== null && oldestAgeSeconds < Math.min(PROBLEM_MS / 1000, headroomSeconds)
  if (isFresh && jobs?.delayed === 0) return null
  const whenText = headroomSeconds < 1 ? 'at any moment' : `in ${formatDuration(headroomSeconds * 1000)}`
  const text = `Retention may delete unfinished jobs ${whenText}.`
  const next = `Raise the retention of the topic, or set ${KEEP_JOBS_SETTING}=true on it.`
  return { cause: 'queue-retention-risk', label: 'retention at risk', text, next }
}

function backlogProblem(queue: Queue): QueueProblem | null {
  const { jobs, workerCount, isPaused, oldestAgeSeconds } = queue
  if (jobs === null) {
    const text = 'A partition is offline, or its leader did not respond.'
    return { cause: 'lag-unknown', label: 'backlog unknown', text, next: 'Look for a broker that is down.' }
  }
  if (isPaused === true) return null
  const isOld = (oldestAgeSeconds ?? 0) * 1000 > RARE_COMMIT_MS
  if (workerCount === 0 && jobs.ready > 0) {
    const text = 'Jobs are ready, but the group has no workers.'
    const problem = { cause: 'queue-no-workers', label: 'no workers', text, next: 'Start a worker.' } as const
    return isOld ? problem : { ...problem, holdMs: WORKER_HOLD_MS }
  }
  if (!isOld && queue.trend === 'falling-behind') {
    const text = 'Jobs arrive faster than the workers finish them, so each waits longer than the one before.'
    return { cause: 'backlog-ageing', label: 'falling behind', text, next: oldJobStep(jobs, workerCount) }
  }
  if (!isOld) return null
  const text = `The oldest job has been due for ${formatDuration((oldestAgeSeconds ?? 0) * 1000)}.`
  return { cause: 'queue-stalled', label: 'old jobs', text, next: oldJobStep(jobs, workerCount) }
}

/** Waiting jobs alone open no incident, but they keep an open one from closing. */
function waitingProblem({ jobs, workerCount, trend }: Queue): QueueProblem | null {
  if (jobs === null || trend !== 'waiting') return null
  const text = 'Jobs still wait.'
  const next = oldJobStep(jobs, workerCount)
  return { cause: 'backlog-ageing', label: 'falling behind', text, next, needsConsequence: true }
}

/** More workers help only if jobs are ready while the current workers are busy. */
function oldJobStep({ ready, inFlight, blocked, deadLettersPending }: JobCounts, workerCount: number): string {
  if (deadLettersPending > 0) return DEAD_LETTER_STEP
  if (workerCount === 0) return 'Start a worker.'
  if (ready > 0) return inFlight > 0 ? MORE_WORKERS_STEP : IDLE_WORKER_STEP
  const step = 'No job is ready, so more workers do not help. Look for a job that hangs or keeps failing'
  return blocked > 0 ? `${step}, or for an open transaction: other jobs wait for it.` : `${step}.`
}

function progressProblem({ id, jobs, totals, workerCount, isPaused }: Queue, earlier: JobTotals): QueueProblem | null {
  // A failover resets the totals.
  if (jobs === null || totals === null || totals.delivered < earlier.delivered) return null
  const recent = (name: keyof JobTotals): number => (totals[name] ?? 0) - (earlier[name] ?? 0)
  const stalled = { cause: 'queue-stalled', label: 'stalled', holdMs: WORKER_HOLD_MS } as const
  if (jobs.deadLettersPending > 0 && recent('deadLettered') === 0) {
    const text = `${counted(jobs.deadLettersPending, 'failed job')} cannot be written to the dead-letter topic.`
    return { ...stalled, text, next: DEAD_LETTER_STEP }
  }
  if (isPaused === true) return null
  const failures = recent('retried') - recent('postponed') + recent('deadLettered') + recent('discarded')
  const successes = recent('completed') + recent('postponed')
  if (failures >= FAILURES_MIN && failures > FAILURE_RATIO * successes) {
    const state = jobs.backingOff > 0 ? '--state backing-off ' : ''
    const text = `${failures} of the last ${failures + successes} attempts failed or timed out.`
    return {
      cause: 'queue-jobs-failing',
      label: 'jobs are failing',
      text,
      next: `\`streambus queues jobs ${state}${shellArguments([id])}\` shows their errors.`
    }
  }
  if (workerCount === 0 || jobs.ready === 0 || jobs.inFlight > 0 || recent('delivered') > 0) return null
  return { ...stalled, text: 'Jobs are ready, but the workers fetch none.', next: IDLE_WORKER_STEP }
}
