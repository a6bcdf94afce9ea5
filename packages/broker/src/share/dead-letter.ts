// The interface through which a share partition writes dead letters.
import type { BatchRecord } from '@streambus/protocol/records'
import type { ErrorText } from './error-text.ts'
import type { SharePartitionName } from './share-reporter.ts'

export type ArchiveCause = 'rejected' | 'exhausted' | 'invalid_delay'

export interface DeadLetter {
  readonly record: BatchRecord
  readonly deliveryCount: number
  readonly cause: ArchiveCause
  readonly error: ErrorText | null
}

/** The whole dead-letter topic is unwritable, so the dead letters are retried in their original order. */
export class DeadLetterTopicError extends Error {}

export interface DeadLetterSink {
  /**
   * Writes to the group's dead-letter topic. Resolves with one result for each dead letter, in order: null if it is
   * durable, or the error. Never rejects.
   */
  write(sharePartition: SharePartitionName, letters: readonly DeadLetter[]): Promise<readonly (Error | null)[]>
}
