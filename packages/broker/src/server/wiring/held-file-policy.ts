// Decides how long the broker blocks for a file that another program holds open on Windows, and logs such files.
import { type Clock, type DiskError, type HeldFileWait, parentOf } from '@streambus/base'
import type { Log } from '../../observability/logs/log.ts'
import type { RepeatedLines } from '../../observability/logs/repeated-lines.ts'

/** The total wait of a shutdown, after its last response. After that, the next startup recovers the logs. */
export const SHUTDOWN_WAIT_MS = 3_000
/** A running broker blocks at most this long per operation. */
const OPERATION_WAIT_MS_MAX = 15
/** It also blocks at most this long per second, however many files are held. */
const WAIT_MS_PER_SECOND_MAX = 50
/**
 * A virus scanner opens each file that was just written, so the broker waits longer for such a file. Postponed work
 * would write its temporary file again and never succeed, and each compaction would take its replica offline.
 */
const SCAN_MS_MAX = 1_000
/** Beyond this time per file, all these waits take at most a share of the time, and SCAN_MS_MAX in a row. */
const USUAL_SCAN_MS = 100
const SCAN_SHARE = 0.5
/** After a file has outlasted that wait, the short limits apply for this long. */
const SCAN_WAIT_PAUSE_MS = 10_000

export interface HeldFilePolicyOptions {
  readonly clock: Clock
  /** Called when a held file outlasts the wait of a running broker. */
  readonly onDelayed: (error: DiskError) => void
}

/** Returns an `onDelayed` that warns, with a limited rate per directory. */
export function heldFileLogger(log: Log, repeated: RepeatedLines): (error: DiskError) => void {
  const message = 'a file is in use, so the work that needs it is delayed: exclude log.dirs from scans and backups'
  return error => {
    const fields = { event: 'file_in_use', reason: error.message }
    repeated.remind(`held ${parentOf(error.path)}`, { log, level: 'warn', message, fields })
  }
}

export class HeldFilePolicy {
  readonly #options: HeldFilePolicyOptions
  /** What remains of the wait of a startup or shutdown. */
  #allowanceMs = 0
  #secondStartMs = Number.NEGATIVE_INFINITY
  #waitedMsInSecond = 0
  #scanWaitFromMs = Number.NEGATIVE_INFINITY
  /** When the waits for a scanner so far would be within their share of the time. */
  #scansPaidMs = Number.NEGATIVE_INFINITY
  /** When each recently written file was created or closed, oldest first. */
  readonly #writtenMs = new Map<string, number>()

  constructor(options: HeldFilePolicyOptions) {
    this.#options = options
  }

  /** Lets operations block for `totalMs` beyond the limits of a running broker. Zero restores those limits. */
  allow(totalMs: number): void {
    this.#allowanceMs = totalMs
  }

  readonly onWritten = (path: string): void => {
    const nowMs = this.#options.clock.monotonicMs()
    this.#writtenMs.delete(path)
    this.#writtenMs.set(path, nowMs)
    for (const [oldest, writtenMs] of this.#writtenMs) {
      if (nowMs - writtenMs < SCAN_MS_MAX) break
      this.#writtenMs.delete(oldest)
    }
  }

  readonly mayWait: HeldFileWait = (error, delayMs, waitedMs) => {
    if (waitedMs + delayMs <= OPERATION_WAIT_MS_MAX && this.#spendInSecond(delayMs)) return true
    if (this.#mayBeScanned(error, waitedMs) && (waitedMs < USUAL_SCAN_MS || this.#spendOnScan(delayMs))) return true
    this.#options.onDelayed(error)
    if (delayMs > this.#allowanceMs) return false
    this.#allowanceMs -= delayMs
    return true
  }

  #mayBeScanned({ code, path }: DiskError, waitedMs: number): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    const isNew = nowMs - waitedMs - (this.#writtenMs.get(path) ?? Number.NEGATIVE_INFINITY) < SCAN_MS_MAX
    // A rename fails with another code if its target is held.
    if (code !== 'EBUSY' || !isNew || nowMs < this.#scanWaitFromMs) return false
    if (waitedMs >= SCAN_MS_MAX) this.#scanWaitFromMs = nowMs + SCAN_WAIT_PAUSE_MS
    return waitedMs < SCAN_MS_MAX
  }

  #spendOnScan(delayMs: number): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    if (this.#scansPaidMs - nowMs > SCAN_MS_MAX) return false
    this.#scansPaidMs = Math.max(this.#scansPaidMs, nowMs) + delayMs / SCAN_SHARE
    return true
  }

  #spendInSecond(delayMs: number): boolean {
    const nowMs = this.#options.clock.monotonicMs()
    if (nowMs - this.#secondStartMs >= 1_000) {
      this.#secondStartMs = nowMs
      this.#waitedMsInSecond = 0
    }
    if (this.#waitedMsInSecond + delayMs > WAIT_MS_PER_SECOND_MAX) return false
    this.#waitedMsInSecond += delayMs
    return true
  }
}
