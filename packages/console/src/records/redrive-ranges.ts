// Determines the offset ranges that a redrive reads.

import type { PartitionOffsets } from '@streambus/admin/changes'
import type { Position, RecordQuery } from './query.ts'
import type { RecordStore } from './record-store.ts'
import type { Range } from './redrive-cursor.ts'
import { throwIfUnavailable } from './redrive-target.ts'
import { offsetAt, timeOf } from './scanner.ts'

/** The ranges end at the last stable offsets. Throws if a partition is unavailable: a redrive has no partial result. */
export async function rangesOf(
  { topic, start }: Pick<RecordQuery, 'topic' | 'start'>,
  partitions: readonly number[],
  store: Pick<RecordStore, 'offsets'>
): Promise<Range[]> {
  const requestedStart = start.kind === 'cursor' ? start.others : start
  const isFromOldest = requestedStart.kind === 'newest' || (requestedStart.kind === 'end' && start.kind !== 'cursor')
  const position: Position = isFromOldest ? { kind: 'oldest' } : requestedStart
  const results = await store.offsets(topic, partitions, { timeMs: timeOf(position) })
  throwIfUnavailable(topic, partitions, results)
  return partitions.flatMap((partition, index): Range[] => {
    const offsets = results[index] as PartitionOffsets
    const requestedOffset =
      (start.kind === 'cursor' ? start.at.get(partition) : undefined) ?? offsetAt(position, offsets)
    const next = Math.max(offsets.logStartOffset, requestedOffset)
    const end = Math.min(offsets.highWatermark, offsets.lastStableOffset)
    return next < end ? [[partition, next, end]] : []
  })
}

export function sizeOf(ranges: readonly Range[]): number {
  return ranges.reduce((sum, [, next, end]) => sum + end - next, 0)
}
