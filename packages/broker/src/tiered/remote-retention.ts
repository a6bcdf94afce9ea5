// Decides which records leave a remote log: by retention, or when tiering is disabled.
import { skippedMs } from '@streambus/base'
import { isUnreadable } from '@streambus/storage-log'
import type { Replica } from '../replica/replica.ts'
import type { LeaderChange } from './remote-commits.ts'

/** Drops all segments of a topic that has disabled tiering; null otherwise. */
export function clearingOf({ remote, settings }: Replica): LeaderChange | null {
  return settings.deletesRemote && remote !== null && remote.segments.length > 0 ? { kind: 'clear' } : null
}

/**
 * Drops the segments that exceed the total retention; null if none does. Records that are not uploaded yet are left to
 * a later check. `nowMs` is the retention clock's time.
 */
export function expiryOf(replica: Replica, nowMs: number): LeaderChange | null {
  const { remote, settings, clock } = replica
  if (remote === null || remote.segments.length === 0) return null
  const { retentionMs, retentionBytes } = settings.log
  let excessBytes = retentionBytes < 0 ? -1 : remote.sizeBytes + bytesAfter(replica, remote.endOffset) - retentionBytes
  let offset = -1
  for (const { sizeBytes, maxTimestampMs, endOffset } of remote.segments) {
    const ageMs = nowMs - maxTimestampMs + skippedMs(clock.skips, maxTimestampMs)
    if (excessBytes < sizeBytes && (retentionMs < 0 || ageMs <= retentionMs)) break
    excessBytes -= sizeBytes
    offset = endOffset
  }
  return offset < 0 ? null : { kind: 'trim', offset }
}

/** The local bytes that are not in the remote log as well (KAFKA-20732). Unreadable ones delete nothing. */
function bytesAfter({ log }: Replica, offset: number): number {
  try {
    return log.bytesBetween(offset, log.logEndOffset)
  } catch (error) {
    if (!isUnreadable(error)) throw error
    return 0
  }
}
