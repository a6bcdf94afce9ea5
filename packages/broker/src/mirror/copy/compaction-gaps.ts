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

/** Why a copy whose latest safe point is `point` must not cross the gap, or null if it may. */
export function gapRisk(gap: Gap, point: SafePoint | undefined): string | null {
  const { offset, purgedOffset, nowMs } = gap
  const isReported = purgedOffset >= 0
  if (isReported && purgedOffset <= offset) return null
  const retentionMs = Math.min(gap.retentionMs, point?.retentionMs ?? gap.retentionMs)
  const tooLate =
    `the copy may have been more than delete.retention.ms (${retentionMs}) behind. ` +
    'Raise that setting at the source if a whole copy takes longer'
  // Only a first copy can do without a tombstone, because the source may have removed its key's values beforehand.
  if (point === undefined || purgedOffset > (point.firstCopy?.endOffset ?? -1)) return tooLate
  const { firstCopy, atMs } = point
  if (firstCopy !== undefined && offset < firstCopy.endOffset) {
    if (firstCopy.logId !== gap.logId && (isReported || nowMs >= firstCopy.timestampMs + retentionMs))
      return "the source's leader changed during the first copy, and each replica is compacted separately"
    // A marker can expire below the purged offset, without raising it.
    if (isReported && purgedOffset === firstCopy.purgedOffset && !gap.hasOpenTransaction) return null
  }
  return nowMs < atMs + retentionMs ? null : tooLate
}
