// Reports storage events, such as slow writes and damaged files, to the metrics and the log.
import { parentOf } from '@streambus/base'
import type { BrokerMetrics, Cells, Counter } from '@streambus/metrics'
import { LogCorrupt, type LogProbe } from '@streambus/storage-log'
import type { Log } from './log.ts'
import type { RepeatedLines } from './repeated-lines.ts'

/** A disk operation that takes longer than this is logged. */
export const SLOW_STORAGE_MS = 1_000

/** Returns a function that logs a slow disk operation. */
export function slowStorage(log: Log, repeated: RepeatedLines): (op: string, ms: number, path?: string) => void {
  return (op, ms, path) => {
    const fields = { event: 'slow_storage', op, duration_ms: Math.round(ms), ...(path === undefined ? {} : { path }) }
    repeated.write('slow-storage', { log, level: 'warn', message: 'slow disk operation', fields })
  }
}

/** Reports the I/O, recovery and corruption of partition logs and of the metadata log. */
export function bindLog({ cells }: BrokerMetrics, log: Log, repeated: RepeatedLines): LogProbe {
  const slow = slowStorage(log, repeated)
  const flushes = { append: cells.logFlushes.child('append'), limit: cells.logFlushes.child('limit') }
  // The series start at zero, so that Prometheus sees the first event as an increase.
  const rebuilds = { missing: cells.indexRebuilds.child('missing'), wrong: cells.indexRebuilds.child('wrong') }
  return {
    opened: (durationMs, directory) => cells.recoveryDuration.child(parentOf(directory)).observe(durationMs / 1000),
    appended(records, bytes, durationMs) {
      cells.messagesStored.value += records
      cells.bytesStored.value += bytes
      cells.logAppend.observe(durationMs / 1000)
      if (durationMs > SLOW_STORAGE_MS) slow('append', durationMs)
    },
    flushed(durationMs, trigger) {
      cells.logFlush.observe(durationMs / 1000)
      flushes[trigger].value++
      if (durationMs > SLOW_STORAGE_MS) slow('flush', durationMs)
    },
    rolled() {
      cells.segmentRolls.add(1)
      log.debug('rolled a new log segment', { event: 'segment_rolled' })
    },
    readBytes(bytes, durationMs) {
      cells.logReadBytes.value += bytes
      cells.logRead.observe(durationMs / 1000)
      if (durationMs > SLOW_STORAGE_MS) slow('read', durationMs)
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
    recovered(scannedBytes, cutBytes) {
      cells.recoveries.add(1)
      cells.recoveryScannedBytes.add(scannedBytes)
      cells.recoveryCutBytes.add(cutBytes)
      const fields = { event: 'log_recovered', scanned_bytes: scannedBytes, cut_bytes: cutBytes }
      if (cutBytes > 0) log.warn('log recovery truncated a torn write after an unclean shutdown', fields)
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
    ...bindDamage(cells, log, repeated),
    diskFull(path) {
      const message = 'the disk is full: writes are rejected, reads continue; free space or shorten retention'
      repeated.remind(`disk-full ${path}`, { log, level: 'error', message, fields: { event: 'disk_full', path } })
    }
  }
}

function bindDamage(
  cells: Cells,
  log: Log,
  repeated: RepeatedLines
): Pick<LogProbe, 'fileIgnored' | 'holeFound' | 'rangeOffline'> {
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

type Corruption = 'partition' | 'range' | 'hole' | 'small_file'

/** The series start at zero, so that Prometheus sees the first event as an increase. */
function corruptionCounters({ logCorruptions }: Cells): Record<Corruption, Counter> {
  return {
    partition: logCorruptions.child('partition'),
    range: logCorruptions.child('range'),
    hole: logCorruptions.child('hole'),
    small_file: logCorruptions.child('small_file')
  }
}
