// Checks every log directory at least once a second for stalled fsyncs and low disk space.

import { assert, type DiskError, type Timer } from '@streambus/base'
import type { LogDirectory } from '@streambus/storage-log'
import { type BallastProbe, BallastWatch } from './ballast-watch.ts'
import { DirectoryState, type MonitorContext } from './directory-state.ts'
import { type SpaceProbe, SpaceWatch } from './space-watch.ts'
import { type StallProbe, StallWatch } from './stall-watch.ts'

const PERIOD_MS = 1_000
/** A small disk can fill within a second, so the check interval shrinks with the free space. */
const SPACE_MS_MIN = 50
/** The assumed maximum write rate, from which the check interval is computed. */
const BYTES_PER_MS = 100_000

export interface DiskWatchProbe extends StallProbe, SpaceProbe, BallastProbe {}

export interface DiskWatchOptions extends MonitorContext<DiskWatchProbe> {
  readonly directories: readonly LogDirectory[]
  /** The duration in ms of the oldest pending fsync in a directory; 0 if there is none. */
  readonly syncRunningMs: (directory: LogDirectory, nowMs: number) => number
  /**
   * Called once, after which monitoring stops. The process must exit, because the directory's fsyncs never complete.
   */
  readonly onStuck: (error: DiskError) => void
}

export class DiskWatch {
  readonly #options: DiskWatchOptions
  readonly #states: ReadonlyMap<LogDirectory, DirectoryState>
  readonly #watches: readonly { readonly stalls: StallWatch; readonly space: SpaceWatch; state: DirectoryState }[]
  readonly #ballasts: BallastWatch
  #timer: Timer | null = null
  #spaceTimer: Timer | null = null
  #checkedMs: number

  constructor(options: DiskWatchOptions) {
    const { clock, syncRunningMs } = options
    this.#options = options
    this.#checkedMs = clock.monotonicMs()
    this.#states = new Map(
      options.directories.map(directory => [directory, new DirectoryState(directory.path, directory.ballast)])
    )
    this.#watches = [...this.#states].map(([directory, state]) => {
      const onStuck = (error: DiskError): void => this.#stuck(error)
      const runningMs = (nowMs: number): number => syncRunningMs(directory, nowMs)
      return {
        state,
        stalls: new StallWatch({ ...options, state, syncRunningMs: runningMs, onStuck }),
        space: new SpaceWatch({ ...options, state })
      }
    })
    this.#ballasts = new BallastWatch(options, this.#states)
  }

  /** The state of a directory; always the same object. */
  stateOf(directory: LogDirectory): DirectoryState {
    const state = this.#states.get(directory)
    assert(state !== undefined, 'every log directory is watched')
    return state
  }

  /** Releases the ballast of the log directory that contains `path`, because its disk is full. */
  releaseBallastIn(path: string): boolean {
    for (const state of this.#states.values()) if (path.startsWith(`${state.path}/`)) return state.releaseBallast()
    return false
  }

  /**
   * Why no partitions may be created: the ballast is in use in the directory of `path`, which holds the metadata, or in
   * all log directories. Null if they may.
   */
  diskFullReason(path: string): string | null {
    const full = [...this.#states.values()].filter(({ isFull }) => isFull)
    const own = full.find(state => path.startsWith(`${state.path}/`))
    const blocking = own ?? (full.length === this.#states.size ? full[0] : undefined)
    return blocking?.rejection ?? null
  }

  /** Called after startup. Allocates the ballast as soon as there is space, and rejects producers until then. */
  reserveBallast(): void {
    this.#ballasts.start()
  }

  start(): void {
    this.#checkedMs = this.#options.clock.monotonicMs()
    this.#scheduleStallCheck()
    // Immediately, so that a broker that starts on a full disk does not accept writes for a second.
    this.#checkSpace()
  }

  /** Checks the free space without waiting for the next interval. */
  checkSpaceNow(): void {
    if (this.#spaceTimer === null) return
    this.#spaceTimer.cancel()
    this.#checkSpace()
  }

  stop(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#spaceTimer?.cancel()
    this.#spaceTimer = null
    this.#ballasts.stop()
  }

  #scheduleStallCheck(): void {
    this.#timer = this.#options.clock.after(PERIOD_MS, () => {
      this.#scheduleStallCheck()
      this.#checkStalls()
    })
  }

  #checkSpace(): void {
    this.#ballasts.check()
    let leftBytes = Number.POSITIVE_INFINITY
    for (const { space, state } of this.#watches) {
      // statfs on an unresponsive device may block indefinitely.
      if (!state.isStalled) leftBytes = Math.min(leftBytes, space.check())
    }
    const delayMs = Math.min(PERIOD_MS, Math.max(SPACE_MS_MIN, leftBytes / BYTES_PER_MS))
    this.#spaceTimer = this.#options.clock.after(delayMs, () => this.#checkSpace())
  }

  #checkStalls(): void {
    const nowMs = this.#options.clock.monotonicMs()
    const gapMs = nowMs - this.#checkedMs
    this.#checkedMs = nowMs
    const pausedMs = gapMs > 2 * PERIOD_MS ? gapMs - PERIOD_MS : 0
    for (const { stalls, space, state } of this.#watches) {
      const wasStalled = state.isStalled
      stalls.check(nowMs, pausedMs)
      // The free space was not checked during the stall.
      if (wasStalled && !state.isStalled) space.check()
    }
  }

  #stuck(error: DiskError): void {
    if (this.#timer === null) return
    this.stop()
    this.#options.onStuck(error)
  }
}
