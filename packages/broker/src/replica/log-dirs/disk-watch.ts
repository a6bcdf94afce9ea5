// Checks every log directory at least once a second for stalled fsyncs, lost files and low disk space.

import { assert, type DiskError } from '@streambus/base'
import type { PeriodicTask, PeriodicTasks } from '@streambus/base/scheduling'
import type { LogDirectory } from '@streambus/storage-log'
import { type BallastReporter, BallastWatch } from './ballast-watch.ts'
import { DirectoryState, type MonitorContext } from './directory-state.ts'
import { tryDisk } from './disk-failure.ts'
import type { LossWatch } from './loss-watch.ts'
import { type SpaceReporter, SpaceWatch, type SpareSpace, spaceShortage, spareSpace } from './space-watch.ts'
import { type StallReporter, StallWatch } from './stall-watch.ts'

const CHECK_INTERVAL_MS = 1_000
/** A small disk can fill within a second, so the check interval shrinks with the free space. */
const SPACE_CHECK_MS_MIN = 50
/** The assumed maximum write rate, from which the check interval is computed. */
const WRITE_BYTES_PER_MS = 1_000_000

/** Keeps the event loop responsive while many replicas are evicted. */
const EVICTIONS_PER_CHECK_MAX = 20
/** How much one check evicts while writes fail, if the free space does not show how much is missing. */
const QUOTA_EVICTION_BYTES = 64 * 1024 * 1024

export interface DiskWatchReporter extends StallReporter, SpaceReporter, BallastReporter {}

export interface DiskWatchOptions extends MonitorContext<DiskWatchReporter> {
  readonly tasks: PeriodicTasks
  readonly directories: readonly LogDirectory[]
  /** The duration in ms of the oldest pending fsync in a directory; 0 if there is none. */
  readonly syncRunningMs: (directory: LogDirectory, nowMs: number) => number
  readonly losses: Pick<LossWatch, 'findFailure'>
  /** Called once, after which monitoring stops. The process must exit, because no write can become durable. */
  readonly onStuck: (error: DiskError) => void
  /** The files of deleted topics that can still be undeleted. */
  readonly retained: {
    exist(): boolean
    /** Whether files are being erased, whose space is not free yet. */
    isErasing(): boolean
    /** Starts to erase one replica per step, and yields its size. */
    evict(directory: LogDirectory, isUrgent: boolean): Iterable<number>
  }
}

export class DiskWatch {
  readonly #options: DiskWatchOptions
  readonly #states: ReadonlyMap<LogDirectory, DirectoryState>
  readonly #monitors: readonly { readonly stalls: StallWatch; readonly space: SpaceWatch; state: DirectoryState }[]
  readonly #ballastWatch: BallastWatch
  #stallTask: PeriodicTask | null = null
  #spaceTask: PeriodicTask | null = null
  #spaceIntervalMs = CHECK_INTERVAL_MS
  #lastCheckMs: number

  constructor(options: DiskWatchOptions) {
    const { clock, syncRunningMs } = options
    this.#options = options
    this.#lastCheckMs = clock.monotonicMs()
    this.#states = new Map(
      options.directories.map(directory => [directory, new DirectoryState(directory.path, directory.ballast)])
    )
    this.#monitors = [...this.#states].map(([directory, state]) => {
      const onStuck = (error: DiskError): void => this.#onStuck(error)
      const runningMs = (nowMs: number): number => syncRunningMs(directory, nowMs)
      return {
        state,
        stalls: new StallWatch({ ...options, state, syncRunningMs: runningMs, onStuck }),
        space: new SpaceWatch({ ...options, state })
      }
    })
    this.#ballastWatch = new BallastWatch(options, this.#states)
  }

  /** The state of a directory; always the same object. */
  stateOf(directory: LogDirectory): DirectoryState {
    const state = this.#states.get(directory)
    assert(state !== undefined, 'every log directory is watched')
    return state
  }

  /** Releases the reserve file of the log directory that contains `path`, because its disk is full. */
  releaseBallastIn(path: string): boolean {
    for (const state of this.#states.values()) if (path.startsWith(`${state.path}/`)) return state.releaseBallast()
    return false
  }

  /**
   * The reason to reject new partitions, or null. They are rejected if all log directories are full, or if the one that
   * contains `path`, the location of the metadata, is full.
   */
  diskFullReason(path: string): string | null {
    const fullDirs = [...this.#states.values()].filter(({ isFull }) => isFull)
    const metadataDir = fullDirs.find(state => path.startsWith(`${state.path}/`))
    const blockingDir = metadataDir ?? (fullDirs.length === this.#states.size ? fullDirs[0] : undefined)
    return blockingDir?.rejection ?? null
  }

  /** Null if a disk is stalled, or its free space cannot be read. */
  spareSpace(): SpareSpace | null {
    const { disk, limits } = this.#options
    const spaces = [...this.#states.values()].map(each =>
      each.isStalled ? null : tryDisk(() => disk.space(each.path))
    )
    return spaces.every(space => space !== null) ? spareSpace(spaces, limits()) : null
  }

  /** Called after startup. Allocates the reserve files as soon as there is space, and rejects producers until then. */
  reserveBallast(): void {
    this.#ballastWatch.start()
  }

  start(): void {
    this.#lastCheckMs = this.#options.clock.monotonicMs()
    const { tasks } = this.#options
    this.#stallTask = tasks.repeat({ name: 'disk_stalls', isCritical: true, intervalMs: CHECK_INTERVAL_MS }, () =>
      this.#checkStalls()
    )
    // Check immediately, so that a broker that starts on a full disk does not accept writes for a second.
    this.#spaceTask = tasks.repeat(
      { name: 'disk_space', isCritical: true, intervalMs: () => this.#spaceIntervalMs, firstDelayMs: 'now' },
      () => this.#checkSpace()
    )
    this.#checkLosses()
  }

  /** Checks the free space without waiting for the next interval. */
  checkSpaceNow(): void {
    if (this.#spaceTask === null) return
    this.#checkSpace()
    this.#spaceTask?.runAfter(this.#spaceIntervalMs)
  }

  stop(): void {
    this.#stallTask?.stop()
    this.#stallTask = null
    this.#spaceTask?.stop()
    this.#spaceTask = null
    this.#ballastWatch.stop()
  }

  #checkSpace(): void {
    let headroomBytes = Number.POSITIVE_INFINITY
    for (const [directory, state] of this.#states) {
      if (this.#evictIfLow(directory, state)) headroomBytes = 0
    }
    this.#ballastWatch.check()
    for (const { space, state } of this.#monitors) {
      // statfs on an unresponsive device may block indefinitely.
      if (!state.isStalled) headroomBytes = Math.min(headroomBytes, space.check())
    }
    this.#spaceIntervalMs = Math.min(
      CHECK_INTERVAL_MS,
      Math.max(SPACE_CHECK_MS_MIN, headroomBytes / WRITE_BYTES_PER_MS)
    )
  }

  /** Returns true if more replicas have to be evicted than one check may. */
  #evictIfLow(directory: LogDirectory, state: DirectoryState): boolean {
    const { disk, limits, retained } = this.#options
    if (state.isStalled || !retained.exist()) return false
    const space = tryDisk(() => disk.space(directory.path))
    const { lowBytes = 0, urgentBytes = 0 } = space === null ? {} : spaceShortage(space, limits())
    // A disk quota fails writes although the file system has free space.
    const quotaBytes = state.isOutOfSpace ? QUOTA_EVICTION_BYTES : 0
    // Count the evicted bytes instead of measuring again, because large files free their space asynchronously.
    let missingBytes = retained.isErasing() ? urgentBytes : Math.max(lowBytes, urgentBytes, quotaBytes)
    if (missingBytes <= 0) return false
    let count = 0
    for (const bytes of retained.evict(directory, urgentBytes > 0 || state.isOutOfSpace)) {
      missingBytes -= bytes
      if (missingBytes <= 0) return false
      if (++count === EVICTIONS_PER_CHECK_MAX) return true
    }
    return false
  }

  #checkStalls(): void {
    const nowMs = this.#options.clock.monotonicMs()
    const gapMs = nowMs - this.#lastCheckMs
    this.#lastCheckMs = nowMs
    const pausedMs = gapMs > 2 * CHECK_INTERVAL_MS ? gapMs - CHECK_INTERVAL_MS : 0
    for (const { stalls, space, state } of this.#monitors) {
      const wasStalled = state.isStalled
      stalls.check(nowMs, pausedMs)
      // The free space was not checked during the stall.
      if (wasStalled && !state.isStalled) space.check()
    }
    this.#checkLosses()
  }

  #checkLosses(): void {
    const failure = this.#options.losses.findFailure(this.#states.values())
    if (failure !== null) this.#onStuck(failure)
  }

  #onStuck(error: DiskError): void {
    if (this.#stallTask === null) return
    this.stop()
    this.#options.onStuck(error)
  }
}
