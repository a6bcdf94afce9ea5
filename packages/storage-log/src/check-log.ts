// Checks and fsyncs a log after a crash, so that opening it afterwards is quick. It may run in another thread; no other
// code may use the log meanwhile.
import { DiskError } from '@streambus/base'
import { isShortage } from './errors.ts'
import { Log } from './log.ts'
import { REPLAY_BYTES_MAX } from './log-layout.ts'
import type { LogOptions } from './log-options.ts'

/** Pass these fields to `Log.open` together with `cleanStart`, and the log opens with a few small reads. */
export interface CheckedLog {
  /** All records below this offset are durable. */
  readonly recoveryPoint: number
  readonly checkedMs: number
}

/** Throws LogCorrupt and DiskError as `Log.open` does. */
export function checkLog(options: LogOptions): CheckedLog {
  const startedMs = options.clock.monotonicMs()
  const log = Log.open(options)
  try {
    log.saveCaches()
    if (log.activeSegment.sizeBytes > REPLAY_BYTES_MAX) log.snapshotProducers()
  } catch (error) {
    // If the caches cannot be written, the next open scans the segment instead.
    if (!(error instanceof DiskError && isShortage(error))) throw error
  } finally {
    log.closeUnclean()
  }
  return { recoveryPoint: log.logEndOffset, checkedMs: options.clock.monotonicMs() - startedMs }
}
