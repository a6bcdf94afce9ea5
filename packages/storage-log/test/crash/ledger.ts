// Records what a log holds at each step of a crash test, and which of it was acknowledged as durable.
import type { BatchSummary } from '@streambus/protocol/records'

/** One batch as it was written, with the expected results of lookups. */
export interface WrittenBatch {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly leaderEpoch: number
  /** As stored: with base offset and leader epoch. */
  readonly bytes: Buffer
  readonly summary: BatchSummary
  /** The batch's records. A compacted batch has offset gaps. */
  readonly records: readonly { readonly offset: number; readonly timestamp: number }[]
  /** The marker type of a control batch, otherwise null. */
  readonly marker: 'commit' | 'abort' | null
}

/** An immutable snapshot of the log's contents, and of how much of them was acknowledged. */
export interface LedgerState {
  /** The batches in offset order, including those below the log start. */
  readonly batches: readonly WrittenBatch[]
  readonly startOffset: number
  readonly endOffset: number
  /** All records below this offset were acknowledged as durable. */
  readonly acknowledgedOffset: number
  /** The explicitly assigned epochs. An epoch that began with a batch is as durable as that batch. */
  readonly epochs: readonly { readonly epoch: number; readonly startOffset: number }[]
  readonly nowMs: number
  /** Whether the log was compacted, so that it may start before its first batch. */
  readonly hasGaps: boolean
}

/** The valid states after a power loss during a step: the state before the step, or after it. */
export interface Expectation {
  readonly step: string
  readonly before: LedgerState
  after: LedgerState
  /** Whether the step drops every record. A crash during it may leave any part of the old ones. */
  readonly dropsAll: boolean
}

export function emptyLedger(nowMs: number): LedgerState {
  return { batches: [], startOffset: 0, endOffset: 0, acknowledgedOffset: 0, epochs: [], nowMs, hasGaps: false }
}

/** What one producer may do next, according to the batches of a log. */
export interface ExpectedProducer {
  epoch: number
  nextSequence: number
  isTransactional: boolean
  /** The first offset of the open transaction, or −1. */
  openSince: number
  /** The last five batches of the producer's epoch, whose retries are duplicates. */
  kept: WrittenBatch[]
}

export interface ExpectedAbort {
  readonly producerId: number
  readonly firstOffset: number
  readonly lastOffset: number
}

/** Derives the producer states and aborted transactions from all batches. */
export function replay(batches: readonly WrittenBatch[]): {
  producers: Map<number, ExpectedProducer>
  aborted: ExpectedAbort[]
} {
  const producers = new Map<number, ExpectedProducer>()
  const aborted: ExpectedAbort[] = []
  for (const batch of batches) {
    const { producerId, producerEpoch, baseSequence, lastOffsetDelta, isTransactional } = batch.summary
    if (producerId < 0) continue
    let producer = producers.get(producerId)
    if (producer === undefined || producer.epoch !== producerEpoch) {
      const openSince = producer?.openSince ?? -1
      producer = { epoch: producerEpoch, nextSequence: 0, isTransactional, openSince, kept: [] }
      producers.set(producerId, producer)
    }
    if (batch.marker !== null) {
      if (batch.marker === 'abort' && producer.openSince >= 0) {
        aborted.push({ producerId, firstOffset: producer.openSince, lastOffset: batch.lastOffset })
      }
      producer.openSince = -1
      continue
    }
    producer.nextSequence = baseSequence + lastOffsetDelta + 1
    producer.isTransactional = isTransactional
    if (isTransactional && producer.openSince < 0) producer.openSince = batch.baseOffset
    producer.kept = [...producer.kept, batch].slice(-5)
  }
  return { producers, aborted }
}

/** The highest epoch that was explicitly assigned at or below `endOffset`. */
export function announcedEpoch(state: LedgerState, endOffset: number): number {
  let latest = -1
  for (const { epoch, startOffset } of state.epochs) if (startOffset <= endOffset) latest = Math.max(latest, epoch)
  return latest
}

/** The highest epoch of any batch that begins, or began, at or below `endOffset`, deleted ones included. */
export function writtenEpoch(state: LedgerState, endOffset: number): number {
  let latest = -1
  for (const { leaderEpoch, baseOffset } of state.batches) {
    if (baseOffset <= endOffset) latest = Math.max(latest, leaderEpoch)
  }
  return latest
}

/** The highest epoch before or after the step. */
export function highestEpoch({ before, after }: Expectation): number {
  const everywhere = Number.POSITIVE_INFINITY
  const states = [before, after]
  return Math.max(...states.map(state => Math.max(announcedEpoch(state, everywhere), writtenEpoch(state, everywhere))))
}

/** The state after everything below `startOffset` was deleted. An epoch that reaches beyond it begins there now. */
export function startingAt(state: LedgerState, startOffset: number): LedgerState {
  const covering = state.epochs.findLastIndex(epoch => epoch.startOffset <= startOffset)
  const epochs = state.epochs
    .slice(Math.max(0, covering))
    .map(each => ({ ...each, startOffset: Math.max(each.startOffset, startOffset) }))
  return { ...state, startOffset, epochs }
}

/** The records of an uncompacted batch. */
export function recordsOf(baseOffset: number, timestamps: readonly number[]): WrittenBatch['records'] {
  return timestamps.map((timestamp, i) => ({ offset: baseOffset + i, timestamp }))
}
