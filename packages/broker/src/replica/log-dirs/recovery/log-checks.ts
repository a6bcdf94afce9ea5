// Decides which logs are checked before they are opened after an unclean shutdown, and tracks the progress.

import type { Clock, Disk } from '@streambus/base'
import { slicedResult } from '@streambus/base/scheduling'
import {
  bytesToRecover,
  type CheckedLog,
  type LogConfig,
  type LogDirectory,
  type LogReporter
} from '@streambus/storage-log'
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts'
import { readTopicId } from '../../partition-files.ts'
import { tryDisk } from '../disk-failure.ts'
import { type CheckOutcome, checkedOrThrow, type LogToCheck } from './check-protocol.ts'
import type { LogChecker } from './worker-threads.ts'

/** Checking fewer bytes than this on the event loop is faster than starting a worker thread. */
const WORKER_BYTES_MIN = 32 * 1024 * 1024

export interface LogChecksOptions {
  readonly disk: Disk
  readonly clock: Clock
  readonly directories: readonly LogDirectory[]
  /** Checks logs in worker threads. If null, each log is checked when it is opened. */
  readonly checker: LogChecker | null
  readonly reporter: LogReporter
  readonly configOf: (topic: TopicImage) => LogConfig
}

/** The progress in one log directory. Only each log's last segment counts, because only that one can be torn. */
export interface CheckProgress {
  readonly path: string
  segments: number
  bytes: number
  checkedSegments: number
  checkedBytes: number
}

interface PlannedCheck {
  readonly directory: string
  readonly logDir: LogDirectory
  readonly topic: TopicImage
  readonly index: number
  /** The bytes to check. */
  readonly bytes: number
  checkedBytes: number
}

export class LogChecks {
  readonly #options: LogChecksOptions
  readonly #outcomes = new Map<string, CheckOutcome>()
  readonly #progress = new Map<string, CheckProgress>()

  constructor(options: LogChecksOptions) {
    this.#options = options
  }

  /** The progress in each log directory; empty if nothing had to be checked. */
  progress(): readonly Readonly<CheckProgress>[] {
    return [...this.#progress.values()]
  }

  /**
   * Called before the logs are opened. Returns early if `signal` is aborted. When it resolves, no worker uses a log.
   */
  async run(image: MetadataImage, signal: AbortSignal | null): Promise<void> {
    const { clock, checker } = this.#options
    if (checker === null) return
    const plannedChecks = await slicedResult(clock, this.#plan(image))
    if (signal?.aborted === true || totalBytesOf(plannedChecks) < WORKER_BYTES_MIN) return
    for (const log of plannedChecks) this.#addToProgress(log)
    // Largest first, so that the longest check does not start last.
    plannedChecks.sort((a, b) => b.bytes - a.bytes)
    const stop = (): void => checker.stop()
    signal?.addEventListener('abort', stop)
    await this.#check(checker, plannedChecks)
    signal?.removeEventListener('abort', stop)
  }

  async #check(checker: LogChecker, plannedChecks: readonly PlannedCheck[]): Promise<void> {
    const { configOf, reporter } = this.#options
    const byDirectory = new Map(plannedChecks.map(log => [log.directory, log]))
    const checkOf = ({ directory }: LogToCheck): PlannedCheck => byDirectory.get(directory) as PlannedCheck
    await checker.check(
      plannedChecks.map(({ directory, logDir, topic, index }) => ({
        directory,
        config: configOf(topic),
        ...logDir.checkpointOf(topic.name, index)
      })),
      {
        reporter,
        lowerRecoveryPoint: (log, offset) => {
          const { logDir, topic, index } = checkOf(log)
          logDir.lowerCheckpoints(topic.name, index, offset)
        },
        onChecked: (log, bytes) => this.#addProgress(checkOf(log), bytes),
        onOutcome: (log, outcome) => {
          this.#outcomes.set(log.directory, outcome)
          this.#addProgress(checkOf(log), Number.POSITIVE_INFINITY).checkedSegments++
        }
      }
    )
  }

  /** Removes and returns the result for the log in `directory`, or null if it was not checked. Rethrows its error. */
  take(directory: string): CheckedLog | null {
    const outcome = this.#outcomes.get(directory)
    this.#outcomes.delete(directory)
    return outcome === undefined ? null : checkedOrThrow(outcome)
  }

  *#plan(image: MetadataImage): Generator<void, PlannedCheck[]> {
    const { directories } = this.#options
    const plannedChecks: PlannedCheck[] = []
    for (const logDir of directories.filter(({ cleanStart }) => !cleanStart)) {
      for (const { topic: name, partition: index, path: directory } of logDir.partitions()) {
        yield
        const topic = image.topicByName(name)
        if (topic?.partitions[index] === undefined) continue
        // The directory may belong to a deleted topic of the same name, and another one may take its place.
        if (image.retained.version > 0 && tryDisk(() => readTopicId(this.#options.disk, directory)) !== topic.id)
          continue
        const bytes = this.#activeBytes(directory)
        if (bytes > 0) plannedChecks.push({ directory, logDir, topic, index, bytes, checkedBytes: 0 })
      }
    }
    return totalBytesOf(plannedChecks) < WORKER_BYTES_MIN ? [] : yield* this.#aboveRecoveryPoints(plannedChecks)
  }

  /** Limits each planned check to the bytes above the log's recovery point, usually a small part of a large log. */
  *#aboveRecoveryPoints(plannedChecks: readonly PlannedCheck[]): Generator<void, PlannedCheck[]> {
    const remainingChecks: PlannedCheck[] = []
    for (const log of plannedChecks) {
      yield
      const { recoveryPoint = 0 } = log.logDir.checkpointOf(log.topic.name, log.index)
      const bytes = tryDisk(() => bytesToRecover(this.#options.disk, log.directory, recoveryPoint)) ?? 0
      if (bytes > 0) remainingChecks.push({ ...log, bytes })
    }
    return remainingChecks
  }

  #activeBytes(directory: string): number {
    const { disk } = this.#options
    const bytes = tryDisk(() => {
      const lastSegment = disk.list(directory).findLast(({ name }) => name.endsWith('.log'))
      return lastSegment === undefined ? 0 : (disk.sizeOf(`${directory}/${lastSegment.name}`) ?? 0)
    })
    // After a disk error, opening the log hits the same error and reports it.
    return bytes ?? 0
  }

  #addToProgress({ logDir: { path }, bytes }: PlannedCheck): void {
    const progress = this.#progress.get(path) ?? { path, segments: 0, bytes: 0, checkedSegments: 0, checkedBytes: 0 }
    progress.segments++
    progress.bytes += bytes
    this.#progress.set(path, progress)
  }

  /** Progress never exceeds the planned bytes. */
  #addProgress(log: PlannedCheck, bytes: number): CheckProgress {
    const progress = this.#progress.get(log.logDir.path) as CheckProgress
    const addedBytes = Math.min(bytes, log.bytes - log.checkedBytes)
    log.checkedBytes += addedBytes
    progress.checkedBytes += addedBytes
    return progress
  }
}

function totalBytesOf(plannedChecks: readonly PlannedCheck[]): number {
  return plannedChecks.reduce((sum, { bytes }) => sum + bytes, 0)
}
