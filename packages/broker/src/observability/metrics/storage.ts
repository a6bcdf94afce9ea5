// Reports storage events to the metrics and the broker log: I/O, corruption, disk problems, compaction, and wall-clock
// jumps that affect retention.
import { type Clock, parentOf } from '@streambus/base'
import type { BrokerMetrics, Cells } from '@streambus/metrics'
import { type CompactionStats, LogCorrupt, type LogReporter, type Log as PartitionLog } from '@streambus/storage-log'
import type { Leadership } from '../../replica/leadership.ts'
import type { CleanerReporter } from '../../replica/log-dirs/cleaner/cleaner.ts'
import type { DiskWatchReporter } from '../../replica/log-dirs/disk-watch.ts'
import type { ClockStep, RetentionClockReporter } from '../../replica/retention-clock.ts'
import type { Log } from '../logs/log.ts'
import type { RepeatedLines } from '../logs/repeated-lines.ts'
import { type Logging, seriesByLabel } from '../telemetry.ts'

/** A disk operation that takes longer than this is logged. */
export const SLOW_STORAGE_MS = 1_000

/** Returns a function that logs a slow disk operation. */
export function slowStorageLogger(log: Log, repeated: RepeatedLines): (op: string, ms: number, path?: string) => void {
  return (op, ms, path) => {
    const fields = { event: 'slow_storage', op, duration_ms: Math.round(ms), ...(path === undefined ? {} : { path }) }
    repeated.write('slow-storage', { log, level: 'warn', message: 'slow disk operation', fields })
  }
}

/** Reports the I/O, recovery and corruption of partition logs and of the metadata log. */
export function bindLog({ cells }: BrokerMetrics, log: Log, repeated: RepeatedLines): LogReporter {
  const logSlow = slowStorageLogger(log, repeated)
  const flushes = seriesByLabel(['append', 'limit'], trigger => cells.logFlushes.child(trigger))
  const rebuilds = seriesByLabel(['missing', 'wrong'], reason => cells.indexRebuilds.child(reason))
  return {
    opened: (durationMs, directory) => cells.recoveryDuration.child(parentOf(directory)).observe(durationMs / 1000),
    appended(records, bytes, durationMs) {
      cells.messagesStored.value += records
      cells.bytesStored.value += bytes
      cells.logAppend.observe(durationMs / 1000)
      if (durationMs > SLOW_STORAGE_MS) logSlow('append', durationMs)
    },
    flushed(durationMs, trigger) {
      cells.logFlush.observe(durationMs / 1000)
      flushes[trigger].value++
      if (durationMs > SLOW_STORAGE_MS) logSlow('flush', durationMs)
    },
    rolled() {
      cells.segmentRolls.add(1)
      log.debug('rolled a new log segment', { event: 'segment_rolled' })
    },
    readBytes(bytes, durationMs) {
      cells.logReadBytes.value += bytes
      cells.logRead.observe(durationMs / 1000)
      if (durationMs > SLOW_STORAGE_MS) logSlow('read', durationMs)
    },
    producersExpired: count => cells.producerExpirations.add(count),
    segmentsDeleted(segments, bytes) {
      cells.segmentsDeleted.add(segments)
      cells.deletedBytes.add(bytes)
      log.debug('segments deleted', { event: 'segments_deleted', segments, bytes })
    },
    indexRebuilt(path, fault) {
      rebuilds[fault].add(1)
      log.info('index rebuilt from its segment', { event: 'index_rebuilt', path, reason: fault })
    },
    recovered(scannedBytes, truncatedBytes) {
      cells.recoveries.add(1)
      cells.recoveryScannedBytes.add(scannedBytes)
      cells.recoveryCutBytes.add(truncatedBytes)
      const fields = { event: 'log_recovered', scanned_bytes: scannedBytes, cut_bytes: truncatedBytes }
      if (truncatedBytes > 0) log.warn('log recovery truncated a torn write after an unclean shutdown', fields)
      else log.debug('log recovered after an unclean shutdown', fields)
    },
    tailSetAside({ path, bytes, fromOffset, hasBatches }) {
      const fields = { event: 'log_tail_kept', path, bytes, from_offset: fromOffset }
      if (hasBatches) {
        cells.recoveryTailsKept.add(1)
        const message =
          'a power loss left a gap in the unflushed tail of a log; the batches after it were truncated and saved in a file'
        log.error(message, fields)
      } else log.warn('log recovery truncated the bytes after the last valid batch and saved them in a file', fields)
    },
    ...bindCorruption(cells, log, repeated),
    diskFull(path) {
      const message = 'the disk is full: writes are rejected, reads continue; free space or shorten retention'
      repeated.remind(`disk-full ${path}`, { log, level: 'error', message, fields: { event: 'disk_full', path } })
    },
    outOfDescriptors: error => reportOutOfDescriptors(error, log, repeated)
  }
}

export function reportOutOfDescriptors(error: Error, log: Log, repeated: RepeatedLines): void {
  const message = 'no file descriptor is free, so writes that need a new file fail: raise the limit on open files'
  repeated.remind('descriptors', {
    log,
    level: 'error',
    message,
    fields: { event: 'descriptors_exhausted', err: error }
  })
}

function bindCorruption(
  cells: Cells,
  log: Log,
  repeated: RepeatedLines
): Pick<LogReporter, 'fileIgnored' | 'holeFound' | 'overlapFound' | 'rangeOffline'> {
  const corruptions = corruptionCounters(cells)
  return {
    fileIgnored({ path, problem, consequence }) {
      corruptions.small_file.add(1)
      const fields = { event: 'damaged_file_ignored', path, problem, consequence }
      log.error('ignored a corrupt checkpoint or state file', fields)
    },
    holeFound({ path, fromOffset, untilOffset }) {
      corruptions.hole.add(1)
      const fields = { event: 'log_hole', path, from_offset: fromOffset, until_offset: untilOffset }
      const message =
        'records are missing: a segment file is truncated, deleted or corrupt; without another replica, restore it from a backup'
      log.error(message, fields)
    },
    overlapFound: () => corruptions.range.add(1),
    rangeOffline(path, fromOffset, untilOffset, cause) {
      cells.rangesOffline.add(1)
      if (cause instanceof LogCorrupt) corruptions.range.add(1)
      const fields = {
        event: 'log_range_offline',
        path,
        from_offset: fromOffset,
        until_offset: untilOffset,
        err: cause
      }
      const message = 'an offset range is unreadable and offline; the rest of the log is served'
      repeated.remind(`range-offline ${path}`, { log, level: 'error', message, fields })
    }
  }
}

/** Reports a partition that goes offline because its log is unusable. */
export function bindOffline(
  { cells }: BrokerMetrics,
  log: Log
): (topic: string, partition: number, error: Error) => void {
  const corruptions = corruptionCounters(cells)
  return (topic, partition, error) => {
    if (error instanceof LogCorrupt) corruptions.partition.add(1)
    log.error('partition is offline', { event: 'partition_offline', topic, partition, err: error })
  }
}

function corruptionCounters({ logCorruptions }: Cells) {
  return seriesByLabel(['partition', 'range', 'hole', 'small_file'], reason => logCorruptions.child(reason))
}

type LogState = Pick<PartitionLog, 'logEndOffset' | 'durableEndOffset' | 'unsyncedSinceMs' | 'producerCount'>

export interface LogSources {
  readonly logs: () => Iterable<LogState>
  /** The number of open segment files. */
  readonly openFiles: () => number
}

export function bindLogState(metrics: BrokerMetrics, { logs, openFiles }: LogSources, clock: Clock): void {
  const { cells } = metrics
  metrics.beforeRender(() => {
    let unflushedRecords = 0
    let producerCount = 0
    let oldestUnsyncedMs = Number.POSITIVE_INFINITY
    for (const log of logs()) {
      unflushedRecords += log.logEndOffset - log.durableEndOffset
      producerCount += log.producerCount
      if (log.unsyncedSinceMs >= 0) oldestUnsyncedMs = Math.min(oldestUnsyncedMs, log.unsyncedSinceMs)
    }
    cells.unflushedMessages.set(unflushedRecords)
    cells.unflushedOldest.set(unflushedRecords === 0 ? 0 : Math.max(0, clock.monotonicMs() - oldestUnsyncedMs) / 1000)
    cells.producerIds.set(producerCount)
    cells.openSegmentFiles.set(openFiles())
  })
}

/** Reports stalled and full disks. Every series starts at zero. */
export function bindDisks(
  { cells }: BrokerMetrics,
  { log, repeated }: Logging,
  directories: readonly string[]
): DiskWatchReporter {
  for (const path of directories) {
    cells.logDirectoryStalls.child(path)
    cells.logDirectorySyncRunning.child(path)
    cells.logDirectorySpaceLow.child(path)
    for (const reason of ['stall', 'space', 'full']) cells.logDirectoryRefusing.child(path, reason)
  }
  // The reason label `full` covers two states: the space reserved for a full disk is in use, or writes fail.
  const diskFullStates = new Map<string, { isReserveInUse: boolean; isFailing: boolean }>()
  const updateFullGauge = (path: string, change: { isReserveInUse?: boolean; isFailing?: boolean }): void => {
    const state = { isReserveInUse: false, isFailing: false, ...diskFullStates.get(path), ...change }
    diskFullStates.set(path, state)
    cells.logDirectoryRefusing.child(path, 'full').set(state.isReserveInUse || state.isFailing ? 1 : 0)
  }
  return {
    syncRunning: (path, runningMs) => cells.logDirectorySyncRunning.child(path).set(runningMs / 1000),
    stalled(path, runningMs) {
      cells.logDirectoryStalls.child(path).add(1)
      const fields = { event: 'disk_stalled', log_dir: path, running_ms: Math.round(runningMs) }
      // A slow disk stalls repeatedly, so this is logged once a minute.
      repeated.remind(`stalled ${path}`, {
        log,
        level: 'warn',
        message: 'an fsync is stalled: check the disk',
        fields
      })
    },
    stallRejection(path, problem) {
      cells.logDirectoryRefusing.child(path, 'stall').set(problem === null ? 0 : 1)
      if (problem !== null) log.error(problem, { event: 'disk_stalled_refusing', log_dir: path })
    },
    stallEnded(path) {
      const fields = { event: 'disk_stall_ended', log_dir: path }
      repeated.remind(`stall-ended ${path}`, { log, level: 'info', message: 'fsyncs complete again', fields })
    },
    spaceLow(path, warning) {
      cells.logDirectorySpaceLow.child(path).set(warning === null ? 0 : 1)
      if (warning === null)
        log.info('the disk has enough free space again', { event: 'disk_space_enough', log_dir: path })
      else log.warn(warning, { event: 'disk_space_low', log_dir: path })
    },
    fullRejection(path, problem) {
      updateFullGauge(path, { isReserveInUse: problem !== null })
      if (problem === null) log.info('the disk reserve was restored', { event: 'disk_full_ended', log_dir: path })
      else log.error(problem, { event: 'disk_full', log_dir: path })
    },
    writesFailing(path, failureMessage) {
      updateFullGauge(path, { isFailing: failureMessage !== null })
      if (failureMessage === null)
        log.info('the disk accepts writes again', { event: 'disk_full_ended', log_dir: path })
      else log.error(failureMessage, { event: 'disk_full', log_dir: path })
    },
    spaceRejection(path, problem) {
      cells.logDirectoryRefusing.child(path, 'space').set(problem === null ? 0 : 1)
      if (problem === null) log.info('produce requests are accepted again', { event: 'disk_full_ended', log_dir: path })
      else log.error(problem, { event: 'disk_full', log_dir: path })
    }
  }
}

export function bindCleaner({ cells }: BrokerMetrics, log: Log, clock: Clock): CleanerReporter {
  const bytes = seriesByLabel(['read', 'written', 'reclaimed'], stage => cells.compactionBytes.child(stage))
  const countRemoved = removedCounter(cells.compactionRecordsRemoved)
  // Starts at the current time, or an alert on the timestamp's age would fire before the first compaction.
  cells.compactionLastSuccess.set(clock.wallMs() / 1000)
  return {
    started: () => cells.compactionInProgress.set(1),
    ended: () => cells.compactionInProgress.set(0),
    compacted({ topic, index }, stats, reclaimedBytes) {
      cells.compactions.add(1)
      cells.compactionDuration.observe(stats.durationMs / 1000)
      cells.compactionLastSuccess.set(clock.wallMs() / 1000)
      bytes.read.add(stats.mapBytesRead + stats.bytesRead)
      bytes.written.add(stats.bytesWritten)
      bytes.reclaimed.add(reclaimedBytes)
      countRemoved(stats)
      const fields = { event: 'log_compacted', topic, partition: index, reclaimed_bytes: reclaimedBytes, ...stats }
      log.info('log compacted', fields)
    },
    failed({ topic, index }, error, retryMs) {
      cells.compactionFailures.add(1)
      const fields = { event: 'compaction_failed', topic, partition: index, err: error }
      log.error(`compaction failed and left the log unchanged; it is retried in ${Math.ceil(retryMs / 1000)} s`, fields)
    },
    uncleanable: count => cells.compactionUncleanable.set(count),
    scanned({ maxDirtyRatio, backlogBytes }) {
      cells.compactionMaxDirtyRatio.set(maxDirtyRatio)
      cells.compactionBacklog.set(backlogBytes)
    }
  }
}

/** Shows how long each follower has kept compaction from removing tombstones and transaction markers. */
export function bindPurgeHolds(metrics: BrokerMetrics, leaderships: () => Iterable<Leadership>): void {
  const { compactionPurgeHeld } = metrics.cells
  metrics.beforeRender(() => {
    const longestMs = new Map<number, number>()
    for (const { replica, inSync } of leaderships()) {
      if (inSync === null || !replica.settings.isCompacted) continue
      for (const { brokerId, ms } of inSync.purgeHolds(replica.highWatermark)) {
        longestMs.set(brokerId, Math.max(ms, longestMs.get(brokerId) ?? 0))
      }
    }
    compactionPurgeHeld.clear()
    for (const [peer, ms] of longestMs) compactionPurgeHeld.child(String(peer)).set(ms / 1000)
  })
}

function removedCounter(family: BrokerMetrics['cells']['compactionRecordsRemoved']): (stats: CompactionStats) => void {
  const counters = seriesByLabel(['superseded', 'tombstone', 'aborted', 'marker', 'keyless'], reason =>
    family.child(reason)
  )
  return ({ recordsRead, recordsKept, tombstonesDropped, abortedDropped, markersDropped, keylessDropped }) => {
    counters.tombstone.add(tombstonesDropped)
    counters.aborted.add(abortedDropped)
    counters.marker.add(markersDropped)
    counters.keyless.add(keylessDropped)
    const otherDroppedCount = tombstonesDropped + abortedDropped + markersDropped + keylessDropped
    counters.superseded.add(Math.max(0, recordsRead - recordsKept - otherDroppedCount))
  }
}

const CLOCK_STEP_MESSAGES: Readonly<Record<ClockStep, string>> = {
  forward: 'the wall clock jumped forward: retention ignores the jump until it has persisted; check the system clock',
  backward: 'the wall clock jumped backward: retention keeps records longer; check the system clock',
  off: 'the wall clock is far ahead of the last shutdown: retention ignores the gap until the new time has persisted'
}

export function bindRetentionClock({ cells }: BrokerMetrics, log: Log): RetentionClockReporter {
  const steps = seriesByLabel(['forward', 'backward', 'off'], direction => cells.retentionClockSteps.child(direction))
  return {
    stepped(direction, wallMs, expectedMs) {
      steps[direction].add(1)
      const fields = { event: 'clock_stepped', direction, wall: isoTime(wallMs), expected: isoTime(expectedMs) }
      log[direction === 'off' ? 'info' : 'warn'](CLOCK_STEP_MESSAGES[direction], fields)
    },
    trusted: wallMs =>
      log.info('retention follows the wall clock again', { event: 'clock_believed', wall: isoTime(wallMs) }),
    behind: behindMs => cells.retentionClockBehind.set(behindMs / 1000)
  }
}

/** Formats a time as ISO 8601, or as a plain number if it is outside the range of Date. */
function isoTime(ms: number): string {
  return Math.abs(ms) <= 8.64e15 ? new Date(ms).toISOString() : String(ms)
}
