// Monitors slow fsyncs: first warns, then rejects producers, and finally exits the process.

import { DiskError } from '@streambus/base'
import type { DirectoryState, MonitorContext } from './directory-state.ts'

export interface StallWatchOptions extends MonitorContext<StallReporter> {
  readonly state: DirectoryState
  /** The duration in ms of the directory's oldest pending fsync; 0 if there is none. */
  readonly syncRunningMs: (nowMs: number) => number
  /** The device is unresponsive, and the process must exit. */
  readonly onStuck: (error: DiskError) => void
}

export interface StallReporter {
  /** Called at every check with the duration of the oldest pending fsync. */
  syncRunning(path: string, runningMs: number): void
  /** Called once per stall, when its duration exceeds the warning limit. */
  stalled(path: string, runningMs: number): void
  /** Called when producers are rejected, and with null when they are accepted again. */
  stallRejection(path: string, rejection: string | null): void
  stallEnded(path: string): void
}

interface ProcessPause {
  readonly endedMs: number
  readonly pausedMs: number
}

/**
 * Monitors the fsyncs of one directory. A device that is unresponsive for a minute has failed, so the process exits and
 * clients fail over to another broker.
 */
export class StallWatch {
  readonly #options: StallWatchOptions
  #pauses: ProcessPause[] = []
  #isReported = false
  #isRejecting = false

  constructor(options: StallWatchOptions) {
    this.#options = options
  }

  /**
   * Called about once a second. `pausedMs`: how long the process was paused before this call (SIGSTOP, a frozen VM).
   * That time is not counted, because an fsync may have completed during it.
   */
  check(nowMs: number, pausedMs: number): void {
    const { state, reporter, limits, onStuck } = this.#options
    const { warnMs, refuseMs, exitMs } = limits()
    const runningMs = this.#runningMs(nowMs, pausedMs)
    reporter.syncRunning(state.path, runningMs)
    const exceedsLimit = (limitMs: number): boolean => limitMs > 0 && runningMs > limitMs
    const stallText = `${state.path}: an fsync has been pending for ${Math.floor(runningMs / 1000)} s`
    if (exceedsLimit(exitMs)) {
      const message = `${stallText}, longer than log.dir.stall.exit.ms (${exitMs}): the disk is unresponsive`
      return onStuck(new DiskError({ code: 'ETIMEDOUT', operation: 'fdatasync', path: state.path, message }))
    }
    const rejection = exceedsLimit(refuseMs)
      ? `${stallText}, longer than log.dir.stall.refuse.ms (${refuseMs}): writes are rejected until it completes; check the disk`
      : null
    const warning = exceedsLimit(warnMs)
      ? `${stallText}, longer than log.dir.stall.warn.ms (${warnMs}): check the disk`
      : null
    state.setStall(warning, rejection)
    this.#report(runningMs, rejection)
  }

  #report(runningMs: number, rejection: string | null): void {
    const { state, reporter } = this.#options
    if (state.isStalled && !this.#isReported) reporter.stalled(state.path, runningMs)
    if ((rejection !== null) !== this.#isRejecting) reporter.stallRejection(state.path, rejection)
    if (!state.isStalled && this.#isReported) reporter.stallEnded(state.path)
    this.#isReported = state.isStalled
    this.#isRejecting = rejection !== null
  }

  #runningMs(nowMs: number, pausedMs: number): number {
    const runningMs = this.#options.syncRunningMs(nowMs)
    const startedMs = nowMs - runningMs
    if (pausedMs > 0) this.#pauses.push({ endedMs: nowMs, pausedMs })
    // Pauses that ended before the oldest pending fsync began are irrelevant.
    this.#pauses = runningMs === 0 ? [] : this.#pauses.filter(pause => pause.endedMs > startedMs)
    let unpausedMs = runningMs
    for (const pause of this.#pauses) unpausedMs -= pause.pausedMs
    return Math.max(0, unpausedMs)
  }
}
