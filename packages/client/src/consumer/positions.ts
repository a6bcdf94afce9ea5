// Resolves a start position into the offset range to read in each partition.
import type { ClusterClient } from '@streambus/wire-client'
import { EARLIEST, LATEST, listOffsets } from '../admin/list-offsets.ts'

/** Where reading begins. `last` counts from the end of each partition. */
export type Start =
  | { readonly kind: 'beginning' }
  | { readonly kind: 'end' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'last'; readonly count: number }
  | { readonly kind: 'time'; readonly timestampMs: number }

/** The offsets from `next` up to, but excluding, `end`. */
export interface Range {
  next: number
  readonly end: number
}

export class StartOutOfRangeError extends RangeError {
  override readonly name = 'StartOutOfRangeError'
}

/** Throws StartOutOfRangeError for an offset outside the log. */
export async function resolveRanges(
  cluster: ClusterClient,
  topic: string,
  { start, partitions }: { readonly start: Start; readonly partitions: readonly number[] }
): Promise<Map<number, Range>> {
  const offsetsAt = (timestampMs: number): Promise<Map<number, number>> =>
    listOffsets(cluster, topic, { partitions, timestampMs })
  const logStarts = await offsetsAt(EARLIEST)
  const byTime = start.kind === 'time' ? await offsetsAt(start.timestampMs) : null
  // Look up the end last, so that records produced during the other lookups are read.
  const endOffsets = await offsetsAt(LATEST)
  const ranges = new Map<number, Range>()
  for (const partition of partitions) {
    const log = { first: logStarts.get(partition) ?? 0, end: endOffsets.get(partition) ?? 0 }
    const timeOffset = byTime?.get(partition) ?? -1
    const next = start.kind === 'time' ? (timeOffset < 0 ? log.end : timeOffset) : startOffset(start, log)
    if (next < log.first || next > log.end) {
      throw new StartOutOfRangeError(
        `offset ${next} is outside partition ${partition}, which has ${log.first} … ${log.end}`
      )
    }
    ranges.set(partition, { next, end: log.end })
  }
  return ranges
}

/** The offset at which `start` begins in a log with these bounds. */
export function startOffset(start: Exclude<Start, { kind: 'time' }>, log: { first: number; end: number }): number {
  if (start.kind === 'beginning') return log.first
  if (start.kind === 'end') return log.end
  return start.kind === 'offset' ? start.offset : Math.max(log.first, log.end - start.count)
}
