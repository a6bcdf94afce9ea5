// Picks the acquired records out of a ShareFetch response, whose batches may also contain other records.
import type { ShareFetchResponse } from '@streambus/protocol'
import { type BatchRecord, type RecordView, walkBatches } from '@streambus/protocol/records'
import { CorruptBatchError, walkRecords } from '../consumer/walk-records.ts'

type PartitionResponse = ShareFetchResponse['responses'][number]['partitions'][number]

export interface AcquiredVisitor {
  record(record: BatchRecord, deliveryCount: number, isSuspect: boolean): void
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
  /** Set from a corrupt batch until the next readable record, because its header may give a wrong last offset. */
  let corruption: CorruptBatchError | null = null
  const skip = (first: number, last: number): void =>
    corruption === null ? visitor.gap(first, last) : visitor.unreadable(first, last, corruption)
  /** Reports the acquired offsets below `end` that have not been visited. */
  const skipTo = (end: number): void => {
    for (let range = ranges[index]; range !== undefined && range.firstOffset < end; range = ranges[++index]) {
      const first = Math.max(nextOffset, range.firstOffset)
      const last = Math.min(end - 1, range.lastOffset)
      if (first <= last) skip(first, last)
      if (range.lastOffset >= end) break
    }
    nextOffset = Math.max(nextOffset, end)
  }
  const visit = (record: RecordView): boolean => {
    skipTo(record.offset)
    corruption = null
    const range = ranges[index]
    if (range === undefined) return false
    if (record.offset >= Math.max(nextOffset, range.firstOffset))
      visitor.record(record.toRecord(), range.deliveryCount, range.isSuspect)
    nextOffset = Math.max(nextOffset, record.offset + 1)
    return true
  }
  const batches = records ?? Buffer.alloc(0)
  walkBatches(batches, (at, sizeBytes) => {
    try {
      walkRecords(batches.subarray(at, at + sizeBytes), visit)
    } catch (error) {
      if (!(error instanceof CorruptBatchError)) throw error
      corruption = error
    }
    return index < ranges.length
  })
  skipTo(Number.POSITIVE_INFINITY)
}
