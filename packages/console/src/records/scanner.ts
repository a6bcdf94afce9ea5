// The reader for forward and backward scans: concurrent reads, time slicing, and tracking of partition errors.

import type { PartitionOffsets } from '@streambus/admin/changes'
import type { RecordView } from '@streambus/protocol/records'
import { type TimeSliceHost, timeSlicer } from '../time-slice.ts'
import { visitBatches } from './batches.ts'
import { matcher, type Position, type RecordPredicate, type RecordQuery } from './query.ts'
import type { PartitionProblem, ScanResult, TransactionStatus } from './record-json.ts'
import type { RecordStore } from './record-store.ts'

/** Copies what is needed of a record, whose bytes are valid only during the call. */
export type RecordMapper<T> = (record: RecordView, partition: number, status: TransactionStatus | null) => T

/** The maximum number of partitions that are read concurrently. */
export const READS_MAX = 8
/** The interval of progress lines. */
const REPORT_MS = 250
/** The maximum number of undecodable batches that one response line reports. */
const UNDECODABLE_MAX = 20

/** The part of a partition that is still to be read. */
export interface UnreadRange {
  readonly partition: number
  next: number
  end: number
}

export class Scanner {
  readonly query: RecordQuery
  readonly #store: RecordStore
  readonly #host: TimeSliceHost
  readonly #matches: RecordPredicate
  readonly #yieldIfDue: ReturnType<typeof timeSlicer>
  readonly #unavailableReasons = new Map<number, string>()
  #undecodable: PartitionProblem[] = []
  #reportedMs: number

  constructor(query: RecordQuery, store: RecordStore, host: TimeSliceHost) {
    this.query = query
    this.#store = store
    this.#host = host
    this.#matches = matcher(query.find, query.place)
    this.#yieldIfDue = timeSlicer(host)
    this.#reportedMs = host.monotonicMs()
  }

  get msSinceReport(): number {
    return this.#host.monotonicMs() - this.#reportedMs
  }

  get isReportDue(): boolean {
    return this.msSinceReport >= REPORT_MS
  }

  get unavailable(): PartitionProblem[] {
    const problems = Array.from(this.#unavailableReasons, ([partition, reason]) => ({ partition, reason }))
    return problems.sort((a, b) => a.partition - b.partition)
  }

  isAvailable(partition: number): boolean {
    return !this.#unavailableReasons.has(partition)
  }

  /** The offsets of the available partitions. The others count as unavailable until a later call succeeds. */
  async offsets(
    partitions: readonly number[],
    options: Parameters<RecordStore['offsets']>[2] = {}
  ): Promise<Map<number, PartitionOffsets>> {
    const results = partitions.length === 0 ? [] : await this.#store.offsets(this.query.topic, partitions, options)
    const offsetsByPartition = new Map<number, PartitionOffsets>()
    for (const [index, partition] of partitions.entries()) {
      const result = results[index] as PartitionOffsets | string
      if (typeof result === 'string') this.#unavailableReasons.set(partition, result)
      else {
        this.#unavailableReasons.delete(partition)
        offsetsByPartition.set(partition, result)
      }
    }
    return offsetsByPartition
  }

  endOf({ highWatermark, lastStableOffset }: PartitionOffsets): number {
    return this.query.kind === 'committed' ? Math.min(highWatermark, lastStableOffset) : highWatermark
  }

  /**
   * Reads once from each range in `spans` and advances its `next`. Once `onMatch` returns false, the remaining ranges
   * are not advanced.
   */
  async read<S extends UnreadRange>(
    spans: readonly S[],
    onMatch: (span: S, record: RecordView, status: TransactionStatus | null) => boolean,
    timeoutMs?: number
  ): Promise<void> {
    const { topic, find, kind } = this.query
    const request = { topic, isReadCommitted: kind === 'committed', timeoutMs }
    const reads = await Promise.all(
      spans.map(({ partition, next }) => this.#store.read({ ...request, partition, fromOffset: next }))
    )
    let wantsMore = true
    for (const [index, read] of reads.entries()) {
      if (!wantsMore) return
      const span = spans[index] as S
      const { partition } = span
      const onRecord = (record: RecordView, status: TransactionStatus | null): boolean => {
        if (this.#matches(record)) wantsMore = onMatch(span, record, status)
        return wantsMore
      }
      const onUndecodable = (reason: string): void => {
        if (this.#undecodable.length < UNDECODABLE_MAX) this.#undecodable.push({ partition, reason })
      }
      const visit = { fromOffset: span.next, untilOffset: span.end, find, kind, onRecord, onUndecodable }
      const next = typeof read === 'string' ? read : visitBatches(read, visit)
      if (typeof next === 'string') this.#unavailableReasons.set(partition, next)
      else span.next = next
      await this.#yieldIfDue()
    }
  }

  /** Adds the unavailable partitions and the newly skipped batches to a progress line. */
  report<T>(line: Omit<ScanResult<T>, 'unavailable' | 'undecodable'>): ScanResult<T> {
    const { unavailable } = this
    const undecodable = this.#undecodable
    this.#undecodable = []
    this.#reportedMs = this.#host.monotonicMs()
    return { ...line, isAll: line.isAll && unavailable.length === 0, unavailable, undecodable }
  }
}

/** Resolves a position to an unclamped offset. For a time position, `offsets` must be requested with that time. */
export function offsetAt(position: Position, offsets: PartitionOffsets): number {
  if (position.kind === 'offset') return position.offset
  if (position.kind === 'time') return offsets.timestampOffset ?? offsets.highWatermark
  return position.kind === 'oldest' ? offsets.logStartOffset : offsets.highWatermark
}

export function timeOf(position: Position): number | null {
  return position.kind === 'time' ? position.timeMs : null
}
