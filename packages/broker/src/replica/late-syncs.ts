// Runs the fsyncs of crash recovery concurrently instead of one log at a time.
import type { Clock } from '@streambus/base'
import type { Log } from '@streambus/storage-log'

const POLL_MS = 2

type SyncedLog = Pick<Log, 'durableEndOffset' | 'logEndOffset' | 'requestSync'>

export class LateSyncs {
  readonly #clock: Pick<Clock, 'after'>
  readonly #logs = new Set<SyncedLog>()

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock
  }

  /** Starts the log's fsync, if it needs one. */
  add(log: SyncedLog): void {
    if (log.durableEndOffset >= log.logEndOffset) return
    log.requestSync()
    this.#logs.add(log)
  }

  /** Resolves when all logs are durable. A failed fsync is fatal. */
  async over(): Promise<void> {
    for (;;) {
      for (const log of this.#logs) if (log.durableEndOffset >= log.logEndOffset) this.#logs.delete(log)
      if (this.#logs.size === 0) return
      await new Promise<void>(resolve => this.#clock.after(POLL_MS, resolve))
    }
  }
}
