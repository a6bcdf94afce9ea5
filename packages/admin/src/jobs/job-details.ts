// A job as the CLI and the console show it.
import { type JobState, jobIdOf } from '@streambus/client'
import type { BatchRecord } from '@streambus/protocol/records'

export { DEAD_LETTER_SETTING } from '@streambus/protocol'

export interface JobDetails {
  readonly id: string
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** `redriven`: the job is dead, and a copy was added to the queue since. */
  readonly state: JobState | 'dead' | 'redriven'
  /** The `partition:offset` of a dead job's redriven copy. */
  readonly redrivenTo?: string
  readonly attempts: number | null
  /** The time that the job waits for. */
  readonly runAtMs: number | null
  /** The key, value and headers as UTF-8 text. */
  readonly key: string | null
  readonly value: string | null
  readonly headers: Readonly<Record<string, string | null>>
  /** Null unless the state is `dead` or `redriven`. */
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

const STATE_TEXTS: Readonly<Record<JobDetails['state'], string>> = {
  ready: 'ready',
  inFlight: 'running',
  delayed: 'delayed',
  backingOff: 'backing off',
  blocked: 'blocked',
  deadLetterPending: 'dead, and waiting for its dead letter',
  dead: 'dead',
  redriven: 'dead, and already redriven'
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
    ['attempts', attempts === null ? null : String(attempts)],
    ['key', key],
    ['value', value !== null && value.length > VALUE_LENGTH_MAX ? `${value.slice(0, VALUE_LENGTH_MAX)}…` : value],
    ...Object.entries(headers).map(([name, text]) => ['header', `${name}=${text ?? ''}`] as const),
    ['dead letter', letter && `${letter.partition}:${letter.offset} of topic ${letter.topic}`],
    ['redriven to', job.redrivenTo ?? null],
    ['cause', letter?.cause ?? null],
    ['error', letter?.error ?? null]
  ]
  return fields.flatMap(([name, text]) => (text === null ? [] : [[name, text] as const]))
}
