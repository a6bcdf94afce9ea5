// Decides whether a compaction gap at the source may hide a tombstone or transaction marker that the copy needs.
import type { SafePoint } from '../../rpc/mirror/copy-shapes.ts'

export interface Gap {
  /** The end of the copy. */
  readonly offset: number
  readonly hasOpenTransaction: boolean
  /** See `Route.logId`. */
  readonly logId: string
  /** The source has removed no tombstone or marker from this offset on. −1 if the source does not report it. */
  readonly purgedOffset: number
  /** The source's current `delete.retention.ms`. */
  readonly retentionMs: number
  readonly nowMs: number
}

/**
 * Returns why the copy must not cross the gap, or null if it may. `point` is the copy's latest safe point: a time at
 * which the copy lacked no tombstone or marker that it needs. The source keeps later ones for `delete.retention.ms`.
 * With 24 hours, and a safe point on Monday at 9:00, a gap is therefore harmless until Tuesday at 9:00.
 */
export function gapRisk(gap: Gap, point: SafePoint | undefined): string | null {
  const { offset, purgedOffset, nowMs } = gap
  const isReported = purgedOffset >= 0
  if (isReported && purgedOffset <= offset) return null
  const retentionMs = Math.min(gap.retentionMs, point?.retentionMs ?? gap.retentionMs)
  const tooLate =
    `the copy may have been more than delete.retention.ms (${retentionMs}) behind. ` +
    'Raise that setting at the source if a whole copy takes longer'
  // A purged offset beyond the copy's end means that the copy will lack tombstones. That can be harmless only in a
  // first copy, where the source may also have removed the values of those keys before they were copied.
  if (point === undefined || purgedOffset > (point.firstCopy?.endOffset ?? -1)) return tooLate
  const { firstCopy, atMs } = point
  if (firstCopy !== undefined && offset < firstCopy.endOffset) {
    if (firstCopy.logId !== gap.logId && (isReported || nowMs >= firstCopy.timestampMs + retentionMs))
      return "the source's leader changed during the first copy, and each replica is compacted separately"
    // An unchanged purged offset shows that no tombstone was removed during the first copy. A marker can be removed
    // without raising that offset, so a copy with an open transaction still depends on the time.
    if (isReported && purgedOffset === firstCopy.purgedOffset && !gap.hasOpenTransaction) return null
  }
  return nowMs < atMs + retentionMs ? null : tooLate
}
