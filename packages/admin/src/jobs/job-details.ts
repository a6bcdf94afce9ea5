// A job as the CLI and the console show it.
import { type JobOutcome, type JobState, jobIdOf, type ListedJob } from '@streambus/client'
import { ADDED_HEADER, type BatchRecord } from '@streambus/protocol/records'

export { DEAD_LETTER_SETTING } from '@streambus/protocol'

export interface JobDetails {
  readonly id: string
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** `redriven`: the job is dead, and a copy was added to the queue since. */
  readonly state: JobState | Exclude<JobOutcome, 'retried'> | 'redriven'
  /** The `partition:offset` of a dead job's redriven copy. */
  readonly redrivenTo?: string
  readonly attempts: number | null
  /** The time that the job waits for. */
  readonly runAtMs: number | null
  /** When the job was added. This field and the next four are absent below metadata.version 34. */
  readonly addedMs?: number | null
  /** When a running job was locked, or a finished one got its outcome. */
  readonly sinceMs?: number | null
  /** The client id and host of a running job's worker. */
  readonly worker?: string | null
  /** The error of the last failed attempt. */
  readonly error?: string | null
  readonly stack?: string | null
  /** The key, value and headers as UTF-8 text. */
  readonly key: string | null
  readonly value: string | null
  readonly headers: Readonly<Record<string, string | null>>
  /** Null unless the job has failed permanently, and its letter was found. */
  readonly deadLetter: {
    readonly topic: string
    readonly partition: number
    readonly offset: number
    readonly cause: string | null
    readonly error: string | null
  } | null
}

/** The dead letters of one queue. The methods reject with an error for the user. */
export interface DeadJobs {
  /** The job of the latest letter with this id or `partition:offset`, or null. Rejects if the id was used again. */
  find(deadLetterTopic: string, reference: string): Promise<JobDetails | null>
  /** Resolves with false if the job was redriven before. */
  redrive(job: JobDetails, options: { readonly isDryRun: boolean }): Promise<boolean>
}

/** The job is missing, or its state does not allow the operation. */
export class JobError extends Error {
  readonly code: 'JOB_NOT_FOUND' | 'INVALID_JOB_STATE'

  constructor(code: JobError['code'], message: string) {
    super(message)
    this.code = code
  }
}

export function recordFields(
  partition: number,
  record: BatchRecord
): Pick<JobDetails, 'id' | 'partition' | 'offset' | 'key' | 'value' | 'headers'> {
  return {
    id: jobIdOf(partition, record),
    partition,
    offset: record.offset,
    key: record.key?.toString() ?? null,
    value: record.value?.toString() ?? null,
    headers: Object.fromEntries(record.headers.map(({ key, value }) => [key, value?.toString() ?? null]))
  }
}

export function listedDetails(topic: string, job: ListedJob): JobDetails {
  const { state, clientId, clientHost, error, stack, cause, linkPartition, linkOffset, deadLetterTopic } = job
  const known = (value: number): number | null => (value < 0 ? null : value)
  const fields = recordFields(job.partition, job)
  const added = Number(fields.headers[ADDED_HEADER] ?? Number.NaN)
  const letter = { partition: linkPartition, offset: linkOffset, cause, error }
  return {
    ...fields,
    topic,
    state: state === 'retried' ? 'redriven' : (state as JobDetails['state']),
    ...(state === 'retried' && { redrivenTo: `${linkPartition}:${linkOffset}` }),
    attempts: known(job.deliveryCount),
    runAtMs: known(job.dueMs),
    addedMs: known(added < job.timestamp ? added : job.timestamp),
    sinceMs: known(job.sinceMs),
    worker: clientHost === null ? null : `${clientId} at ${clientHost}`,
    error: error ?? cause,
    stack,
    deadLetter: cause === null || deadLetterTopic === null ? null : { topic: deadLetterTopic, ...letter }
  }
}

const STATE_TEXTS: Readonly<Record<JobDetails['state'], string>> = {
  ready: 'ready',
  inFlight: 'running',
  delayed: 'delayed',
  backingOff: 'backing off',
  blocked: 'blocked',
  deadLetterPending: 'dead, and waiting for its dead letter',
  dead: 'dead',
  redriven: 'retried as a new job, after this one died',
  discarded: 'dead, and discarded',
  completed: 'completed',
  cancelled: 'cancelled',
  skipped: 'skipped by an offset reset',
  expired: 'deleted by retention before it was finished',
  deleted: 'deleted before it was finished',
  unknown: 'finished, with an outcome that is not recorded'
}

export function stateText({ state, runAtMs }: Pick<JobDetails, 'state' | 'runAtMs'>): string {
  return `${STATE_TEXTS[state]}${runAtMs === null ? '' : `, due at ${new Date(runAtMs).toISOString()}`}`
}

const VALUE_LENGTH_MAX = 2_000

/** The labels and texts that describe a job. A long value is truncated. */
export function jobFields(job: JobDetails): (readonly [name: string, text: string])[] {
  const { topic, partition, offset, attempts, key, value, headers, deadLetter: letter } = job
  const fields: (readonly [string, string | null])[] = [
    ['state', stateText(job)],
    ['position', `${partition}:${offset} of topic ${topic}`],
    ['added', timeText(job.addedMs)],
    [job.state === 'inFlight' ? 'locked since' : 'since', timeText(job.sinceMs)],
    ['worker', job.worker ?? null],
    ['attempts', attempts === null ? null : String(attempts)],
    ['key', key],
    ['value', value !== null && value.length > VALUE_LENGTH_MAX ? `${value.slice(0, VALUE_LENGTH_MAX)}…` : value],
    ...Object.entries(headers).map(([name, text]) => ['header', `${name}=${text ?? ''}`] as const),
    ['dead letter', letter && `${letter.partition}:${letter.offset} of topic ${letter.topic}`],
    ['redriven to', job.redrivenTo ?? null],
    ['cause', letter?.cause ?? null],
    ['error', letter === null ? (job.error ?? null) : letter.error]
  ]
  return fields.flatMap(([name, text]) => (text === null ? [] : [[name, text] as const]))
}

/** Null also for a record's timestamp that is beyond the range of a date. */
function timeText(timeMs: number | null = null): string | null {
  return timeMs === null ? null : new Date(timeMs).toJSON()
}
