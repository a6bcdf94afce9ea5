// What share partitions report to metrics and the log.

export interface QueueName {
  readonly groupId: string
  readonly topic: string
  readonly partition: number
}

/**
 * How a job left its queue. `discarded`: it was rejected or out of attempts, and the group has no dead-letter topic.
 * `deleted`: retention, DeleteRecords or compaction removed it first.
 */
export type JobOutcome = 'completed' | 'dead_lettered' | 'discarded' | 'deleted'

/** Why an attempt ended without a result. */
export type RetryCause = 'released' | 'lock_expired' | 'session_closed'

/** The probe of one share partition. */
export interface QueueProbe {
  delivered(count: number): void
  finished(outcome: JobOutcome, count: number): void
  retried(cause: RetryCause): void
  /** The job is dead-lettered if the group has a dead-letter topic, and otherwise delivered without a delay. */
  invalidDelay(offset: number, problem: string): void
  /** The jobs stay in the queue, and the write is retried. */
  deadLetterFailed(error: Error): void
  /** The state could not be loaded or written, or the log could not be read. Workers retry. */
  failed(error: Error): void
  /** The share partition is no longer loaded on this broker. */
  closed(): void
}

export interface ShareProbe {
  opened(name: QueueName): QueueProbe
}

/** The jobs below `nextOffset`. Those from there on have not been read, and are all unfinished. */
export interface QueueStats {
  readonly startOffset: number
  readonly nextOffset: number
  readonly ready: number
  readonly inFlight: number
  /** Waiting for the time in their delay header. */
  readonly delayed: number
  readonly backingOff: number
  /** Waiting for an earlier job with the same key. */
  readonly blockedByKey: number
  readonly deadLettersPending: number
  /** A limit is reached, so the records from `nextOffset` on wait until jobs have finished. */
  readonly isFull: boolean
  /** The age of the oldest job, counted from the end of its delay. Null: there is none, or all are delayed. */
  readonly oldestAgeMs: number | null
}

const nothing = (): void => {}

export const SILENT_SHARE_PROBE: ShareProbe = {
  opened: () => ({
    delivered: nothing,
    finished: nothing,
    retried: nothing,
    invalidDelay: nothing,
    deadLetterFailed: nothing,
    failed: nothing,
    closed: nothing
  })
}
