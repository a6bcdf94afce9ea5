// The public types of `getJob`, `cancel` and `counts`.
import type { Job } from './types.ts'

/** The unfinished jobs of a queue, by state. */
export interface JobCounts {
  /** Available to a worker. Beyond 1,000 ready jobs in a partition, its later jobs count as ready even if they wait. */
  readonly ready: number
  /** Locked by a worker. */
  readonly inFlight: number
  /** Waiting for the time of the first attempt. */
  readonly delayed: number
  /** Waiting for the time of the next attempt. */
  readonly backingOff: number
  /** Waiting for an earlier job with the same key, for an open transaction, or for a partition that is at a limit. */
  readonly blocked: number
  /** Failed permanently, but not yet written to the dead-letter topic. */
  readonly deadLetterPending: number
}

export type JobState = keyof JobCounts

/** A job's id, or its position, such as the result of `add`. */
export type JobReference = string | { readonly partition: number; readonly offset: number }

export interface JobStatus {
  readonly state: JobState
  /** The attempts so far, including one that is running. */
  readonly attempts: number
  /** The time that the job waits for, in milliseconds since the Unix epoch. Null if it does not wait for a time. */
  readonly runAt: number | null
}

export interface UnfinishedJob<Data = unknown> extends Omit<Job<Data>, 'attempt' | 'signal'>, JobStatus {}
