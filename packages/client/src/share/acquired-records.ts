// Picks the acquired records out of a ShareFetch response, whose batches may also contain other records.
import type { ShareFetchResponse } from '@streambus/protocol'
import type { BatchRecord } from '@streambus/protocol/records'
import { CorruptBatchError, walkRecords } from '../consumer/walk-records.ts'

type PartitionResponse = ShareFetchResponse['responses'][number]['partitions'][number]

export interface AcquiredVisitor {
  record(record: BatchRecord, deliveryCount: number): void
  /** Acquired offsets without a record: control batches and compaction gaps. */
  gap(firstOffset: number, lastOffset: number): void
  /** Acquired offsets that may have a record which cannot be read. */
  unreadable(firstOffset: number, lastOffset: number, error: CorruptBatchError): void
}

/** Visits every acquired offset exactly once, in order. */
export function walkAcquired(
  { records, acquiredRecords }: Pick<PartitionResponse, 'records' | 'acquiredRecords'>,
  visitor: AcquiredVisitor
): void {
  const ranges = acquiredRecords.toSorted((a, b) => a.firstOffset - b.firstOffset)
  let index = 0
  let nextOffset = 0
  /** Passes the acquired offsets below `end` that have not been visited to `visit`. */
  const skipTo = (end: number, visit: AcquiredVisitor['gap']): void => {
    for (let range = ranges[index]; range !== undefined && range.firstOffset < end; range = ranges[++index]) {
      const first = Math.max(nextOffset, range.firstOffset)
      const last = Math.min(end - 1, range.lastOffset)
      if (first <= last) visit(first, last)
      if (range.lastOffset >= end) break
    }
    nextOffset = Math.max(nextOffset, end)
  }
  const gap = visitor.gap.bind(visitor)
  try {
    walkRecords(records ?? Buffer.alloc(0), record => {
      skipTo(record.offset, gap)
      const range = ranges[index]
      if (range === undefined) return false
      if (record.offset >= Math.max(nextOffset, range.firstOffset))
        visitor.record(record.toRecord(), range.deliveryCount)
      nextOffset = Math.max(nextOffset, record.offset + 1)
      return true
    })
  } catch (error) {
    if (!(error instanceof CorruptBatchError)) throw error
    // A corrupt batch header may give a wrong last offset, so report all remaining offsets as unreadable, not as gaps.
    skipTo(Number.POSITIVE_INFINITY, (first, last) => visitor.unreadable(first, last, error))
  }
  skipTo(Number.POSITIVE_INFINITY, gap)
}
