// Starts and stops the periodic log maintenance: retention, checkpoints and compaction.
import type { ConfigValues } from '../config/schema.ts'
import type { Housekeeping } from './housekeeping.ts'
import type { LogCleaner } from './log-dirs/cleaner/cleaner.ts'
import type { RetentionClock } from './retention-clock.ts'

export interface LogMaintenance {
  /** The clock of every expiry. */
  readonly retentionClock: RetentionClock
  readonly housekeeping: Housekeeping
  readonly cleaner: LogCleaner
  /** Call once, after the partitions have been opened. */
  start(): void
  /** For tests that advance the clock: resolves when retention and compaction have run on every replica. */
  catchUp(): Promise<void>
  /** Resolves when the running work has finished. */
  stop(): Promise<void>
}

export function logMaintenance(
  { retentionClock, housekeeping, cleaner }: Pick<LogMaintenance, 'retentionClock' | 'housekeeping' | 'cleaner'>,
  uploader: { catchUp(): Promise<void> } | null,
  settings: () => ConfigValues,
  cleanupPauses: { start(): void; stop(): void }
): LogMaintenance {
  return {
    retentionClock,
    housekeeping,
    cleaner,
    start() {
      // Clock jumps are measured from this first reading.
      retentionClock.nowMs()
      cleanupPauses.start()
      housekeeping.start()
      housekeeping.checkpointRecovered()
      if (settings()['log.cleaner.enable']) cleaner.start()
    },
    async catchUp() {
      await housekeeping.catchUp()
      if (uploader !== null) {
        await uploader.catchUp()
        await housekeeping.catchUp()
      }
      if (settings()['log.cleaner.enable']) await cleaner.catchUp()
    },
    async stop() {
      cleanupPauses.stop()
      housekeeping.stop()
      await cleaner.stop()
    }
  }
}
