// The interface of a log that the journal uses.
import type { DiskError } from '@streambus/base'
import type { Segment } from '../segment/segment.ts'

/** A log that has written something. */
export interface JournaledLog {
  /** Name of the log's directory. */
  readonly name: string
  readonly segment: Segment
  /** What is to become durable of the segment's file. Not known: −1, and then the file itself has to be synced. */
  readonly fromBytes: number
  readonly untilBytes: number
  /** The fsync has not begun yet, so it can also cover the writes for which another one was requested. */
  extend(): void
  /** It is durable, or the disk has failed. What was written meanwhile may be taken at once. */
  synced(error: DiskError | null): void
  /** After `synced`: whoever waits for that may hear of it. */
  tell(): void
  /** Its own file has to be synced instead. */
  syncFile(): void
  /**
   * Its own file is to have all that the journal has of it: `done` is called when it has, or when the disk has failed.
   * False: it has already.
   */
  settle(done: (error: DiskError | null) => void): boolean
}
