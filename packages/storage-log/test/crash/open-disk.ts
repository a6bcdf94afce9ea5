// Opens a simulated disk with one partition as a broker does at startup.
import type { DiskError } from '@streambus/base'
import type { MemoryDisk } from '../../../testkit/src/memory-disk.ts'
import { type Hole, Log, type LogConfig, LogDirectory, type OpenFiles, SILENT_LOG_REPORTER } from '../../src/index.ts'
import { TestClock } from '../helpers.ts'

const LOG_DIRECTORY = '/data'
export const TOPIC = 'orders'

/** A log directory with one partition, opened as a broker does it. */
export interface OpenedDisk {
  readonly directory: LogDirectory
  readonly log: Log
  readonly clock: TestClock
  readonly fatal: readonly DiskError[]
  /** Writes the checkpoints, as the broker does about once a minute. */
  checkpoint(): void
  /** Performs a clean shutdown. */
  closeClean(): void
}

export interface OpenDiskOptions {
  readonly config: LogConfig
  readonly nowMs: number
  /** Whether the log uses the journal of its directory. Default false. */
  readonly hasJournal?: boolean
  /** Whether rolls are completed in the background, as in a broker. Default false. */
  readonly hasFsyncQueue?: boolean
  /** The open-file cache. Default: one for this log alone. */
  readonly openFiles?: OpenFiles
}

/** A power loss, truncation or compaction must never be reported as a hole (a lost offset range). */
function holeFound({ path, fromOffset, untilOffset }: Hole): never {
  throw new Error(`a hole in ${path}: ${fromOffset} … ${untilOffset}`)
}

export function openDisk(disk: MemoryDisk, options: OpenDiskOptions): OpenedDisk {
  const clock = new TestClock()
  clock.nowMs = options.nowMs
  const shared = options.openFiles === undefined ? {} : { openFiles: options.openFiles }
  const fatal: DiskError[] = []
  const directory = LogDirectory.open(disk, LOG_DIRECTORY)
  const log = Log.open({
    disk,
    directory: directory.partitionPath(TOPIC, 0),
    config: options.config,
    clock,
    reporter: { ...SILENT_LOG_REPORTER, holeFound },
    cleanStart: directory.cleanStart,
    ...directory.checkpointOf(TOPIC, 0),
    ...shared,
    ...(options.hasJournal === true ? { journal: directory.journal } : {}),
    ...(options.hasFsyncQueue === true ? { fsyncQueue: directory.fsyncQueue } : {}),
    lowerRecoveryPoint: offset => directory.lowerCheckpoints(TOPIC, 0, offset),
    onFatal: error => fatal.push(error)
  })
  const saveCheckpoints = (): void => {
    const { recoveryPoint, logStartOffset } = log
    directory.saveCheckpoints([{ topic: TOPIC, partition: 0, recoveryPoint, logStartOffset }])
  }
  return {
    directory,
    log,
    clock,
    fatal,
    checkpoint() {
      directory.journal.rotate()
      log.saveCaches()
      saveCheckpoints()
    },
    closeClean() {
      log.closeClean()
      saveCheckpoints()
      directory.markClean(1)
      directory.release()
    }
  }
}
