// Types of the options for opening a log, and for what is written to it and read from it.
import type { ByteSource, Clock, Disk, DiskError } from '@streambus/base'
import type { LogConfig } from './config.ts'
import type { Journal } from './journal/journal.ts'
import type { LogProbe } from './log-probe.ts'
import type { OpenFiles } from './segment/open-files.ts'

/** Where a batch comes from: only a client's sequence is checked, and a replica's offsets are kept. */
export type AppendOrigin = 'client' | 'coordinator' | 'replica' | 'raft'

export interface AppendOptions {
  readonly leaderEpoch: number
  readonly origin: AppendOrigin
  /** Admission of a transactional batch: see `transactionOf`. Without it, the batch's transaction is not verified. */
  readonly admission?: number
}

export interface AppendResult {
  /** `duplicate`: the batch is in the log already, at these offsets; success for the producer. */
  readonly kind: 'appended' | 'duplicate'
  /** −1 for a duplicate that is somewhere before `lastOffset`. */
  readonly baseOffset: number
  readonly lastOffset: number
  /** −1 unless the broker set the timestamps. */
  readonly logAppendTimeMs: number
}

export interface ReadOptions {
  readonly fromOffset: number
  /** Exclusive: the high watermark, or the last stable offset. */
  readonly untilOffset: number
  readonly bytesMax: number
  /** Read one whole batch even when it is larger than `bytesMax`. */
  readonly minOneBatch: boolean
  /** What is larger is left in the file and read when it is sent: see `ReadResult.late`. Default: nothing is. */
  readonly bytesAtOnce?: number
  /** Provides the buffer of a read that is not larger than `bytesAtOnce`. Default: the log's pool. */
  readonly pool?: ReadBufferPool
}

export interface ReadResult {
  /**
   * Whole batches, the first of which contains the offset asked for; null when there is nothing to read. Only their
   * beginning when there is `late`, and at least the first header.
   */
  readonly buffer: Buffer | null
  /** All of the batches, read piece by piece; null when `buffer` holds them. */
  readonly late: ByteSource | null
  /** Total size of all batches. */
  readonly bytes: number
  /** Where to read on. */
  readonly nextOffset: number
  /** Gives the buffer back; once, and only after every I/O that uses it has ended. */
  release(): void
}

/** Where read buffers come from; `BufferPool` of base is one. */
export interface ReadBufferPool {
  /** At least `bytes` long. */
  take(bytes: number): Buffer
  give(buffer: Buffer): void
}

export interface LogOptions {
  readonly disk: Disk
  /** The partition's own directory, `<log dir>/<topic>-<partition>`. Created when it is missing. */
  readonly directory: string
  readonly config: LogConfig
  readonly clock: Clock
  readonly probe: LogProbe
  /** Whether the log directory had a clean marker, or `checkLog` has just been here. */
  readonly cleanStart: boolean
  /** From the checkpoints of the log directory; unknown means 0. */
  readonly recoveryPoint?: number
  readonly logStartOffset?: number
  readonly firstDirtyOffset?: number
  /**
   * Told of each part of the active segment that was checked after an unclean stop: half of its bytes when they were
   * read, half when they were written again. Must not throw.
   */
  readonly onChecked?: (bytes: number) => void
  /**
   * After an unclean stop the log is there before what was not known to be durable is synced: `durableEndOffset` says
   * how far it is, and `requestSync` does the rest. Default: all is durable.
   */
  readonly syncsLater?: boolean
  /** How long `checkLog` took. Set only after `checkLog`: `cleanStart` then says nothing about the last stop. */
  readonly checkedMs?: number
  /** False for an owner that checks the log's completeness itself: `lostRanges` is not kept on disk. Default true. */
  readonly storesLostRanges?: boolean
  /** Buffers for reads. Default: a fresh one per read. */
  readonly buffers?: ReadBufferPool
  /** The log directory's journal. Default: each flush fsyncs the log's own file. */
  readonly journal?: Journal
  /** The files of all logs, so that many partitions do not exhaust the descriptors. Default: 64 for this log. */
  readonly openFiles?: OpenFiles
  /**
   * Called before records that may be checkpointed as durable are cut: the checkpoint must not promise more than
   * `offset` when it returns.
   */
  readonly lowerRecoveryPoint?: (offset: number) => void
  /** 0 … 1, taken once per log to spread rolls by time. Default 0. */
  readonly jitterShare?: number
  /**
   * The disk is full, and what frees space or must not fail needs room: gives up room that was kept for that. False
   * when there is none left; nothing is tried again then.
   */
  readonly makeRoom?: () => boolean
  /**
   * A truncation has failed after it began to change the files. The log has closed itself, and must be opened again
   * without `cleanStart`. Called before the truncation throws `error`, unless `onFatal` was.
   */
  readonly onTruncationFailed?: (error: Error) => void
  /** A disk error after which nothing may be acknowledged any more. The process has to end. */
  readonly onFatal: (error: DiskError) => void
}
