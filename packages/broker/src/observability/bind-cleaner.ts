// Reports compaction to the metrics and the log.
import type { Clock } from '@streambus/base'
import type { BrokerMetrics } from '@streambus/metrics'
import type { CompactionStats } from '@streambus/storage-log'
import type { Leadership } from '../replica/leadership.ts'
import type { CleanerProbe } from '../replica/log-dirs/cleaner/cleaner-probe.ts'
import type { Log } from './log.ts'

export function bindCleaner({ cells }: BrokerMetrics, log: Log, clock: Clock): CleanerProbe {
  const [read, written, reclaimed] = ['read', 'written', 'reclaimed'].map(stage => cells.compactionBytes.child(stage))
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
      read?.add(stats.mapBytesRead + stats.bytesRead)
      written?.add(stats.bytesWritten)
      reclaimed?.add(reclaimedBytes)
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
    looked({ maxDirtyRatio, backlogBytes }) {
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
  const [superseded, tombstone, aborted, marker, keyless] = [
    family.child('superseded'),
    family.child('tombstone'),
    family.child('aborted'),
    family.child('marker'),
    family.child('keyless')
  ]
  return ({ recordsRead, recordsKept, tombstonesDropped, abortedDropped, markersDropped, keylessDropped }) => {
    tombstone.add(tombstonesDropped)
    aborted.add(abortedDropped)
    marker.add(markersDropped)
    keyless.add(keylessDropped)
    const named = tombstonesDropped + abortedDropped + markersDropped + keylessDropped
    superseded.add(Math.max(0, recordsRead - recordsKept - named))
  }
}
