// Checks all indexes of a segment, and decides which problems are corruption and which are only warnings.
import { type LogFileKind, logFileName } from '../file-names.ts'
import type { AbortedTransaction } from '../lookup/transaction-index.ts'
import type { StoredBatch } from '../segment/stored-batch.ts'
import { EntryReader } from './entry-reader.ts'
import {
  type IndexCheck,
  OFFSET_ENTRY_BYTES,
  OffsetIndexCheck,
  TIME_ENTRY_BYTES,
  TimeIndexCheck
} from './index-check.ts'
import { type AddIssue, type CheckedFile, reporterFor, type VerifyOptions, type VerifyTarget } from './report.ts'
import type { ProducerReplay } from './snapshot-check.ts'
import { TransactionIndexCheck } from './transaction-check.ts'

export interface IndexesJob extends VerifyTarget {
  readonly baseOffset: number
  /** The next segment's base offset, or −1 for the last segment. */
  readonly nextBaseOffset: number
  /** The checkpointed recovery point, or −1 if there is none. */
  readonly recoveryPoint: number
  /** Whether the log directory was shut down cleanly, so that no write can be incomplete. */
  readonly isClean: boolean
  readonly options: VerifyOptions
  readonly replay: ProducerReplay
}

/**
 * Compares a segment's indexes with its batches. Indexes are caches, so a missing one is not corruption. A wrong one is
 * only a warning if the segment was written shortly before an unclean shutdown.
 */
export class SegmentIndexesCheck {
  readonly #job: IndexesJob
  readonly #isFlushed: boolean
  readonly #offsetIndexCheck: IndexCheck | null
  readonly #timeIndexCheck: IndexCheck | null
  readonly #txnIndexCheck: TransactionIndexCheck | null

  /** Throws DiskError. */
  constructor(job: IndexesJob) {
    const { baseOffset, nextBaseOffset, recoveryPoint, isClean } = job
    this.#job = job
    this.#isFlushed = isClean || (nextBaseOffset >= 0 && (recoveryPoint < 0 || nextBaseOffset <= recoveryPoint))
    this.#offsetIndexCheck = this.#open('index', (path, addIssue) => {
      const reader = new EntryReader(job.disk, { path, entryBytes: OFFSET_ENTRY_BYTES }, addIssue)
      return new OffsetIndexCheck(reader, baseOffset)
    })
    this.#timeIndexCheck = this.#open('timeindex', (path, addIssue) => {
      const reader = new EntryReader(job.disk, { path, entryBytes: TIME_ENTRY_BYTES }, addIssue)
      return new TimeIndexCheck(reader, baseOffset)
    })
    const { knownFrom } = job.replay
    this.#txnIndexCheck = this.#open(
      'txnindex',
      (path, addIssue) =>
        new TransactionIndexCheck({ disk: job.disk, path, addIssue, knownFrom, isFlushed: this.#isFlushed })
    )
  }

  batch(batch: StoredBatch, position: number): void {
    this.#offsetIndexCheck?.batch(batch, position)
    this.#timeIndexCheck?.batch(batch, position)
  }

  checkAborted(transaction: AbortedTransaction, isExact: boolean): void {
    this.#txnIndexCheck?.checkAborted(transaction, isExact)
    if (this.#txnIndexCheck === null && isExact && this.#isFlushed) {
      const message = `missing; a transaction was aborted at offset ${transaction.lastOffset}, which Apache Kafka would miss`
      reporterFor(this.#job.report, this.#path('txnindex'))('warning', 'missing-index', -1, message)
    }
  }

  skipTo(position: number, offset: number): void {
    this.#offsetIndexCheck?.skipTo(position, offset)
    this.#timeIndexCheck?.skipTo(position, offset)
  }

  end(segment: { endOffset: number; maxTimestampMs: number; isExact: boolean; hasBatches: boolean }): void {
    const { nextBaseOffset } = this.#job
    this.#offsetIndexCheck?.end()
    this.#timeIndexCheck?.end()
    this.#txnIndexCheck?.end({ ...segment, nextBaseOffset })
    if (this.#offsetIndexCheck !== null)
      this.#report('index', this.#offsetIndexCheck.reader.fileBytes, { entries: this.#offsetIndexCheck.reader.count })
    else if (segment.hasBatches) this.#reportMissing('index')
    if (this.#timeIndexCheck !== null)
      this.#report('timeindex', this.#timeIndexCheck.reader.fileBytes, { entries: this.#timeIndexCheck.reader.count })
    else if (segment.hasBatches) this.#reportMissing('timeindex')
    if (this.#txnIndexCheck !== null) {
      this.#report('txnindex', this.#txnIndexCheck.reader.fileBytes, {
        abortedTransactions: this.#txnIndexCheck.reader.count
      })
    }
  }

  close(): void {
    this.#offsetIndexCheck?.reader.close()
    this.#timeIndexCheck?.reader.close()
    this.#txnIndexCheck?.reader.close()
  }

  #report(kind: LogFileKind, bytes: number, counts: CheckedFile['counts']): void {
    this.#job.report.file({ path: this.#path(kind), kind, bytes, counts })
  }

  #reportMissing(kind: LogFileKind): void {
    const message = 'missing; it is rebuilt on demand'
    this.#job.report.finding({ severity: 'info', code: 'missing-index', path: this.#path(kind), position: -1, message })
  }

  #path(kind: LogFileKind): string {
    return `${this.#job.directory}/${logFileName(this.#job.baseOffset, kind)}`
  }

  #open<T>(kind: LogFileKind, open: (path: string, addIssue: AddIssue) => T): T | null {
    const path = this.#path(kind)
    if (!this.#job.disk.exists(path)) return null
    const addIssue: AddIssue = (severity, code, position, message) => {
      const isDowngraded = severity === 'damage' && !this.#isFlushed
      const text = isDowngraded ? `${message}; it is rebuilt at the next start` : message
      this.#job.report.finding({ severity: isDowngraded ? 'warning' : severity, code, path, position, message: text })
    }
    return open(path, addIssue)
  }
}
