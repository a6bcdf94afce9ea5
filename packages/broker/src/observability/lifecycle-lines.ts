// Writes log lines when the broker starts and stops.
import { resolve } from 'node:path'
import type { Clock } from '@streambus/base'
import type { Log } from './log.ts'

export class LifecycleLines {
  readonly #log: Log
  readonly #clock: Clock
  readonly #createdMs: number
  #startedMs: number | null = null
  #stoppingMs = 0

  constructor(log: Log, clock: Clock) {
    this.#log = log
    this.#clock = clock
    this.#createdMs = clock.monotonicMs()
  }

  started(at: {
    readonly kafka: readonly string[]
    readonly admin: string | null
    readonly logDirs: readonly string[]
  }): void {
    const nowMs = this.#clock.monotonicMs()
    this.#startedMs = nowMs
    const where = {
      kafka: at.kafka.join(','),
      admin: at.admin ?? 'none',
      log_dirs: at.logDirs.map(path => resolve(path)).join(','),
      pid: process.pid,
      node_version: process.version
    }
    this.#log.info('broker started', { event: 'broker_started', took_ms: rounded(nowMs - this.#createdMs), ...where })
  }

  notStarted(error: Error): void {
    this.#log.error('the broker cannot start', { event: 'broker_not_started', err: error })
  }

  cancelled(): void {
    this.#log.info('shutdown was requested before the broker was ready', { event: 'broker_start_cancelled' })
  }

  stopping(): void {
    this.#stoppingMs = this.#clock.monotonicMs()
    if (this.#startedMs !== null) this.#log.info('broker is stopping', { event: 'broker_stopping' })
  }

  stopped({ isClean }: { readonly isClean: boolean }): void {
    if (this.#startedMs === null) return
    const nowMs = this.#clock.monotonicMs()
    const times = {
      took_ms: rounded(nowMs - this.#stoppingMs),
      uptime_seconds: rounded((nowMs - this.#startedMs) / 1000)
    }
    this.#log.info('broker stopped', { event: 'broker_stopped', is_clean: isClean, ...times })
    this.#startedMs = null
  }
}

function rounded(value: number): number {
  return Math.round(value * 1000) / 1000
}
