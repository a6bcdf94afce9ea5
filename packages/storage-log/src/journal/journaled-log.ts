// The interface of a log that the journal uses.
import type { DiskError } from '@streambus/base'
import type { Segment } from '../segment/segment.ts'

/** The journal's view of a log with unsynced writes. */
export interface JournaledLog {
  /** Name of the log's directory. */
  readonly name: string
  readonly segment: Segment
  /** The byte range of the segment to make durable. If it is unknown (−1), the segment file itself must be fsynced. */
  readonly fromBytes: number
  readonly untilBytes: number
  /** Called just before the frame is written, to extend the range by later writes that also requested an fsync. */
  extend(): void
  /** Called when the range is durable or the fsync has failed. The log may queue its next range immediately. */
  synced(error: DiskError | null): void
  /** Called after `synced`, to notify the log's listeners. */
  tell(): void
  /** Called instead of `synced` if the log must fsync its own segment. */
  syncFile(): void
  /**
   * Fsyncs the segment, so that its journal entries are no longer needed, and then calls `done`. Returns false without
   * calling `done` if the segment is already fsynced.
   */
  settle(done: (error: DiskError | null) => void): boolean
}
