// Interface through which the transaction coordinator reports to the metrics.
export type AbortReason = 'client' | 'timeout' | 'fenced' | 'coordinator'

/** The states of a transactional id, by Kafka's names. Each state's index is its stored value. */
export const TRANSACTION_STATES = [
  'Empty',
  'Ongoing',
  'PrepareCommit',
  'PrepareAbort',
  'CompleteCommit',
  'CompleteAbort',
  'Dead',
  'PrepareEpochFence'
] as const
export type TransactionState = (typeof TRANSACTION_STATES)[number]

export interface TransactionReporter {
  /** Called when a transaction's first partition is added. */
  started(): void
  /** Called when all commit markers are written. `durationMs` is the time since the transaction started. */
  committed(durationMs: number): void
  aborted(durationMs: number, reason: AbortReason): void
  /** An attempt to write a marker failed. */
  markerFailed(): void
  /**
   * Reports a phase of ending a transaction: the decision is durable (prepare), or all markers are written (markers).
   */
  phaseEnded(phase: 'prepare' | 'markers', durationMs: number): void
  /** A transactional batch was rejected because its partition is not in an ongoing transaction. */
  verificationFailed(): void
}

/** A snapshot of this coordinator's transactions, for metrics. */
export interface TransactionCounts {
  readonly byState: ReadonlyMap<TransactionState, number>
  /** The age of the oldest ongoing transaction; 0 if there is none. */
  readonly oldestOpenMs: number
  /** The number of transactions that are open in a partition but unknown to their coordinator. */
  readonly hanging: number
  readonly markersPending: number
}
