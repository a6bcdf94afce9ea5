// The high watermark and last stable offset of one partition, and the only code that moves them.

import { assert } from '@streambus/base'
import type { Log } from '@streambus/storage-log'

export type FlushPolicy = 'synced' | 'os'

interface UnreplicatedTransaction {
  readonly firstOffset: number
  readonly markerOffset: number
}

/** Consumers see offsets below the high watermark. An acks=all request completes when it has passed the batch. */
export class Watermark {
  #highWatermark: number
  /** Transactions whose markers are written but not committed. Their outcome must not be visible yet. */
  #unreplicated: readonly UnreplicatedTransaction[] = []
  #recoveredRange: { readonly firstOffset: number; endOffset: number } | null = null

  constructor(highWatermark: number) {
    this.#highWatermark = highWatermark
  }

  get highWatermark(): number {
    return this.#highWatermark
  }

  /**
   * The limit for read_committed consumers. `firstUndecidedOffset`: the start of the oldest open transaction, or −1.
   */
  lastStableOffset(firstUndecidedOffset: number): number {
    let offset = this.#highWatermark
    if (this.#recoveredRange !== null && offset < this.#recoveredRange.endOffset)
      offset = this.#recoveredRange.firstOffset
    if (firstUndecidedOffset >= 0 && firstUndecidedOffset < offset) offset = firstUndecidedOffset
    for (const { firstOffset } of this.#unreplicated) if (firstOffset < offset) offset = firstOffset
    return offset
  }

  /** A marker was written for a transaction that began at `firstOffset`. */
  markerAppended(firstOffset: number, markerOffset: number): void {
    if (markerOffset >= this.#highWatermark) this.#unreplicated = [...this.#unreplicated, { firstOffset, markerOffset }]
  }

  /**
   * After log recovery, keeps the last stable offset from passing `firstOffset` until `logEndOffset` is committed,
   * because uncommitted markers may end any transaction from `firstOffset` on.
   */
  recovered(firstOffset: number, logEndOffset: number): void {
    this.#recoveredRange = { firstOffset, endOffset: logEndOffset }
  }

  /** The log was truncated to `logEndOffset`. Transactions whose markers were removed are open again. */
  truncated(logEndOffset: number): void {
    if (this.#recoveredRange !== null)
      this.#recoveredRange.endOffset = Math.min(this.#recoveredRange.endOffset, logEndOffset)
    this.#unreplicated = this.#unreplicated.filter(({ markerOffset }) => markerOffset < logEndOffset)
    this.#highWatermark = Math.min(this.#highWatermark, logEndOffset)
  }

  /**
   * `ackedOffset` is the offset below which every member of the maximal ISR holds the records: durable ones under
   * `flush.policy=synced`, written ones under `os`. Returns whether the watermark rose; it never falls.
   */
  advance(ackedOffset: number, logEndOffset: number): boolean {
    assert(ackedOffset <= logEndOffset, 'nothing is acknowledged beyond the log end')
    if (ackedOffset <= this.#highWatermark) return false
    this.#highWatermark = ackedOffset
    if (this.#unreplicated.length > 0)
      this.#unreplicated = this.#unreplicated.filter(({ markerOffset }) => markerOffset >= ackedOffset)
    return true
  }
}

/**
 * Recovery has fsynced the log, so all of a sole replica's log is committed. In a replicated log, a transaction whose
 * marker is above the high watermark counts as open until the whole recovered log is committed, even if the transaction
 * also begins above the high watermark.
 */
export function initialWatermark(log: Log, committedOffset = log.logEndOffset): Watermark {
  const { logStartOffset, logEndOffset } = log
  const highWatermark = Math.min(Math.max(committedOffset, logStartOffset), logEndOffset)
  const watermark = new Watermark(highWatermark)
  if (highWatermark === logEndOffset || !log.hasTransactions) return watermark
  const undecidedOffset = log.undecidedAt(highWatermark)
  watermark.recovered(undecidedOffset >= 0 ? undecidedOffset : highWatermark, logEndOffset)
  return watermark
}

/**
 * The start of the oldest open transaction that holds back the last stable offset, or −1. A follower ignores those
 * whose records are all deleted: a leader that copied its log after the deletion does not know them, and so writes no
 * marker when it ends the transactions that an undeletion or a promotion has interrupted.
 */
export function firstBlockingOffset(replica: { log: Log; isLeader: boolean; clientLogStart: number }): number {
  const { log } = replica
  const offset = log.firstUndecidedOffset
  if (offset < 0 || offset >= log.logStartOffset || replica.isLeader) return offset
  for (const { txnFirstOffset, lastOffset } of log.openTransactions())
    if (lastOffset < 0 || lastOffset >= replica.clientLogStart) return txnFirstOffset
  return -1
}
