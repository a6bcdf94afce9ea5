// The public types of the methods that list, look up, change and count jobs.
import type { RetryOptions } from './errors.ts'
import type { Job } from './types.ts'

/** The unfinished jobs of a queue, by state. */
export interface JobCounts {
  /** Available to a worker. */
  readonly ready: number
  /** Locked by a worker. */
  readonly inFlight: number
  /** Waiting for the end of its delay, or for the time of a RetryError or a `move`. */
  readonly delayed: number
  /** Waiting for the end of the backoff after a failed attempt. */
  readonly backingOff: number
  /** Waiting for an earlier job with the same key, for an open transaction, or for a partition that is at a limit. */
  readonly blocked: number
  /** Failed permanently, but not yet written to the dead-letter topic. */
  readonly deadLetterPending: number
  /**
   * Ready, delayed or blocked, but not read by the broker yet, and in no other count. The broker stops reading once
   * 100,000 jobs of a partition are ready, and `counts` waits 5 seconds for it.
   */
  readonly unclassified: number
}

export type JobState = Exclude<keyof JobCounts, 'unclassified'>

/** A job's id, or its position, such as the result of `add`. With both, the job must match both. */
export type JobReference = string | { readonly partition: number; readonly offset: number; readonly id?: string }

/** A job's new time, at most 400 days ahead. A `delay` of 0, or a `runAt` in the past, means now. */
export type MoveOptions = RetryOptions

/**
 * Only `moved` changes the job. `running`: a worker holds it. `dead`: it has failed permanently, and waits for its dead
 * letter. `notFound`: it is finished, cancelled or unknown.
 */
export type MoveResult = 'moved' | 'running' | 'dead' | 'notFound'

export interface JobStatus {
  readonly state: JobState
  /** The attempts so far, including one that is running. */
  readonly attempts: number
  /** The time that the job waits for, in milliseconds since the Unix epoch. Null if it does not wait for a time. */
  readonly runAt: number | null
}

export interface UnfinishedJob<Data = unknown> extends Omit<Job<Data>, 'attempt' | 'signal'>, JobStatus {}

/**
 * How a job has ended. `dead`: it has failed permanently, and waits to be `retried` or `discarded`. `skipped`: an
 * offset reset has passed it. `expired`, `deleted`: its record was removed first. `unknown`: it has no recorded fate.
 */
export type JobOutcome =
  'completed' | 'dead' | 'retried' | 'discarded' | 'cancelled' | 'skipped' | 'expired' | 'deleted' | 'unknown'

export type ListableState = JobState | 'completed' | 'dead' | 'retried' | 'discarded' | 'cancelled'

export interface JobPosition {
  readonly partition: number
  readonly offset: number
}

/** A job in any state. Times are milliseconds since the Unix epoch. Null means unknown, or not applicable. */
export interface JobInfo<Data = unknown> extends JobPosition, Pick<Job, 'id' | 'key' | 'headers'> {
  /** Undefined if the job is no longer stored, or the codec cannot decode it. */
  readonly data: Data | undefined
  /** When the job was added. */
  readonly timestamp: number | null
  readonly state: JobState | JobOutcome
  /** The attempts of an unfinished job, or of one with a dead letter. */
  readonly attempts: number | null
  /** The time that the job waits for. */
  readonly runAt: number | null
  /** The worker that holds a job in flight, and since when. */
  readonly worker: { readonly clientId: string; readonly host: string } | null
  readonly lockedAt: number | null
  /** When the job got its outcome, up to a minute early. That is not recorded for a completed job. */
  readonly finishedAt: number | null
  /** The error of the last failed attempt. Only a dead job has its stack, and over 256 bytes of its message. */
  readonly error: { readonly message: string; readonly stack: string | null } | null
  readonly deadLetter: (JobPosition & { readonly topic: string }) | null
  /** The new job that a retry has added. */
  readonly retriedAs: JobPosition | null
}

export interface ListJobsOptions {
  readonly state: ListableState
  /** Lists only the jobs that have this text in their id, key, encoded data, header values or error message. */
  readonly search?: string | undefined
  /** 1 to 1,000. Default: 50. */
  readonly limit?: number | undefined
  /** The `cursor` of the previous page. */
  readonly cursor?: string | null | undefined
}

export interface JobPage<Data = unknown> {
  readonly jobs: JobInfo<Data>[]
  /** Null on the last page. An earlier page can be short or empty, if few jobs match. */
  readonly cursor: string | null
  /** The dead jobs that are counted, but of which only the dead letters remain. 0 for other states. */
  readonly unlisted: number
}

export interface DeadJobsResult {
  /** The jobs that this call has retried or discarded. It can be too low after a failover. */
  readonly count: number
  /** The queue's dead jobs afterwards. */
  readonly remaining: number
  /** Why some of the selected jobs are still dead; null if none is. */
  readonly problem: string | null
}
