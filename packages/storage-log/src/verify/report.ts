// The types of a `verify-log` report: findings with their severity and code, and the files that were checked.
import type { Disk } from '@streambus/base'
/**
 * `damage`: data is corrupt, or files contradict each other. `warning`: an effect of an unclean shutdown, which the
 * next startup repairs. `info`: not a problem.
 */
export type Severity = 'damage' | 'warning' | 'info'

export type IssueCode =
  /** Issues with batches. */
  | 'bad-batch'
  | 'bad-crc'
  | 'bad-header'
  | 'bad-records'
  | 'unchecked-records'
  | 'offset-order'
  | 'offset-gap'
  | 'epoch-order'
  /** Issues with the end of a log. */
  | 'torn-tail'
  | 'lost-sectors'
  | 'zero-tail'
  | 'lost-records'
  /** Issues with indexes, snapshots, checkpoints and other files. */
  | 'bad-index'
  | 'missing-index'
  | 'bad-snapshot'
  | 'unchecked-snapshot'
  | 'bad-epochs'
  | 'bad-checkpoint'
  | 'leftover'
  | 'quarantined'
  | 'unknown-file'
  | 'unreadable'

export interface LogIssue {
  readonly severity: Severity
  readonly code: IssueCode
  readonly path: string
  /** The byte position of the problem in the file, or −1 if no single byte is at fault. */
  readonly position: number
  readonly message: string
  /** For unreadable records: the next readable offset, or null if there is none. */
  readonly nextOffset?: number | null
}

/** The summary of one verified file. */
export interface CheckedFile {
  readonly path: string
  readonly kind: string
  readonly bytes: number
  /** The number of items in the file by kind, such as batches, records or entries. */
  readonly counts: Readonly<Record<string, number>>
}

/** Receives the results in any order, except that `file` is called after all findings about that file. */
export interface VerifyReport {
  finding(finding: LogIssue): void
  file(file: CheckedFile): void
  /** Reports the segment bytes read since the last call. A returned promise is awaited, so that other tasks can run. */
  progress?(bytes: number): Promise<void> | void
}

/** The directory to verify, and the receiver of the results. */
export interface VerifyTarget {
  readonly disk: Disk
  readonly directory: string
  readonly report: VerifyReport
}

export interface VerifyOptions {
  /** Whether offset gaps are errors. Only compaction leaves legitimate gaps. Default false. */
  readonly noGaps?: boolean
  /** Whether a running broker is writing to the files, so that a log's tail may be incomplete. Default false. */
  readonly isLive?: boolean
  /** For a batch above this size, only the CRC is verified, not the records. Default 128 MiB. */
  readonly batchBytesMax?: number
  /** The records of a batch that decompresses to more than this size are not verified. Default 256 MiB. */
  readonly decompressedBytesMax?: number
  /** With more producers than this, producer snapshots are no longer compared with the batches. Default 1,000,000. */
  readonly producersMax?: number
}

/** Reports a finding about one file. */
export type AddIssue = (severity: Severity, code: IssueCode, position: number, message: string) => void

export function reporterFor(report: VerifyReport, path: string): AddIssue {
  return (severity, code, position, message) => report.finding({ severity, code, path, position, message })
}
