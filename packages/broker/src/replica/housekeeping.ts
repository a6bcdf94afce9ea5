// Runs the periodic work of all partitions: request timeouts, flush.ms, retention, snapshots and checkpoints.
import { type Clock, type Disk, DiskError, type DiskWork, unlessHeldSteps } from '@streambus/base'
import {
  BackgroundTasks,
  type PeriodicTask,
  type PeriodicTasks,
  runInLockstep,
  Sleeper,
  type SteppedWork
} from '@streambus/base/scheduling'
import {
  BackgroundWriter,
  type CheckpointedLog,
  isDiskFull,
  isResourceExhausted,
  isTransient,
  type Log,
  type LogDirectory
} from '@streambus/storage-log'
import type { Replica } from './replica.ts'
import type { ReplicaManager } from './replica-manager.ts'
import type { RetentionClock } from './retention-clock.ts'
import { storeClockCheckpoint, writeClockCheckpoint } from './retention-clock-file.ts'

/** The resolution of acks=all timeouts. */
const TIMEOUT_CHECK_MS = 250
/** The resolution of `flush.ms` on an idle log. */
const FLUSH_CHECK_MS = 250
/** How soon a jump of the wall clock is detected. */
const CLOCK_CHECK_MS = 10_000
/** The retry interval for a partition that could not be opened because of a disk error. */
const RETRY_MS = 5_000
/** The interval of producer snapshots, which bounds how much of a log a restart reads to rebuild producer state. */
const SNAPSHOT_INTERVAL_MS = 600_000
/** The longest pause between two logs of a checkpoint or snapshot round, which leaves the disk to the producers. */
const LOG_PAUSE_MS_MAX = 20

export interface HousekeepingOptions {
  readonly clock: Clock
  readonly tasks: PeriodicTasks
  readonly disk: Disk
  readonly partitions: ReplicaManager
  readonly directories: readonly LogDirectory[]
  /** The clock that retention uses to compute the age of records. */
  readonly retentionClock: RetentionClock
  readonly retentionCheckMs: () => number
  readonly checkpointMs: () => number
  /** A write to a stalled disk could block the event loop, so its directory is skipped until the next round. */
  readonly isStalled: (directory: LogDirectory) => boolean
  /** Called when background work fails for lack of disk space. The work is retried in the next round. */
  readonly onShortage: (error: DiskError) => void
  /** Called for a disk error that is not transient. */
  readonly onFatal: (error: DiskError) => void
}

/**
 * Each task has one timer for all partitions, so that an idle partition costs nothing. Long tasks are time-sliced, and
 * each has at most one fsync in flight, off the event loop.
 */
export class Housekeeping {
  readonly #options: HousekeepingOptions
  readonly #tasks: PeriodicTask[] = []
  readonly #backgroundTasks: BackgroundTasks
  /** Replicas that have segments to delete before the next retention check. */
  readonly #retentionQueue = new Set<Replica>()
  readonly #sleeper: Sleeper
  readonly #clockWriters = new Map<LogDirectory, BackgroundWriter>()
  /** The end offset of each log in the last round of checkpoints, and of snapshots. */
  readonly #savedEndOffsets = { saveCaches: new WeakMap<Log, number>(), snapshotProducers: new WeakMap<Log, number>() }

  constructor(options: HousekeepingOptions) {
    this.#options = options
    this.#sleeper = new Sleeper(options.clock)
    this.#backgroundTasks = new BackgroundTasks({ clock: options.clock, onError: error => this.#handleError(error) })
  }

  start(): void {
    const { clock, partitions, retentionClock, retentionCheckMs, checkpointMs } = this.#options
    this.#repeat(TIMEOUT_CHECK_MS, 'request_timeouts', () => partitions.expireWaits(clock.monotonicMs()))
    this.#repeat(FLUSH_CHECK_MS, 'log_flush', () => partitions.flushIfDue())
    this.#repeat(CLOCK_CHECK_MS, 'retention_clock', () => void retentionClock.nowMs())
    this.#repeat(RETRY_MS, 'offline_replicas', () => partitions.retryOffline())
    this.#scheduleSliced(retentionCheckMs, 'retention', directory => this.#applyRetention(directory))
    this.#scheduleSliced(SNAPSHOT_INTERVAL_MS, 'producer_snapshots', directory =>
      this.#saveLogs(directory, 'snapshotProducers', SNAPSHOT_INTERVAL_MS)
    )
    this.#scheduleSliced(checkpointMs, 'checkpoint', directory => this.#checkpoint(directory, checkpointMs()))
  }

  /** Checkpoints what crash recovery has checked and fsynced, so that a broker restart need not check it again. */
  checkpointRecovered(): void {
    for (const directory of this.#options.directories) {
      if (!directory.cleanStart)
        this.#backgroundTasks.add(`checkpoint ${directory.path}`, this.#checkpoint(directory, 0))
    }
  }

  /**
   * Applies retention to `replica` as soon as possible: an operator who shortens retention or deletes records on a full
   * disk needs the space now.
   */
  retainSoon(replica: Replica): void {
    this.#retentionQueue.add(replica)
    this.#backgroundTasks.add('deletable', this.#drainRetentionQueue())
  }

  /** Applies retention to every replica now. The testkit calls this after it has advanced the clock. */
  async catchUp(): Promise<void> {
    const { clock, directories } = this.#options
    // Two passes, because retention deletes only fsynced records: the first pass rolls segments, which fsyncs them.
    for (const directory of [...directories, ...directories])
      await runInLockstep(clock, [this.#applyRetention(directory)])
  }

  stop(): void {
    for (const task of this.#tasks.splice(0)) task.stop()
    this.#backgroundTasks.stop()
    this.#sleeper.stop()
  }

  /** Writes the checkpoints synchronously, for shutdown. They bound how much of each log recovery must check. */
  saveCheckpoints(): void {
    const { directories, partitions } = this.#options
    for (const directory of directories) {
      for (const { log } of partitions.in(directory)) log.saveCaches()
      this.#writeCheckpoints(directory)
    }
  }

  #applyRetention(directory: LogDirectory): SteppedWork {
    return this.#forEachReplica(directory, replica => replica.applyRetention(this.#options.retentionClock.nowMs()))
  }

  *#checkpoint(directory: LogDirectory, intervalMs: number): SteppedWork {
    if (!this.#options.isStalled(directory)) directory.journal.rotate()
    yield* this.#saveLogs(directory, 'saveCaches', intervalMs)
    if (this.#options.isStalled(directory)) return
    try {
      yield* this.#storeCheckpoints(directory)
    } catch (error) {
      if (!isDiskFull(error) || !directory.ballast.release()) throw error
      this.#writeCheckpoints(directory)
    }
  }

  /** Runs `task` on each log, and pauses after each changed one. The pauses total at most half of `intervalMs`. */
  *#saveLogs(directory: LogDirectory, task: 'saveCaches' | 'snapshotProducers', intervalMs: number): SteppedWork {
    const logCount = [...this.#options.partitions.in(directory)].length
    const pauseMs = Math.min(LOG_PAUSE_MS_MAX, Math.floor(intervalMs / 2 / logCount))
    const pause = (): Promise<void> => this.#sleeper.sleep(pauseMs)
    const endOffsets = this.#savedEndOffsets[task]
    yield* this.#forEachReplica(directory, function* ({ log }) {
      const hasChanged = log.logEndOffset !== (endOffsets.get(log) ?? 0)
      endOffsets.set(log, log.logEndOffset)
      yield* log.background[task]()
      if (hasChanged && pauseMs > 0) yield pause
    })
  }

  *#storeCheckpoints(directory: LogDirectory): DiskWork {
    const { disk, retentionClock } = this.#options
    const writer = this.#clockWriters.get(directory) ?? new BackgroundWriter(disk)
    this.#clockWriters.set(directory, writer)
    yield* directory.storeCheckpoints(() => this.#offsetsIn(directory))
    yield* unlessHeldSteps(storeClockCheckpoint(writer, directory.path, retentionClock.checkpoint()))
    this.#saveSoleReplicas(directory)
  }

  *#offsetsIn(directory: LogDirectory): Generator<CheckpointedLog> {
    for (const { checkpoint } of this.#options.partitions.in(directory)) yield checkpoint
  }

  #writeCheckpoints(directory: LogDirectory): void {
    const { disk, retentionClock } = this.#options
    directory.saveCheckpoints(this.#offsetsIn(directory))
    this.#clockWriters.get(directory)?.settle()
    directory.ballast.withReserve(() => writeClockCheckpoint(disk, directory.path, retentionClock.checkpoint()))
    this.#saveSoleReplicas(directory)
  }

  /**
   * Writes the log directory's list of unreplicated partitions. Offline and retained partitions stay listed, or the
   * broker would recreate a missing partition as an empty log.
   */
  #saveSoleReplicas(directory: LogDirectory): void {
    const { partitions } = this.#options
    const { soleReplicas, ballast } = directory
    const openReplicas = Array.from(partitions.in(directory)).filter(({ isOnlyCopy }) => isOnlyCopy)
    const offlineReplicas = soleReplicas.all().filter(({ topicId, index }) => partitions.awaitsFiles(topicId, index))
    ballast.withReserve(() => soleReplicas.save([...openReplicas, ...offlineReplicas]))
  }

  /** Applies retention to the replicas in `#retentionQueue`, including those that are added during the iteration. */
  *#drainRetentionQueue(): SteppedWork {
    for (const replica of this.#retentionQueue) {
      this.#retentionQueue.delete(replica)
      yield* this.#run(() => replica.applyRetention(this.#options.retentionClock.nowMs()))
    }
  }

  /** Iterates over a directory's current replicas, and stops if its disk stalls. */
  *#forEachReplica(directory: LogDirectory, work: (replica: Replica) => SteppedWork): SteppedWork {
    const { partitions, isStalled } = this.#options
    for (const replica of partitions.in(directory)) {
      if (isStalled(directory)) return
      yield* this.#run(() => work(replica))
    }
  }

  *#run(work: () => SteppedWork): SteppedWork {
    try {
      yield* work()
    } catch (error) {
      if (!isTransient(error)) throw error
      // Continue, because work on the next replica may free space.
      this.#handleError(error)
    }
    yield
  }

  /** After a transient error, the next round repeats the work. Any other disk error is fatal. */
  #handleError(error: unknown): void {
    if (!(error instanceof DiskError)) throw error
    if (isResourceExhausted(error)) this.#options.onShortage(error)
    else if (!error.mayBeInUse) this.#options.onFatal(error)
  }

  #scheduleSliced(
    periodMs: number | (() => number),
    name: string,
    work: (directory: LogDirectory) => SteppedWork
  ): void {
    this.#repeat(periodMs, name, () => {
      for (const directory of this.#options.directories) {
        this.#backgroundTasks.add(`${name} ${directory.path}`, work(directory))
      }
    })
  }

  #repeat(intervalMs: number | (() => number), name: string, run: () => void): void {
    const { tasks, retentionClock } = this.#options
    const firstDelayMs = retentionClock.msUntilNext(typeof intervalMs === 'number' ? intervalMs : intervalMs())
    const task = tasks.repeat({ name, isCritical: true, intervalMs, firstDelayMs }, () => {
      try {
        run()
      } catch (error) {
        this.#handleError(error)
      }
    })
    this.#tasks.push(task)
  }
}
