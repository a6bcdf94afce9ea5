// The public types of `getJob`, `cancel`, `move` and `counts`.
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
