// The list of job queues (share groups), one queue's page, and the queues' problems for the home page.
import { durationText, type JobFacts, type QueueWorker } from '@streambus/admin/lag'
import { type ClusterResult, type Completeness, valueOrThrow } from './cluster-source.ts'
import { type Finding, HEADROOM_SECONDS } from './findings.ts'

/** The threshold of the alert QueueJobsOld. */
const OLD_JOB_SECONDS = 900
const FINDINGS_MAX = 10

export interface QueueFacts extends JobFacts {
  readonly id: string
  readonly topics: readonly string[]
  readonly workerCount: number
  /** The number of partitions whose topics the ACLs hide. */
  readonly hiddenPartitions?: number
}

export interface QueueDetailFacts extends QueueFacts {
  readonly workers: readonly QueueWorker[]
  readonly partitions: readonly (JobFacts & {
    readonly topic: string
    readonly partition: number
    /** The offset of the first unfinished job. */
    readonly startOffset: number | null
  })[]
  /** The group's configs; null if the ACLs hide them. */
  readonly settings: readonly { readonly name: string; readonly value: string; readonly isOwn: boolean }[] | null
}

export interface QueueSource {
  all(): Promise<ClusterResult<readonly QueueFacts[]>>
  /** A null value together with missing brokers means that the coordinator is unavailable. */
  one(id: string): Promise<ClusterResult<QueueDetailFacts | null>>
}

export const NO_QUEUES: QueueSource = {
  all: async () => ({ value: [], missingBrokers: [] }),
  one: async () => ({ value: null, missingBrokers: [] })
}

export interface QueueStatus {
  readonly tone: 'good' | 'calm' | 'warn' | 'bad'
  readonly label: string
  /** The problem and the recommended action; null if the queue is healthy. */
  readonly problem: { readonly text: string; readonly next: string } | null
}

export interface QueueLine extends QueueFacts {
  readonly status: QueueStatus
}

export interface QueueList extends Completeness {
  readonly queues: readonly QueueLine[]
  /** `found` counts the rows that match the search, and `total` counts all rows. */
  readonly found: number
  readonly total: number
}

export interface QueuePage extends QueueDetailFacts, QueueLine, Completeness {
  /** Null if the group has no dead-letter topic, or the ACLs hide its settings. */
  readonly deadLetterTopic: string | null
}

/** The queues whose id contains `find`, by descending backlog. */
export async function queueList(source: QueueSource, find: string, rowsMax: number): Promise<QueueList> {
  const { value: allQueues, missingBrokers } = await source.all()
  const matches = allQueues.filter(({ id }) => id.toLowerCase().includes(find.toLowerCase()))
  const listedQueues = matches.toSorted((a, b) => backlogSortKey(b) - backlogSortKey(a)).slice(0, rowsMax)
  const queues = listedQueues.map(queue => ({ ...queue, status: statusOf(queue) }))
  return { queues, found: matches.length, total: allQueues.length, missingBrokers }
}

export async function queuePage(source: QueueSource, id: string): Promise<QueuePage | null> {
  const result = await source.one(id)
  const queue = valueOrThrow(result)
  if (queue === null) return null
  const deadLetterTopic = queue.settings?.find(({ name }) => name === 'errors.deadletterqueue.topic.name')?.value
  return {
    ...queue,
    status: statusOf(queue),
    deadLetterTopic: deadLetterTopic || null,
    missingBrokers: result.missingBrokers
  }
}

/**
 * The queues' problems. A queue without workers is reported only once its jobs are old, because an autoscaler may stop
 * all workers of an idle queue.
 */
export function queueFindings(queues: readonly QueueFacts[]): Finding[] {
  const findings = queues.flatMap((queue): Finding[] => {
    const { tone, label, problem } = statusOf(queue)
    if (problem === null || tone === 'calm') return []
    const page = `#/queues/${encodeURIComponent(queue.id)}`
    const severity = tone === 'bad' ? 'error' : 'warning'
    return [{ severity, title: `Queue ${queue.id}: ${label}`, ...problem, page, record: null }]
  })
  return findings.toSorted((a, b) => a.severity.localeCompare(b.severity)).slice(0, FINDINGS_MAX)
}

function backlogSortKey({ backlog }: JobFacts): number {
  return backlog ?? Number.MAX_SAFE_INTEGER
}

function statusOf(queue: QueueFacts): QueueStatus {
  const { jobs, backlog, workerCount, oldestAgeSeconds, headroomSeconds, hiddenPartitions = 0 } = queue
  if (headroomSeconds !== null && headroomSeconds < HEADROOM_SECONDS) {
    const whenText = headroomSeconds < 1 ? 'at any moment' : `in ${durationText(headroomSeconds * 1000)}`
    const text = `Retention may delete unfinished jobs ${whenText}.`
    return { tone: 'bad', label: 'retention at risk', problem: { text, next: 'Raise the retention of the topic.' } }
  }
  if (hiddenPartitions > 0) {
    const text = 'The ACLs do not allow you to describe a topic of this queue.'
    return { tone: 'calm', label: 'backlog hidden', problem: { text, next: 'Ask for the Describe ACL on it.' } }
  }
  if (jobs === null) {
    const text = 'A partition is offline, or its leader did not respond.'
    return { tone: 'warn', label: 'backlog unknown', problem: { text, next: 'Check the Cluster page.' } }
  }
  const isOld = (oldestAgeSeconds ?? 0) > OLD_JOB_SECONDS
  if (workerCount === 0 && jobs.ready > 0) {
    const problem = { text: 'Jobs are ready, but the group has no workers.', next: 'Start a worker.' }
    return { tone: isOld ? 'warn' : 'calm', label: 'no workers', problem }
  }
  if (isOld) {
    const text = `The oldest job has been due for ${durationText((oldestAgeSeconds ?? 0) * 1000)}.`
    const next =
      jobs.deadLettersPending > 0
        ? 'Check that the dead-letter topic exists and is writable.'
        : 'Add workers, or look for a job that keeps failing.'
    return { tone: 'warn', label: 'old jobs', problem: { text, next } }
  }
  if (backlog === 0) return { tone: 'good', label: 'empty', problem: null }
  return { tone: 'good', label: jobs.ready + jobs.inFlight > 0 ? 'working' : 'waiting', problem: null }
}
