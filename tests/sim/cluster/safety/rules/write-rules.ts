// The rules for a leader's writes to its log: what an append reports, and which compaction results it keeps.
import { AppendError, isDiskFull } from '@streambus/storage-log'
import type { Leadership } from '../../../broker-parts.ts'
import { holds } from '../../../kit/violation.ts'
import { nameOf } from '../../machine.ts'
import { intercept, type WatchedBroker } from './watched-broker.ts'

/** Replicas, log directories and reporters outlive a leader epoch, and are intercepted only once. */
const watched = new WeakSet<object>()
/** The reports of all brokers. Appends are synchronous, so a change during an append comes from that append. */
const reportCounts = { diskFull: 0, commit: 0 }

export function watchWrites({ machine, check }: WatchedBroker, leadership: Leadership): void {
  const { replica } = leadership
  const rule = (condition: boolean, invariant: string, what: string): void =>
    check(() => holds(condition, invariant, () => `${replica.topic}-${replica.index} on ${nameOf(machine.id)} ${what}`))
  intercept(leadership, 'appendFromClient', (append, ...batch) => {
    const { diskFull } = countReports(leadership)
    try {
      return append(...batch)
    } catch (error) {
      const isFull = error instanceof AppendError && isDiskFull(error.cause)
      const what = `${isFull ? 'does not report' : 'reports'} a full disk after ${String(error)}`
      rule(reportCounts.diskFull > diskFull === isFull, 'DISK_FULL', what)
      throw error
    }
  })
  intercept(leadership, 'appendInternal', (append, ...batch) => {
    const { commit } = countReports(leadership)
    const { highWatermark, settings } = replica
    const appended = append(...batch)
    if (settings.flushPolicy === 'synced' && replica.highWatermark === highWatermark)
      rule(reportCounts.commit === commit, 'EARLY_COMMIT', 'reports a commit before the fsync')
    return appended
  })
  intercept(leadership, 'appendMarker', (append, marker) => {
    const appended = append(marker)
    const { log, highWatermark, lastStableOffset } = replica
    if (highWatermark === log.logEndOffset && log.firstUndecidedOffset < 0)
      rule(lastStableOffset === highWatermark, 'LAST_STABLE_OFFSET', 'hides a transaction whose marker is committed')
    return appended
  })
  if (!startWatching(replica)) return
  intercept(replica, 'admitPurge', (admit, offset) => {
    const isAdmitted = admit(offset)
    const neededCount = Math.max(0, offset - replica.bounds.purgeEnd)
    const what = `${isAdmitted ? 'keeps' : 'discards'} a compaction that purges ${neededCount} offsets that are still needed`
    rule(isAdmitted === (neededCount === 0), 'PURGE_LIMIT', what)
    return isAdmitted
  })
}

/** Includes this leader's reports in `reportCounts` from now on, and returns the counts so far. */
function countReports({ replica: { directory, reporter } }: Leadership): typeof reportCounts {
  if (startWatching(directory))
    intercept(directory, 'writeFailed', report => {
      reportCounts.diskFull++
      report()
    })
  if (startWatching(reporter))
    intercept(reporter, 'committed', (report, ...latency) => {
      reportCounts.commit++
      report(...latency)
    })
  return { ...reportCounts }
}

/** Returns false if `target` is watched already. */
function startWatching(target: object): boolean {
  const isNew = !watched.has(target)
  watched.add(target)
  return isNew
}
