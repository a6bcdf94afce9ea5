// Finds and counts the records of one log that a consumer has yet to receive, for consumer lag.
import {
  findUnread,
  type Log,
  type RecordCount,
  RecordCounts,
  type SearchedLog,
  type Unread
} from '@streambus/storage-log'
import { tryRead } from './log-dirs/disk-failure.ts'

type Range = Parameters<typeof findUnread>[1]

/** `withAborted`: the consumer is read_uncommitted. A result is null if the records cannot be read now. */
export class UnreadRecords {
  readonly #log: Log
  #committedCounts: RecordCounts | null = null
  #countsWithAborted: RecordCounts | null = null

  constructor(log: Log) {
    this.#log = log
  }

  find(range: Range, cachedResult: Unread | null, withAborted: boolean): Unread | null {
    return tryRead(() => findUnread(this.#view(withAborted), range, cachedResult))
  }

  count(range: Range, withAborted: boolean): RecordCount | null {
    const counts = withAborted
      ? (this.#countsWithAborted ??= new RecordCounts())
      : (this.#committedCounts ??= new RecordCounts())
    return tryRead(() => counts.count(this.#view(withAborted), range))
  }

  /** For a read_uncommitted consumer, no transaction is aborted. */
  #view(withAborted: boolean): SearchedLog {
    const log = this.#log
    if (!withAborted) return log
    return { logStartOffset: log.logStartOffset, lookUp: find => log.lookUp(find), abortedTransactions: () => [] }
  }
}
